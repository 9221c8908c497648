from dataclasses import replace

import pytest

from ktui.adapters.cluster.model import NO_BROKER, ReadFailure
from ktui.adapters.common.errors import ConnectError, ConnectStep, FailureKind
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_snapshot import (
    PartitionPosition,
    StopReason,
    TailCounts,
    TailProgress,
    TailState,
)
from ktui.adapters.records.tail_start import Earliest, LastRecords, Since
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.views.records.tail.read_options import INITIAL_OFFSETS_BACK, KEY_SEARCH_OFFSETS_BACK
from tests.tui.builders import NOW, small
from tests.tui.harness import console
from tests.tui.scripted_tail import EVIDENCE, Tails, record
from tests.tui.views.tailing import publish_tail, screen_of, tail_of

pytestmark = pytest.mark.slow


def numbered(first: int, end: int) -> list[Record]:
    return [record(n, value=b"no %d;" % n) for n in range(first, end)]


async def test_results_of_a_search_by_key_fit_in_an_80_column_terminal(tails: Tails) -> None:
    async with tail_of(tails, "tail orders c42") as ui:
        spec = tails.last.spec
        assert (spec.topic, spec.filter.exact_key, spec.start) == (
            "orders",
            b"c42",
            LastRecords(KEY_SEARCH_OFFSETS_BACK),
        )
        records = [
            record(
                182_711, value=b'{"id": 91422, "amount": 0.31, "customer": "c42", "more": 1}', partition=4
            ),
            record(182_712, value=None, partition=4),
            record(182_713, value=b"", partition=4),
        ]
        counts = TailCounts(1_204_551, 38, 3, 35, 12, bytes_per_s=2.1e6)
        await publish_tail(ui, tails.last, records, counts=counts, evidence=EVIDENCE)
        assert (
            ui.lines[2] == "orders  key = c42   all 6 partitions, 4 first      Overview › records  following"
        )
        assert ui.lines[3:7] == [
            "  TIME          P   OFFSET  KEY     VALUE",
            '  14:00:00.000  4  182,711  c42     {"id": 91422, "amount": 0.31, "customer": "…',
            "  14:00:00.000  4  182,712  c42     <null>",
            "  14:00:00.000  4  182,713  c42     <empty>",
        ]
        assert ui.lines[-2] == ("38 of 1.2M records: last 10,000 per partition, then live  12 to read")
        assert ui.keys.startswith("/ search  b from  f follow  enter open  _ pin  8 topics")


async def test_toggling_follow_mode_updates_the_title_immediately(tails: Tails) -> None:
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, numbered(0, 9))
        for word in ("Paused", "following"):
            screen_of(ui).run_command("follow")
            assert word in ui.lines[2]


async def test_tail_shortcut_tails_the_selected_topic(tails: Tails) -> None:
    async with console(small(), cluster=object()) as ui:
        await ui.press("3")
        await ui.until(lambda: "orders" in ui.text)
        assert "t tail" not in ui.keys or ui.app.pages.view.current_topic()
        await ui.press("t")
        await ui.until(lambda: tails.count == 1)
        assert ui.app.pages.view.current_topic() == tails.last.spec.topic


async def test_new_tail_of_the_same_topic_starts_without_the_previous_filter(tails: Tails) -> None:
    async with tail_of(tails, "tail orders c42") as ui:
        screen = ui.app.dispatch
        await screen.go(Location(ScreenName.TAIL, "orders"))
        await ui.until(lambda: tails.count == 2)
        assert (tails.last.spec.filter.text, tails.last.spec.start) == ("", LastRecords(INITIAL_OFFSETS_BACK))
        screen_of(ui).set_filter("key=c7")
        assert tails.last.received == ["key=c7", LastRecords(KEY_SEARCH_OFFSETS_BACK)]
        await ui.press("1", "8")
        assert (tails.count, screen_of(ui).filter_text) == (2, "key=c7")
        await screen.go(Location(ScreenName.TAIL, "orders"))
        await ui.until(lambda: tails.count == 3)
        assert tails.last.spec.filter.matches_all


async def test_record_search_that_finds_nothing_says_how_to_look_further_back(tails: Tails) -> None:
    async with tail_of(tails, "tail orders c42") as ui:
        await publish_tail(ui, tails.last, counts=TailCounts(seen=12))
        assert "No matches in 12 records (last 10,000 per partition). Press b to search" in ui.text


@pytest.mark.parametrize(
    ("blocked_reason", "expected"),
    [(None, "Reading…"), ("no leader", "Partition 1 cannot be read: no leader.")],
)
async def test_no_matches_message_is_withheld_until_every_partition_has_been_read(
    tails: Tails, blocked_reason: str | None, expected: str
) -> None:
    late = PartitionPosition(1, None, None, None, True, blocked_reason=blocked_reason)
    async with tail_of(tails, "tail orders c42") as ui:
        await publish_tail(ui, tails.last, places=(PartitionPosition(0, 0, 12, 12, True), late))
        assert expected in ui.text
        assert "No matches" not in ui.text


async def test_multi_topic_search_replaces_its_progress_message_with_the_error_if_a_read_is_denied(
    tails: Tails,
) -> None:
    async with tail_of(tails, "tail orders c42") as ui:
        await publish_tail(ui, tails.last, places=(PartitionPosition(0, 0, 12, 12, True),))
        read = tails.last.view
        late = replace(read, places=(PartitionPosition(0, None, None, None, True),))
        await publish_tail(ui, tails.last, topics=(read, late), places=())
        assert "Reading…" in ui.text
        failed = replace(late, state=TailState.ENDED, stopped=StopReason.FAILED, message="Access denied.")
        await publish_tail(ui, tails.last, topics=(read, failed), places=())
        assert "orders: Access denied." in ui.text
        assert "Reading…" not in ui.text


async def test_search_without_results_suggests_replacing_a_colon_with_an_equals_sign(tails: Tails) -> None:
    async with tail_of(tails, "tail orders c42") as ui:
        screen_of(ui).set_filter("status:failed")
        await publish_tail(ui, tails.last, counts=TailCounts(seen=12))
        assert "status:failed is searched as text; for a field, write status=failed" in ui.text


@pytest.mark.extended(unless=["*key^=c4", "*two?words"])
@pytest.mark.parametrize(
    ("command", "text"),
    [
        ("tail orders key^=c4", "key^=c4"),
        ('tail orders .customer == "c42"', '.customer == "c42"'),
        ("tail orders partition=0,1", "partition=0,1"),
        ("tail orders two words", "two words"),
        ("tail orders tombstone", "tombstone"),
        ("tail orders a.b-c", "key=a.b-c"),
    ],
)
async def test_tail_command_uses_the_text_after_the_topic_name_as_its_filter(
    tails: Tails, command: str, text: str
) -> None:
    async with tail_of(tails, command):
        assert tails.last.spec.filter.text == text


async def test_paused_record_list_does_not_scroll_when_records_arrive(tails: Tails) -> None:
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, numbered(0, 100))
        await ui.press("up", "up")
        before = ui.lines[3:-2]
        await publish_tail(ui, tails.last, numbered(40_000, 40_100), first=40_000)
        assert ui.lines[3:-2] == before
        assert ui.lines[2].endswith("Paused, 40,000 newer (f to follow)")
        assert "keeping the newest 100" in ui.lines[-2]
        assert ui.lines[-2].startswith("40,100 records: last 20 per partition, then live")
        await ui.press("f")
        assert "no 40099;" in ui.text
        assert ui.lines[2].endswith("following")


async def test_tail_filter_is_validated_while_typed_and_applied_on_enter(tails: Tails) -> None:
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, numbered(0, 50))
        await ui.press("g", "down", "down")
        await ui.press("slash")
        assert "key=K exact key" in ui.keys
        await ui.type("partition=x")
        assert "invalid filter" in ui.lines[2]
        assert tails.last.received == []
        await ui.press("enter")
        assert tails.last.received == []
        assert "invalid partition list" in ui.text
        await ui.press("ctrl+u")
        await ui.type("id")
        assert tails.last.received == []
        await ui.press("enter")
        assert tails.last.received == ["id", LastRecords(KEY_SEARCH_OFFSETS_BACK)]
        assert tails.count == 1
        # The cursor stays on its record, which has another number in the new list.
        await publish_tail(ui, tails.last, numbered(2, 40))
        here = screen_of(ui)._selected_record()
        assert here is not None
        assert here.offset == 2
        await ui.press("escape")
        assert tails.last.received[2:] == [""]


async def test_settings_such_as_the_rate_limit_can_be_changed_while_a_tail_is_running(
    tails: Tails,
) -> None:
    async with tail_of(tails, "tail orders c42") as ui:
        await publish_tail(ui, tails.last, numbered(0, 3), evidence=EVIDENCE)
        await ui.press("w")
        await publish_tail(ui, tails.last, numbered(0, 3), evidence=EVIDENCE)
        assert "1 of 6 partitions: 4 (murmur2, 97 keys)" in ui.lines[2]
        await ui.press("w", "less_than_sign")
        await publish_tail(ui, tails.last, numbered(0, 3))
        await ui.press("greater_than_sign")
        for command in (
            "rate-limit 20",
            "rate-limit none",
            "from earliest",
            "from -5m",
            "rate-limit 5000",
            "from nowhere",
        ):
            await ui.press("colon")
            await ui.type(command)
            await ui.press("enter")
        *first, start, since = tails.last.received
        assert first == ["auto", None, 5_000_000, 10_000_000, 20_000_000, None]
        assert start == Earliest()
        assert isinstance(since, Since)
        assert "not a valid start position" in ui.text
        assert ui.app.state.pace == 1.0
        await ui.press("b")
        assert ui.line_with(":from")


async def test_setting_a_start_position_is_refused_outside_the_records_screen(tails: Tails) -> None:
    async with console(small(), cluster=object()) as ui:
        await ui.press("colon")
        await ui.type("from earliest")
        await ui.press("enter")
        assert ":from works only on the Records screen." in ui.text


async def test_records_screen_shows_the_status_of_a_tail_from_start_to_finish(tails: Tails) -> None:
    async with tail_of(tails) as ui:
        tail = tails.last
        await publish_tail(ui, tail, state=TailState.SAMPLING)
        assert ui.lines[2].endswith("detecting the partitioner")
        await publish_tail(
            ui,
            tail,
            state=TailState.READING,
            progress=TailProgress(430, 1_000, 12.0),
            counts=TailCounts(behind=570),
        )
        assert ui.lines[2].endswith("43% read, 12s left")
        assert "Reading…" in ui.text
        await publish_tail(ui, tail, counts=TailCounts(seen=12, lost=3, held_back=2))
        assert "2 offsets are blocked by an open transaction." in ui.text
        assert "3 deleted before being read" in ui.text
        place = PartitionPosition(0, 0, 1, 1, is_read=True, blocked_reason="broker 2 did not answer in 2 s")
        await publish_tail(
            ui, tail, places=(place,), notes=("Partitions were added.", "Offsets 3 to 9 were deleted.")
        )
        assert "broker 2 did not answer in 2 s" in ui.text
        assert "Offsets 3 to 9 were deleted." in ui.text
        gone = {"state": TailState.ENDED, "stopped": StopReason.DELETED, "message": "The topic was deleted."}
        await publish_tail(ui, tail, numbered(0, 2), **gone)
        assert ui.lines[2].endswith("ended")
        assert "▲ The topic was deleted." in ui.text


async def test_tail_that_cannot_start_shows_the_error(tails: Tails) -> None:
    tails.error = ConnectError("one:9092", ConnectStep.CONNECT, "connection refused", FailureKind.REFUSED)
    async with console(small(), cluster=object()) as ui:
        await ui.press("colon")
        await ui.type("tail orders")
        await ui.press("enter")
        await ui.until(lambda: "▲ one:9092: connect: connection refused" in ui.text)


async def test_tailing_another_topic_stops_the_previous_tail(tails: Tails) -> None:
    async with tail_of(tails) as ui:
        await ui.press("colon")
        await ui.type("tail payments")
        await ui.press("enter")
        await ui.until(lambda: tails.count == 2)
        assert tails.started[0].is_stopped
        # Late records from the first tail are not shown.
        tails.started[0].publish(numbered(0, 3))
        await ui.settle()
        assert "no 2;" not in ui.text


async def test_paused_console_shows_no_new_records(tails: Tails) -> None:
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, numbered(0, 3))
        await ui.press("p")
        tails.last.publish(numbered(0, 9))
        await ui.settle()
        assert "no 8;" not in ui.text
        await ui.press("p")
        assert "no 8;" in ui.text


async def test_produce_is_not_offered_in_a_read_only_console(tails: Tails) -> None:
    async with tail_of(tails) as ui:
        assert "produce" in ui.app.dispatch.offered()
    async with console(small(), cluster=object(), is_read_only=True) as ui:
        await ui.press("3")
        assert "produce" not in ui.app.dispatch.offered()


async def test_records_from_yesterday_show_their_weekday(tails: Tails) -> None:
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, numbered(0, 1))
        assert ui.lines[4].startswith("  14:00:00.000 ")
        await ui.pass_time(86_400)
        assert ui.lines[4].startswith("  Mon 14:00:0")


async def test_rapid_tail_updates_are_coalesced_into_one_redraw(tails: Tails) -> None:
    async with tail_of(tails) as ui:
        screen = screen_of(ui)
        await publish_tail(ui, tails.last, numbered(0, 30))
        draws = screen.lines.draws
        for n in range(1, 500):
            tails.last.publish(numbered(n, n + 30), first=n)
        await ui.settle()
        assert screen.lines.draws <= draws + 1
        screen._pacing.draw_now()
        assert screen._tail is not None
        assert screen._tail.counts.seen == 529
        assert replace(screen._tail.counts, bytes_per_s=0.0) == screen._tail.counts


async def test_console_header_and_tab_bar_stay_visible_when_a_record_is_opened(tails: Tails) -> None:
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, numbered(0, 3))
        above = ui.lines[:2]
        await ui.press("enter")
        assert ui.lines[:2] == above
        assert "no 2;" in ui.text
        assert "esc back" in ui.keys


async def test_records_screen_does_not_change_while_no_records_arrive(tails: Tails) -> None:
    async with tail_of(tails, size=(160, 45)) as ui:
        await publish_tail(ui, tails.last, numbered(0, 3))
        await ui.pass_time(120)
        before = ui.lines[1:]
        await ui.pass_time(600)
        assert ui.lines[1:] == before


async def test_first_escape_discards_an_invalid_tail_filter_and_the_second_clears_the_active_one(
    tails: Tails,
) -> None:
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, numbered(0, 5))
        await ui.press("slash", *"key=c1", "enter", "slash", *"partition=x", "enter", "escape")
        assert ui.app.pages.view.filter_text == "key=c1"
        assert "invalid" not in ui.lines[2]
        await ui.press("escape")
        assert ui.app.pages.view.filter_text == ""


async def test_tail_that_could_not_start_during_an_outage_is_retried_once_after_it(tails: Tails) -> None:
    unreachable = replace(small(), faults=(ReadFailure(*NO_BROKER, "silent", NOW, blocks=True),))
    async with tail_of(tails) as ui:
        for snapshot, starts in ((small(), 1), (unreachable, 1), (small(), 2), (small(), 2)):
            await publish_tail(ui, tails.last, state=TailState.ENDED, stopped=StopReason.FAILED, places=())
            await ui.publish(snapshot)
            await ui.pass_time(1)
            await ui.until(lambda: screen_of(ui)._run._running is tails.last)
            assert tails.count == starts


async def test_invalid_tail_filter_keeps_the_prompt_open_and_shows_all_of_its_advice(tails: Tails) -> None:
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, numbered(0, 5))
        await ui.press("slash", *"offset=5", "enter")
        assert ui.app.filter_bar.is_open
        assert ":from" in ui.text
        assert ".offset" in ui.text
        await ui.press("home", ".", "enter")
        assert (ui.app.filter_bar.is_open, ui.app.pages.view.filter_text) == (False, ".offset=5")
        assert "not applied" not in ui.text
