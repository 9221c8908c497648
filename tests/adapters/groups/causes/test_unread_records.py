"""Reading the next record that a group will consume."""

from __future__ import annotations

from ktui.adapters.groups.causes.unread_records import read_next
from tests.adapters.client.reader_helpers import reader_of
from tests.support.clusters.log_cluster import LogCluster


async def test_next_unread_record_is_the_earliest_record_if_the_offset_is_below_the_log_start() -> None:
    cluster = LogCluster()
    (log,) = cluster.create("t", 1)
    log.append([(None, b"v")] * 8)
    log.log_start = 5
    assert (await read_next(reader_of(cluster), 0, 2)).record.offset == 5
