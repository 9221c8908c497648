"""The time of the last write is queried only for visible idle topics."""

from collections.abc import Iterable
from types import SimpleNamespace
from typing import Any

import pytest

from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import NotSupportedError
from ktui.adapters.rates.sampling.idle_topics import sample_cost_bytes
from ktui.tui.views.last_write_sweep import BUDGET_SHARE
from ktui.tui.views.last_writes import MIN_INTERVAL_S, UNSUPPORTED_RETRY_S
from tests.tui.builders import NOW, large, small
from tests.tui.harness import console
from tests.tui.rate_builders import rates
from tests.tui.views.read_stubs import stub_last_writes

pytestmark = pytest.mark.slow

WIDE = (200, 30)
HALF_A_MINUTE_AGO = int((NOW - 30) * 1_000)


class Leaders:
    """A stand-in for `fetch_last_writes` that records the requested topics."""

    def __init__(self, error: Exception | None = None) -> None:
        self.requests: list[list[str]] = []
        self._error = error

    async def __call__(self, _: object, topics: Iterable[Topic], **__: Any) -> dict[str, int | None]:
        self.requests.append([topic.name for topic in topics])
        if self._error is not None:
            raise self._error
        return {name: None if name == "invoices" else HALF_A_MINUTE_AGO for name in self.requests[-1]}


@pytest.fixture
def leaders(monkeypatch: pytest.MonkeyPatch) -> Leaders:
    found = Leaders()
    stub_last_writes(monkeypatch, found)
    return found


CLUSTER = type("Cluster", (), {"pool": None})()


async def test_last_write_time_is_queried_only_for_idle_topics(leaders: Leaders) -> None:
    async with console(small(), size=WIDE) as ui:
        ui.feed.cluster = CLUSTER
        await ui.move(rates({"payments": (8.0,) * 8, "orders": (0.0,) * 8, "invoices": (0.0,) * 8}))
        await ui.press("3")
        await ui.until(lambda: "13:59:30" in ui.line_with("orders  "))
        assert "no record" in ui.line_with("invoices  ")
        assert " now " in ui.line_with("payments  ")
        assert leaders.requests == [["audit.log", "invoices", "orders"]]
        await ui.pass_time(5)
        assert len(leaders.requests) == 1


async def test_last_write_time_is_queried_only_for_the_selected_topic_in_a_narrow_terminal(
    leaders: Leaders,
) -> None:
    async with console(small()) as ui:
        ui.feed.cluster = CLUSTER
        await ui.press("3")
        await ui.until(lambda: "last write 13:59:30" in ui.text)
        assert leaders.requests == [["audit.log"]]


async def test_last_write_queries_for_an_intermittently_idle_topic_are_rate_limited(
    leaders: Leaders,
) -> None:
    still = {"payments": (0.0,) * 8, "orders": (0.0,) * 8, "invoices": (0.0,) * 8}
    async with console(small(), size=WIDE) as ui:
        ui.feed.cluster = CLUSTER
        await ui.move(rates(still))
        await ui.press("3")
        await ui.until(lambda: "13:59:30" in ui.line_with("orders  "))
        for revision in range(2, 6):
            await ui.move(rates({**still, "orders": (1.0,) * 8}, revision=2 * revision))
            await ui.move(rates(still, revision=2 * revision + 1))
        assert "13:59:30" not in ui.line_with("orders  ")
        assert len(leaders.requests) == 1
        await ui.pass_time(MIN_INTERVAL_S)
        await ui.until(lambda: "13:59:30" in ui.line_with("orders  "))
        assert leaders.requests[1:] == [["orders"]]


async def test_last_write_query_is_retried_only_after_an_hour_if_the_brokers_do_not_support_it(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    leaders = Leaders(NotSupportedError("needs Kafka 3.0"))
    stub_last_writes(monkeypatch, leaders)
    async with console(small(), size=WIDE) as ui:
        ui.feed.cluster = CLUSTER
        await ui.press("3")
        await ui.until(lambda: bool(leaders.requests))
        await ui.pass_time(100)
        await ui.press("i")
        await ui.pass_time(100)
        assert len(leaders.requests) == 1
        await ui.pass_time(UNSUPPORTED_RETRY_S)
        await ui.until(lambda: len(leaders.requests) == 2)


async def test_last_write_times_are_fetched_in_batches_when_they_are_needed_for_sorting(
    leaders: Leaders,
) -> None:
    snapshot = large(60, 2)
    sampler = SimpleNamespace(borrowed_bytes=0.0)
    cost_bytes = sample_cost_bytes(snapshot.topics.topic_at(0))
    target = SimpleNamespace(rates_bytes_per_s=20.5 * cost_bytes / BUDGET_SHARE)
    async with console(snapshot, first_screen="topics") as ui:
        ui.feed.cluster = SimpleNamespace(pool=None, target=target, poll=SimpleNamespace(rates=sampler))
        await ui.move(rates({"topic-000059": (8.0,) * 8}))
        await ui.command("sort last write")
        for known in (21, 41):
            await ui.until(lambda known=known: f"({known} of 60 known)" in ui.lines[2])
            await ui.pass_time(1)
        await ui.until(lambda: ui.lines[2].endswith("sort: last write ↓"))
        await ui.pass_time(5)
        assert [len(batch) for batch in leaders.requests] == [20, 20, 19]
        assert sampler.borrowed_bytes == 59 * cost_bytes
        assert "topic-000059" in ui.lines[4]


async def test_page_of_a_topic_shows_its_last_write_in_a_narrow_terminal(leaders: Leaders) -> None:
    async with console(small()) as ui:
        ui.feed.cluster = CLUSTER
        await ui.move(rates({"payments": (8.0,) * 8, "orders": (0.0,) * 8}))
        expected = {"orders": "last write 13:59:30", "payments": "last write now", "invoices": "no records"}
        for name, text in expected.items():
            await ui.command(f"topic {name}")
            await ui.until(lambda text=text: text in ui.text)
        assert leaders.requests == [["orders"], ["invoices"]]
