"""The backfill of a cluster whose active partitions are too many to read."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from functools import cache
from types import SimpleNamespace
from typing import Any, Final

import pytest

from ktui.adapters.cluster.model import BrokerState
from ktui.adapters.rates.past.history import AUTOMATIC_LOOKUPS
from ktui.adapters.rates.snapshot import RatesSnapshot
from tests.adapters.rates import samples
from tests.adapters.rates.past.logs import FakeLogs
from tests.tui.builders import NOW, broker, kraft, topic
from tests.tui.harness import Console, console

NOW_MS: Final = round(1000 * NOW)
NAMES: Final = [f"t{number:02}" for number in range(60)]
PARTITIONS: Final = 12
SNAPSHOT: Final = kraft([topic(name, PARTITIONS) for name in NAMES])


@cache
def live(is_active: bool) -> RatesSnapshot:
    cluster = samples.Cluster(*(samples.topic(name) for name in NAMES), epoch=NOW - 3)
    for second in range(3):
        cluster.tick({name: [is_active * second * (100 - number)] for number, name in enumerate(NAMES)})
    return cluster.view


def brokers() -> FakeLogs:
    log = [*range(NOW_MS - 1_000_000, NOW_MS + 1, 5_000)]
    return FakeLogs(**dict.fromkeys(NAMES, [log] * PARTITIONS))


def lookups(logs: FakeLogs) -> list[str]:
    """Return the topic of each lookup by time. The LAST WRITE column makes the others."""
    return [name for name, _, at_ms in logs.lookups if at_ms >= 0]


def read(logs: FakeLogs) -> set[str]:
    return set(lookups(logs))


@asynccontextmanager
async def opened(logs: FakeLogs, *, is_active: bool = True, **settings: Any) -> AsyncIterator[Console]:
    settings = {"backfills": True, "first_screen": "topics", "size": (160, 24), **settings}
    async with console(SNAPSHOT, cluster=SimpleNamespace(pool=logs), **settings) as ui:
        await ui.move(live(is_active), 0)
        yield ui


async def rest(ui: Console) -> None:
    """Let the view rest, wait for the backfill that this starts, and show its result."""
    source = ui.app.state.past_traffic
    for _ in range(3):
        await ui.pass_time(1)
        await ui.until(lambda: source._request is None or source._request.done())
    rates = live(True)
    await ui.move(replace(rates, revision=ui.app.state.rates.revision + 1), 1)


async def test_only_the_rows_in_sight_are_read_and_no_total_is_drawn() -> None:
    async with opened(logs := brokers()) as ui:
        assert not lookups(logs)
        await rest(ui)
        visible = ui.app.pages.view.visible_topics()
        assert read(logs) == visible == ui.app.state.rates.past.series.keys()
        assert len(lookups(logs)) <= 10 * PARTITIONS * len(visible)
        assert all("▅" * 13 in ui.line_with(name) for name in visible)


async def test_rows_beyond_the_budget_say_so_and_a_topic_can_still_be_opened() -> None:
    async with opened(logs := brokers(), size=(160, 75)) as ui:
        await rest(ui)
        count = len(read(logs))
        assert count >= 35
        assert read(logs) == set(NAMES[:count])
        assert "no past" in ui.line_with(NAMES[count])
        assert "no past" not in ui.line_with(NAMES[count - 1])
        await ui.command(NAMES[-1])
        await rest(ui)
        assert "▅" * 13 in ui.line_with(" msg/s ▅")
        assert len(lookups(logs)) <= AUTOMATIC_LOOKUPS


async def test_busy_brokers_give_fewer_topics_a_past_within_their_budget_of_time() -> None:
    logs = brokers()
    logs.lookup_s = dict.fromkeys(NAMES, 0.001)
    async with opened(logs, size=(160, 75)) as ui:
        await rest(ui)
        assert "▅" * 13 in ui.line_with(NAMES[9])
        assert "no past" in ui.line_with(NAMES[20])
        assert 0.001 * len(lookups(logs)) <= 3 * 0.5


async def test_rows_that_only_scroll_by_are_not_read() -> None:
    async with opened(logs := brokers()) as ui:
        for _ in range(3):
            await ui.press("pagedown")
            await ui.pass_time(0.4)
        await ui.press("end")
        await rest(ui)
        assert read(logs) == ui.app.pages.view.visible_topics()


async def test_backfill_pauses_while_a_broker_has_a_problem() -> None:
    async with opened(logs := brokers()) as ui:
        await ui.publish(replace(SNAPSHOT, brokers=(*SNAPSHOT.brokers[:2], broker(3, BrokerState.FENCED))))
        await rest(ui)
        assert not lookups(logs)
        await ui.publish(SNAPSHOT)
        await rest(ui)
        assert NAMES[0] in read(logs)
        assert "no past" not in ui.text


async def test_cluster_that_only_seemed_idle_leaves_the_budget_to_the_rows_in_sight() -> None:
    async with opened(brokers(), is_active=False) as ui:
        await rest(ui)
        assert "▅" * 13 in ui.line_with(NAMES[0])


@pytest.mark.parametrize("reason", ["disabled", "tiered"])
async def test_exclusions_also_apply_to_an_opened_topic(reason: str) -> None:
    logs = brokers()
    logs.configs = dict.fromkeys(NAMES, {"remote.storage.enable": "true"} if reason == "tiered" else {})
    async with opened(logs, backfills=reason != "disabled") as ui:
        await ui.press("enter")
        await rest(ui)
        assert not lookups(logs)
