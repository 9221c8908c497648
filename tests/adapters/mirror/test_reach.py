"""Whether a copy reaches back to a group, if compaction has left only the last offset sync."""

import random

import pytest

from ktui.adapters.client.types import OffsetRange
from ktui.adapters.groups.model import PartitionOffset
from ktui.adapters.groups.unread import FirstRecord
from ktui.adapters.mirror.evidence import CopiedOffset
from ktui.adapters.mirror.followers import SyncedPartition
from ktui.adapters.mirror.groups import ClusterGroups, GroupOffsets
from ktui.adapters.mirror.offset_map import OffsetMap
from ktui.adapters.mirror.progress import PartitionState
from ktui.adapters.mirror.reach import ResumePoint, read_shortfalls
from ktui.adapters.mirror.samples import Samples
from ktui.adapters.mirror.topics import FlowProgress
from ktui.adapters.records.decoding.mirror_records import OffsetSync

Log = dict[int, int]
"""The offset of each record, by its timestamp."""


def log_of(timestamps: range, rng: random.Random) -> Log:
    """Return a log that may have transaction markers between its records."""
    log = {}
    offset = 0
    marker_share = rng.choice((0, 0.1, 1))
    for timestamp in timestamps:
        log[timestamp] = offset
        offset += 1 + (rng.random() < marker_share)
    return log


class Logs:
    def __init__(self, *logs: Log) -> None:
        self._logs = logs

    async def read(self, *wanted) -> Samples:
        def first(log: Log, start: int) -> FirstRecord:
            return next(FirstRecord(at, ms, 0) for ms, at in log.items() if at >= start)

        return Samples(
            *(
                {at: first(log, at.offset) for at in offsets}
                for log, offsets in zip(self._logs, wanted, strict=True)
            )
        )


@pytest.mark.slow
@pytest.mark.parametrize("is_recreated", [False, True])
async def test_group_has_no_shortfall_exactly_if_it_would_receive_its_next_record(is_recreated):
    for seed in range(200):
        rng = random.Random(seed)
        unconsumed = rng.randrange(100)
        first = unconsumed + rng.randint(1, 50) if is_recreated else 0
        source = log_of(range(200), rng)
        copy = log_of(range(first, 200), rng)
        last = source[199], copy[199]
        synced = SyncedPartition(OffsetSync("t", 0, *last), 1, OffsetMap(*last))
        ends = (max(log.values()) + 1 + (max(log.values()) >= len(log)) for log in (source, copy))
        state = PartitionState(CopiedOffset(last[0], 1), synced, *(OffsetRange(0, end) for end in ends))
        offsets = {("t", 0): source[unconsumed]}, {("a.t", 0): copy[max(first, rng.randint(0, unconsumed))]}
        groups = (ClusterGroups({"g": GroupOffsets(one, False)}, True) for one in offsets)
        progress = FlowProgress((), {("t", 0): state}, {}, True, Logs(source, copy))
        (shortfall,) = (await read_shortfalls({"t": "a.t"}, progress, *groups)).values()
        assert (shortfall != 0) == is_recreated, seed


def test_failed_fetch_does_not_clear_a_shortfall_among_records_with_one_timestamp():
    point = ResumePoint(
        PartitionOffset("t", 0, 100), PartitionOffset("a.t", 0, 0), PartitionOffset("t", 0, 300), None
    )
    samples = Samples({point.unconsumed: FirstRecord(100, 7, 0)}, {point.resumed: FirstRecord(0, 7, 0)})
    assert point.shortfall(samples) is None


def test_timestamps_that_run_backwards_do_not_clear_a_shortfall():
    point = ResumePoint(
        PartitionOffset("t", 0, 100), PartitionOffset("a.t", 0, 0), PartitionOffset("t", 0, 300), None
    )
    originals = {point.unconsumed: FirstRecord(100, 9, 0), point.origin: FirstRecord(300, 5, 0)}
    assert point.shortfall(Samples(originals, {point.resumed: FirstRecord(0, 6, 0)})) is None
