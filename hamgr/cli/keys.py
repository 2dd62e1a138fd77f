"""`hamgr key`: makes, lists and changes the cluster's keys, and lets the daemon here take them at once."""

from __future__ import annotations

import argparse
import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from hamgr.cli import loaded_keys
from hamgr.cli.invocation import (
    DONE,
    FAILED,
    USAGE,
    client_for,
    config_path,
    places,
)
from hamgr.client import Client, NotAnswering
from hamgr.links.keyfile import KeyChangeError, activate_key, add_key, read_keys, retire_key, write_key_file
from hamgr.links.keys import KeyFileError, parse_number
from hamgr.links.seal import Method
from hamgr.v1 import admin_pb2 as pb

_VERBS = ("new", "list", "activate", "retire", "reload")


class _Wrong(Exception):
    """The words on the command line make no sense: found, allowed."""


def key(args: argparse.Namespace) -> int:
    try:
        match args.verb:
            case "new":
                return _new(args, _file(args, args.words))
            case "list":
                return _list(args, _file(args, args.words))
            case "activate" | "retire":
                return _change(args, *_file_and_number(args))
            case "reload":
                return _reload(args, _file(args, args.words))
            case _:
                return _first(args)
    except _Wrong as error:
        print(f"hamgr key: {error}", file=sys.stderr)
        return USAGE
    except (KeyFileError, KeyChangeError, OSError) as error:
        print(f"hamgr key {args.verb}: {error}", file=sys.stderr)
        return FAILED


def _file(args: argparse.Namespace, words: list[str]) -> Path:
    if len(words) > 1:
        raise _Wrong(f"found {' '.join(words)!r}, allowed one file")
    return Path(words[0]) if words else places(config_path(args)).key_file


def _file_and_number(args: argparse.Namespace) -> tuple[Path, int]:
    *file, word = args.words or [""]
    number = parse_number(word)
    if number is None:
        raise _Wrong(f"found {word!r}, allowed a key's number: `hamgr key {args.verb} [FILE] NUMBER`")
    return _file(args, file), number


def _method(args: argparse.Namespace) -> Method:
    try:
        return Method(args.method)
    except ValueError:
        raise _Wrong(f"found method {args.method!r}, allowed {', '.join(m.value for m in Method)}") from None


def _first(args: argparse.Namespace) -> int:
    """`hamgr key FILE`, a new file; a word that looks like a verb is none."""
    if args.words or ("/" not in args.verb and "." not in args.verb):
        raise _Wrong(f"found {args.verb!r}, allowed {', '.join(_VERBS)}, or the path of a new key file")
    path = Path(args.verb)
    if path.exists():
        raise KeyChangeError(f"{path} exists; `hamgr key new {path}` adds a key to it")
    return _new(args, path)


def _new(args: argparse.Namespace, path: Path) -> int:
    method = _method(args)
    try:
        write_key_file(path, method)
    except FileExistsError:
        number = add_key(path, method)
        print(
            f"{path}: key {number} ({method.value}) is new; nothing is sent with it yet\n"
            f"next: copy the file to every node and to the arbiter, `hamgr key reload` there, then "
            f"`hamgr key activate {number}`"
        )
        return _tell_daemon(args, path)
    print(f"{path}: a new file with key 1 ({method.value}), mode 0600; copy it to every node and to the arbiter")
    return DONE


def _change(args: argparse.Namespace, path: Path, number: int) -> int:
    with _daemon(args, path) as client:
        if client is not None and not args.force:
            report = client.keys()
            if objection := _objection(args.verb, number, report):
                print(f"hamgr key {args.verb}: refused: {objection}", file=sys.stderr)
                return FAILED
        keys = activate_key(path, number) if args.verb == "activate" else retire_key(path, number)
        print(f"{path}: {keys.summary()}")
        return _reloaded(args, path, client)


def _objection(verb: str, number: int, report: pb.KeysReport) -> str:
    """Why the change would cut off a peer that is heard; "" if it doesn't."""
    known = next((status for status in report.keys if status.number == number), None)
    if verb == "retire":
        sealing = list(known.sealed_by) if known is not None else []
        if not sealing:
            return ""
        return f"key {number} is still active on {', '.join(sealing)}; activate another one there first (or --force)"
    if known is None:
        return f"hamgrd here does not have key {number} yet: `hamgr key reload` first (or --force)"
    if not known.unknown_to:
        return ""
    deaf = ", ".join(known.unknown_to)
    return f"key {number} is not known to {deaf} yet; copy the file there and reload it there first (or --force)"


def _reload(args: argparse.Namespace, path: Path) -> int:
    read_keys(path)
    with client_for(args) as client:
        return loaded_keys.reload(args, client)


def _tell_daemon(args: argparse.Namespace, path: Path) -> int:
    with _daemon(args, path) as client:
        return _reloaded(args, path, client)


def _reloaded(args: argparse.Namespace, path: Path, client: Client | None) -> int:
    if client is None:
        print("no hamgrd that uses this file answers here, so nothing was reloaded")
        return DONE
    return loaded_keys.reload(args, client)


@contextmanager
def _daemon(args: argparse.Namespace, path: Path) -> Iterator[Client | None]:
    """The daemon here that uses this very file, if one answers."""
    with client_for(args) as client:
        try:
            client.pinned()  # a daemon that is there and hangs is an error
        except NotAnswering:
            yield None
            return
        used = client.keys().file
        yield client if _same(path, used) else None


def _same(path: Path, used: str) -> bool:
    return os.path.realpath(path) == os.path.realpath(used)


def _list(args: argparse.Namespace, path: Path) -> int:
    keys = read_keys(path)
    said: dict[int, pb.KeyStatus] = {}
    with _daemon(args, path) as client:
        if client is not None:
            said = {status.number: status for status in client.keys().keys}
    rows = []
    for number, key in keys.keys.items():
        loaded, status = number in said if said else None, said.get(number, pb.KeyStatus())
        rows.append(loaded_keys.row(number, key.method.value, number == keys.active, loaded, status))
    return loaded_keys.show(args, str(path), keys.summary(), rows)
