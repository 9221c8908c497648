"""A cluster of many topics on 30 brokers that report replica sizes and offsets, for commands that read both.

The controller and the metadata are real (see `BigCluster`). Each of the 30 brokers is a port that answers
DescribeLogDirs and ListOffsets itself and passes all other requests, such as DescribeConfigs, to the real broker.
"""

import contextlib
import random
import socket
import struct
import time
from collections import defaultdict
from collections.abc import Mapping, Sequence
from functools import partial
from typing import Any, BinaryIO, Final

from confluent_kafka.admin import AdminClient

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.primitive_types import WireReader, uvarint_bytes
from tests.support.clients.independent import wait_until
from tests.support.clusters.big_cluster import FIRST_SIMULATED_ID, BigCluster
from tests.support.network.non_kafka_servers import LocalServer

BROKERS: Final = range(FIRST_SIMULATED_ID, FIRST_SIMULATED_ID + 30)
RECORD_BYTES: Final = 1_000
_HOST: Final = "127.0.0.1"
_DAY_MS: Final = 86_400_000
_MEDIAN_PARTITION_BYTES: Final = 100 * 2**20
_HEAVY_BROKERS: Final = frozenset(BROKERS[:5])
_FULLEST_DISK: Final = 0.8
_EARLIEST: Final = -2
_LATEST: Final = -1
_MAX_TIMESTAMP: Final = -3
_EARLIEST_LOCAL: Final = -4
_FIRST_WITH_CORDON: Final = 5
_OFFSET_QUERY: Final = struct.Struct(">iiqB")
_OFFSET_RESULT: Final = struct.Struct(">ihqqiB")
_REPLICA: Final = struct.Struct(">iqq?B")


class SizedCluster(BigCluster):
    """The cluster, as a context manager. Sizes are seeded and long-tailed, and five brokers hold more than the rest.

    One topic in 50 was never written to, and one in 20 has been idle for 90 days. The real broker holds nothing.
    """

    def __init__(self, topics: int, partitions_per_topic: int = 3) -> None:
        super().__init__(
            topics, partitions_per_topic, simulated_broker_count=len(BROKERS), session_timeout_s=60
        )
        self.sizes: dict[tuple[str, int], int] = {}
        """The bytes of each replica of a partition."""
        self.newest_ms: dict[str, int] = {}
        """The timestamp of each topic's newest record."""
        self.capacity_bytes = 0
        self._replicas: dict[int, dict[str, list[int]]] = {broker: defaultdict(list) for broker in BROKERS}
        self._encoded: dict[int, dict[str, bytes]] = {}
        self._used: dict[int, int] = {}
        self._listeners = {broker: LocalServer(partial(self._serve, broker)) for broker in BROKERS}

    def up(self) -> None:
        """Start the servers, and give each partition a size."""
        super().up()
        admin = AdminClient({"bootstrap.servers": self.bootstrap_servers, "log_level": 0})
        wait_until(lambda: len(admin.list_topics(timeout=60).topics) == self.topics, 120, "all topics exist")
        self._assign_sizes(admin.list_topics(timeout=60).topics)
        self._encoded = {
            broker: {name: self._encode_replicas(name, indexes) for name, indexes in topics.items()}
            for broker, topics in self._replicas.items()
        }
        self._used = {broker: self.stored_bytes(broker) for broker in BROKERS}
        self.capacity_bytes = round(max(self._used.values()) / _FULLEST_DISK)

    def down(self) -> None:
        """Stop the servers and close the ports."""
        for listener in self._listeners.values():
            listener.stop()
        super().down()

    def stored_bytes(self, broker: int) -> int:
        """Return the size of all replicas on a broker."""
        replicas = self._replicas[broker].items()
        return sum(self.sizes[name, index] for name, indexes in replicas for index in indexes)

    def _advertised_port(self) -> Mapping[int, int]:
        return {broker: int(one.address.rpartition(":")[2]) for broker, one in self._listeners.items()}

    def _assign_sizes(self, topics: Mapping[str, Any]) -> None:
        rng = random.Random(1)
        now_ms = round(time.time() * 1000)
        for number, name in enumerate(self.topic_names):
            typical = 0 if number % 50 == 49 else _MEDIAN_PARTITION_BYTES * rng.lognormvariate(0, 1.5)
            self.newest_ms[name] = now_ms - (90 * _DAY_MS if number % 20 == 7 else 0)
            for index, partition in sorted(topics[name].partitions.items()):
                weight = 1 if _HEAVY_BROKERS.isdisjoint(partition.replicas) else 1.8
                self.sizes[name, index] = round(typical * weight * rng.uniform(0.9, 1.1))
                for broker in partition.replicas:
                    self._replicas[broker][name].append(index)

    def _serve(self, broker: int, client: socket.socket) -> None:
        """Handle one connection's requests in order, as a broker does."""
        with client, self._listeners[broker].connect_to(_HOST, self._broker.port) as server:
            requests = client.makefile("rb")
            responses = server.makefile("rb")
            while request := _read_frame(requests):
                response = self._respond(broker, request)
                if response is None:
                    server.sendall(struct.pack(">i", len(request)) + request)
                    response = _read_frame(responses)
                client.sendall(struct.pack(">i", len(response)) + response)

    def _respond(self, broker: int, request: bytes) -> bytes | None:
        """Return the response, or None if the real broker is to handle the request. Only flexible versions work."""
        api, version, correlation, client_id_bytes = struct.unpack_from(">hhih", request)
        if api not in (ApiKey.DESCRIBE_LOG_DIRS, ApiKey.LIST_OFFSETS):
            return None
        wire = WireReader(request[10 + max(client_id_bytes, 0) :], is_flexible=True)
        wire.tags()
        body = self._offsets(wire) if api == ApiKey.LIST_OFFSETS else self._log_dirs(broker, wire, version)
        return struct.pack(">iBi", correlation, 0, 0) + body + b"\0"

    def _log_dirs(self, broker: int, wire: WireReader, version: int) -> bytes:
        topics = list(self._encoded[broker].values())
        if wire.data[wire.position]:  # A null array asks for all replicas.
            topics = []
            for _ in range(wire.array_length(item_bytes=3)):
                name = wire.string()
                wanted = {wire.int32() for _ in range(wire.array_length(item_bytes=4))}
                wire.tags()
                if held := [index for index in self._replicas[broker].get(name, ()) if index in wanted]:
                    topics.append(self._encode_replicas(name, held))
        volume = struct.pack(">qq", self.capacity_bytes, self.capacity_bytes - self._used[broker])
        cordoned = b"\0" if version >= _FIRST_WITH_CORDON else b""
        return b"\0\0" + _array([b"\0\0" + _string("/data") + _array(topics) + volume + cordoned + b"\0"])

    def _encode_replicas(self, name: str, indexes: Sequence[int]) -> bytes:
        rows = [_REPLICA.pack(index, self.sizes[name, index], 0, False, 0) for index in indexes]
        return _string(name) + _array(rows) + b"\0"

    def _offsets(self, wire: WireReader) -> bytes:
        wire.take(5)  # The replica ID and the isolation level.
        count = wire.array_length(item_bytes=3)
        data = wire.data
        parts = []
        at = wire.position
        # One thread works for 30 brokers, so this loop must be cheap. Lengths fit in one byte here.
        for _ in range(count):
            name_end = at + data[at]
            name = data[at + 1 : name_end].decode()
            end = name_end + 1 + (data[name_end] - 1) * _OFFSET_QUERY.size
            parts.append(data[at : name_end + 1])
            for index, _, timestamp, _ in _OFFSET_QUERY.iter_unpack(data[name_end + 1 : end]):
                parts.append(_OFFSET_RESULT.pack(index, 0, *self._find_offset(name, index, timestamp), 0, 0))
            parts.append(b"\0")
            at = end + 1
        return uvarint_bytes(count + 1) + b"".join(parts)

    def _find_offset(self, name: str, index: int, at: int) -> tuple[int, int]:
        """Return the timestamp and the offset that a query finds. Each partition holds the records of one day."""
        end = self.sizes[name, index] // RECORD_BYTES
        newest_ms = self.newest_ms[name]
        if at in (_EARLIEST, _EARLIEST_LOCAL, _LATEST):
            return -1, end if at == _LATEST else 0
        if not end or at > newest_ms:
            return -1, -1
        if at == _MAX_TIMESTAMP:
            return newest_ms, end - 1
        found_ms = max(at, newest_ms - _DAY_MS)
        return found_ms, (end - 1) * (found_ms - newest_ms + _DAY_MS) // _DAY_MS


def _read_frame(stream: BinaryIO) -> bytes:
    """Return the next message without its length, or nothing at the end of the connection."""
    with contextlib.suppress(struct.error):
        return stream.read(struct.unpack(">i", stream.read(4))[0])
    return b""


def _string(text: str) -> bytes:
    return uvarint_bytes(len(text) + 1) + text.encode()


def _array(items: Sequence[bytes]) -> bytes:
    return uvarint_bytes(len(items) + 1) + b"".join(items)
