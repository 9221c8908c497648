"""The offsets that a change uses for a time."""

from ktui.adapters.changes.offsets_at_time import require_offsets_at_time
from ktui.adapters.client.types import OffsetRange
from tests.support.clusters.simulated.presets import TwoBrokerCluster, partly_deleted_remote_segment


async def offsets_at(cluster: TwoBrokerCluster, ranges: list[OffsetRange], at_ms: int) -> list[int]:
    by_key = {("orders", index): log for index, log in enumerate(ranges)}
    offsets = await require_offsets_at_time(
        cluster.client, [cluster.topic("orders")], by_key, at_ms, "Not changed"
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
