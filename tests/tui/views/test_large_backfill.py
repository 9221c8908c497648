"""The backfill of a cluster whose active partitions are too many to read."""

from collections import Counter
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from functools import cache
from math import inf
from types import SimpleNamespace
from typing import Any, Final

import pytest

from ktui.adapters.cluster.model import BrokerState
from ktui.adapters.common.errors import ConnectionLostError
from ktui.adapters.rates.change_rule import TrafficChange
from ktui.adapters.rates.keys import CLUSTER, RateKey
from ktui.adapters.rates.past import pacing
from ktui.adapters.rates.past.backfill import backfill_query
from ktui.adapters.rates.past.history import AUTOMATIC_LOOKUPS, TrafficHistory
from ktui.adapters.rates.past.leader_search import _SAMPLE_SIZE
from ktui.adapters.rates.past.model import APPLICATIONS
from ktui.adapters.rates.past.topic_backfill import next_topics, topics_query
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.tui.console.trusted_past import trusted_past
from tests.adapters.rates import samples
from tests.adapters.rates.past.logs import FakeLogs
from tests.support.virtual_time import run_virtual
from tests.tui.builders import NOW, SETTINGS, broker, kraft, partition, topic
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
    """Return the topics that were searched further than the attempt to read all, which looks up only one time."""
    times = Counter(name for name, _ in {(name, at_ms) for name, _, at_ms in logs.lookups if at_ms >= 0})
    return {name for name, count in times.items() if count > 1}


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


@pytest.mark.slow
async def test_only_the_visible_rows_are_read_and_no_total_is_drawn() -> None:
    async with opened(logs := brokers()) as ui:
        assert not read(logs)
        await rest(ui)
        visible = ui.app.pages.view.visible_topics()
        assert read(logs) == visible == ui.app.state.rates.past.series.keys()
        assert len(lookups(logs)) <= 10 * PARTITIONS * len(visible) + 3 * _SAMPLE_SIZE
        assert all("▅" * 13 in ui.line_with(name) for name in visible)


@pytest.mark.slow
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


@pytest.mark.slow
async def test_busy_brokers_give_fewer_topics_a_past_within_their_budget_of_time() -> None:
    logs = brokers()
    logs.lookup_s = dict.fromkeys(NAMES, 0.001)
    async with opened(logs, size=(160, 75)) as ui:
        await rest(ui)
        assert "▅" * 13 in ui.line_with(NAMES[4])
        assert "no past" in ui.line_with(NAMES[20])
        assert 0.001 * len(lookups(logs)) <= 3 * 0.5


@pytest.mark.slow
def test_lists_leave_enough_of_the_brokers_time_for_a_page(monkeypatch: pytest.MonkeyPatch) -> None:
    logs = brokers()
    logs.lookup_s = dict.fromkeys(NAMES, 0.001)
    history = TrafficHistory(logs)
    unread = list(SNAPSHOT.topics)

    async def read_list() -> None:
        while topics := next_topics(unread, live(True).per_s, history.affordable_lookups(0.1)):
            await history.read(topics_query(topics, NOW_MS))
            del unread[: len(topics)]

    run_virtual(read_list(), monkeypatch)
    assert 0.4 <= max(logs.busy_s.values()) <= 0.45
    assert next_topics(unread, live(True).per_s, history.affordable_lookups()) == unread[:1]


@pytest.mark.slow
async def test_cluster_with_few_active_partitions_in_each_topic_is_read_whole() -> None:
    logs = brokers()
    logs.logs = {name: own[:3] + [[]] * (PARTITIONS - 3) for name, own in logs.logs.items()}
    async with opened(logs) as ui:
        await rest(ui)
        assert ui.app.state.rates.past.periods.keys() >= {CLUSTER, *NAMES}


@pytest.mark.slow
@pytest.mark.parametrize("losses", [1, 2])
async def test_lost_request_pauses_the_backfill_and_its_topics_are_retried_once(
    losses: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    search_offsets = pacing.search_offsets
    is_losing = False

    async def lose(link: Any, partitions: Any, *args: Any) -> None:
        if is_losing and NAMES[0] in partitions:
            raise ConnectionLostError("closed")
        await search_offsets(link, partitions, *args)

    monkeypatch.setattr(pacing, "search_offsets", lose)
    async with opened(logs := brokers()) as ui:
        source = ui.app.state.past_traffic
        await ui.until(source._request.done)
        for _ in range(losses):
            is_losing = True
            await rest(ui)
            assert not read(logs)
            is_losing = False
            for paced in source._history._brokers.values():
                paced._slow_until = 0
        await rest(ui)
        assert ("▅" * 13 if losses == 1 else "no past") in ui.line_with(NAMES[0])
        assert "▅" * 13 in ui.line_with(NAMES[5])


@pytest.mark.slow
async def test_overview_reads_the_changed_topics_that_it_lists() -> None:
    async with opened(logs := brokers(), first_screen="overview", size=(160, 45)) as ui:
        changed = live(True).with_changes({NAMES[-1]: TrafficChange("drop", NOW - 2, 400, 41)})
        await ui.move(replace(changed, revision=changed.revision + 1), 1)
        await ui.until(lambda: " drop" in ui.text)
        await rest(ui)
        assert read(logs) >= {NAMES[0], NAMES[-1]}


@pytest.mark.slow
async def test_page_of_a_topic_that_cannot_be_read_says_so() -> None:
    logs = brokers()
    logs.configs[NAMES[0]] = {"remote.storage.enable": "true"}
    async with opened(logs) as ui:
        await rest(ui)
        await ui.command(NAMES[0])
        await rest(ui)
        assert "no past" in ui.line_with("100 msg/s")
        tiered = topic(NAMES[0], PARTITIONS, settings=replace(SETTINGS, is_tiered=True))
        await ui.publish(replace(SNAPSHOT, topics=SNAPSHOT.topics.updated([tiered])))
        assert "tiered" in ui.line_with("no past:")


@pytest.mark.slow
async def test_page_explains_the_past_of_a_compacted_topic_only() -> None:
    logs = brokers()
    logs.configs[NAMES[0]] = {"cleanup.policy": "compact"}
    async with opened(logs) as ui:
        await rest(ui)
        await ui.command(NAMES[0])
        await ui.until(lambda: "past: the topic is compacted" in ui.text)
        await ui.command(NAMES[1])
        await rest(ui)
        assert "past:" not in ui.text


@pytest.mark.slow
async def test_rows_that_only_scroll_by_are_not_read() -> None:
    async with opened(logs := brokers()) as ui:
        for _ in range(3):
            await ui.press("pagedown")
            await ui.pass_time(0.4)
        await ui.press("end")
        await rest(ui)
        assert read(logs) == ui.app.pages.view.visible_topics()


@pytest.mark.slow
async def test_backfill_pauses_while_a_broker_has_a_problem() -> None:
    async with opened(logs := brokers()) as ui:
        await ui.publish(replace(SNAPSHOT, brokers=(*SNAPSHOT.brokers[:2], broker(3, BrokerState.FENCED))))
        await rest(ui)
        assert not read(logs)
        await ui.publish(SNAPSHOT)
        await rest(ui)
        assert NAMES[0] in read(logs)
        assert "no past" not in ui.text


@pytest.mark.slow
async def test_cluster_that_only_seemed_idle_leaves_the_budget_to_the_visible_rows() -> None:
    async with opened(brokers(), is_active=False) as ui:
        await rest(ui)
        assert "▅" * 13 in ui.line_with(NAMES[0])


@pytest.mark.slow
@pytest.mark.parametrize("reason", ["disabled", "tiered"])
async def test_exclusions_also_apply_to_an_opened_topic(reason: str) -> None:
    logs = brokers()
    logs.configs = dict.fromkeys(NAMES, {"remote.storage.enable": "true"} if reason == "tiered" else {})
    async with opened(logs, backfills=reason != "disabled") as ui:
        await ui.press("enter")
        await rest(ui)
        assert not lookups(logs)


def test_busiest_topics_are_read_first_and_a_costly_one_once_half_of_the_budget_is_spent() -> None:
    topics = list(SNAPSHOT.topics)[:8]
    per_s = {each.name: float(number) for number, each in enumerate(topics)} | {NAMES[3]: 1e6}
    assert next_topics(topics, per_s.get, 1_000) == [topics[number] for number in (7, 6, 5, 4, 2)]
    assert next_topics(topics, per_s.get, 1_000, is_half_spent=True) == [topics[3]]


@pytest.mark.slow
def test_busiest_topics_keep_their_past_if_reading_the_whole_cluster_runs_out_of_time(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    logs = brokers()
    snapshot = kraft(list(SNAPSHOT.topics)[:20])
    logs.lookup_s = dict.fromkeys(NAMES, 0.001)
    query = backfill_query(snapshot, NOW_MS, lambda name: 1.0 + NAMES.index(name))
    past = trusted_past(run_virtual(TrafficHistory(logs).read(query), monkeypatch))
    assert past.missing == set(NAMES[:15])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("epoch", "up_s", "past_s"), [(5, 300, 300), (5, 5_000, 900), (5, None, 0), (0, None, 900)]
)
def test_broker_has_no_past_from_before_its_known_start(
    epoch: int, up_s: int | None, past_s: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    snapshot = replace(
        kraft([topic(NAMES[0], [partition(0, [1], epoch=epoch)])]),
        brokers=(broker(1, registered_at=up_s and NOW - up_s),),
    )
    past = trusted_past(
        run_virtual(TrafficHistory(brokers()).read(backfill_query(snapshot, NOW_MS)), monkeypatch)
    )
    for key, expected_s in ((1, past_s), ((APPLICATIONS, 1), past_s), (CLUSTER, 900)):
        assert sum(end - start for start, end, _ in past.periods.get(key, ())) == expected_s


@pytest.mark.slow
async def test_list_is_not_read_until_the_rates_that_order_it_are_known() -> None:
    cluster = samples.Cluster(*(samples.topic(name) for name in NAMES), epoch=NOW - 3)
    for second in range(3):
        cluster.tick({NAMES[0]: [second]})
    logs = brokers()
    async with console(
        SNAPSHOT, cluster=SimpleNamespace(pool=logs), backfills=True, first_screen="topics"
    ) as ui:
        await ui.move(cluster.view, 0)
        await ui.until(ui.app.state.past_traffic._request.done)
        await ui.pass_time(3)
        assert not read(logs)
        await rest(ui)
        await rest(ui)
        assert NAMES[0] in read(logs)


@asynccontextmanager
async def opened_slowly(logs: FakeLogs) -> AsyncIterator[Console]:
    """Open a console on one topic, whose brokers spend their whole budget on a few lookups."""
    logs.lookup_s = {NAMES[0]: 0.04}
    snapshot = kraft([topic(NAMES[0], PARTITIONS)])
    async with console(
        snapshot, cluster=SimpleNamespace(pool=logs), backfills=True, first_screen="topics"
    ) as ui:
        await ui.move(live(True), 0)
        await rest(ui)
        assert not has_past(ui)
        yield ui


def has_past(ui: Console, key: RateKey = NAMES[0]) -> bool:
    return bool(ui.app.state.rates.past.periods.get(key))


def spent_lookups(ui: Console) -> int:
    return ui.app.state.past_traffic._history.lookups


async def wait(ui: Console, logs: FakeLogs, seconds: int) -> None:
    """Let time pass while the producers keep writing."""
    log = logs.logs[NAMES[0]][0]
    log += range(log[-1] + 5_000, ui.app.state.clock_ms() + 1000 * seconds, 5_000)
    await ui.move(replace(live(True), revision=ui.app.state.rates.revision + 1), seconds)
    await rest(ui)


@pytest.mark.slow
async def test_slow_start_is_retried_when_the_brokers_are_quick_again() -> None:
    async with opened_slowly(logs := brokers()) as ui:
        logs.lookup_s = {}
        await wait(ui, logs, 30)
        assert has_past(ui)
        await rest(ui)
        assert has_past(ui, CLUSTER)


@pytest.mark.slow
async def test_slow_start_is_retried_only_once() -> None:
    async with opened_slowly(logs := brokers()) as ui:
        logs.lookup_s = {NAMES[0]: 0.2}
        spent = [spent_lookups(ui)]
        for _ in range(2):
            await wait(ui, logs, 65)
            spent.append(spent_lookups(ui))
        assert spent[0] < spent[1] == spent[2]


@pytest.mark.slow
async def test_refresh_renews_the_budget_at_most_once_a_minute_and_not_while_a_broker_is_slow() -> None:
    async with opened_slowly(logs := brokers()) as ui:
        paced = ui.app.state.past_traffic._history._brokers[1]
        spent = spent_lookups(ui)
        logs.lookup_s = {NAMES[0]: 0.2}
        paced._slow_until = inf
        await ui.press("r")
        assert "is read once no broker" in ui.text
        await wait(ui, logs, 1)
        assert spent_lookups(ui) == spent
        paced._slow_until = 0
        await wait(ui, logs, 1)
        assert spent_lookups(ui) > spent
        spent = spent_lookups(ui)
        logs.lookup_s = {}
        await ui.press("r")
        assert "read again in" in ui.text
        await wait(ui, logs, 1)
        assert spent_lookups(ui) == spent
        await wait(ui, logs, 60)
        assert has_past(ui)


@pytest.mark.slow
async def test_refresh_says_so_if_the_new_budget_is_not_enough_either() -> None:
    async with opened_slowly(logs := brokers()) as ui:
        logs.lookup_s = {NAMES[0]: 0.1}
        await ui.press("r")
        assert "Reading the past traffic" in ui.text
        await ui.until(ui.app.state.past_traffic._request.done)
        await ui.pass_time(1)
        assert not has_past(ui)
        assert "No past: " in ui.text


@pytest.mark.slow
async def test_refresh_says_why_reading_again_cannot_help() -> None:
    logs = brokers()
    logs.configs[NAMES[0]] = {"cleanup.policy": "compact"}
    async with opened(logs) as ui:
        await rest(ui)
        await ui.press("r")
        assert "No past for 1 topic: the topic is compacted." in ui.text
