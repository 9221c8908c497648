"""Past traffic in a topic's chart, and the automatic backfill of the Overview chart and the sparklines."""

from dataclasses import replace
from types import SimpleNamespace
from typing import Any, Final

import pytest

from ktui.adapters.brokers.latency.model import BrokerLatency, LatencySnapshot
from ktui.adapters.rates.keys import CLUSTER
from ktui.past_rate import PastRate
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.cells.rates import sparkline_samples
from tests.adapters.rates.past.logs import FakeLogs
from tests.tui.builders import NOW, kraft, topic
from tests.tui.harness import console
from tests.tui.rate_builders import rates

pytestmark = pytest.mark.slow

NOW_MS: Final = round(1000 * NOW)
LIVE: Final = rates({"orders": (5.0, 5.0), CLUSTER: (5.0, 5.0)})


def brokers() -> FakeLogs:
    """Return a log with a burst of 2,700 records two hours ago, and two per second in the last ten minutes."""
    return FakeLogs(orders=[[*[NOW_MS - 7_200_000] * 2_700, *range(NOW_MS - 600_000, NOW_MS, 500)]])


def open_console(logs: FakeLogs, partitions: int = 1, **settings: Any) -> Any:
    return console(kraft([topic("orders", partitions)]), cluster=SimpleNamespace(pool=logs), **settings)


async def test_enter_on_a_peak_in_the_traffic_chart_tails_the_topic_from_that_time() -> None:
    async with open_console(brokers(), first_screen="topics") as ui:
        await ui.press("c", "]", "]", "]")
        assert "[1 week]" in ui.text
        await ui.press("[")
        await ui.until(lambda: "by record timestamp" in ui.text and "Reading" not in ui.text)
        await ui.press("up")
        assert "12:00:00 UTC +15m  orders 3.0 msg/s" in ui.text
        assert "^" in ui.line_with("└")
        await ui.press("right")
        assert "12:15:00 UTC +15m  orders 0 msg/s" in ui.text
        await ui.press("left", "enter")
        assert ui.app.page_stack.here == Location(ScreenName.TAIL, "orders", None, "2026-11-23T12:00:00.000Z")


async def test_traffic_chart_shows_a_period_with_deleted_records_as_unknown() -> None:
    logs = brokers()
    logs.firsts["orders", 0] = 3_890
    async with open_console(logs, first_screen="topics") as ui:
        await ui.press("c")
        await ui.until(lambda: "Retention" in ui.text)
        await ui.press("left")
        assert "orders ~2.0 msg/s" in ui.text
        await ui.press("left")
        assert "orders unknown" in ui.text


async def test_leaving_the_chart_cancels_the_pending_request_for_past_traffic() -> None:
    logs = brokers()
    logs.delays_s[1] = 3_600
    async with open_console(logs, first_screen="topics") as ui:
        await ui.press("c")
        assert "Reading the past: 0%" in ui.text
        request = ui.app.pages.view._past._request
        await ui.press("escape")
        assert request.cancelled()


async def test_backfilled_rates_are_charted_but_kept_separate_from_live_samples() -> None:
    logs = brokers()
    async with open_console(logs, backfills=True) as ui:
        state = ui.app.state
        assert state.past_traffic._request is None
        await ui.move(LIVE, 0)
        await ui.until(state.past_traffic._request.done)
        await ui.move(rates(LIVE.samples, revision=2))
        await ui.until(lambda: "▅" * 14 in ui.line_with("Messages per second"))
        await ui.pilot.resize_terminal(80, 30)
        await ui.until(lambda: "⣿" * 60 in ui.text)
        assert sparkline_samples(state.rates, "orders", 8) == (*[PastRate(2.0)] * 6, 5.0, 5.0)
        assert state.rates.history("orders", 300) == LIVE.history("orders", 300)
        assert state.cluster_state.rates.past is None
        assert min(at_ms for _, _, at_ms in logs.lookups if at_ms >= 0) == NOW_MS - 900_000
        await ui.press("3", "enter")
        await ui.until(lambda: "⣿" * 40 in ui.text.partition(" Replicas  ")[2])


@pytest.mark.parametrize("is_slow", [True, False, None])
async def test_rate_history_backfill_skips_a_broker_that_turns_out_to_be_slow(
    is_slow: bool | None,
) -> None:
    logs = brokers()
    async with open_console(logs, backfills=True) as ui:
        source = ui.app.state.past_traffic
        live = replace(ui.app.state.cluster_state, rates=LIVE)
        latency = LatencySnapshot({1: BrokerLatency(1, is_slow=is_slow)})
        source.backfill_if_due(live, NOW_MS)
        source.backfill_if_due(replace(live, latency=latency), NOW_MS)
        await ui.until(source._request.done)
        assert bool(logs.lookups) == (not is_slow)
        await ui.press("3", "c")
        await ui.until(lambda: bool(logs.lookups))


@pytest.mark.parametrize(("partitions", "backfills"), [(1, False), (1_501, True)])
async def test_rate_history_backfill_is_skipped_if_disabled_or_a_topic_is_too_large(
    partitions: int, backfills: bool
) -> None:
    async with open_console(brokers(), partitions, backfills=backfills) as ui:
        await ui.move(LIVE)
        assert ui.app.state.past_traffic._request is None
