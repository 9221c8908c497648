"""Stub coordinators of any number of groups, each with offsets on one topic. They count their requests."""

import struct
from collections import Counter
from collections.abc import Mapping
from typing import Any, Final

from kio.serial import entity_reader

from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.requests.offsets.wire import EARLIEST
from ktui.adapters.cluster.model import Broker, BrokerState, ClusterSnapshot
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.common.addresses import Address
from tests.adapters.client.connections.scripted_link import response
from tests.adapters.client.connections.stub import ReceivedRequest, Stub
from tests.adapters.records.reading.batch_builders import SampleRecord, batch
from tests.support.clusters.tables import build_table
from tests.support.kio_schemas import load_request_schema

FETCH = 1
LIST_OFFSETS = 2
OFFSET_FETCH = 9
DESCRIBE = 15
LIST = 16
RANGES: Final = {FETCH: (4, 12), LIST_OFFSETS: (1, 7), OFFSET_FETCH: (1, 8), DESCRIBE: (0, 5), LIST: (0, 5)}
TOPIC: Final = "orders"
PARTITIONS: Final = 3
COMMITTED: Final = 40
END: Final = 100
START: Final = 0
WRITTEN_MS: Final = 1_700_000_000_000
LAG: Final = (END - COMMITTED) * PARTITIONS
NO_TAGS: Final = b"\0"


class Coordinator(Stub):
    """A stub broker. `described` and `fetched` count the groups whose members and offsets were requested."""

    def __init__(self, names: list[str], *, readers: frozenset[str] | None = None) -> None:
        super().__init__(versions=RANGES)
        self.names = names
        self.readers = frozenset(names) if readers is None else readers
        """The groups that have offsets on the topic."""
        self.described: Counter[str] = Counter()
        self.fetched: Counter[str] = Counter()
        self._list = NO_TAGS + response(LIST, 5, {"groups": [_listed(name) for name in names]})
        self.responses |= {
            LIST: lambda request: self._list,
            DESCRIBE: self._describe,
            OFFSET_FETCH: self._fetch,
            LIST_OFFSETS: self._ends,
            FETCH: self._records,
        }

    def _describe(self, request: ReceivedRequest) -> bytes:
        names = [str(name) for name in read(request).groups]
        self.described.update(names)
        groups = [{"group_id": name, "group_state": "Empty", "protocol_type": ""} for name in names]
        return NO_TAGS + response(DESCRIBE, request.version, {"groups": groups})

    def _fetch(self, request: ReceivedRequest) -> bytes:
        names = [str(group.group_id) for group in read(request).groups]
        self.fetched.update(names)
        return NO_TAGS + response(
            OFFSET_FETCH, request.version, {"groups": [self._offsets(name) for name in names]}
        )

    def _offsets(self, name: str) -> Mapping[str, Any]:
        offset = COMMITTED if name in self.readers else -1
        parts = [{"partition_index": i, "committed_offset": offset} for i in range(PARTITIONS)]
        return {"group_id": name, "topics": [{"name": TOPIC, "partitions": parts}]}

    def _ends(self, request: ReceivedRequest) -> bytes:
        topics = [
            {
                "name": topic.name,
                "partitions": [
                    {
                        "partition_index": p.partition_index,
                        "offset": START if p.timestamp == EARLIEST else END,
                    }
                    for p in topic.partitions
                ],
            }
            for topic in read(request).topics
        ]
        return NO_TAGS + response(LIST_OFFSETS, request.version, {"topics": topics})

    def _records(self, request: ReceivedRequest) -> bytes:
        """Return the requested record."""
        rows = [
            {
                "partition_index": part.partition,
                "high_watermark": END,
                "last_stable_offset": END,
                "records": batch([SampleRecord(part.fetch_offset, WRITTEN_MS, None, b"", [])]),
            }
            for part in read(request).topics[0].partitions
        ]
        topic = {"topic": TOPIC, "partitions": rows}
        return NO_TAGS + response(FETCH, request.version, {"responses": [topic]})


def _listed(name: str) -> dict[str, str]:
    return {"group_id": name, "protocol_type": "consumer", "group_state": "Empty", "group_type": "classic"}


def read(request: ReceivedRequest) -> Any:
    """Decode a request. All requests to this stub have flexible headers."""
    (length,) = struct.unpack_from(">h", request.tail)
    body = request.tail[2 + max(0, length) + 1 :]
    return entity_reader(load_request_schema(request.api_key, request.version))(body, 0)[0]


def pool_of(brokers: Mapping[int, Address]) -> BrokerPool:
    pool = BrokerPool(list(brokers.values()))
    pool.learn(brokers)
    return pool


def snapshot_of(brokers: Mapping[int, Address], leader: int = 1) -> ClusterSnapshot:
    """Return a snapshot in which all brokers are up, and one of them leads the only topic."""
    rows = [Partition(i, leader, 1, (leader,), (leader,), (), -1) for i in range(PARTITIONS)]
    return ClusterSnapshot(
        brokers=tuple(Broker(b, a.host, a.port, None, BrokerState.UP) for b, a in brokers.items()),
        topics=TopicMap.of([Topic(TOPIC, None, False, build_table(rows))]),
        is_loaded=True,
        brokers_loaded=True,
    )
