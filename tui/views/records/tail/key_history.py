"""Describes what has changed since the last loaded record with the same key."""

from collections.abc import Sequence
from itertools import islice
from typing import Final, NamedTuple

from ktui.adapters.common.decoded_text import DecodedText, RecordPart
from ktui.adapters.common.exact_json import parse_json_last_wins
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.field_changes import FieldChange, changed_fields
from ktui.adapters.records.filters.conditions import KEY_CONDITIONS
from ktui.adapters.records.filters.nesting import leaf_conditions
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_snapshot import RecordWindow, TailSnapshot
from ktui.adapters.records.visitors import is_withheld
from ktui.tui.text.labels import ABSENT
from ktui.tui.text.sanitise import safe
from ktui.tui.views.records.tail.field_kinds import FieldKind, field_kind, field_rank
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import cell_width, cut_line, wrap_line

_MAX_LOOKBACK: Final = 1_000
"""The number of rows that are searched for the key. The search runs whenever the cursor moves."""
_MAX_COMPARED_BYTES: Final = 64 << 10
_MAX_CHANGES: Final = 200
_GAP: Final = TextRun("   ")


class KeyChanges(NamedTuple):
    """The differences between a record's value and that of an earlier record with its key."""

    since: str
    """The words that name the earlier record."""
    changes: Sequence[FieldChange]
    note: str = ""
    """The reason why no changes are listed."""


def has_every_record_of_its_keys(view: TailSnapshot) -> bool:
    """Return whether the list cannot have left out a record between two with the same key."""
    wanted = view.spec.filter
    leaves = (leaf for condition in wanted.conditions for leaf in leaf_conditions(condition))
    selects_keys = wanted.partitions is None and all(isinstance(leaf, KEY_CONDITIONS) for leaf in leaves)
    # A new filter may test only the records that the one before it has kept.
    scanned = sum(place.seen for topic in view.topics or (view,) for place in topic.places)
    has_tested_all = view.counts.seen >= scanned
    return selects_keys and has_tested_all and view.spec.query.is_plain and view.account.is_complete


def key_changes(
    window: RecordWindow, number: int, decoder: Decoder, *, is_unbroken: bool
) -> KeyChanges | None:
    """Compare a row with the nearest row above that has its topic and key. Return None if there is none."""
    record = window.get(number)
    if record is None or record.value is None or not _has_comparable_key(record, decoder):
        return None
    above = map(window.get, reversed(range(max(window.first, number - _MAX_LOOKBACK), number)))
    same_key = (other for other in above if other and other.key == record.key and other.topic == record.topic)
    earlier = next((other for other in same_key if _has_comparable_key(other, decoder)), None)
    if earlier is None:
        return None
    place = f"offset {earlier.offset:,}"
    if earlier.partition != record.partition:
        since = f"since this key's record in partition {earlier.partition}, {place}"
    elif is_unbroken:
        since = f"since this key's previous record ({place})"
    else:
        since = f"since {place} (this key may have records in between)"
    return KeyChanges(since, *_compare(earlier, record, decoder))


def _has_comparable_key(record: Record, decoder: Decoder) -> bool:
    return record.key is not None and not is_withheld(
        decoder.masks, record.topic, RecordPart.KEY, record.headers
    )


def _compare(earlier: Record, record: Record, decoder: Decoder) -> tuple[Sequence[FieldChange], str]:
    """Return the changes of the displayed values, with IDs and timestamps last, or else why there are none."""
    if any(each.cut or len(each.value or b"") > _MAX_COMPARED_BYTES for each in (earlier, record)):
        return (), "too large to compare"
    old, new = (decoder.read_part(each, RecordPart.VALUE) for each in (earlier, record))
    if old.note or new.note:
        return (), "not decoded, so not compared"
    if max(len(old.text), len(new.text)) > 4 * _MAX_COMPARED_BYTES:
        return (), "too large to compare"
    try:
        found = changed_fields(parse_json_last_wins(old.text), parse_json_last_wins(new.text))
        changes = _ranked(list(islice(found, _MAX_CHANGES)))
    except ValueError, RecursionError:
        texts = _whole_text(earlier, old), _whole_text(record, new)
        changes = [FieldChange("value", *texts)] if texts[0] != texts[1] else []
    if old.short_type != new.short_type and old.type_name and new.type_name:
        changes.insert(0, FieldChange("record", old.short_type, new.short_type))
    if changes:
        return changes, ""
    return (), "no unmasked field changed" if old.is_masked or new.is_masked else "same value"


def _whole_text(record: Record, decoded: DecodedText) -> str:
    return ABSENT if record.value is None else decoded.text or '""'


def _ranked(changes: Sequence[FieldChange]) -> list[FieldChange]:
    roots = set(map(_root, changes))
    return sorted(changes, key=lambda change: field_rank(_kind(change), _root(change), roots))


def _root(change: FieldChange) -> str:
    return change.path.partition(".")[0]


def _kind(change: FieldChange) -> FieldKind:
    return field_kind(change.path, [text.strip('"') for text in (change.old, change.new) if text])


def change_lines(found: KeyChanges | None, width: int, most: int) -> tuple[Line, ...]:
    """Format the changes on at most `most` lines below a heading that names the earlier record."""
    if found is None:
        return ()
    lines: list[Line] = []
    shown = 0
    for change in found.changes:
        is_minor = _kind(change) is FieldKind.ID_OR_TIME
        runs = (
            TextRun(f"{safe(change.path)} ", Tone.MUTED if is_minor else Tone.NORMAL),
            TextRun(safe(change.outcome), Tone.MUTED if is_minor else Tone.ACCENT),
        )
        if lines and cell_width(joined := (*lines[-1], _GAP, *runs)) <= width:
            lines[-1] = joined
        elif (
            len(lines) + len(wrapped := wrap_line(runs, width)) <= most - is_minor
        ):  # The value needs the line more.
            lines += wrapped
        elif lines:
            break
        else:
            lines.append(cut_line(runs, width))
        shown += 1
    count = len(found.changes)
    total = f"{count}+" if count == _MAX_CHANGES else str(count)
    summary = f"{shown} of {total} changes" if shown < count else "changed"
    heading = f"{found.since}: {found.note}" if found.note else f"{summary} {found.since}"
    return (*wrap_line((TextRun(heading, Tone.MUTED),), width), *lines)
