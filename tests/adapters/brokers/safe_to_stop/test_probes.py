"""Safe-to-stop requests: replica listings for hidden topics, and a read that proves ZooKeeper is up."""

import time
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from types import SimpleNamespace
from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.brokers.safe_to_stop import probes, stop_check
from ktui.adapters.brokers.safe_to_stop.model import StopVerdict
from ktui.adapters.brokers.safe_to_stop.stop_check import StopCheck
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.requests.api_versions import ApiVersions
from ktui.adapters.client.requests.metadata.missing import MissingNames
from ktui.adapters.client.requests.topic_settings import TopicSettingsResponse
from ktui.adapters.cluster.model import ClusterSnapshot, Mode, ReadFailure
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    FailureKind,
    NoResponseError,
    NotSupportedError,
)
from tests.adapters.brokers.safe_to_stop.fake_brokers import FakeBrokers
from tests.adapters.brokers.safe_to_stop.stop_check_helpers import HEALTHY_TOPICS, check, snapshot
from tests.support.clusters.stubs import StubLink
from tests.tui.builders import zookeeper

DENIED = AuthorizationError(29, "TOPIC_AUTHORIZATION_FAILED", "needs DescribeConfigs on topic orders")


@dataclass
class Configs(StubLink):
    """How the brokers respond to DescribeConfigs and ApiVersions."""

    error: AdapterError | None = None
    is_denied: bool = False
    is_migrating: bool = False
    migrated: Sequence[int] = ()
    """The brokers that already run in KRaft mode."""
    received: list[int] = field(default_factory=list)
    """The brokers that received a request for topics."""

    async def of_topics(self, link: Any, names: Sequence[str], _: object) -> TopicSettingsResponse:
        self.received.append(link.node)
        if self.error is not None:
            raise self.error
        if self.is_denied:
            return TopicSettingsResponse({}, dict.fromkeys(names, DENIED))
        return TopicSettingsResponse(dict.fromkeys(names, TopicSettings(min_isr=2)), {})

    async def versions(self, link: Any) -> ApiVersions:
        api = ApiKey.DESCRIBE_QUORUM if link.node in self.migrated else ApiKey.LEADER_AND_ISR
        return ApiVersions({api: VersionRange(0, 1)}, is_migrating=self.is_migrating)


@pytest.fixture(autouse=True)
def configs(monkeypatch: pytest.MonkeyPatch) -> Configs:
    made = Configs()
    monkeypatch.setattr(stop_check, "RECHECK_DELAY_S", 0)
    monkeypatch.setattr(probes, "fetch_topic_settings", made.of_topics)
    monkeypatch.setattr(probes, "api_versions", made.versions)
    return made


@pytest.fixture
def brokers() -> FakeBrokers:
    return FakeBrokers(dict.fromkeys((1, 2, 3), HEALTHY_TOPICS))


def on_zookeeper() -> ClusterSnapshot:
    return zookeeper(snapshot().topics)


async def verdict_of(checking: StopCheck) -> StopVerdict:
    return (await checking.check()).verdicts[0]


@pytest.mark.parametrize(("error", "is_permanent"), [(NoResponseError("timed out"), False), (DENIED, True)])
async def test_safe_to_stop_verdict_is_unknown_if_describe_log_dirs_fails_on_a_live_broker(
    brokers: FakeBrokers, error: AdapterError, is_permanent: bool
) -> None:
    brokers.errors[3, ApiKey.DESCRIBE_LOG_DIRS] = error
    found = await verdict_of(check(brokers, 1))
    assert (found.answer, found.unverified) == ("unknown", ("topics", "partitions"))
    (block,) = found.blocks
    assert (block.detail, block.is_permanent) == (
        f"broker 3 did not list its replicas: {error}",
        is_permanent,
    )


async def test_broker_is_not_safe_to_stop_if_log_dirs_reveal_a_topic_hidden_by_acls(
    brokers: FakeBrokers, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def all_hidden(_: object, names: Sequence[str]) -> MissingNames:
        return MissingNames(hidden=list(names))

    monkeypatch.setattr("ktui.adapters.polling.hidden_topics.classify_missing_topics", all_hidden)
    brokers.bytes[2] = {"orders": {0: 1}, "payroll": {0: 1}}
    (block,) = (await verdict_of(check(brokers, 1))).blocks
    assert block.detail == "needs Describe on Topic for 1 more topic"


async def test_safe_to_stop_check_reuses_describe_log_dirs_results_until_the_cache_expires(
    brokers: FakeBrokers, monkeypatch: pytest.MonkeyPatch
) -> None:
    checking = check(brokers, 1)
    await checking.check()
    assert brokers.received.count((1, ApiKey.DESCRIBE_LOG_DIRS)) == 1
    monkeypatch.setattr(probes, "LISTING_MAX_AGE_S", -1)
    await checking.check()
    assert brokers.received.count((1, ApiKey.DESCRIBE_LOG_DIRS)) == 2


async def test_safe_to_stop_verdict_is_unknown_if_describe_configs_times_out_in_zookeeper_mode(
    brokers: FakeBrokers, configs: Configs
) -> None:
    checking = check(brokers, 1, known=on_zookeeper())
    assert (await verdict_of(checking)).may_stop
    assert configs.received == [2, 2]
    configs.error = NoResponseError("timed out")
    found = await verdict_of(checking)
    assert (found.answer, found.unverified) == ("unknown", ("zookeeper",))


async def test_safe_to_stop_check_leaves_zookeeper_unverified_if_describe_configs_is_denied(
    brokers: FakeBrokers, configs: Configs
) -> None:
    configs.is_denied = True
    assert (await verdict_of(check(brokers, 1, known=on_zookeeper()))).unverified == ("zookeeper",)


async def test_safe_to_stop_check_needs_a_zookeeper_address_if_the_cluster_has_no_topics() -> None:
    empty = FakeBrokers(dict.fromkeys((1, 2, 3), ()))
    (block,) = (await verdict_of(check(empty, 1, known=zookeeper([])))).blocks
    assert "pass -z" in str(block.detail)


@pytest.mark.parametrize(
    ("responds", "error", "answer"), [(True, None, "yes"), (False, None, "no"), (True, "stale", "unknown")]
)
async def test_safe_to_stop_check_queries_zookeeper_directly_when_given_its_address(
    brokers: FakeBrokers, configs: Configs, responds: bool, error: str | None, answer: str
) -> None:
    async def read() -> None:
        if not responds:
            raise NoResponseError("connection refused")

    source: Any = SimpleNamespace(registrations=read, last_error=lambda: error)
    direct = probes.StopProbes(brokers.pool, source, timeout_s=5)
    found = await verdict_of(StopCheck(brokers.pool, on_zookeeper, (1,), timeout_s=5, probes=direct))
    assert (found.answer, configs.received) == (answer, [])


async def test_safe_to_stop_check_suggests_the_bootstrap_controller_option_during_a_kraft_migration(
    brokers: FakeBrokers, configs: Configs
) -> None:
    brokers.quorum_error = NotSupportedError("no DescribeQuorum")
    configs.is_migrating = True
    (block,) = (await verdict_of(check(brokers, 1, known=on_zookeeper()))).blocks
    assert "--bootstrap-controller" in str(block.detail)


async def test_safe_to_stop_check_verifies_zookeeper_only_through_brokers_not_yet_migrated_to_kraft(
    brokers: FakeBrokers, configs: Configs
) -> None:
    configs.migrated = (1, 2)
    assert (await verdict_of(check(brokers, 1, known=replace(snapshot(), mode=Mode.MIGRATING)))).may_stop
    assert set(configs.received) == {3}


@pytest.mark.parametrize(("age_s", "is_blocked"), [(90, False), (86_400, True)])
async def test_working_session_does_not_vouch_for_a_consoles_outdated_configs(brokers, age_s, is_blocked):
    note = ReadFailure(
        "topic configs", "cluster", "saved", time.time() - age_s, kind=FailureKind.NOT_REFRESHED
    )
    probing = probes.StopProbes(
        brokers, Mock(registrations=AsyncMock(), last_error=lambda: None), timeout_s=1
    )
    probing.check_topics = AsyncMock()

    found = await probing.collect(replace(on_zookeeper(), faults=(note,)), frozenset({1}), ["orders"])

    assert bool(found.zookeeper) is is_blocked


async def test_discovered_ensemble_is_verified_during_a_migration_without_asking_a_broker(
    brokers, configs, monkeypatch
):
    reader = Mock(registered_brokers=AsyncMock(return_value={2, 3}))
    monkeypatch.setattr(probes, "config_reader_for", AsyncMock(return_value=reader))
    cluster = on_zookeeper()
    configs.migrated = (1,)
    probing = probes.StopProbes(brokers, timeout_s=1)
    probing.check_topics = AsyncMock()
    cluster = replace(cluster, controller=replace(cluster.controller, id=3000))

    found = await probing.collect(cluster, frozenset({1, 2, 3}), ["orders"])

    assert (found.zookeeper, configs.received) == ((), [])
