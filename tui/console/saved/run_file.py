"""The file in which one run of the console is saved. Format 1 is a single JSON object."""

from collections.abc import Iterable
from dataclasses import replace
from typing import Annotated, Final, Literal

from msgspec import Meta, Struct, field
from msgspec.structs import astuple

from ktui.adapters.cluster.events import SourceName, Stamp
from ktui.adapters.events.entries import EntryCause, EntryValue, TimelineEntry
from ktui.adapters.events.event_group import EventGroup
from ktui.adapters.events.kinds import EventKind
from ktui.tui.console.saved.fingerprint import NO_FINGERPRINT, Fingerprint
from ktui.tui.console.saved.run import MAX_GROUPS, FieldChoice, Run, Sort, SortChoice

MAX_GROUP_ENTRIES: Final = 500
MAX_ENTRIES: Final = 4_000
_MAX_TEXT_LENGTH: Final = 300
_RENAMED_SCREENS: Final = {"moves": "reassignments", "may-stop": "safe-to-stop"}
"""The current name of each screen whose sort order an earlier release saved under another name."""

type _Time = Annotated[float, Meta(ge=0, lt=2.0**33)]
"""Seconds since the epoch that can be displayed as a date."""


class _SavedEntry(Struct, omit_defaults=True, rename={"before": "from", "after": "to"}):
    kind: EventKind
    source: SourceName
    seen_at: _Time
    at: _Time | None = None
    seq: int | None = None
    broker: int | None = None
    topic: str | None = None
    partition: int | None = None
    connector: str | None = None
    tasks: tuple[int, ...] | None = None
    before: str | int | tuple[int, ...] | None = None
    after: str | int | tuple[int, ...] | None = None
    detail: str | None = None
    cause: tuple[int, EventKind, int | None] | None = None


class _SavedGroup(Struct, rename={"back": "return"}):
    cause: _SavedEntry | None
    back: _SavedEntry | None
    entries: list[_SavedEntry]
    counts: dict[EventKind, int]
    dropped: int
    started_at: _Time
    last_at: _Time
    resolved_at: _Time | None


class _SavedFingerprint(Struct):
    topic_ids: tuple[str, ...]
    directory_ids: tuple[str, ...]
    addresses: tuple[str, ...]
    metadata_offset: int


class SavedRun(Struct, omit_defaults=True):
    """The content of a run's file."""

    format: Literal[1]
    started_at: _Time
    saved_at: _Time
    ended: bool
    sorts: dict[str, tuple[_Time, Sort | None]]
    commands: dict[str, _Time]
    events: list[_SavedGroup]
    fingerprint: _SavedFingerprint | None = None
    fields: dict[str, tuple[_Time, str]] = field(default_factory=dict)


def encode_run(run: Run) -> SavedRun:
    """Return the content of a run's file, with as many of its newest events as the limits allow."""
    return SavedRun(
        format=1,
        started_at=run.started_at,
        saved_at=run.saved_at,
        ended=run.has_ended,
        sorts=dict(run.sorts),
        commands=dict(run.commands),
        events=list(_encode_groups(reversed(run.groups[-MAX_GROUPS:])))[::-1],
        fingerprint=_SavedFingerprint(*run.fingerprint) if any(run.fingerprint) else None,
        fields=dict(run.fields),
    )


def _encode_groups(newest_first: Iterable[EventGroup]) -> Iterable[_SavedGroup]:
    room = MAX_ENTRIES
    for group in newest_first:
        # Once the limit is reached, each older group keeps only its cause and its counts.
        size = min(group.size, MAX_GROUP_ENTRIES, max(room, 1))
        room -= size
        yield _SavedGroup(
            cause=None if group.head is None else _encode_entry(group.head),
            back=None if group.back is None else _encode_entry(group.back),
            entries=[_encode_entry(group.entry(index)) for index in range(size)],
            counts=dict(group.counts),
            dropped=group.dropped + group.size - size,
            started_at=group.started_at,
            last_at=group.last_at,
            resolved_at=group.healed_at,
        )


def _encode_entry(entry: TimelineEntry) -> _SavedEntry:
    cause = entry.cause
    return _SavedEntry(
        kind=entry.kind,
        source=entry.stamp.source,
        seen_at=entry.stamp.seen_at,
        at=entry.stamp.happened_at,
        seq=entry.seq,
        broker=entry.broker,
        topic=entry.topic,
        partition=entry.partition,
        connector=entry.connector,
        tasks=entry.tasks or None,
        before=_shortened(entry.before),
        after=_shortened(entry.after),
        # A connector's error often quotes the record that it failed on.
        detail=None if entry.connector or entry.detail is None else str(_shortened(entry.detail)),
        cause=(cause.seq, cause.kind, cause.broker) if cause else None,
    )


def _shortened(value: EntryValue) -> EntryValue:
    is_long = isinstance(value, str) and len(value) > _MAX_TEXT_LENGTH
    return f"{str(value)[:_MAX_TEXT_LENGTH]}…" if is_long else value


def decode_run(saved: SavedRun) -> Run:
    return Run(
        saved.started_at,
        saved.saved_at,
        saved.ended,
        tuple(map(_decode_group, saved.events)),
        {_current_table_name(table): SortChoice(*choice) for table, choice in saved.sorts.items()},
        {text: at for text, at in saved.commands.items() if text.isprintable()},
        Fingerprint(*astuple(saved.fingerprint)) if saved.fingerprint else NO_FINGERPRINT,
        {topic: FieldChoice(*choice) for topic, choice in saved.fields.items()},
    )


def _decode_group(saved: _SavedGroup) -> EventGroup:
    """Build a closed group: whether it was resolved after the console stopped is not known."""
    group = EventGroup(
        id=0,
        head=_decode_entry(saved.cause) if saved.cause else None,
        parts=tuple(map(_decode_entry, saved.entries)),
        counts=saved.counts,
        started_at=saved.started_at,
        last_at=saved.last_at,
        healed_at=saved.resolved_at,
        back=_decode_entry(saved.back) if saved.back else None,
        dropped=saved.dropped,
    )
    kinds = {kind for part in group.parts for kind in part.counts} | (
        {group.head.kind} if group.head else set()
    )
    return replace(group, counts={**dict.fromkeys(kinds, 1), **group.counts})


def _decode_entry(saved: _SavedEntry) -> TimelineEntry:
    return TimelineEntry(
        saved.kind,
        Stamp(saved.source, saved.seen_at, saved.at),
        broker=saved.broker,
        topic=saved.topic,
        partition=saved.partition,
        before=saved.before,
        after=saved.after,
        detail=saved.detail,
        seq=saved.seq,
        cause=EntryCause(*saved.cause) if saved.cause else None,
        connector=saved.connector,
        tasks=saved.tasks or (),
    )


def _current_table_name(stored: str) -> str:
    """Return the name of a table, which a file may have saved under an older name of its screen."""
    screen, slash, tab = stored.partition("/")
    return _RENAMED_SCREENS.get(screen, screen) + slash + tab
