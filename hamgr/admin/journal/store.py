"""The journal on disk: an SQLite file in the state directory. Each method waits for the disk, and may raise OSError."""

from __future__ import annotations

import errno
import sqlite3
import time
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

from hamgr.admin.journal.rows import Row, Stream, page_size, shown
from hamgr.config.model import EventsConfig
from hamgr.machine.files import private_directory, private_file, require_room
from hamgr.state.store import EVENTS
from hamgr.v1 import admin_pb2 as pb

FORMAT = 1

RESERVE = 16 << 20
"""Bytes of the disk that the journal leaves free: for votes, and for the audit record, which leaves less."""

LOG_ROOM = 512 << 10
"""Bytes of `keep_mb` for SQLite's own log, and for the write that is under way."""

BATCH = 200
"""Rows that are written or deleted at once."""

DAY = 86400

_SCHEMA = f"""
pragma auto_vacuum = incremental;
begin;
create table notes (name text primary key, value) without rowid;
create table streams (
  id integer primary key, reporter text not null, life blob not null, changed integer not null, unique (reporter, life)
);
create table events (
  stream integer not null, number integer not null, time real not null,
  kind text not null, node text not null, "group" text not null, data blob not null
);
create unique index by_number on events (stream, number);
create index by_time on events (time);
pragma user_version = {FORMAT};
commit;
"""
_SETTINGS = "pragma synchronous = normal; pragma cache_size = -256;"
_ROWS = 'select reporter, life, number, time, kind, node, "group", data'
_JOINED = "from events cross join streams on stream = id"
_OF_STREAM = "stream = (select id from streams where reporter = ? and life = ?)"
_DAMAGE = (sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB)
_ALSO_DAMAGE = ("no such ", "Could not decode", "unsupported file format")


class Damaged(OSError):
    """The file is no journal any more."""


class Store:
    """Used by one thread."""

    def __init__(self, state_dir: Path, bounds: EventsConfig) -> None:
        self.path = state_dir / EVENTS / "events.db"
        self._state_dir, self._bounds = state_dir, bounds

    def keep(self, rows: Sequence[Row]) -> None:
        """Those that are here already do no harm."""
        require_room(self._state_dir, RESERVE)
        while self.trim():
            pass
        with self._using() as db:
            for stream in dict.fromkeys(row.stream for row in rows):
                db.execute("insert or ignore into streams values (null, ?, ?, 0)", _packed(stream))
                new = db.executemany(
                    "insert or ignore into events select id, ?, ?, ?, ?, ?, ?"
                    " from streams where reporter = ? and life = ?",
                    [(*row[1:], *_packed(stream)) for row in rows if row.stream == stream],
                )
                if new.rowcount:
                    # By the clock, so that the count goes on in a file that replaces a damaged one.
                    changed = max(time.time_ns() // 1000, _note(db, "changed", 0) + 1)
                    db.execute("replace into notes values ('changed', ?)", (changed,))
                    db.execute(
                        "update streams set changed = ? where reporter = ? and life = ?", (changed, *_packed(stream))
                    )

    def trim(self) -> bool:
        """Delete some of what is too old or too much. True if there may be more."""
        with self._using() as db:
            pages, free, size = (
                db.execute(f"pragma {one}").fetchone()[0] for one in ("page_count", "freelist_count", "page_size")
            )
            room = (self._bounds.keep_mb << 20) - LOG_ROOM
            too_much = (pages - free) * size > room
            before = float("inf") if too_much else time.time() - self._bounds.keep_days * DAY
            old = db.execute(
                "select rowid, time from events where time < ? order by time limit ?", (before, BATCH)
            ).fetchall()
            if old:
                db.executemany("delete from events where rowid = ?", [one[:1] for one in old])
                db.execute("delete from streams where not exists (select 1 from events where stream = id)")
                if too_much:
                    db.execute("replace into notes values ('horizon', ?)", (min(old[-1][1], time.time()),))
            if pages * size > room + LOG_ROOM // 2:  # keep_mb was lowered
                db.executescript(f"pragma incremental_vacuum({BATCH})")
            return bool(old)

    def swap_note(self, name: str, value: str) -> str:
        """Returns what it was before."""
        require_room(self._state_dir, RESERVE)
        with self._using() as db:
            before = str(_note(db, name, ""))
            db.execute("replace into notes values (?, ?)", (name, value))
            return before

    def search(self, wanted: pb.EventsRequest) -> tuple[list[Row], int]:
        """The newest that match, the newest first; and how many match."""
        with self._using() as db:
            return _search(db, wanted)

    def age_kept(self) -> float:
        """Seconds. An older event would be deleted at once."""
        with self._using() as db:
            since_horizon = time.time() - _note(db, "horizon", 0.0)
            days = self._bounds.keep_days * DAY
            return float(since_horizon if 0 < since_horizon < days else days)

    def streams(self, after: int, age: float, most: int) -> list[tuple[Stream, int, int]]:
        """Those that changed after this count, in that order: each with its highest number and its count."""
        with self._using() as db:
            found = db.execute(
                "select reporter, life, number, changed from streams cross join events on stream = id"
                " and number = (select max(number) from events where stream = id)"
                " where changed > ? and time > ? order by changed limit ?",
                (after, time.time() - age, most),
            )
            return [(_stream(reporter, life), highest, changed) for reporter, life, highest, changed in found]

    def newest_gap(self, stream: Stream, low: int, high: int) -> tuple[int, int] | None:
        """Of the numbers above `low` and up to `high`, the last run that is missing here, as such a pair."""
        with self._using() as db:
            lacks = f"not exists (select 1 from events where {_OF_STREAM} and number = "
            between = f"from events as this where {_OF_STREAM} and number > ? and number <= ?"
            name = _packed(stream)
            top = (
                db.execute(f"select ? where {lacks} ?)", (high, *name, high)).fetchone()
                or db.execute(
                    f"select number - 1 {between} and {lacks} this.number - 1) order by number desc limit 1",
                    (*name, low + 1, high, *name),
                ).fetchone()
            )
            if top is None or top[0] <= low:
                return None
            return db.execute(f"select max(number) {between}", (*name, low, top[0])).fetchone()[0] or low, top[0]

    def range(self, stream: Stream, low: int, high: int, age: float, most: int) -> list[Row]:
        """The highest numbers first."""
        with self._using() as db:
            found = db.execute(
                f"{_ROWS} {_JOINED} where {_OF_STREAM} and number > ? and number <= ? and +time > ?"
                " order by number desc limit ?",
                (*_packed(stream), low, high, time.time() - age, most),
            )
            return list(map(_row, found))

    def discard(self) -> None:
        for ending in ("-journal", ""):
            Path(f"{self.path}{ending}").unlink(missing_ok=True)

    @contextmanager
    def _using(self) -> Iterator[sqlite3.Connection]:
        """One transaction. The file is open only for that, and only if the disk has just answered.

        Each process that hamgrd starts closes the files that it inherits, and hamgrd's loop waits for that. On a
        network disk that hangs, closing a file with unwritten data hangs too.
        """
        require_room(self._state_dir, 0)
        if not self.path.exists():
            require_room(self._state_dir, RESERVE)
            private_directory(self.path.parent)
            private_file(self.path)
        with _as_os_error(), closing(sqlite3.connect(self.path, timeout=1)) as db:
            db.executescript(_SETTINGS)
            if not _format(db):
                db.executescript(_SCHEMA)
            with db:
                yield db


def from_disk(state_dir: Path, wanted: pb.EventsRequest) -> pb.EventRecord:
    """For a node whose hamgrd does not answer. Raises OSError."""
    path = Store(state_dir, EventsConfig()).path.absolute()
    if not path.exists():
        return pb.EventRecord()
    # Not read-only: SQLite may have to take back the write in which hamgrd died.
    with _as_os_error(), closing(sqlite3.connect(f"{path.as_uri()}?mode=rw", uri=True)) as db:
        rows, count = _search(db, wanted) if _format(db) else ([], 0)
    return pb.EventRecord(events=shown(reversed(rows)), earlier=count - len(rows))


def _search(db: sqlite3.Connection, wanted: pb.EventsRequest) -> tuple[list[Row], int]:
    where = "time between ? and ?"
    values: list[object] = [wanted.since, wanted.until or float("inf")]
    if wanted.group:
        where += ' and "group" collate nocase in (?, ?)'
        values += [wanted.group, "" if wanted.with_cluster else wanted.group]
    if wanted.node:
        where += " and (node = ? collate nocase or reporter = ? collate nocase)"
        values += [wanted.node] * 2
    if wanted.kinds:
        where += " and instr(?, ' ' || kind || ' ')"
        values.append(f" {' '.join(wanted.kinds)} ")
    newest = f"{_ROWS} {_JOINED} where {where} order by time desc, number desc limit ?"
    rows = list(map(_row, db.execute(newest, (*values, page_size(wanted)))))
    if len(rows) < page_size(wanted):
        return rows, len(rows)
    return rows, db.execute(
        f"select count(*) {_JOINED if wanted.node else 'from events'} where {where}", values
    ).fetchone()[0]


@contextmanager
def _as_os_error() -> Iterator[None]:
    try:
        yield
    # SQLite has no checksums: a damaged value may have any type, and its messages may quote any bytes.
    except (TypeError, UnicodeDecodeError, OverflowError):
        raise Damaged(errno.EIO, "a value is damaged") from None
    except sqlite3.Error as error:
        damaged = getattr(error, "sqlite_errorcode", 0) & 0xFF in _DAMAGE or str(error).startswith(_ALSO_DAMAGE)
        raise (Damaged if damaged else OSError)(errno.EIO, str(error)) from None


def _format(db: sqlite3.Connection) -> int:
    """0 for an empty file."""
    found: int = db.execute("pragma user_version").fetchone()[0]
    if found not in (0, FORMAT):
        raise OSError(errno.EIO, f"found format {found}, allowed {FORMAT}: a newer hamgr wrote it")
    return found


def _note(db: sqlite3.Connection, name: str, otherwise: object) -> Any:
    return (db.execute("select value from notes where name = ?", (name,)).fetchone() or (otherwise,))[0]


def _packed(stream: Stream) -> tuple[str, bytes]:
    """A life has 64 bits, and a number of SQLite has 63."""
    return stream.reporter, stream.life.to_bytes(8)


def _stream(reporter: str, life: bytes) -> Stream:
    return Stream(reporter, int.from_bytes(life))


def _row(found: tuple[Any, ...]) -> Row:
    return Row(_stream(*found[:2]), *found[2:])
