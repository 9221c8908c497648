"""The offsets that a change uses for a time."""

from math import inf

import pytest

from ktui.adapters.changes.offsets_at_time import require_offsets_at_time
from ktui.adapters.client.types import OffsetRange
from ktui.adapters.common.errors import RequestError
from tests.support.clusters.simulated.partition import SimulatedPartition
from tests.support.clusters.simulated.presets import TwoBrokerCluster, partly_deleted_remote_segment


async def offsets_at(
    cluster: TwoBrokerCluster, ranges: list[OffsetRange], at_ms: int, *, deletes_earlier: bool = False
) -> list[int]:
    by_key = {("orders", index): log for index, log in enumerate(ranges)}
    offsets = await require_offsets_at_time(
        cluster.client,
        [cluster.topic("orders")],
        by_key,
        at_ms,
        "Not changed",
        deletes_earlier=deletes_earlier,
    )
    return [offsets[key] for key in by_key]


async def test_partitions_without_records_get_their_end_without_a_lookup() -> None:
    cluster = TwoBrokerCluster()
    cluster.create("orders", 2)
    assert await offsets_at(cluster, [OffsetRange(5, 5), OffsetRange(7, 6)], 99) == [5, 6]
    assert cluster.lookups == []


async def test_records_after_a_partly_deleted_remote_segment_are_not_skipped() -> None:
    cluster = TwoBrokerCluster()
    partly_deleted_remote_segment(*cluster.create("orders"))
    assert await offsets_at(cluster, [OffsetRange(1, 5)], 500) == [2]


def fill_in_order(log: SimulatedPartition) -> None:
    """Write ten records, each with a hundred times its offset as the timestamp."""
    log.append_at(*range(0, 500, 100))
    log.roll()
    log.append_at(*range(500, 1000, 100))


async def test_purge_after_the_ranges_were_read_is_not_taken_for_tiered_storage() -> None:
    cluster = TwoBrokerCluster()
    (log,) = cluster.create("orders")
    fill_in_order(log)
    log.log_start = 3
    assert await offsets_at(cluster, [OffsetRange(1, 10)], 700, deletes_earlier=True) == [7]
    assert not cluster.fetches


@pytest.mark.parametrize(("at_ms", "offset"), [(600, 6), (2000, 10)])
async def test_time_after_the_first_local_record_needs_tiered_storage_only_for_a_deletion(
    at_ms: int, offset: int
) -> None:
    cluster = TwoBrokerCluster()
    (log,) = cluster.create("orders")
    fill_in_order(log)
    log.log_start = 1
    log.local_start = 5
    log.remote_read_s = inf
    assert await offsets_at(cluster, [OffsetRange(1, 10)], at_ms) == [offset]
    with pytest.raises(RequestError, match="could not be verified"):
        await offsets_at(cluster, [OffsetRange(1, 10)], at_ms, deletes_earlier=True)


async def test_first_local_record_is_not_accepted_if_tiered_storage_cannot_be_read() -> None:
    cluster = TwoBrokerCluster()
    (log,) = cluster.create("orders")
    partly_deleted_remote_segment(log)
    log.remote_read_s = inf
    with pytest.raises(RequestError, match="could not be verified"):
        await offsets_at(cluster, [OffsetRange(1, 5)], 500)
