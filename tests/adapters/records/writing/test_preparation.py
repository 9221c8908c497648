"""The warning for records whose partition does not survive a copy."""

from zlib import crc32

from ktui.adapters.records.writing.new_records import NewRecord, NewRecords
from ktui.adapters.records.writing.preparation import RecordPreparer
from tests.support.clusters.simulated.cluster import SimulatedCluster


def warned_lines(records: list[NewRecord]) -> list[int]:
    cluster = SimulatedCluster()
    lines = list[int]()
    cluster.put("orders", ((1,),) * 6)
    preparer = RecordPreparer(cluster.describe("orders"), "crc32", lambda line, _: lines.append(line))
    preparer.partitions_for(NewRecords.of(records))
    return lines


def test_produce_warns_once_if_copied_keys_hash_to_other_partitions_than_in_the_source() -> None:
    own = crc32(b"k") % 6
    other = (crc32(b"k") + 1) % 6
    records = [
        NewRecord(b"v", b"k", number=1, source_partition=own),
        NewRecord(b"v", b"k", number=2, source_partition=6),
        NewRecord(b"v", None, number=3, source_partition=other),
        NewRecord(b"v", b"k", partition=own, number=4, source_partition=other),
        NewRecord(b"v", b"k", number=5, source_partition=other),
        NewRecord(b"v", b"k", number=6, source_partition=other),
    ]
    assert warned_lines(records) == [5]
