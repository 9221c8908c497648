"""A console polls less for what is neither visible nor changing, and notices a failed broker just as soon."""

import asyncio
import time
from collections import Counter
from collections.abc import Awaitable, Callable
from typing import Any, Final

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.cluster.model import BrokerState
from ktui.adapters.groups.schedule import MAX_CYCLE_S
from ktui.adapters.live.connect import make_cluster
from ktui.adapters.polling import mode_and_log_dirs, rest, topics
from ktui.adapters.rates.keys import CLUSTER
from ktui.adapters.rates.sampling import busy_topics
from ktui.adapters.rates.sampling import poller as rates_poller
from tests.support.network import distant_cluster
from tests.support.network.distant_cluster import BROKERS, GROUP, DistantCluster, Values
from tests.support.virtual_time import seconds_until

pytestmark = pytest.mark.slow

NAMES: Final = [f"topic-{number:02}" for number in range(30)]
VISIBLE = NAMES[0]
HIDDEN = NAMES[-1]
"""The first twenty topics keep their partitions' history and are all on broker 1. The others are spread."""
SETTLED_S: Final = rest.REST_AFTER_S + 15


class Console:
    """The pollers of a console on a simulated cluster, whose offsets, replicas and brokers a test can change."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, *, rests: bool = True) -> None:
        self.brokers = DistantCluster(round_trip_s=0.01)
        self.end_offsets = Counter[str]()
        self.per_s: dict[str, float] = {}
        """Steady traffic since the start, which is added to the end offsets."""
        self.out_of_sync: set[str] = set()
        self.with_groups = False
        self.committed = 0
        self.fenced: set[int] = set()
        self.requested = Counter[tuple[ApiKey, str]]()
        self._monkeypatch = monkeypatch
        self._rests = rests
        leaders = {name: (1 if number < 20 else BROKERS[number % 3],) for number, name in enumerate(NAMES)}
        self.brokers.topics = leaders
        monkeypatch.setattr(topics, "_RESTING_BYTES_PER_S", 100)
        monkeypatch.setattr(rates_poller, "_MIN_RESTING_BYTES", 0)
        handlers = {
            ApiKey.METADATA: self._metadata,
            ApiKey.LIST_OFFSETS: self._list_offsets,
            ApiKey.DESCRIBE_CLUSTER: self._describe_cluster,
            ApiKey.OFFSET_FETCH: self._offset_fetch,
            ApiKey.LIST_TRANSACTIONS: lambda *_: {},
        }
        monkeypatch.setattr(distant_cluster, "_HANDLERS", {**distant_cluster._HANDLERS, **handlers})

    def _metadata(self, request: Any, broker: int) -> Values:
        response = self.brokers._metadata(request, broker)
        for topic in response["topics"]:
            self.requested[ApiKey.METADATA, topic["name"]] += 1
            if topic["name"] in self.out_of_sync:
                topic["partitions"][0]["isr_nodes"] = (topic["partitions"][0]["leader_id"],)
        unfenced = [each for each in response["brokers"] if each["node_id"] not in self.fenced]
        return {**response, "brokers": unfenced}

    def _list_offsets(self, request: Any, broker: int) -> Values:
        names = [topic.name for topic in request.topics]
        self.requested.update((ApiKey.LIST_OFFSETS, name) for name in names)
        ends = {
            name: self.end_offsets[name] + int(self.per_s.get(name, 0) * time.monotonic()) for name in names
        }
        rows = [{"name": name, "partitions": [{"offset": end}]} for name, end in ends.items()]
        return {"topics": rows}

    def _offset_fetch(self, request: Any, broker: int) -> Values:
        self.requested[ApiKey.OFFSET_FETCH, GROUP] += 1
        topic = {"name": HIDDEN, "partitions": [{"committed_offset": self.committed}]}
        return {"groups": [{"group_id": GROUP, "topics": [topic]}]}

    def _describe_cluster(self, request: Any, broker: int) -> Values:
        brokers = distant_cluster._brokers()
        return {"brokers": [{**each, "is_fenced": each["broker_id"] in self.fenced} for each in brokers]}

    def run[T](self, scenario: Callable[[], Awaitable[T]]) -> T:
        """Run a scenario after the cluster has been idle for long enough to rest."""

        async def work() -> T:
            self.cluster = make_cluster(self.brokers.target)
            self.cluster.poll.state.rests = self._rests
            self.cluster.poll.set_visible_topics([VISIBLE])
            running = asyncio.create_task(self.cluster.run(with_groups=self.with_groups))
            try:
                await asyncio.sleep(SETTLED_S + 0.5)
                return await scenario()
            finally:
                running.cancel()
                await asyncio.wait([running])
                await self.cluster.close()

        return self.brokers.run(work(), self._monkeypatch)[0]

    async def polls(self, name: str) -> tuple[int, int]:
        """Return the number of Metadata and of ListOffsets requests that cover a topic in the next six seconds."""
        self.requested.clear()
        await asyncio.sleep(6)
        return self.requested[ApiKey.METADATA, name], self.requested[ApiKey.LIST_OFFSETS, name]

    def is_troubled(self, name: str) -> bool:
        topic = self.cluster.publisher.state.snapshot.topics.get(name)
        return topic is not None and bool(topic.health.unhealthy)

    def is_healthy(self, broker_id: int) -> bool:
        (broker,) = (each for each in self.cluster.publisher.state.snapshot.brokers if each.id == broker_id)
        return broker.state is BrokerState.UP and broker.silent_since is None


@pytest.mark.parametrize(
    ("name", "rests", "pace", "expected"),
    [
        (HIDDEN, True, 1, (3, 3)),
        (VISIBLE, True, 1, (6, 6)),
        (HIDDEN, False, 1, (6, 6)),
        (HIDDEN, True, 2, (3, 3)),
    ],
    ids=["hidden", "visible", "not-a-console", "own-pace"],
)
def test_only_off_screen_idle_topics_are_polled_less_often(
    monkeypatch: pytest.MonkeyPatch, name: str, rests: bool, pace: int, expected: tuple[int, int]
) -> None:
    console = Console(monkeypatch, rests=rests)

    async def scenario() -> tuple[int, int]:
        if pace != 1:
            console.cluster.set_pace(pace)
            await asyncio.sleep(3)
        return await console.polls(name)

    assert console.run(scenario) == expected


@pytest.mark.extended(unless=["2-False-0", "3-True-0"])
@pytest.mark.parametrize("phase", range(rest.REST_PERIOD_S))
@pytest.mark.parametrize(("broker", "is_fenced"), [(1, False), (2, False), (3, True)])
def test_reduced_polling_of_an_idle_cluster_does_not_delay_broker_failure_detection(
    monkeypatch: pytest.MonkeyPatch, broker: int, is_fenced: bool, phase: int
) -> None:
    def detection_s(*, rests: bool) -> float:
        with monkeypatch.context() as patch:
            console = Console(patch, rests=rests)

            async def scenario() -> float:
                await asyncio.sleep(phase)
                assert console.is_healthy(broker)
                console.brokers.held.update((broker, key) for key in ApiKey)
                console.fenced.update([broker] * is_fenced)
                return await seconds_until(lambda: not console.is_healthy(broker))

            return console.run(scenario)

    assert detection_s(rests=True) <= detection_s(rests=False)


@pytest.mark.extended(unless=["0"])
@pytest.mark.parametrize("phase", range(rest.REST_PERIOD_S))
def test_burst_on_an_idle_topic_is_counted_in_full_and_restores_normal_polling(
    monkeypatch: pytest.MonkeyPatch, phase: int
) -> None:
    console = Console(monkeypatch)

    async def scenario() -> None:
        rates = console.cluster.poll.rates
        await asyncio.sleep(15 + phase)
        assert rates.view.spark(HIDDEN, 20) == rates.view.spark(CLUSTER, 20) == (0,) * 20
        console.end_offsets[HIDDEN] += 300
        assert await seconds_until(lambda: bool(rates.view.per_s(HIDDEN))) <= rest.REST_PERIOD_S
        await asyncio.sleep(0.5)
        assert (await console.polls(HIDDEN))[1] == 6
        await asyncio.sleep(60)
        assert (await console.polls(HIDDEN))[1] == 3
        for key in (HIDDEN, CLUSTER):
            samples = rates.view.spark(key, 90)
            assert None not in samples
            assert sum(filter(None, samples)) == pytest.approx(300, rel=0.02), key

    console.run(scenario)


@pytest.mark.parametrize(("per_s", "samples"), [(0.4, 3), (5, 6)])
def test_off_screen_topic_rests_only_with_little_traffic_and_its_records_all_count(
    monkeypatch: pytest.MonkeyPatch, per_s: float, samples: int
) -> None:
    console = Console(monkeypatch)
    console.per_s = dict.fromkeys(NAMES, per_s)

    async def scenario() -> None:
        await asyncio.sleep(30)
        assert (await console.polls(HIDDEN))[1] == samples
        view = console.cluster.poll.rates.view
        for key, count in ((HIDDEN, 1), (CLUSTER, len(NAMES))):
            assert view.per_s(key) == pytest.approx(count * per_s, rel=0.05)
            assert sum(view.spark(key, 40)) == pytest.approx(40 * count * per_s, rel=0.07)

    console.run(scenario)


def test_rest_continues_while_topics_replace_each_other_on_the_screen(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    console = Console(monkeypatch)

    async def scenario() -> None:
        for name in NAMES[1:4]:
            console.cluster.poll.set_visible_topics([VISIBLE, name])
            assert await console.polls(HIDDEN) == (3, 3)
            assert console.requested[ApiKey.METADATA, VISIBLE] == 6
        console.brokers.requests.clear()
        console.requested.clear()
        await asyncio.sleep(30)
        counts = console.brokers.counts()
        assert console.requested[ApiKey.METADATA, VISIBLE] == 30
        assert counts["DescribeCluster"] == 3
        assert counts["ListPartitionReassignments"] == 1

    console.run(scenario)


@pytest.mark.parametrize("phase", range(5))  # The records before the surge repeat every five seconds.
def test_surge_on_a_quiet_topic_shows_in_full_at_most_a_second_later(phase: int) -> None:
    def delay_s(*, rests: bool) -> float:
        with pytest.MonkeyPatch.context() as monkeypatch:
            console = Console(monkeypatch, rests=rests)
            console.per_s[HIDDEN] = 0.4

            async def scenario() -> float:
                await asyncio.sleep(phase)
                console.per_s[HIDDEN] += 100
                console.end_offsets[HIDDEN] -= int(100 * time.monotonic())
                rates = console.cluster.poll.rates
                return await seconds_until(lambda: min(map(rates.view.per_s, (HIDDEN, CLUSTER))) > 90)

            return console.run(scenario)

    assert delay_s(rests=True) <= delay_s(rests=False) + 1.05


def test_larger_cluster_rests_too(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(busy_topics, "SMALL_CLUSTER_PARTITIONS", 10)
    console = Console(monkeypatch)
    console.per_s = dict.fromkeys(NAMES, 0.4)

    async def scenario() -> None:
        await console.polls(HIDDEN)
        samples = Counter(console.requested[ApiKey.LIST_OFFSETS, name] for name in NAMES)
        assert samples.keys() == {3, 6}
        assert samples[3] >= 8  # Twenty topics keep their partitions' history, and each leader keeps one.

    console.run(scenario)


@pytest.mark.extended(unless=["0"])
@pytest.mark.parametrize("phase", range(rest.REST_PERIOD_S))
def test_key_press_ends_the_rest_at_once(monkeypatch: pytest.MonkeyPatch, phase: int) -> None:
    console = Console(monkeypatch)

    async def scenario() -> None:
        await asyncio.sleep(phase)
        console.cluster.poll.state.end_rest()
        assert await console.polls(HIDDEN) == (7, 6)

    console.run(scenario)


def test_resting_topics_are_sampled_whenever_their_sizes_are_read(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(mode_and_log_dirs, "LOG_DIRS_PERIOD_S", 7)
    console = Console(monkeypatch)

    async def scenario() -> None:
        readings = 0
        for _ in range(21):
            console.brokers.requests.clear()
            console.requested.clear()
            await asyncio.sleep(1)
            if console.brokers.counts()["DescribeLogDirs"]:
                readings += 1
                assert console.requested[ApiKey.LIST_OFFSETS, HIDDEN] == 1
        assert readings == 3

    console.run(scenario)


@pytest.mark.parametrize(("changed", "within_s"), [([HIDDEN], rest.REST_PERIOD_S), ([VISIBLE, HIDDEN], 1)])
def test_isr_shrink_on_an_idle_topic_restores_the_normal_poll_rate(
    monkeypatch: pytest.MonkeyPatch, changed: list[str], within_s: float
) -> None:
    console = Console(monkeypatch)

    async def scenario() -> None:
        console.out_of_sync.update(changed)
        assert await seconds_until(lambda: all(map(console.is_troubled, changed))) <= within_s
        await asyncio.sleep(SETTLED_S + 0.5)
        assert (await console.polls(HIDDEN))[0] == 6

    console.run(scenario)


@pytest.mark.parametrize(("change", "polls"), [("nothing", 1), ("traffic", 3), ("commits", 3)])
def test_empty_group_is_polled_less_often_while_there_are_no_new_records_or_commits(
    monkeypatch: pytest.MonkeyPatch, change: str, polls: int
) -> None:
    console = Console(monkeypatch)
    console.with_groups = True
    console.end_offsets[HIDDEN] = 100

    async def pass_minute() -> None:
        for _ in range(6):
            console.end_offsets[HIDDEN] += change == "traffic"
            console.committed += change == "commits"
            await asyncio.sleep(10)

    async def scenario() -> int:
        if change == "commits":  # Only a poll reveals them, whereas the rates reveal traffic.
            await pass_minute()
        console.requested.clear()
        await pass_minute()
        return console.requested[ApiKey.OFFSET_FETCH, GROUP]

    assert console.run(scenario) == polls


@pytest.mark.extended(unless=["45"])
@pytest.mark.parametrize("cycle_s", [20, 30, 45])
def test_idle_group_is_polled_at_least_about_once_a_minute(
    monkeypatch: pytest.MonkeyPatch, cycle_s: float
) -> None:
    console = Console(monkeypatch)
    console.with_groups = True
    console.end_offsets[HIDDEN] = 100

    async def until_next_poll() -> float:
        console.requested.clear()
        return await seconds_until(lambda: console.requested[ApiKey.OFFSET_FETCH, GROUP] > 0, limit_s=200)

    async def scenario() -> float:
        console.cluster.groups.rounds.least_s = cycle_s
        await until_next_poll()
        return max(await until_next_poll(), await until_next_poll())

    assert console.run(scenario) < MAX_CYCLE_S + 5
