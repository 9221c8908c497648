"""Rates on the screens: display, sorting, stable order, and no redraws without traffic."""

from dataclasses import replace
from itertools import takewhile
from typing import Any

import pytest
from textual.widget import Widget

from ktui.adapters.cluster.model import NO_TOPICS_RETURNED, ReadFailure
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.rates.change_rule import TrafficChange
from ktui.adapters.rates.keys import CLUSTER
from ktui.adapters.rates.past.model import PastTraffic
from ktui.lower_bound import LowerBound
from ktui.tui.application import heartbeat as watchman
from tests.tui.builders import NOW, kraft, small
from tests.tui.harness import Console, console
from tests.tui.rate_builders import busy, rates

pytestmark = pytest.mark.slow

WIDE = (160, 45)


def names(ui: Console) -> list[str]:
    header = next(i for i, line in enumerate(ui.lines) if "NAME" in line)
    return [row.strip(" ▌").split()[0] for row in takewhile(str.strip, ui.lines[header + 1 : -1])]


async def test_topic_rows_show_rates_and_sparklines() -> None:
    async with console(small()) as ui:
        await ui.press("3")
        assert ui.line_with("payments").split()[4] == "?"
        await ui.move(busy())
        assert ui.line_with("payments").split()[4:7] == ["8.1k", "▃▅·▅", "41Gi"]
        assert ui.line_with("audit.log").split()[4] == "?"
        assert ui.line_with("invoices").split()[4] == "0"


async def test_new_rates_are_displayed_without_waiting_for_the_next_clock_tick(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(watchman, "PERIOD_S", 3_600.0)
    async with console(small(), ticks=True) as ui:
        await ui.press("3")
        ui.feed.publish(rates=busy())
        await ui.until(lambda: ui.line_with("payments").split()[4] == "8.1k")


async def test_wider_terminal_shows_byte_rates_and_longer_sparklines() -> None:
    long = busy()
    view = replace(long, samples={**long.samples, "payments": (8_000.0,) * 60})
    async with console(small(), size=WIDE) as ui:
        await ui.press("3")
        await ui.move(view)
        line = ui.line_with("payments")
        assert "▅" * 15 in line
        assert "1.2M" in line
        assert "est." not in ui.text
        assert "BYTES/S" in ui.text
        assert ui.header.split()[-4:] == ["12.0k", "msg/s", "●", "live"]


async def test_narrow_header_drops_the_message_rate_first() -> None:
    async with console(small()) as ui:
        await ui.move(busy())
        assert "12.0k/s" not in ui.header
        assert ui.header.endswith("live")


async def test_topics_sorted_by_rate_keep_their_order_between_periodic_sorts() -> None:
    async with console(small()) as ui:
        await ui.move(busy())
        await ui.press("colon")
        await ui.type("busiest")
        await ui.press("enter")
        assert "sort: msg/s" in ui.lines[2]
        assert names(ui)[:3] == ["payments", "orders", "invoices"]
        swapped = busy(2)
        swapped = replace(swapped, samples={**swapped.samples, "orders": (9_900.0,) * 4})
        await ui.move(swapped)
        assert names(ui)[:2] == ["payments", "orders"]
        assert "3.9k" in ui.line_with("orders"), "the number that it is in the order of"
        await ui.move(swapped, 11)
        assert names(ui)[:2] == ["orders", "payments"]
        assert "9.9k" in ui.line_with("orders")


@pytest.mark.parametrize("unmeasured", [None, LowerBound(0), LowerBound(5)])
async def test_topic_keeps_its_place_until_its_rate_is_measured_again(unmeasured: float | None) -> None:
    async with console(small()) as ui:
        await ui.press("3")
        await ui.move(busy())
        await ui.move(rates({"payments": (unmeasured,), "orders": (50.0,)}, revision=2), 11)
        assert names(ui)[:2] == ["payments", "orders"]
        await ui.move(rates({"payments": (5.0,), "orders": (50.0,)}, revision=3), 11)
        assert names(ui)[:2] == ["orders", "payments"]


async def test_topic_whose_first_rate_arrives_late_takes_its_place_at_once() -> None:
    async with console(small()) as ui:
        await ui.press("3")
        await ui.move(rates({"orders": (50.0,), "invoices": (0.0,)}))
        assert names(ui)[:2] == ["orders", "invoices"]
        await ui.move(rates({"orders": (50.0,), "invoices": (0.0,), "payments": (1.5,)}, revision=2))
        assert names(ui)[:3] == ["orders", "payments", "invoices"]


async def test_topic_list_can_be_limited_to_topics_whose_traffic_recently_stopped_or_started() -> None:
    view = busy().with_changes(
        {
            "invoices": TrafficChange("stop", NOW - 5, 402, 0),
            "orders": TrafficChange("new", NOW - 9, 0, 3_900),
        }
    )
    async with console(small()) as ui:
        await ui.move(view)
        assert "stopped at 13:59:55, was 402" in ui.line_with("invoices")
        assert "started at 13:59:51" in ui.line_with("orders")
        await ui.press("colon")
        await ui.type("stopped")
        await ui.press("enter")
        assert ui.lines[2].startswith("Topics  1 stopped in the last 24 hours, newest first")
        assert "sort:" not in ui.lines[2]
        assert names(ui) == ["invoices"]
        assert "not all were read" not in ui.lines[2]
        await ui.move(replace(view, past=PastTraffic(end_ms=int(1000 * NOW), missing=frozenset({"orders"}))))
        await ui.until(lambda: "not all were read" in ui.lines[2])
        await ui.press("s")
        await ui.until(lambda: len(names(ui)) == 4)
        await ui.press("colon")
        await ui.type("started")
        await ui.press("enter")
        assert names(ui) == ["orders"]
        await ui.press("3")
        await ui.until(lambda: len(names(ui)) == 4)
        await ui.pass_time(900)
        await ui.press("colon")
        await ui.type("started")
        await ui.press("enter")
        assert "No topic became active in the last 15 minutes." in ui.text


async def test_overview_lists_the_busiest_instead_of_the_largest_topics_when_there_is_traffic() -> None:
    async with console(small()) as ui:
        assert "Largest topics" in ui.text
        await ui.move(busy())
        assert "Largest topics" not in ui.text
        assert "Messages per second  12.0k" in ui.text
        assert ui.line_with("payments").split() == ["payments", "8.1k", "▃▅·▅"]  # as on Topics


async def test_equals_key_toggles_a_shared_sparkline_scale() -> None:
    async with console(small()) as ui:
        await ui.press("3")
        await ui.move(rates({"payments": (8_100.0,) * 4, "orders": (900.0,) * 4}))
        assert ui.line_with("orders").split()[5] == "▅▅▅▅"
        await ui.press("=")
        assert ui.line_with("orders").split()[5] == "▂▂▂▂"
        await ui.press("=")
        assert ui.line_with("orders").split()[5] == "▅▅▅▅"


async def test_broker_and_partition_rows_show_rates() -> None:
    async with console(small()) as ui:
        await ui.press("2")
        await ui.move(busy())
        assert ui.line_with("10.0.0.11").split()[-1] == "6.2k"
        assert ui.line_with("10.0.0.13").split()[-1] == "?"
        await ui.press("4", "slash")
        await ui.type("orders")
        await ui.press("enter")
        assert ui.line_with("orders               ").split()[-3:] == ["650", "?", "ok"]


async def test_message_rates_stay_frozen_while_the_console_is_paused() -> None:
    async with console(small()) as ui:
        await ui.press("3")
        await ui.move(busy())
        await ui.press("p")
        await ui.move(rates({"payments": (1.0,)}, revision=2))
        assert "8.1k" in ui.line_with("payments")
        await ui.press("p")
        assert "1.0" in ui.line_with("payments").split()


async def test_help_shows_ktuis_own_request_rate() -> None:
    from ktui.adapters.rates.meter import OwnTraffic

    async with console(small(), size=WIDE) as ui:
        await ui.move(busy(own=OwnTraffic(3.0, 12_288.0)))
        await ui.press("question_mark", "tab", "G")
        pages = []
        for _ in range(3):
            await ui.press("pageup")
            pages.append(ui.text)
        assert "3.0 requests/s, 12.3 kB/s" in "".join(pages)


@pytest.fixture
def repaints(monkeypatch: pytest.MonkeyPatch) -> list[Widget]:
    made: list[Widget] = []
    original = Widget.refresh

    def counted(self: Widget, *regions: Any, **options: Any) -> Widget:
        made.append(self)
        return original(self, *regions, **options)

    monkeypatch.setattr(Widget, "refresh", counted)
    return made


@pytest.mark.every_frame
async def test_new_rates_cause_no_redraw_while_the_console_is_paused(repaints: list[Widget]) -> None:
    async with console(small()) as ui:
        await ui.press("3")
        await ui.move(busy())
        calls: list[Any] = []
        ui.app.pages.view.tick = lambda: calls.append("tick")  # type: ignore[method-assign]
        repaints.clear()
        ui.app.state.toggle_pause()
        ui.feed.publish(rates=busy(2))
        await ui.settle()
        assert (calls, repaints) == ([], [])


async def test_overview_shows_no_message_rate_if_permissions_hide_all_topics() -> None:
    blind = kraft(
        [],
        faults=(ReadFailure(*NO_TOPICS_RETURNED, "needs Describe on Topic", NOW, kind=FailureKind.DENIED),),
    )
    async with console(blind, size=WIDE) as ui:
        await ui.move(rates({CLUSTER: (0.0,) * 5}))
        assert "No topics are visible" in ui.text
        assert "Messages per second ─" in ui.text
        assert "0/s" not in ui.header


async def test_periodic_refresh_skips_a_view_that_was_just_redrawn_for_new_rates() -> None:
    async with console(small()) as ui:
        await ui.press("3")
        await ui.pass_time(1.0)
        made: list[str] = []
        ui.app.pages.view.tick = lambda: made.append("view")  # type: ignore[method-assign]
        ui.feed.publish(rates=busy())
        await ui.settle()
        assert made == ["view"]
        await ui.pass_time(0.5)
        assert made == ["view"]
        await ui.pass_time(0.5)
        assert made == ["view", "view"]


@pytest.mark.parametrize("key", ["1", "2", "3", "4", "5"])
@pytest.mark.every_frame
async def test_screens_are_not_redrawn_while_all_message_rates_stay_at_zero(
    key: str, repaints: list[Widget]
) -> None:
    quiet = dict.fromkeys((*(topic.name for topic in small().topics), 1, 2, 3, CLUSTER), (0.0,) * 60)
    async with console(small()) as ui:
        await ui.press(key)
        await ui.move(rates(quiet, revision=1))
        repaints.clear()
        for revision in range(2, 6):
            await ui.move(rates(quiet, revision=revision))
        assert repaints == []


@pytest.mark.every_frame
async def test_new_rates_do_not_redraw_a_hidden_view(repaints: list[Widget]) -> None:
    async with console(small()) as ui:
        await ui.press("3", "1")
        hidden = ui.app.pages._views["topics", False]  # type: ignore[index]
        await ui.move(busy())
        repaints.clear()
        await ui.move(rates({"payments": (1.0, 2.0)}, revision=2))
        assert not any(widget in hidden.walk_children() for widget in repaints)


async def test_listing_the_busiest_topics_moves_the_cursor_to_the_top_row() -> None:
    async with console(small()) as ui:
        await ui.move(busy())
        await ui.press("3", "G", "colon", *"busiest", "enter")
        assert ui.app.pages.view.current_topic() == "payments"
        await ui.press("down", "enter", "escape")
        assert ui.app.pages.view.current_topic() == "orders"
