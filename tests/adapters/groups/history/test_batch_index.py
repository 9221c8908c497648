"""A scan that skips other groups' batches finds the same commits and gaps as one that visits every batch."""

import random

import pytest

from ktui.adapters.client.batches.record_batch import RecordBatch
from ktui.adapters.client.reader import PartitionReader
from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.groups.history.batch_index import BatchIndex
from ktui.adapters.groups.history.log_scan import LogScan
from tests.adapters.changes.groups.sample_commits import append_commit
from tests.support.clusters.simulated.cluster import SimulatedCluster


def scanned(data: bytes, pieces: list[list[RecordBatch]], end: int) -> tuple[object, ...]:
    scan = LogScan("g", end)
    for piece in reversed(pieces):
        run_steps_sync(scan.take(BatchIndex(data, piece)))
    commits = {key: list(found) for key, found in run_steps_sync(scan.commits()).items()}
    return commits, scan.position, scan.whole_offset, scan.whole_from, scan.newest_ms


@pytest.mark.slow
async def test_skipping_batches_changes_no_result():
    cluster = SimulatedCluster()
    (log,) = cluster.create("log")
    chance = random.Random(1)
    for offset in range(40):
        if offset in (9, 30):
            log.append_emptied(1_000 + offset)
        else:
            append_commit(
                log, chance.choice("gabcdef"), ("orders", 0), offset, chance.randrange(1_000, 2_000)
            )
    reader = await PartitionReader.open(cluster.admin.client, "log", read_committed=False)
    fetched = await reader.fetch(0, 0, 1 << 20)
    assert len(fetched.batches) == 40
    for _ in range(300):
        batches = [one for one in fetched.batches if chance.random() > 0.04]
        end = chance.randrange(41)
        assert scanned(fetched.data, [batches], end) == scanned(fetched.data, [[one] for one in batches], end)
    assert len(BatchIndex(fetched.data, fetched.batches).positions(b"\0\1g", 40)) < 20
