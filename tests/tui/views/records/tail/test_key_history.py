"""The preview says what has changed since the last loaded record with the same key."""

from collections.abc import Sequence
from dataclasses import replace

import pytest

from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_snapshot import PartitionPosition, TailCounts, TailSnapshot, TailState
from ktui.adapters.records.tail_spec import TailSpec
from ktui.tui.views.records.tail.key_history import change_lines, has_every_record_of_its_keys, key_changes
from ktui.widgets.text.cells import plain
from tests.tui.scripted_tail import Tails, record, window_of
from tests.tui.views.records.tail.envelopes import cloud_event, debezium, history
from tests.tui.views.tailing import publish_tail, tail_of


def preview(records: Sequence[Record], *, is_unbroken: bool = True) -> list[str]:
    found = key_changes(window_of(records), len(records) - 1, Decoder(), is_unbroken=is_unbroken)
    return [plain(line) for line in change_lines(found, 76, 2)]


@pytest.mark.slow
async def test_preview_follows_the_cursor_and_claims_the_previous_record_only_without_gaps(
    tails: Tails,
) -> None:
    async with tail_of(tails, "tail orders ord-51008") as ui:
        await publish_tail(ui, tails.last, history(cloud_event), counts=TailCounts(seen=3, matched=3, lost=1))
        assert "since offset 971 (this key may have records in between)" in ui.text
        await publish_tail(ui, tails.last, history(cloud_event))
        assert "since this key's previous record (offset 971)" in ui.text
        await ui.press("up", "up")
        assert 'data.status "NEW" → "PAID"' in ui.text
        await ui.press("up")
        assert "since" not in ui.text


def test_ids_and_timestamps_are_the_changes_that_are_left_out() -> None:
    heading, first = preview(history(debezium))[:2]
    assert heading.endswith("of 7 changes since this key's previous record (offset 971)")
    assert first == 'after.status "PAID" → "SHIPPED"   before.status "NEW" → "PAID"'


def test_other_keys_other_topics_and_null_keys_are_not_compared() -> None:
    others = [record(1, b"b", b"2"), record(2, b"a", b"3")._replace(topic="payments")]
    assert preview([record(0, b"a", b"1"), *others, record(3, b"a", b"4")])[1] == "value 1 → 4"
    assert preview([*others, record(3, b"a", b"4")]) == []
    assert preview([record(0, None, b"1"), record(1, None, b"2")]) == []


def test_record_in_another_partition_is_never_called_the_previous_one() -> None:
    heading, _ = preview([record(5, value=b"1", partition=3), record(1, value=b"2")])
    assert heading == "changed since this key's record in partition 3, offset 5"


@pytest.mark.parametrize(
    ("old", "new", "cut", "ending"),
    [
        (b'{"a":1}', b'{"a": 1}', 0, "same value"),
        (b'{"a":1.10}', b'{"a":1.1}', 0, "a 1.10 → 1.1"),
        (b'{"a":1}', b"{}", 0, "a removed"),
        (None, b"on", 0, "value <null> → on"),
        (b"a", b"\x1b[2J", 0, "[2J"),
        (b"same start", b"same start", 5, "too large to compare"),
    ],
)
def test_values_of_every_kind_are_described(old: bytes | None, new: bytes, cut: int, ending: str) -> None:
    last = preview([record(0, value=old), record(1, value=new, cut=cut)])[-1]
    assert last.endswith(ending)
    assert last.isprintable()


@pytest.mark.parametrize(
    ("where", "tested", "is_unbroken"),
    [
        ("", 9, True),
        ("key=a or key=b", 9, True),
        ("key=a", 4, False),
        ("key=a .status=PAID", 9, False),
        ("header.app=4", 9, False),
        ("partition=0", 9, False),
    ],
)
def test_only_a_filter_on_keys_keeps_every_record_of_a_key(
    where: str, tested: int, is_unbroken: bool
) -> None:
    spec = replace(TailSpec("orders"), filter=parse_filter(where, 0))
    places = (PartitionPosition(0, 0, 9, 9, is_read=True, seen=9),)
    view = TailSnapshot(spec, TailState.WAITING, TailCounts(seen=tested), places=places)
    assert has_every_record_of_its_keys(view) is is_unbroken
