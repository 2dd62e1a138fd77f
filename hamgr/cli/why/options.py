"""The options of `hamgr why` and `hamgr events`."""

import argparse

from hamgr.machine import arguments


def add_why(parser: argparse.ArgumentParser) -> None:
    text = "a group or a node, a time such as 03:14 or `yesterday 03:14`, or both (default: the last incident)"
    parser.add_argument("words", nargs="*", metavar="WHAT", help=text)


def add_events(parser: argparse.ArgumentParser) -> None:
    text = 'an age such as 2h or 7d, or a time such as 03:14, yesterday or "2026-03-01 14:30"'
    parser.add_argument("--since", default="", metavar="TIME", help=text)
    parser.add_argument("--until", default="", metavar="TIME", help="like --since, for the end")
    parser.add_argument("--group", default="", metavar="GROUP", help="only the events of this group")
    parser.add_argument("--node", default="", metavar="NODE", help="only the events about this node, or told by it")
    text = "only this kind of event, such as group-failed; repeatable"
    parser.add_argument("--kind", action="append", default=[], metavar="KIND", help=text)
    amount = parser.add_mutually_exclusive_group().add_argument
    text = "only the newest N events (default: 50; all with --since or --json)"
    amount("--last", type=arguments.number(1, 1_000_000), default=0, metavar="N", help=text)
    amount("--all", action="store_true", help="show all events that match")
