"""The requests of an idle console, as simulated brokers see them."""

import asyncio
import json
import time
from collections import Counter
from collections.abc import Awaitable, Callable
from typing import Any, Final

import pytest

from ktui.adapters.client.connections.blocking.policy import Role
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.gate import refusals
from ktui.adapters.client.connections.gate.budget import BURST_WINDOW_S, TrafficBudget
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.cluster.model import BrokerState, Mode
from ktui.adapters.groups.snapshot import GroupInterest
from ktui.adapters.live.connect import make_cluster
from ktui.adapters.live.state_publisher import ClusterState, StatePublisher
from ktui.adapters.polling.rest import REST_AFTER_S
from tests.support.network import distant_cluster
from tests.support.network.distant_cluster import BROKERS, GROUP, DistantCluster, Values
from tests.support.virtual_time import seconds_until

_IN_BOTH_MODES: Final = {
    "ApiVersions": 110,
    "DescribeCluster": 7,
    "DescribeLogDirs": 7,
    "ListGroups": 19,
    "ListOffsets": 260,
    "ListPartitionReassignments": 2,
    "OffsetFetch": 13,
}
ALLOWED_PER_MINUTE: Final = {
    Mode.KRAFT: {
        **_IN_BOTH_MODES,
        "Metadata": 65,
        "DescribeQuorum": 61,
        "broker configs": 4,
        "topic configs": 5,
    },
    Mode.ZOOKEEPER: {
        **_IN_BOTH_MODES,
        "Metadata": 160,
        "broker configs": 16,
    },
}
"""All that an idle console may send to three brokers. Every open console multiplies an addition."""
ALSO_AT_THE_START: Final = ("DescribeConfigs", "DescribeGroups", "Fetch")
LIVENESS_POLLS: Final = {
    "AdvertisedPoller", "BrokersPoller", "ControllerPoller", "CutOffPoller", "EachControllerPoller",
    "LivenessPoller", "MismatchPoller", "StaleViewPoller", "ConfigSourcePoller",
}  # fmt: skip


class IdleConsole:
    """The pollers of a console that shows a topic and the groups."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, mode: Mode = Mode.KRAFT) -> None:
        self.brokers = DistantCluster(round_trip_s=0.01)
        self.states: list[ClusterState] = []
        self._monkeypatch = monkeypatch
        monkeypatch.setattr("random.uniform", lambda low, high: (low + high) / 2)
        self._config_reads = Counter[str]()
        handlers = {**distant_cluster._HANDLERS, ApiKey.DESCRIBE_CONFIGS: self._configs}
        monkeypatch.setattr(distant_cluster, "_HANDLERS", handlers)
        if mode is Mode.ZOOKEEPER:
            highest = json.loads(distant_cluster._RANGES.read_text())["3.9"]["zookeeper"]
            keys = [{"api_key": int(key), "max_version": top} for key, top in highest.items()]
            self.respond(ApiKey.API_VERSIONS, api_keys=keys)
            self.respond(ApiKey.METADATA, controller_id=1)

    def _configs(self, request: Any, broker: int) -> Values:
        """Count topic configs separately, because they block a request handler while ZooKeeper is down."""
        has_topic = any(each.resource_type == distant_cluster._TOPIC_RESOURCE for each in request.resources)
        self._config_reads["topic configs" if has_topic else "broker configs"] += 1
        return distant_cluster._configs(request, broker)

    def respond(self, api: ApiKey, **values: object) -> None:
        self.brokers.overrides.update({(broker, api): values for broker in BROKERS})

    async def requests_in(self, seconds: float) -> Counter[str]:
        self.brokers.requests.clear()
        self._config_reads.clear()
        await asyncio.sleep(seconds)
        counts = self.brokers.counts() + self._config_reads
        del counts["DescribeConfigs"]
        return counts

    def run(self, scenario: Callable[[], Awaitable[None]], *, rests: bool = True) -> None:
        async def work() -> None:
            self.cluster = cluster = make_cluster(self.brokers.target, StatePublisher(self.states.append))
            cluster.poll.state.rests = rests
            cluster.pool.guard.policy.role = Role.CONSOLE
            cluster.poll.set_visible_topics(["orders"])
            cluster.groups.set_interest(GroupInterest(has_list=True, groups=frozenset({GROUP, "other"})))
            running = asyncio.create_task(cluster.run(with_groups=True, with_connectors=True))
            try:
                await asyncio.sleep(REST_AFTER_S + 15.5)
                await scenario()
            finally:
                running.cancel()
                await asyncio.wait([running])
                await cluster.close()

        self.brokers.run(work(), self._monkeypatch)


@pytest.mark.slow
@pytest.mark.extended(only=["*-10"])
@pytest.mark.parametrize("minutes", [1, 10])
@pytest.mark.parametrize("mode", ALLOWED_PER_MINUTE)
def test_idle_console_sends_only_the_listed_requests(
    monkeypatch: pytest.MonkeyPatch, mode: Mode, minutes: int
) -> None:
    console = IdleConsole(monkeypatch, mode)
    allowed = ALLOWED_PER_MINUTE[mode]

    async def scenario() -> None:
        assert console.brokers.counts().keys() <= {*allowed, *ALSO_AT_THE_START}
        sent = await console.requests_in(60 * minutes)
        assert console.states[-1].snapshot.mode is mode
        assert sent.keys() >= _IN_BOTH_MODES.keys()
        assert {api: n / minutes for api, n in sent.items() if n / minutes > allowed.get(api, 0)} == {}

    console.run(scenario)


def test_only_the_documented_liveness_polls_are_exempt_from_the_limit() -> None:
    pollers = make_cluster(DistantCluster().target).poll._pollers
    assert {type(poller).__name__ for poller in pollers if poller.is_vital} == LIVENESS_POLLS


@pytest.mark.slow
def test_exhausted_limit_pauses_all_other_polls_without_any_failure(monkeypatch: pytest.MonkeyPatch) -> None:
    console = IdleConsole(monkeypatch)

    async def scenario() -> None:
        before = console.states[-1]
        console.states.clear()
        budget = console.cluster.pool.gate.budget = TrafficBudget(10_000, clock=time.monotonic)
        budget.spend(int(10_000 * (BURST_WINDOW_S + 150)))
        await asyncio.sleep(65)  # Each poller uses up the turn that it already has.
        assert (await console.requests_in(70)).keys() == {"ApiVersions", "DescribeCluster", "DescribeQuorum"}
        assert (await console.requests_in(40)).keys() >= _IN_BOTH_MODES.keys()
        for state in console.states:
            assert state.problems.by_key.keys() <= before.problems.by_key.keys()
            assert not state.snapshot.faults
            assert not state.groups.faults
            assert all(broker.silent_since is None for broker in state.snapshot.brokers)

    console.run(scenario)


@pytest.mark.slow
def test_denied_request_is_repeated_once_per_period_or_on_a_refresh(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(refusals, "REMEMBER_S", 80)
    console = IdleConsole(monkeypatch)
    denied = (ApiKey.DESCRIBE_QUORUM, ApiKey.LIST_PARTITION_REASSIGNMENTS, ApiKey.DESCRIBE_LOG_DIRS)
    for api in denied:
        console.respond(api, error_code=ErrorCode.CLUSTER_AUTHORIZATION_FAILED)

    async def scenario() -> None:
        sent = await console.requests_in(80)
        assert [sent[api.title] for api in denied] == [1, 1, 1]
        console.brokers.overrides.clear()
        await asyncio.sleep(5)
        assert console.states[-1].snapshot.controller is None
        console.cluster.retry_now()
        await seconds_until(lambda: console.states[-1].snapshot.controller is not None, limit_s=2)

    console.run(scenario)


@pytest.mark.slow
@pytest.mark.extended(unless=["fenced-0", "all-hung-0"])
@pytest.mark.parametrize("phase", range(3))
@pytest.mark.parametrize("fault", ["fenced", "first-hung", "last-hung", "all-hung"])
def test_sharing_responses_does_not_delay_failure_detection(
    monkeypatch: pytest.MonkeyPatch, fault: str, phase: int
) -> None:
    def is_noticed() -> bool:
        snapshot = console.states[-1].snapshot
        return snapshot.is_unanswered or any(
            broker.state is not BrokerState.UP or broker.silent_since for broker in snapshot.brokers
        )

    async def scenario() -> None:
        await asyncio.sleep(phase)
        assert not is_noticed()
        hung = {"fenced": (), "first-hung": BROKERS[:1], "last-hung": BROKERS[-1:], "all-hung": BROKERS}[
            fault
        ]
        console.brokers.held.update((broker, key) for broker in hung for key in ApiKey)
        if fault == "fenced":
            *active, last = distant_cluster._brokers()
            console.respond(ApiKey.METADATA, brokers=active)
            console.respond(ApiKey.DESCRIBE_CLUSTER, brokers=[*active, {**last, "is_fenced": True}])
        delays_s.append(await seconds_until(is_noticed))

    delays_s: list[float] = []
    for rests in (True, False):
        with monkeypatch.context() as patch:
            console = IdleConsole(patch)
            console.run(scenario, rests=rests)
    assert delays_s[0] <= delays_s[1]


@pytest.mark.slow
@pytest.mark.parametrize("change", ["join", "commit"])
def test_resting_group_is_described_again_after_a_change(
    monkeypatch: pytest.MonkeyPatch, change: str
) -> None:
    console = IdleConsole(monkeypatch)
    topic = {"name": "orders", "partitions": [{"committed_offset": 2}]}
    group = {
        "group_id": GROUP,
        "protocol_type": "consumer",
        "group_state": "Stable",
        "group_type": "classic",
        "topics": [topic],
    }

    async def scenario() -> None:
        api, within_s = (ApiKey.LIST_GROUPS, 15) if change == "join" else (ApiKey.OFFSET_FETCH, 5)
        console.brokers.overrides[BROKERS[-1], api] = {"groups": [group]}
        assert (await console.requests_in(within_s))["DescribeGroups"]

    console.run(scenario)
