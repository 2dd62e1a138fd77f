import argparse


def add_why(parser: argparse.ArgumentParser) -> None: ...


def add_events(parser: argparse.ArgumentParser) -> None: ...
