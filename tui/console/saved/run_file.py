"""The file in which one run of the console is saved. Format 1 is a single JSON object."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import field, replace
from typing import Any, Final, NamedTuple, TypeVar

from ktui.adapters.cluster.events import SourceName, Stamp
from ktui.adapters.timeline.entries import EntryCause, EntryValue, TimelineEntry
from ktui.adapters.timeline.event_group import EventGroup
from ktui.adapters.timeline.kinds import EventKind
from ktui.frozen import frozen
from ktui.tui.console.saved.fingerprint import NO_FINGERPRINT, Fingerprint

FORMAT: Final = 1
MAX_GROUPS: Final = 500
MAX_GROUP_ENTRIES: Final = 500
MAX_ENTRIES: Final = 4_000
_MAX_TEXT_LENGTH: Final = 300
_MAX_TIME: Final = 2.0**33

_T = TypeVar("_T")
Sort = tuple[str, bool]
"""A column's key, and whether the order is descending."""


class SortChoice(NamedTuple):
    """The order that the user chose for a table, which is None for the default order."""

    chosen_at: float
    sort: Sort | None


@frozen
class Run:
    """One run of the console. Times are in seconds since the epoch."""

    started_at: float
    saved_at: float
    has_ended: bool = False
    """Whether the console saved this as it exited. Otherwise it was killed, or is still running."""
    groups: Sequence[EventGroup] = ()
    sorts: Mapping[str, SortChoice] = field(default_factory=dict)
    """The sort orders by table, including those of earlier runs."""
    commands: Mapping[str, float] = field(default_factory=dict)
    """The time when each command was last entered, including those of earlier runs."""
    fingerprint: Fingerprint = NO_FINGERPRINT


def encode_run(run: Run) -> bytes:
    """Return the content of a run's file, with as many of its newest events as the limits allow."""
    document = {
        "format": FORMAT,
        "started_at": run.started_at,
        "saved_at": run.saved_at,
        "ended": run.has_ended,
        "sorts": run.sorts,
        "commands": run.commands,
        **({"fingerprint": run.fingerprint._asdict()} if any(run.fingerprint) else {}),
        "events": list(_encode_groups(reversed(run.groups[-MAX_GROUPS:])))[::-1],
    }
    return json.dumps(document, separators=(",", ":")).encode()


def _encode_groups(newest_first: Iterable[EventGroup]) -> Iterable[dict[str, Any]]:
    room = MAX_ENTRIES
    for group in newest_first:
        # Once the limit is reached, each older group keeps only its cause and its counts.
        size = min(group.size, MAX_GROUP_ENTRIES, max(room, 1))
        room -= size
        yield {
            "cause": group.head and _encode_entry(group.head),
            "return": group.back and _encode_entry(group.back),
            "entries": [_encode_entry(group.entry(index)) for index in range(size)],
            "counts": dict(group.counts),
            "dropped": group.dropped + group.size - size,
            "started_at": group.started_at,
            "last_at": group.last_at,
            "resolved_at": group.healed_at,
        }


def _encode_entry(entry: TimelineEntry) -> dict[str, Any]:
    cause = entry.cause
    document = {
        "kind": entry.kind,
        "source": entry.stamp.source,
        "seen_at": entry.stamp.seen_at,
        "at": entry.stamp.happened_at,
        "seq": entry.seq,
        "broker": entry.broker,
        "topic": entry.topic,
        "partition": entry.partition,
        "connector": entry.connector,
        "tasks": entry.tasks or None,
        "from": _shortened(entry.before),
        "to": _shortened(entry.after),
        # A connector's error often quotes the record that it failed on.
        "detail": None if entry.connector else _shortened(entry.detail),
        "cause": cause and (cause.seq, cause.kind, cause.broker),
    }
    return {name: value for name, value in document.items() if value is not None}


def _shortened(value: EntryValue) -> EntryValue:
    is_long = isinstance(value, str) and len(value) > _MAX_TEXT_LENGTH
    return f"{str(value)[:_MAX_TEXT_LENGTH]}…" if is_long else value


def decode_run(data: bytes) -> Run:
    """Parse a run's file. Raises ValueError if it is damaged or has another format."""
    try:
        document = json.loads(data)
        if document["format"] != FORMAT:
            raise ValueError(f"unknown format {document['format']!r}")
        return Run(
            _time(document["started_at"]),
            _time(document["saved_at"]),
            bool(document["ended"]),
            tuple(map(_decode_group, document["events"])),
            {
                table: SortChoice(_time(at), (str(sort[0]), bool(sort[1])) if sort else None)
                for table, (at, sort) in document["sorts"].items()
            },
            {text: _time(at) for text, at in document["commands"].items() if text.isprintable()},
            _optional(_decode_fingerprint, document.get("fingerprint")) or NO_FINGERPRINT,
        )
    except (AttributeError, LookupError, OverflowError, RecursionError, TypeError) as error:
        raise ValueError(f"unexpected content: {error!r}") from error


def _decode_fingerprint(document: Mapping[str, Any]) -> Fingerprint:
    topics, directories, addresses = (
        tuple(map(str, document[key])) for key in ("topic_ids", "directory_ids", "addresses")
    )
    return Fingerprint(topics, directories, addresses, int(document["metadata_offset"]))


def _decode_group(document: Mapping[str, Any]) -> EventGroup:
    """Build a closed group: whether it was resolved after the console stopped is not known."""
    group = EventGroup(
        id=0,
        head=_optional(_decode_entry, document["cause"]),
        parts=tuple(map(_decode_entry, document["entries"])),
        counts={EventKind(kind): int(count) for kind, count in document["counts"].items()},
        started_at=_time(document["started_at"]),
        last_at=_time(document["last_at"]),
        healed_at=_optional(_time, document["resolved_at"]),
        back=_optional(_decode_entry, document["return"]),
        dropped=int(document["dropped"]),
    )
    kinds = {kind for part in group.parts for kind in part.counts} | (
        {group.head.kind} if group.head else set()
    )
    return replace(group, counts={**dict.fromkeys(kinds, 1), **group.counts})


def _decode_entry(document: Mapping[str, Any]) -> TimelineEntry:
    get, cause = document.get, document.get("cause")
    return TimelineEntry(
        EventKind(document["kind"]),
        Stamp(SourceName(document["source"]), _time(document["seen_at"]), _optional(_time, get("at"))),
        broker=_optional(int, get("broker")),
        topic=_optional(str, get("topic")),
        partition=_optional(int, get("partition")),
        before=_optional(_value, get("from")),
        after=_optional(_value, get("to")),
        detail=_optional(str, get("detail")),
        seq=_optional(int, get("seq")),
        cause=EntryCause(int(cause[0]), EventKind(cause[1]), _optional(int, cause[2])) if cause else None,
        connector=_optional(str, get("connector")),
        tasks=tuple(map(int, get("tasks", ()))),
    )


def _optional(read: Callable[[Any], _T], value: object) -> _T | None:
    return None if value is None else read(value)


def _value(value: Any) -> EntryValue:
    return (
        value if isinstance(value, str) else tuple(map(int, value)) if isinstance(value, list) else int(value)
    )


def _time(value: Any) -> float:
    """Return a timestamp. Raises ValueError if it could not be displayed as a date."""
    if not 0 <= value < _MAX_TIME:
        raise ValueError(f"invalid time {value!r}")
    return float(value)
