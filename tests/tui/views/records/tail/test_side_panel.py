"""The side panel shows the selected record, and the fields that differ become columns."""

from dataclasses import replace

import pytest

from ktui.adapters.common.masking import MaskRule
from ktui.adapters.records.record import Record
from ktui.tui.views.records.tail import record_list
from tests.adapters.records.decoding.avro_samples import framed
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.tui.builders import SETTINGS, kraft, topic
from tests.tui.scripted_tail import Tails, record
from tests.tui.views.tailing import publish_tail, screen_of, tail_of

pytestmark = pytest.mark.slow

PAYMENT = b'{"id":"c%d","customer":{"id":"C-1","country":"IT"},"amount":%d.50,"card":{"number":"4111"},"state":"%s"}'


def numbered(first: int, end: int) -> list[Record]:
    return [record(n, value=b"no %d;" % n) for n in range(first, end)]


@pytest.mark.extended
async def test_side_panel_updates_after_a_topic_switch_even_if_partition_and_offset_are_the_same(
    tails: Tails,
) -> None:
    """This holds even if the previous topic's newest record has the same partition and offset."""
    async with tail_of(tails, size=(160, 45)) as ui:
        await publish_tail(ui, tails.last, [record(0, b"k-orders", b'{"from":"orders"}')])
        assert '"from": "orders"' in ui.text
        await ui.press("colon")
        await ui.type("tail payments")
        await ui.press("enter")
        await ui.until(lambda: tails.count == 2)
        await publish_tail(ui, tails.last, [record(0, b"k-payments", b'{"from":"payments"}')])
        assert '"from": "payments"' in ui.text
        assert '"from": "orders"' not in ui.text


@pytest.mark.extended
async def test_side_panel_is_cleared_when_the_filter_changes(tails: Tails) -> None:
    async with tail_of(tails, size=(160, 45)) as ui:
        await publish_tail(ui, tails.last, [record(0, b"c46", b'{"of":"c46"}')])
        assert '"of": "c46"' in ui.text
        await publish_tail(ui, tails.last, filter_revision=1)
        assert "c46" not in ui.text


@pytest.mark.extended
async def test_side_panel_decodes_the_record_when_its_schema_arrives(tails: Tails) -> None:
    with StubRegistry() as stub:
        stub.add(7, {}, "JSON")
        stub.pause.clear()
        async with tail_of(tails, size=(160, 45), schema_registry=stub.url) as ui:
            await publish_tail(ui, tails.last, [record(0, b"k", framed(7, b'{"id":1}'))])
            assert '"id": 1' not in ui.text
            stub.pause.set()
            await ui.until(lambda: '"id": 1' in ui.text)


async def test_wide_record_list_shows_json_fields_as_columns_beside_the_selected_record(tails: Tails) -> None:
    async with tail_of(tails, size=(160, 45)) as ui:
        payments = [record(n, b"c%d" % n, PAYMENT % (n, n, b"ok" if n % 2 else b"failed")) for n in range(30)]
        await publish_tail(ui, tails.last, payments)
        heading, *lines = (line[2:100].split() for line in ui.lines[3:34])
        assert heading == ["TIME", "P", "OFFSET", "KEY", "amount", "state"]
        assert lines[7][3:] == ["c7", "7.50", "ok"]
        await ui.press("up", "up")
        assert '"amount": 28.50' in ui.text
        assert "29 of 30 records" in ui.text


async def test_masked_fields_are_absent_from_columns_and_side_panel(tails: Tails) -> None:
    masks = (MaskRule("*", ".card.number"), MaskRule("*", ".customer.id"))
    async with tail_of(tails, size=(160, 45), mask_rules=masks) as ui:
        await publish_tail(
            ui, tails.last, [record(n, b"c%d" % n, PAYMENT % (n, n, b"ok")) for n in range(30)]
        )
        assert "27.5" in ui.text
        assert "***" in ui.text
        assert "4111" not in ui.text
        assert "C-1" not in ui.text


@pytest.mark.parametrize(("first", "cursor"), [(0, 29), (40, 99)], ids=["retained", "evicted"])
async def test_pausing_selects_the_record_in_the_side_panel_without_searching_the_list(
    tails: Tails, first: int, cursor: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delattr(record_list, "find_line_number")
    monkeypatch.setattr(record_list.RecordList, "has_newer", False)  # A tick would update the panel.
    async with tail_of(tails, size=(160, 45)) as ui:
        await publish_tail(ui, tails.last, numbered(0, 30))
        await publish_tail(ui, tails.last, numbered(first, 100), first=first)
        await ui.press("f")
        assert (screen_of(ui).lines.is_following, screen_of(ui).lines.cursor) == (False, cursor)


async def test_side_panel_marks_a_cut_key_and_is_laid_out_again_after_a_resize(tails: Tails) -> None:
    async with tail_of(tails, size=(80, 24)) as ui:
        await publish_tail(ui, tails.last, [record(0, b"k" * 50, PAYMENT % (1, 1, b"ok"))])
        assert "k" * 39 + "…" in ui.text
        assert '"c1", "customer"' in ui.text
        await ui.pilot.resize_terminal(160, 45)
        await ui.until(lambda: '  "customer": {' in ui.text)


@pytest.mark.parametrize("size", [(80, 24), (160, 45)])
async def test_null_value_is_a_tombstone_once_the_topic_is_known_to_be_compacted(tails: Tails, size) -> None:
    async with tail_of(tails, size=size) as ui:
        await publish_tail(ui, tails.last, [record(0, b"k", b""), record(1, b"k", None)])
        assert (ui.text.count("<null>"), "tombstone" in ui.text) == (2, False)
        await ui.publish(
            kraft([topic("orders", settings=replace(SETTINGS, cleanup_policy="compact,delete"))])
        )
        screen_of(ui).tick()
        await ui.until(lambda: "tombstone" in ui.text)
        await ui.press("up", "up")
        await ui.until(lambda: "tombstone" not in ui.text)
