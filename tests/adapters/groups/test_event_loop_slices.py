"""Work on a large group never blocks the event loop for long."""

import struct

import pytest

from ktui.adapters.common.steps import STEP_S, run_steps
from ktui.adapters.groups.history.generations import GroupMetadataRecord, build_generations
from ktui.adapters.groups.oneshot import GroupReader
from ktui.adapters.groups.why.inspection import GroupInspection
from tests.adapters.groups.coordinators import TOPIC
from tests.adapters.groups.large_group import COMMITTED, END, NAME, LargeGroup
from tests.support.loop_slices import LoopSliceProfiler
from tests.support.patience import PATIENCE_S

MEMBERS = 300
PARTITIONS = 10_000
MOST_CALLS = 60_000
"""Some 10 ms of work."""


@pytest.fixture
def profiler(monkeypatch: pytest.MonkeyPatch) -> LoopSliceProfiler:
    return LoopSliceProfiler(monkeypatch)


@pytest.mark.slow
async def test_reading_the_lag_of_a_large_group_yields_to_the_event_loop(profiler: LoopSliceProfiler) -> None:
    with profiler.left_out():
        cluster = LargeGroup(MEMBERS, PARTITIONS, profiler)
        reader = GroupReader(cluster, cluster.snapshot, timeout_s=PATIENCE_S)  # type: ignore[arg-type]
    detail = (await reader.details([await reader.find(NAME)]))[NAME]
    assert (detail.lag, detail.behind_s is not None) == (PARTITIONS * (END - COMMITTED), True)
    assert await profiler.most() < MOST_CALLS, profiler.where


@pytest.mark.extended
async def test_parsing_many_rebalances_yields_to_the_event_loop(profiler: LoopSliceProfiler) -> None:
    """Ten megabytes of rebalances."""
    with profiler.left_out():
        value = rebalance(MEMBERS)
        key = struct.pack(">hh5s", 2, 5, NAME.encode())
        records = [
            GroupMetadataRecord(number, 1_000 * number, key, value)
            for number in range(10_000_000 // len(value))
        ]
    profiler.look_s = STEP_S  # A record of this size is more than a step.
    folded = await run_steps(build_generations(records, 0, {}, is_complete=True))
    assert {len(one.members or ()) for one in folded.generations} == {MEMBERS}
    assert await profiler.most() < MOST_CALLS, profiler.where


def rebalance(members: int) -> bytes:
    """Return the metadata that a coordinator writes for a classic group after a rebalance."""

    def text(value: str) -> bytes:
        return struct.pack(">h", len(value)) + value.encode()

    held = struct.pack(">hi", 0, 1) + text(TOPIC) + struct.pack(">i33ii", 33, *range(33), -1)
    wants = struct.pack(">hi", 0, 1) + text(TOPIC) + struct.pack(">i", -1)
    one = (
        text("reader-0a1b2c3d-0a1b-0a1b-0a1b-0a1b2c3d4e5f") + struct.pack(">h", -1) + text("reader") + text("/10.0.0.1")
        + struct.pack(">iii", 300_000, 45_000, len(wants)) + wants + struct.pack(">i", len(held)) + held
    )  # fmt: skip
    head = struct.pack(">h", 3) + text("consumer") + struct.pack(">i", 1) + text("range") + text("reader")
    return head + struct.pack(">qi", 0, members) + members * one


@pytest.mark.extended
async def test_inspecting_a_large_group_yields_to_the_event_loop(profiler: LoopSliceProfiler) -> None:
    with profiler.left_out():
        cluster = LargeGroup(MEMBERS, PARTITIONS, profiler)
        inspection = GroupInspection(cluster, lambda: cluster.snapshot, NAME, timeout_s=PATIENCE_S)  # type: ignore[arg-type]
    facts = await inspection.poll()
    with profiler.left_out():
        assert sum(part.lag for part in facts.partitions) == PARTITIONS * (END - COMMITTED)
    assert await profiler.most() < MOST_CALLS, profiler.where
