from types import SimpleNamespace
from typing import Any

import pytest

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.fetch_wire import API_KEY
from ktui.adapters.client.retries import NO_RETRY
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.common.addresses import Address
from ktui.adapters.groups.model import PartitionOffset
from ktui.adapters.groups.unread import read_first_records
from tests.adapters.client.connections.scripted_link import Sent, response
from tests.adapters.records.reading.batch_builders import SampleRecord, batch, legacy
from tests.support.clusters.stubs import StubLink
from tests.support.clusters.tables import build_table

TRANSACTIONAL = 0x10
CONTROL = 0x30
VERSION = 12


class Leader(StubLink):
    """A leader that, like Kafka, exceeds the size limit only for the first partition."""

    def __init__(self, logs: dict[int, list[bytes]], errors: dict[int, ErrorCode] | None = None) -> None:
        self.logs = logs
        self.errors = errors or {}
        self.fetch_requests: list[list[tuple[int, int]]] = []
        self.aborted: list[dict[str, int]] | None = None
        """Returned for read_committed fetches. None omits transaction data."""

    @property
    def client(self) -> KafkaClient:
        pool = SimpleNamespace(link=lambda *_, **__: self, address_of=lambda _: Address("127.0.0.1", 1))
        return KafkaClient(pool, retry=NO_RETRY)

    async def versions(self) -> dict[int, VersionRange]:
        return {API_KEY: VersionRange(4, VERSION)}

    async def request(self, api_key: int, version: int, body: bytes, *, is_flexible: bool) -> bytes:
        sent = Sent(api_key, version, body, is_flexible).read()
        parts = [part for topic in sent.topics for part in topic.partitions]
        self.fetch_requests.append([(part.partition, part.fetch_offset) for part in parts])
        rows = [self._respond(part, is_first=part is parts[0]) for part in parts]
        for row in rows if self.aborted is not None else ():
            row["last_stable_offset"] = row["high_watermark"]
            row["aborted_transactions"] = self.aborted if sent.isolation_level else []
        topics = [
            {"topic": topic.topic, "partitions": [rows.pop(0) for _ in topic.partitions]}
            for topic in sent.topics
        ]
        return response(api_key, version, {"responses": topics[::-1]})

    def _respond(self, part: Any, *, is_first: bool) -> dict[str, object]:
        data = b""
        log = self.logs.get(part.partition, [])
        for batch_at in log:
            last = int.from_bytes(batch_at[:8], "big") + int.from_bytes(batch_at[23:27], "big")
            if last < part.fetch_offset:
                continue
            if len(data) + len(batch_at) > part.partition_max_bytes and not (is_first and not data):
                break
            data += batch_at
        ends = [
            int.from_bytes(batch_at[:8], "big") + int.from_bytes(batch_at[23:27], "big") + 1
            for batch_at in log
        ]
        row = {"partition_index": part.partition, "records": data, "high_watermark": max(ends, default=0)}
        return row | {"error_code": self.errors.get(part.partition, 0)}


def batch_at(first: int, *times: int, size: int = 10, **given: int) -> bytes:
    records = [SampleRecord(first + n, at, None, b"x" * size, []) for n, at in enumerate(times)]
    return batch(records, **given)


TOPICS = TopicMap.of(
    [Topic("t", None, False, build_table([Partition(n, 1, 1, (1,), (1,), (), -1) for n in range(3)]))]
)


async def times(leader: Leader, *places: tuple[int, int]) -> dict[tuple[int, int], int | None]:
    requested = [PartitionOffset("t", *place) for place in places]
    results = await read_first_records(leader.client, TOPICS, requested)
    return {(place.partition, place.offset): record.written_ms for place, record in results.items()}


async def test_unread_record_time_comes_from_the_record_rather_than_its_batch() -> None:
    leader = Leader({0: [batch_at(0, 100, 200, 300), batch_at(3, 400)]})
    assert await times(leader, (0, 1), (0, 2), (0, 3)) == {(0, 1): 200, (0, 2): 300, (0, 3): 400}


@pytest.mark.parametrize("codec", [1, 2, 3, 4])
async def test_unread_record_timestamps_are_read_from_compressed_batches(codec: int) -> None:
    leader = Leader({0: [batch_at(0, 100, 200, 300, codec=codec)]})
    assert await times(leader, (0, 2)) == {(0, 2): 300}


async def test_unread_record_timestamps_are_read_from_legacy_message_formats() -> None:
    log = [legacy([SampleRecord(0, 100, None, b"x", []), SampleRecord(1, 200, None, b"x", [])], magic=1)]
    assert await times(Leader({0: log}), (0, 1)) == {(0, 1): 200}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("size", "requests"), [(10, [40]), (16_000, [40, 39]), (50_000, [40, 39] + [1] * 38)]
)
async def test_unread_records_of_many_topics_are_read_in_one_fetch_unless_batches_are_large(
    size: int, requests: list[int]
) -> None:
    leader = Leader({0: [batch_at(n, 100 + n, size=size) for n in range(40)]})
    topics = TopicMap.of([Topic(f"t{n:02}", None, False, TOPICS.get("t").table) for n in range(40)])
    expected = {PartitionOffset(f"t{n:02}", 0, n): 100 + n for n in range(40)}
    found = await read_first_records(leader.client, topics, expected)
    assert {position: record.written_ms for position, record in found.items()} == expected
    assert [len(request) for request in leader.fetch_requests] == requests


async def test_transaction_marker_does_not_count_as_an_unread_record() -> None:
    marker = batch_at(0, 5, attributes=CONTROL)
    leader = Leader({0: [marker, batch_at(1, 100, size=5_000)], 1: [marker]})
    assert await times(leader, (0, 0), (1, 0)) == {(0, 0): 100, (1, 0): None}


async def test_records_of_an_aborted_transaction_do_not_count_as_unread() -> None:
    """Otherwise a group that has consumed everything else would look stuck forever."""
    aborted = batch_at(0, 100, 100, attributes=TRANSACTIONAL)
    marker = batch_at(2, 5, attributes=CONTROL)
    leader = Leader({0: [aborted, marker], 1: [aborted, marker, batch_at(3, 200)]})
    leader.aborted = [{"producer_id": -1, "first_offset": 0}]
    assert await times(leader, (0, 0), (1, 0)) == {(0, 0): None, (1, 0): 200}
    leader.aborted = []
    assert await times(leader, (0, 0)) == {(0, 0): 100}


async def test_search_for_an_unread_record_skips_many_aborted_records_in_few_fetches() -> None:
    log = [batch_at(n, 100, size=1_000, attributes=TRANSACTIONAL) for n in range(300)]
    leader = Leader({0: [*log, batch_at(300, 5, attributes=CONTROL), batch_at(301, 200)]})
    leader.aborted = [{"producer_id": -1, "first_offset": 0}]
    assert await times(leader, (0, 0)) == {(0, 0): 200}
    assert len(leader.fetch_requests) <= 4


@pytest.mark.slow
async def test_search_for_an_unread_record_skips_a_huge_aborted_transaction_over_several_polls() -> None:
    """A transaction of gigabytes would block the requests for all other groups."""
    log = [batch_at(n, 100, size=600_000, attributes=TRANSACTIONAL) for n in range(40)]
    leader = Leader({0: [*log, batch_at(40, 5, attributes=CONTROL), batch_at(41, 200)]})
    leader.aborted = [{"producer_id": -1, "first_offset": 0}]
    place = PartitionOffset("t", 0, 0)
    request_count = 0
    for _ in range(5):
        (record,) = (await read_first_records(leader.client, TOPICS, [place])).values()
        assert len(leader.fetch_requests) - request_count <= 20
        request_count = len(leader.fetch_requests)
        place = place._replace(offset=record.offset)
        if record.written_ms is not None:
            break
    assert (record.offset, record.written_ms) == (41, 200)


async def test_unread_transactional_records_of_several_partitions_are_fetched_together() -> None:
    leader = Leader({n: [batch_at(0, 100 + n, attributes=TRANSACTIONAL)] for n in range(3)})
    leader.aborted = []
    assert await times(leader, (0, 0), (1, 0), (2, 0)) == {(0, 0): 100, (1, 0): 101, (2, 0): 102}
    assert [len(request) for request in leader.fetch_requests] == [3, 3]


@pytest.mark.parametrize(
    ("code", "expected"),
    [(ErrorCode.TOPIC_AUTHORIZATION_FAILED, {(0, 0): None}), (ErrorCode.NOT_LEADER_OR_FOLLOWER, {})],
)
async def test_timestamp_of_an_unread_record_is_unknown_if_the_fetch_fails(
    code: ErrorCode, expected: dict[tuple[int, int], None]
) -> None:
    assert await times(Leader({}, {0: code}), (0, 0)) == expected


@pytest.mark.parametrize("stable", [[], None], ids=["cached", "not cached"])
async def test_one_fetch_of_a_batch_serves_all_offsets_in_it(stable: list[dict[str, int]] | None) -> None:
    leader = Leader({0: [batch_at(first, *range(first, first + 50), size=1_000) for first in (0, 50)]})
    leader.aborted = stable
    expected = {(0, offset): offset for offset in range(1, 100, 7)}
    assert await times(leader, *expected) == expected
    assert len(leader.fetch_requests) == 2
