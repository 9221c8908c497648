"""Resending a record with `P`."""

from pathlib import Path
from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.operations.produce import Produce
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.records.record import Record
from ktui.adapters.records.resend.lookups import NewerRecords
from ktui.adapters.records.writing.new_records import NewRecord
from ktui.tui.dialogs.records import produce_form
from ktui.tui.views.records.resend import form
from tests.adapters.changes.keyed_records import KEYS, fill
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.tui.group_builders import view
from tests.tui.scripted_tail import Tails, record
from tests.tui.views.tailing import publish_tail, tail_of

pytestmark = pytest.mark.slow

PAID = record(480, value=b'{"order":1562,"amount":194}', partition=1, headers=(("source", b"shop"),))


@pytest.fixture
def sent(monkeypatch: pytest.MonkeyPatch) -> list[NewRecord | None]:
    records: list[NewRecord | None] = []

    async def write(cluster: object, change: Produce) -> None:
        records.extend([one async for batch in change.records for one in batch or (None,)])

    async def newer_of(cluster: object, **_: Record) -> NewerRecords:
        return NewerRecords(3, (record(495),), is_all=True)

    monkeypatch.setattr(form, "write", write)
    monkeypatch.setattr(form, "find_newer_records", newer_of)
    return records


async def test_resend_form_says_which_consumer_groups_will_receive_a_duplicate(
    tails: Tails, sent: list[NewRecord | None]
) -> None:
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, [PAID])
        await ui.press("P")
        await ui.until(lambda: "This key has 3 newer records" in ui.text)
        assert "The consumers of orders are unknown." in ui.text
        ui.feed.publish(groups=view())
        await ui.press("down", "5")
        await ui.until(lambda: "~ amount: 194 → 1945" in ui.text)
        assert '~ "amount": 1945' in ui.text
        assert '  "order": 1562,' in ui.text
        text = " ".join(ui.text.replace("│", "").split())
        assert (
            "Groups archiver, billing consume orders and will see this record as well as the original."
            in text
        )
        await ui.press("ctrl+t")
        await ui.until(lambda: "The same key, value and headers" in ui.text)
        assert "and will see this record twice." in " ".join(ui.text.replace("│", "").split())
        await ui.press("down", "0", "ctrl+s")
        await ui.until(lambda: bool(sent))
        assert sent == [NewRecord(b'{"order":1562,"amount":1940}', b"c42", PAID.headers, 1, number=0)]


@pytest.mark.extended
async def test_resend_from_the_record_page_uses_the_displayed_record(
    tails: Tails, sent: list[NewRecord | None]
) -> None:
    async with tail_of(tails, size=(160, 45)) as ui:
        await publish_tail(ui, tails.last, [PAID])
        tails.last.neighbours = (PAID, PAID._replace(offset=481))
        await ui.press("enter", "right")
        await ui.until(lambda: "offset 481" in ui.text)
        await ui.press("P")
        await ui.until(lambda: "orders-1 @ 481" in ui.text and "Newer records with this key" in ui.text)
        assert "Original" in ui.line_with("─ Resend a record")
        await ui.press("ctrl+n")
        await ui.until(lambda: "Produce a record" in ui.text and "To resend a record" in ui.text)
        assert not sent


@pytest.mark.every_frame
async def test_value_has_the_focus_whenever_the_resend_form_is_drawn(
    tails: Tails, sent: list[NewRecord | None], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Otherwise a key that is typed at once would replace the topic."""
    focused = []

    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, [PAID])
        monkeypatch.setattr(ui.app, "post_display_hook", lambda: focused.append(ui.app.focused))
        await ui.press("P")
        await ui.until(lambda: "This key has 3 newer records" in ui.text)
        rows = ui.app.screen.query(form.CompactFieldRow)
        assert [row.spec.key for row in rows if row.field in focused] == ["value"]


async def test_resend_form_does_not_open_before_the_first_record_is_read(tails: Tails) -> None:
    async with tail_of(tails) as ui:
        await ui.press("P")
        await ui.until(lambda: "No record is selected" in ui.text)


@pytest.mark.extended
async def test_resend_form_warns_of_newer_records_only_when_sending_to_the_original_partition(
    tails: Tails, sent: list[NewRecord | None]
) -> None:
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, [PAID])
        await ui.press("P")
        await ui.until(lambda: "newer records" in ui.text)
        await ui.press("shift+tab", "shift+tab", "shift+tab", "0")
        await ui.until(lambda: "partition: 1 → 0" in ui.text)
        assert "newer records" not in ui.text


@pytest.mark.extended
async def test_resend_form_updates_its_count_of_newer_records_with_the_same_key_while_open(
    tails: Tails, monkeypatch: pytest.MonkeyPatch
) -> None:
    responses = {
        PAID.offset: NewerRecords(0, (), True, 900),
        899: NewerRecords(1, (), True, 950),
        949: NewerRecords(1, (), True),
    }

    async def newer_of(cluster: object, record: Record) -> NewerRecords:
        return responses[record.offset]

    monkeypatch.setattr(form, "find_newer_records", newer_of)
    monkeypatch.setattr(form, "NEWER_CHECK_INTERVAL_S", 0)
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, [PAID])
        await ui.press("P")
        await ui.until(lambda: "This key has 2 newer records" in ui.text)


async def test_read_only_console_opens_no_resend_form(tails: Tails) -> None:
    async with tail_of(tails, is_read_only=True) as ui:
        await publish_tail(ui, tails.last, [PAID])
        await ui.press("enter", "P")
        await ui.until(lambda: "read-only." in ui.text)
        assert "Resend a record" not in ui.text


async def test_resend_from_the_palette_uses_the_record_that_was_selected_when_the_palette_opened(
    tails: Tails, sent: list[NewRecord | None]
) -> None:
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, [PAID])
        start = ui.app.dispatch.make_run_callback("produce")
        await publish_tail(ui, tails.last, [PAID, PAID._replace(offset=999)])
        await start()
        await ui.until(lambda: f"orders-1 @ {PAID.offset}" in ui.text)


async def test_resend_in_follow_mode_uses_the_previewed_record_even_if_a_newer_one_has_arrived(
    tails: Tails, sent: list[NewRecord | None]
) -> None:
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, [PAID])
        ui.app.pages.view.tick = lambda: None  # The record below the list changes once a second.
        await publish_tail(ui, tails.last, [PAID, PAID._replace(offset=481)])
        assert "offset 480" in ui.text
        assert "481" in ui.text
        await ui.press("P")
        await ui.until(lambda: "orders-1 @ 480" in ui.text)
        await ui.press("escape", "enter", "escape", "P")
        await ui.until(lambda: "orders-1 @ 480" in ui.text)


async def test_up_and_down_keys_in_the_resend_form_jump_between_json_values(
    tails: Tails, sent: list[NewRecord | None]
) -> None:
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, [PAID._replace(value=b'{"id":7,"customer":"c42","sum":1}')])
        await ui.press("P")
        await ui.until(lambda: "newer records" in ui.text and "This key" in ui.text)
        await ui.press("0", "down", "down", "5", "up", "x", "ctrl+s")
        await ui.until(lambda: bool(sent))
        assert sent[0].value == b'{"id":70,"customer":"c42x","sum":15}'


@pytest.mark.parametrize(
    "before",
    [
        b'"a":{"b":%b}',
        b'"note":"' + b"x" * 150 + b'","b":%b',
        b'"a":[],"b":%b',
        f'"a":"{"漢" * 40}","b":%b'.encode(),
    ],
)
async def test_resend_form_opens_with_the_cursor_on_the_first_short_json_value(
    tails: Tails, sent: list[NewRecord | None], before: bytes
) -> None:
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, [PAID._replace(value=b"{%b}" % (before % b"1"))])
        await ui.press("P")
        await ui.until(lambda: "This key has" in ui.text)
        await ui.press("0", "ctrl+s")
        await ui.until(lambda: bool(sent))
        assert sent[0].value == b"{%b}" % (before % b"10")


async def test_down_key_in_the_resend_form_moves_to_the_end_of_a_long_json_value(
    tails: Tails, sent: list[NewRecord | None]
) -> None:
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, [PAID._replace(value=b'{"note":"%b"}' % (b"x" * 90))])
        await ui.press("P")
        await ui.until(lambda: "This key has" in ui.text)
        await ui.press("down", "0", "ctrl+s")
        await ui.until(lambda: bool(sent))
        assert sent[0].value == b'{"note":"%b0"}' % (b"x" * 90)


@pytest.mark.usefixtures("sent")
async def test_resend_with_a_new_key_asks_for_a_partition_if_no_known_partitioner_matches(
    tails: Tails, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    kafka = SimulatedCluster()
    fill(kafka, lambda key: key[-1], topic="orders")
    key = KEYS[0]
    partition = key[-1] % 6
    operator = ChangeExecutor(
        kafka.admin, ConnectionConfig(), paths=ChangePaths(tmp_path / "audit", tmp_path)
    )
    cluster = Mock(operator=Mock(plan=operator.plan, apply=AsyncMock()))
    monkeypatch.setattr(form, "write", lambda _, change: produce_form.write(cluster, change))
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, [PAID])
        await ui.press("P")
        await ui.until(lambda: "newer records" in ui.text)
        await ui.press("shift+tab", "shift+tab", "end", "ctrl+u", *key.decode(), "ctrl+s")
        await ui.until(lambda: "in place." in ui.text)
        assert f"This key is in partition {partition}" in ui.text
        assert not cluster.operator.apply.called
        await ui.press("shift+tab", str(partition), "ctrl+s")
        await ui.until(lambda: cluster.operator.apply.called)
    (plan,) = cluster.operator.apply.call_args.args
    assert plan.change.records.record == NewRecord(PAID.value, key, PAID.headers, partition, number=0)


@pytest.mark.usefixtures("sent")
async def test_new_record_with_a_text_key_among_long_keys_must_be_sent_twice(
    tails: Tails, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    kafka = SimulatedCluster()
    write = produce_form.write
    kafka.put("orders", ((1,),))
    kafka.append(("orders", 0), (7).to_bytes(8), b"v")
    operator = ChangeExecutor(
        kafka.admin, ConnectionConfig(), paths=ChangePaths(tmp_path / "audit", tmp_path)
    )
    monkeypatch.setattr(produce_form, "write", lambda _, change: write(Mock(operator=operator), change))
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, [PAID])
        await ui.press("P")
        await ui.until(lambda: "newer records" in ui.text)
        await ui.press("ctrl+n")
        await ui.until(lambda: "Produce a record" in ui.text)
        await ui.press("end", "ctrl+u", "7", "tab", "tab", "v", "ctrl+s")
        await ui.until(lambda: "are binary" in ui.text)
        await ui.press("ctrl+s")
        await ui.until(lambda: "Produce a record" not in ui.text)
    assert [each.key for each in kafka.read("orders")[1:]] == [b"7"]


async def test_resend_form_counts_the_headers_that_do_not_fit(
    tails: Tails, sent: list[NewRecord | None]
) -> None:
    headers = tuple((f"name{number}", b"value") for number in range(6))
    async with tail_of(tails, size=(80, 24)) as ui:
        await publish_tail(ui, tails.last, [PAID._replace(headers=headers)])
        await ui.press("P")
        await ui.until(lambda: "This key has 3 newer records" in ui.text)
        assert "name5" not in ui.text
        assert "6 headers, scroll to see all" in ui.text


async def test_resend_form_drops_the_hint_of_a_tombstone_once_a_value_is_typed(
    tails: Tails, sent: list[NewRecord | None]
) -> None:
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, [PAID._replace(value=None)])
        await ui.press("P")
        await ui.until(lambda: "null unless you enter a value" in ui.text)
        await ui.press("x")
        await ui.until(lambda: "no longer a tombstone" in ui.text)
        assert "null unless" not in ui.text
