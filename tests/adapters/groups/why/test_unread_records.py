"""Reading the next record that a group will consume."""

from ktui.adapters.groups.why.unread_records import read_next
from tests.adapters.client.reader_helpers import reader_of
from tests.support.clusters.simulated.presets import TwoBrokerCluster


async def test_next_unread_record_is_the_earliest_record_if_the_offset_is_below_the_log_start() -> None:
    cluster = TwoBrokerCluster()
    (log,) = cluster.create("t", 1)
    log.append([(None, b"v")] * 8)
    log.log_start = 5
    assert (await read_next(reader_of(cluster), 0, 2)).record.offset == 5
