"""`PartitionReader` and `RecordStream`, beyond the faults that `test_every_reader.py` covers."""

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.reader import OffsetOutOfRangeError, RecordSet
from ktui.adapters.common.errors import AuthorizationError, NoResponseError, ProtocolError, RequestError
from ktui.adapters.records.reading.record_stream import END_OF_LOG, RecordStream
from tests.adapters.client.reader_helpers import reader_of
from tests.support.clusters.simulated.partition import ZSTD
from tests.support.clusters.simulated.presets import TwoBrokerCluster


@pytest.fixture
def cluster() -> TwoBrokerCluster:
    cluster = TwoBrokerCluster()
    cluster.create("t", 2)[1].leader = 2
    return cluster


async def reads(stream: RecordStream) -> list[list[int]]:
    found = []
    while not stream.is_done:
        found.append([record.offset for record in await stream.read()])
    return found


@pytest.mark.parametrize(("read_committed", "offsets"), [(True, [2]), (False, [0, 2, 3, 4])])
async def test_record_stream_excludes_aborted_and_open_transactions_only_with_read_committed(
    cluster: TwoBrokerCluster, read_committed: bool, offsets: list[int]
) -> None:
    log = cluster.topics["t"][0]
    reader = reader_of(cluster, read_committed=read_committed)
    log.begin_transaction()
    log.end_transaction(commit=False)
    log.append([(None, b"before")])
    log.begin_transaction()
    log.append([(None, b"behind")])
    stream = RecordStream(reader, 0, range(END_OF_LOG), fetch_bytes=1 << 16)
    assert (await reads(stream), stream.is_held_back) == ([offsets], read_committed)
    end = 3 if read_committed else 5
    assert await reader.range_of(0) == (range(end), range(end, 5))


async def test_batch_larger_than_the_memory_limit_is_fetched_once_and_decoded_incrementally(
    cluster: TwoBrokerCluster,
) -> None:
    cluster.topics["t"][0].append([(None, bytes(10_000))] * 8, codec=ZSTD)
    stream = RecordStream(reader_of(cluster), 0, range(1, 8), fetch_bytes=1 << 16, decoded_bytes=30_000)
    assert await reads(stream) == [[1, 2, 3], [4, 5, 6], [7]]
    assert len(cluster.fetches) == 1


async def test_fetch_from_two_leaders_returns_records_or_an_error_for_each_partition(
    cluster: TwoBrokerCluster,
) -> None:
    cluster.topics["t"][0].log_start = 5
    cluster.topics["t"][1].append([(None, b"v")])
    results = await reader_of(cluster).fetch_many({0: 4, 1: 0}, 100, 100)
    assert isinstance(results[0], OffsetOutOfRangeError)
    assert str(results[0]) == "offset 4 is out of range for t-0"
    assert isinstance(results[1], RecordSet)
    assert (results[1].next_offset, len(cluster.fetches)) == (1, 2)


async def test_fetch_fails_if_the_topic_was_deleted_and_recreated(cluster: TwoBrokerCluster) -> None:
    reader = reader_of(cluster)
    cluster.create("t")[0].append([(None, b"of another topic")])
    with pytest.raises(RequestError, match="deleted and created again"):
        await reader.fetch(0, 0, 100)


async def test_record_reader_reports_a_missing_permission_without_retrying(cluster: TwoBrokerCluster) -> None:
    cluster.denied.add("t")
    with pytest.raises(AuthorizationError, match="Read on topic t"):
        await reader_of(cluster).fetch(0, 0, 100)
    assert len(cluster.fetches) == 1


async def test_record_reader_fails_on_a_corrupt_batch_instead_of_skipping_it(
    cluster: TwoBrokerCluster,
) -> None:
    log = cluster.topics["t"][0]
    log.append([(None, b"a")])
    log.append([(None, b"b")])
    log.batches[0] = log.batches[0]._replace(data=log.batches[0].data[:-2] + b"??")
    with pytest.raises(ProtocolError, match="offset 0 is corrupt"):
        await RecordStream(reader_of(cluster), 0, range(2), fetch_bytes=1 << 16).first(1, max_reads=5)


@pytest.mark.parametrize("cause", ["tiered storage", "partial batch"])
async def test_empty_fetch_response_before_the_log_end_is_an_error(
    cluster: TwoBrokerCluster, cause: str
) -> None:
    """Callers read until the stream is done, so they would otherwise repeat this fetch forever."""
    log = cluster.topics["t"][0]
    log.append([(None, b"v")])
    if cause == "tiered storage":
        log.local_start = 1
    else:
        log.batches[0] = log.batches[0]._replace(data=log.batches[0].data[:-1])
    stream = RecordStream(reader_of(cluster), 0, range(1), fetch_bytes=100)
    with pytest.raises(NoResponseError, match="returned no records for offset 0 of t-0"):
        await stream.read()


@pytest.mark.parametrize("list_offsets_version", [7, 8])
@pytest.mark.parametrize("is_held_back", [False, True])
async def test_record_stream_advances_to_the_log_end_if_the_last_offsets_were_compacted_away(
    cluster: TwoBrokerCluster, list_offsets_version: int, is_held_back: bool
) -> None:
    cluster.versions[ApiKey.LIST_OFFSETS] = VersionRange(list_offsets_version, list_offsets_version)
    log = cluster.topics["t"][0]
    log.append([(b"k", b"v")])
    log.append_gap(4)
    if is_held_back:
        log.begin_transaction()
    stream = RecordStream(reader_of(cluster), 0, range(END_OF_LOG), fetch_bytes=100)
    assert await reads(stream) == [[0], []]
    assert (stream.position, stream.is_held_back) == (5, is_held_back)


async def test_fetch_offset_of_a_partition_does_not_advance_if_another_partition_fills_the_response(
    cluster: TwoBrokerCluster,
) -> None:
    full, empty = cluster.topics["t"]
    full.append([(None, b"v")])
    empty.leader = full.leader
    empty.append_gap(4)
    result = (await reader_of(cluster).fetch_many({0: 0, 1: 0}, 1, 1))[1]
    assert isinstance(result, RecordSet)
    assert result.next_offset == 0


async def test_record_stream_waits_long_enough_for_a_slow_read_from_tiered_storage(
    cluster: TwoBrokerCluster,
) -> None:
    """Kafka 3.6 and 3.7 use the fetch's maximum wait as the deadline for tiered storage."""
    log = cluster.topics["t"][0]
    log.append([(None, b"v")])
    log.local_start = 1
    log.remote_read_s = 0.3
    assert await reads(RecordStream(reader_of(cluster), 0, range(1), fetch_bytes=100)) == [[0]]
