"""A group is absent, and a listing is complete, only if a coordinator has shown that it holds the partition."""

import asyncio
from collections.abc import Awaitable, Callable

import pytest

from ktui.adapters.changes.elections.survey import read_commits
from ktui.adapters.changes.groups import coordinators
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.gate.activity import automatic
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.cluster.coordinator_partition import coordinator_partition, probe_names
from ktui.adapters.common.errors import RequestError
from ktui.adapters.groups.directory import GroupDirectory
from ktui.adapters.groups.history.offsets_topic import OFFSETS, partition_of
from ktui.adapters.groups.listed_groups import ListedGroups
from ktui.adapters.topics.users.groups import GroupScan
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.groups import OFFSETS_PARTITIONS
from tests.support.clusters.simulated.presets import coordinating_cluster
from tests.support.patience import PATIENCE_S

GROUP = "team-billing"
OTHER = "team-audits"
SHORT_S = 0.2
Read = Callable[[GroupDirectory], Awaitable[ListedGroups]]
both_reads = pytest.mark.parametrize(
    "read", [GroupDirectory.read, lambda directory: directory.find([GROUP])], ids=["all", "named"]
)


@pytest.fixture
def cluster() -> SimulatedCluster:
    cluster = coordinating_cluster()
    cluster.create("orders")
    cluster.groups = {GROUP: {("orders", 0): 20}, OTHER: {}}
    assert partition_of(GROUP, OFFSETS_PARTITIONS) != partition_of(OTHER, OFFSETS_PARTITIONS)
    return cluster


def directory(cluster: SimulatedCluster, timeout_s: float = PATIENCE_S) -> GroupDirectory:
    return GroupDirectory(KafkaClient(cluster.pool, timeout_s=timeout_s), cluster.brokers)


def after_requests(cluster: SimulatedCluster, api: ApiKey, count: int, action: Callable[[], object]) -> None:
    cluster.before_request = lambda _: action() if cluster.count(api) > count else None


@pytest.mark.parametrize("count", [1, 31, 50, 62, 961])
def test_probe_names_cover_every_partition(count: int) -> None:
    assert [coordinator_partition(name, count) for name in probe_names(count)] == list(range(count))


async def test_complete_listing_lists_once_and_probes_in_batches(cluster: SimulatedCluster) -> None:
    listed = await directory(cluster).read()
    assert (list(listed.groups), listed.gaps, len(listed.loaded)) == ([OTHER, GROUP], (), OFFSETS_PARTITIONS)
    to_one = [api for broker, api in cluster.received if broker == 1 and api != ApiKey.METADATA]
    assert to_one == [*[ApiKey.DESCRIBE_GROUPS] * 2, ApiKey.LIST_GROUPS, ApiKey.DESCRIBE_GROUPS]


async def test_listed_group_needs_no_probe_and_an_absent_one_only_its_coordinator(
    cluster: SimulatedCluster,
) -> None:
    await directory(cluster).find([GROUP])
    assert [api for _, api in cluster.received] == [ApiKey.LIST_GROUPS] * 3
    listed = await directory(cluster).find(["typo"])
    assert (listed.loaded, listed.gaps, cluster.count(ApiKey.DESCRIBE_GROUPS)) == ({"typo"}, (), 2)


@both_reads
@pytest.mark.parametrize("moves", [False, True], ids=["leader", "another-broker"])
async def test_listing_waits_for_the_coordinator_with_probes_alone(
    cluster: SimulatedCluster, read: Read, moves: bool
) -> None:
    leader = cluster.unload(GROUP)
    owner = leader % 3 + 1 if moves else leader
    after_requests(cluster, ApiKey.DESCRIBE_GROUPS, 20, lambda: cluster.load(GROUP, owner))
    listed = await read(directory(cluster))
    assert (listed.groups[GROUP].coordinator, listed.gaps) == (owner, ())
    assert cluster.count(ApiKey.LIST_GROUPS) <= 7


@pytest.mark.slow
@both_reads
async def test_listing_waits_for_a_coordinator_that_says_that_it_is_loading(
    cluster: SimulatedCluster, read: Read
) -> None:
    cluster.loading = set(cluster.brokers)
    after_requests(cluster, ApiKey.LIST_GROUPS, 60, cluster.loading.clear)
    listed = await read(directory(cluster))
    assert (GROUP in listed.groups, listed.gaps) == (True, ())


@both_reads
@pytest.mark.parametrize("is_topic_hidden", [False, True])
async def test_partition_that_is_never_loaded_is_a_gap(
    cluster: SimulatedCluster, read: Read, is_topic_hidden: bool
) -> None:
    cluster.may_describe = lambda name: not (is_topic_hidden and name == OFFSETS)
    cluster.unload(GROUP)
    listed = await read(directory(cluster, SHORT_S))
    assert list(listed.groups) == [OTHER]
    assert [(gap.where, "still loading" in gap.reason) for gap in listed.gaps] == [(OFFSETS, True)]


@both_reads
@pytest.mark.parametrize("loads", [False, True], ids=["resigns", "loads"])
async def test_one_accepted_probe_does_not_cover_a_listing(
    cluster: SimulatedCluster, read: Read, loads: bool
) -> None:
    """The broker never holds the partition while it lists, but does so for the probe before or after."""
    leader = cluster.unload(GROUP)
    respond = cluster.respond

    async def respond_in_turn(broker: int, api: int, request: object, timeout_s: float) -> object:
        async with in_order:
            if broker == leader and api in (ApiKey.LIST_GROUPS, ApiKey.DESCRIBE_GROUPS):
                earlier = [one for each, one in cluster.received if each == leader and one != ApiKey.METADATA]
                is_after = earlier[-2:] == [ApiKey.DESCRIBE_GROUPS, ApiKey.LIST_GROUPS]
                cluster.load(GROUP, leader if api == ApiKey.DESCRIBE_GROUPS and is_after is loads else 0)
            return await respond(broker, api, request, timeout_s)

    in_order = asyncio.Lock()
    cluster.respond = respond_in_turn  # type: ignore[assignment, method-assign]
    listed = await read(directory(cluster, SHORT_S))
    assert (GROUP in listed.groups, len(listed.unloaded)) == (False, 1)


@both_reads
@pytest.mark.parametrize("is_topic_hidden", [False, True])
async def test_cluster_that_never_had_a_group_has_no_gap(read: Read, is_topic_hidden: bool) -> None:
    cluster = SimulatedCluster()
    cluster.may_describe = lambda name: not (is_topic_hidden and name == OFFSETS)
    listed = await read(directory(cluster))
    assert (listed.groups, listed.gaps, listed.why_unavailable(GROUP)) == ({}, (), None)
    assert cluster.count(ApiKey.FIND_COORDINATOR) == 0


async def test_denied_probe_is_no_gap_and_logs_one_denial_per_broker(cluster: SimulatedCluster) -> None:
    cluster.may_describe = lambda name: name.startswith("team-")
    listed = await directory(cluster).read()
    assert (list(listed.groups), listed.gaps, cluster.denials) == ([OTHER, GROUP], (), 3)
    with automatic():
        await directory(cluster).read()
    assert cluster.denials == 3


async def test_prefixed_acl_is_enough_to_wait_for_a_named_group(cluster: SimulatedCluster) -> None:
    cluster.may_describe = lambda name: name.startswith("team-")
    cluster.unload(GROUP)
    listed = await directory(cluster, SHORT_S).find([GROUP])
    assert (listed.is_loading(GROUP), cluster.denials) == (True, 0)


@both_reads
async def test_unsupported_probe_is_no_gap(cluster: SimulatedCluster, read: Read) -> None:
    cluster.disable(ApiKey.DESCRIBE_GROUPS)
    cluster.unload(GROUP)
    listed = await read(directory(cluster))
    assert (list(listed.groups), listed.gaps) == ([OTHER], ())


async def test_probe_that_fails_unexpectedly_does_not_prove_absence(cluster: SimulatedCluster) -> None:
    cluster.unload(GROUP)
    cluster.reject(ApiKey.DESCRIBE_GROUPS, ErrorCode.UNKNOWN_SERVER_ERROR)
    assert (await directory(cluster, SHORT_S).find([GROUP])).why_unavailable(GROUP)


async def test_absence_is_proven_once_a_failed_probe_succeeds(cluster: SimulatedCluster) -> None:
    cluster.reject_next(ApiKey.DESCRIBE_GROUPS, ErrorCode.UNKNOWN_SERVER_ERROR)
    listed = await directory(cluster).find(["typo"])
    assert (listed.loaded, listed.gaps) == ({"typo"}, ())


async def test_stale_former_coordinator_does_not_prove_absence(cluster: SimulatedCluster) -> None:
    cluster.may_describe = lambda name: name != OFFSETS
    offsets = cluster.groups.pop(GROUP)
    cluster.load(GROUP, 1)
    cluster.freeze(1)
    cluster.pool.choice.stale.mark(cluster.pool.address_of(1), 1, None)
    cluster.owners = {**(cluster.owners or {}), partition_of(GROUP, OFFSETS_PARTITIONS): 2}
    cluster.groups[GROUP] = offsets
    cluster.unreachable.add(2)
    listed = await directory(cluster, SHORT_S).find([GROUP])
    assert list(listed.possible_coordinators(GROUP)) == [2]


@both_reads
async def test_stale_former_coordinator_does_not_end_the_wait_for_the_new_one(
    cluster: SimulatedCluster, read: Read
) -> None:
    former = cluster.unload(GROUP) % 3 + 1
    offsets = cluster.groups.pop(GROUP)
    cluster.load(GROUP, former)
    cluster.freeze(former)
    cluster.pool.choice.stale.set_cut_off(frozenset({cluster.pool.address_of(former)}))
    cluster.owners = dict(cluster.owners or {})  # The frozen broker keeps the original.
    cluster.unload(GROUP)
    cluster.groups[GROUP] = offsets
    listed = await read(directory(cluster, SHORT_S))
    assert (GROUP in listed.groups, len(listed.unloaded)) == (False, 1)


async def test_poll_probes_again_only_after_a_leader_change(cluster: SimulatedCluster) -> None:
    await directory(cluster).read()
    cluster.log.clear()
    cluster.unload(GROUP)
    with automatic():
        assert not (await directory(cluster).read()).gaps
        assert cluster.count(ApiKey.DESCRIBE_GROUPS) == 0
        cluster.topics[OFFSETS][partition_of(GROUP, OFFSETS_PARTITIONS)].leader_epoch += 1
        for _ in range(2):
            assert (await directory(cluster, SHORT_S).read()).gaps


async def test_explicit_read_does_not_rely_on_an_earlier_probe(cluster: SimulatedCluster) -> None:
    await directory(cluster).read()
    cluster.unload(GROUP)
    assert (await directory(cluster, SHORT_S).read()).gaps


async def test_failed_broker_leaves_only_its_own_groups_in_doubt(cluster: SimulatedCluster) -> None:
    cluster.unreachable.add(1)
    by_leader = {cluster.owners[index]: name for index, name in enumerate(probe_names(OFFSETS_PARTITIONS))}
    listed = await directory(cluster).find([by_leader[1], by_leader[3]])
    assert [list(listed.possible_coordinators(by_leader[one])) for one in (1, 3)] == [[1], []]
    assert [gap.broker for gap in listed.gaps] == [1]


@pytest.mark.parametrize("leader", [-1, 9], ids=["no-leader", "dead-leader-in-frozen-metadata"])
async def test_offline_partition_is_a_gap_and_its_groups_are_neither_missing_nor_new(
    cluster: SimulatedCluster, leader: int
) -> None:
    cluster.unload(GROUP)
    cluster.topics[OFFSETS][partition_of(GROUP, OFFSETS_PARTITIONS)].leader = leader
    del cluster.groups[OTHER]
    (gap,) = (await directory(cluster).read()).gaps
    assert gap.reason.startswith(f"no leader for 1 of {OFFSETS_PARTITIONS} partitions")
    admin = BrokerAdmin(cluster.pool)
    assert (await coordinators.fetch_group_or_new(admin, OTHER)).is_new
    for fetch in (coordinators.fetch_group_or_new, coordinators.require_group):
        with pytest.raises(RequestError, match="has no leader") as raised:
            await fetch(admin, GROUP)
        assert raised.value.code == ErrorCode.COORDINATOR_NOT_AVAILABLE


async def test_unreadable_metadata_is_a_gap(cluster: SimulatedCluster) -> None:
    cluster.drop_next(ApiKey.METADATA, times=20)
    listed = await directory(cluster).read()
    assert (GROUP in listed.groups, [gap.where for gap in listed.gaps]) == (True, [OFFSETS])


@pytest.mark.slow
@pytest.mark.parametrize("is_loaded", [False, True])
async def test_plans_know_whether_they_have_seen_every_group(
    cluster: SimulatedCluster, is_loaded: bool
) -> None:
    if not is_loaded:
        cluster.unload(GROUP)
    admin = BrokerAdmin(cluster.pool, timeout_s=SHORT_S)
    scan = GroupScan(admin.client, {"orders": [0]})
    await scan.run(cluster.brokers)
    assert (GROUP in scan.reports, not list(scan.gaps())) == (is_loaded, is_loaded)
    commits = await read_commits(admin, "orders", [0])
    assert (commits.by_partition[0], commits.is_complete) == ({GROUP: 20} if is_loaded else {}, is_loaded)


async def test_scan_of_many_topics_does_not_name_them_for_every_group(cluster, monkeypatch):
    monkeypatch.setattr("ktui.adapters.topics.users.groups.find_consumers", None)
    topics = {"orders": [0]} | {f"other-{number}": [0] for number in range(10)}
    scan = GroupScan(BrokerAdmin(cluster.pool, timeout_s=SHORT_S).client, topics)
    await scan.run(cluster.brokers)
    assert (GROUP in scan.reports, list(scan.gaps())) == (True, [])


@pytest.mark.slow
async def test_group_of_a_loading_coordinator_is_neither_missing_nor_new(cluster: SimulatedCluster) -> None:
    leader = cluster.unload(GROUP)
    for fetch in (coordinators.fetch_group_or_new, coordinators.require_group):
        with pytest.raises(RequestError, match="its coordinator is still loading or moving"):
            await fetch(BrokerAdmin(cluster.pool, timeout_s=SHORT_S), GROUP)
    probes = cluster.count(ApiKey.DESCRIBE_GROUPS)
    after_requests(cluster, ApiKey.DESCRIBE_GROUPS, probes + 5, lambda: cluster.load(GROUP, leader))
    group = await coordinators.fetch_group_or_new(BrokerAdmin(cluster.pool), GROUP)
    assert (group.is_new, group.offsets) == (False, {("orders", 0): 20})
