"""Commands read groups once, and wait for a coordinator that is loading."""

import asyncio
from collections import Counter
from contextlib import nullcontext

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import NoResponseError, RequestError
from ktui.adapters.groups.history import commit_patterns
from ktui.adapters.groups.history.commit_patterns import GroupCommitPatterns
from ktui.adapters.groups.jobs import JobKind
from ktui.adapters.groups.model import GroupListing, GroupType
from ktui.adapters.groups.oneshot import GroupReader
from tests.adapters.client.connections.scripted_link import response
from tests.adapters.client.connections.stub import running
from tests.adapters.client.fake_cluster import FakeCluster
from tests.adapters.groups.coordinators import (
    LIST,
    NO_TAGS,
    PARTITIONS,
    TOPIC,
    Coordinator,
    pool_of,
    snapshot_of,
)
from tests.support.clusters.simulated.presets import coordinating_cluster
from tests.support.patience import PATIENCE_S


class Loading(Coordinator):
    """A coordinator that finishes loading on the third request, or never."""

    def __init__(self, *, ever: bool) -> None:
        super().__init__(["billing"])
        groups = self.responses[LIST]
        self.list_requests = 0

        def respond(request: object) -> bytes:
            self.list_requests += 1
            if ever and self.list_requests > 2:
                reply: bytes = groups(request)
                return reply
            return NO_TAGS + response(LIST, 5, {"error_code": ErrorCode.COORDINATOR_LOAD_IN_PROGRESS})

        self.responses[LIST] = respond


async def test_group_listing_waits_for_groups_that_the_coordinator_is_loading() -> None:
    coordinator = Loading(ever=True)
    async with running(coordinator):
        pool = pool_of({1: coordinator.address})
        reader = GroupReader(pool, snapshot_of({1: coordinator.address}), timeout_s=PATIENCE_S)
        assert (await reader.find("billing")).name == "billing"
        assert (coordinator.list_requests, reader.faults) == (3, ())
        await pool.close()


async def test_group_listing_reports_a_coordinator_that_never_becomes_ready() -> None:
    coordinator = Loading(ever=False)
    async with running(coordinator):
        pool = pool_of({1: coordinator.address})
        reader = GroupReader(pool, snapshot_of({1: coordinator.address}), timeout_s=0.3)
        with pytest.raises(
            NoResponseError, match="cannot read group billing: its coordinator is still loading"
        ):
            await reader.find("billing")
        assert "still loading its groups" in reader.faults[0].reason
        await pool.close()


@pytest.mark.parametrize(("empty_lists", "requests"), [(0, 1), (1, 2), (2, 2)])
async def test_group_is_reported_as_missing_only_if_a_second_listing_lacks_it_too(
    empty_lists: int, requests: int
) -> None:
    coordinator = Coordinator(["billing"])
    seen = []
    groups = coordinator.responses[LIST]

    def respond(request: object) -> bytes:
        seen.append(request)
        return groups(request) if len(seen) > empty_lists else NO_TAGS + response(LIST, 5, {})

    coordinator.responses[LIST] = respond
    async with running(coordinator):
        pool = pool_of({1: coordinator.address})
        reader = GroupReader(pool, snapshot_of({1: coordinator.address}), timeout_s=PATIENCE_S)
        with pytest.raises(RequestError, match="does not exist") if empty_lists == 2 else nullcontext():
            assert (await reader.find("billing")).name == "billing"
        assert len(seen) == requests
        await pool.close()


@pytest.mark.slow
async def test_committed_offsets_are_still_polled_while_the_histories_of_many_groups_are_read(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """A group that was observed only part of the time would not be called stuck."""
    monkeypatch.setattr(commit_patterns, "appears_healthy", lambda detail: False)
    monkeypatch.setattr(commit_patterns, "needs_commit_interval", lambda detail: True)
    read_after: Counter[int] = Counter()

    async def read_habits(group: str) -> GroupCommitPatterns:
        read_after[coordinator.fetched["g-0"]] += 1
        await asyncio.sleep(0.1)
        return GroupCommitPatterns({})

    coordinator = Coordinator([f"g-{number}" for number in range(100)])
    async with running(coordinator):
        pool, snapshot = (of({1: coordinator.address}) for of in (pool_of, snapshot_of))
        reader = GroupReader(pool, snapshot, timeout_s=PATIENCE_S, read_habits=read_habits)
        await reader.details(list((await reader.list_all()).values()), over_s=1.2)
        assert 1 <= max(read_after.values()) <= 3
        await pool.close()


@pytest.mark.parametrize("old_leader_is_up", [True, False])
async def test_lag_is_read_from_the_new_leader_when_the_cached_leader_is_outdated(
    old_leader_is_up: bool,
) -> None:
    cluster = FakeCluster({TOPIC: [3] * PARTITIONS})
    cluster.failing = {} if old_leader_is_up else {2: NoResponseError("broker 2 is down")}
    cluster.highest = {ApiKey.OFFSET_FETCH: 8, ApiKey.DESCRIBE_GROUPS: 5}
    offsets = [{"partition_index": index, "committed_offset": 100} for index in range(PARTITIONS)]
    cluster.handlers |= {
        ApiKey.DESCRIBE_GROUPS: lambda *_: {"groups": [{"group_id": "billing", "group_state": "Empty"}]},
        ApiKey.OFFSET_FETCH: lambda *_: {
            "groups": [{"group_id": "billing", "topics": [{"name": TOPIC, "partitions": offsets}]}]
        },
    }
    reader = GroupReader(cluster, snapshot_of({}, leader=2), timeout_s=PATIENCE_S)
    details = await reader.details([GroupListing("billing", 1, GroupType.CLASSIC, "consumer", "Empty")])
    assert details["billing"].lag == 0 + 1 + 2
    assert JobKind.ENDS not in {fault.what for fault in reader.faults}
    assert cluster.receivers(ApiKey.LIST_OFFSETS).count(3) == 2


@pytest.mark.parametrize("finishes", [True, False])
async def test_details_wait_for_a_coordinator_that_has_started_to_load(finishes: bool) -> None:
    cluster = coordinating_cluster()
    cluster.groups = {"billing": {}}
    owner = cluster.unload("billing")
    cluster.load("billing", owner)
    cluster.loading.add(owner)
    if finishes:
        asyncio.get_running_loop().call_later(1.5, cluster.loading.clear)
    reader = GroupReader(cluster.pool, snapshot_of({}), timeout_s=5)
    details = await reader.details_patiently(
        [GroupListing("billing", owner, GroupType.CLASSIC, "consumer", "Empty")]
    )
    assert (details["billing"].description is not None, [*reader.unread]) == (
        finishes,
        [] if finishes else ["billing"],
    )
