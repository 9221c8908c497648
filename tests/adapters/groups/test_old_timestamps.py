"""A one-off check does not mistake old record timestamps for lag, if it sees the group commit."""

import time
from functools import partial

import pytest

from ktui.adapters.groups.oneshot import GroupReader
from ktui.adapters.groups.problems import assess_group
from ktui.adapters.problems.model import ProblemKind
from ktui.tui.cli.status.groups import DEFAULT_OBSERVATION_S
from tests.adapters.client.connections.stub import running
from tests.adapters.groups.coordinators import pool_of
from tests.support.pager.brokers import SimulatedBroker, WorldCluster, metadata, read_commit_log
from tests.support.pager.world import BROKERS, EPOCH, HOUR, Group, World
from tests.support.virtual_time import run_virtual


@pytest.mark.slow
@pytest.mark.parametrize("reads_commit_log", [True, False])
@pytest.mark.parametrize("late_s", [295, HOUR])
@pytest.mark.parametrize(("commit_s", "is_stuck"), [(5, False), (60, False), (5, True)])
def test_only_a_stuck_group_is_reported(commit_s, is_stuck, late_s, reads_commit_log, monkeypatch) -> None:
    group = Group("billing", 1, partitions=2, per_s=2, commit_s=commit_s, timestamp_shift_s=-late_s)
    group.reset(-HOUR, 0)
    group.run(-HOUR)
    group.run(-1_203, is_stuck=is_stuck)
    observed_s = max(DEFAULT_OBSERVATION_S, 2 * commit_s)
    world = World({group.name: group})

    async def check() -> list[ProblemKind]:
        stubs = {broker: SimulatedBroker(world, broker) for broker in BROKERS}
        async with running(*stubs.values()):
            pool = pool_of({broker: stub.address for broker, stub in stubs.items()})
            snapshot = metadata(world, None, shows_offsets_topic=reads_commit_log)
            habits = partial(read_commit_log, world) if reads_commit_log else None
            reader = GroupReader(pool, snapshot, timeout_s=5, read_habits=habits)
            details = await reader.details(WorldCluster(world).listing(group.home), over_s=observed_s)
            await pool.close()
        found = assess_group(details[group.name], watched_s=observed_s).problems
        return [problem.kind for problem in found if problem.affects_health]

    monkeypatch.setattr(time, "time", lambda: EPOCH + time.monotonic())
    assert run_virtual(check(), monkeypatch) == [ProblemKind.GROUP_STUCK] * is_stuck
