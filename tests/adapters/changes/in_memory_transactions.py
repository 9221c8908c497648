"""A fake of partition leaders and a transaction coordinator, behind the link of a `FakeAdmin`."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from typing import Any, Final

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from tests.adapters.changes.fake_admin import FakeAdmin

END: Final = 40
"""The high watermark of every partition."""
HANGING_PRODUCER: Final = 7
LIVE_PRODUCER: Final = 8
_INVALID_PRODUCER_ID_MAPPING: Final = 49


@dataclass
class CoordinatorState:
    producer_id: int
    state: str
    partitions: tuple[tuple[str, int], ...] = ()
    epoch: int = 2
    started_at: int = 1_000


@dataclass
class InMemoryTransactions:
    """Producer 7 hangs on orders-0 and __consumer_offsets-0. Producer 8 (`payer`) is live on orders-1."""

    admin: FakeAdmin
    open: dict[tuple[str, int, int], int] = field(
        default_factory=lambda: {
            ("orders", 0, HANGING_PRODUCER): 12,
            ("__consumer_offsets", 0, HANGING_PRODUCER): 3,
            ("orders", 1, LIVE_PRODUCER): 30,
        }
    )
    """The start offset by topic, partition and producer ID."""
    states: dict[str, CoordinatorState] = field(
        default_factory=lambda: {"payer": CoordinatorState(LIVE_PRODUCER, "Ongoing", (("orders", 1),))}
    )
    errors: dict[ApiKey, tuple[int, str | None]] = field(default_factory=dict)
    """The error code with which a request fails without any effect."""
    coordinator_epoch: int = -1
    delivers_markers: bool = True
    reorders: bool = False
    """Whether the responses for the two isolation levels list the topics in a different order."""

    def __post_init__(self) -> None:
        self.admin.put("orders", ((1, 2), (2, 3)))
        self.admin.brokers = {1: "one:9092"}
        self.admin.link.responses |= {
            ApiKey.METADATA: self._metadata,
            ApiKey.LIST_OFFSETS: self._list_offsets,
            ApiKey.DESCRIBE_ACLS: self._describe_acls,
            ApiKey.DESCRIBE_PRODUCERS: self._describe_producers,
            ApiKey.LIST_TRANSACTIONS: self._list_transactions,
            ApiKey.DESCRIBE_TRANSACTIONS: self._describe_transactions,
            ApiKey.WRITE_TXN_MARKERS: self._write_markers,
            ApiKey.INIT_PRODUCER_ID: self._init_producer_id,
            ApiKey.END_TXN: lambda _: {
                "error_code": self._code(ApiKey.END_TXN) or _INVALID_PRODUCER_ID_MAPPING
            },
        }

    def _code(self, api: ApiKey) -> int:
        return self.errors.get(api, (0, None))[0]

    def _metadata(self, request: Any) -> Mapping[str, Any]:
        partitions = [{"partition_index": 0, "leader_id": 1, "replica_nodes": (1,), "isr_nodes": (1,)}]
        topics = [{"name": topic.name, "partitions": partitions} for topic in request.topics]
        return {"brokers": [{"node_id": 1, "host": "127.0.0.1", "port": 1}], "topics": topics}

    def _describe_acls(self, _: Any) -> Mapping[str, Any]:
        return {"error_code": ErrorCode.SECURITY_DISABLED}

    def _list_offsets(self, request: Any) -> Mapping[str, Any]:
        def offset(topic: str, index: int) -> int:
            starts = (start for key, start in self.open.items() if key[:2] == (topic, index))
            return min(starts, default=END) if request.isolation_level else END

        code = self._code(ApiKey.LIST_OFFSETS)
        topics = [
            {
                "name": topic.name,
                "partitions": [
                    {"partition_index": i, "offset": offset(topic.name, i), "error_code": code}
                    for i in (part.partition_index for part in topic.partitions)
                ],
            }
            for topic in request.topics
        ]
        return {"topics": topics[::-1] if request.isolation_level and self.reorders else topics}

    def _describe_producers(self, request: Any) -> Mapping[str, Any]:
        def partition(topic: str, index: int) -> Mapping[str, Any]:
            epochs = {"producer_epoch": 2, "coordinator_epoch": self.coordinator_epoch}
            producers = [
                {"producer_id": key[2], "current_txn_start_offset": start, **epochs}
                for key, start in self.open.items()
                if key[:2] == (topic, index)
            ]
            code = self._code(ApiKey.DESCRIBE_PRODUCERS)
            return {"partition_index": index, "active_producers": producers, "error_code": code}

        return {
            "topics": [
                {
                    "name": topic.name,
                    "partitions": [partition(topic.name, i) for i in topic.partition_indexes],
                }
                for topic in request.topics
            ]
        }

    def _list_transactions(self, request: Any) -> Mapping[str, Any]:
        states = [
            {"transactional_id": name, "producer_id": state.producer_id}
            for name, state in self.states.items()
            if state.producer_id in request.producer_id_filters or state.state in request.state_filters
        ]
        return {"transaction_states": states, "error_code": self._code(ApiKey.LIST_TRANSACTIONS)}

    def _describe_transactions(self, request: Any) -> Mapping[str, Any]:
        return {"transaction_states": [self._describe(name) for name in request.transactional_ids]}

    def _describe(self, name: str) -> Mapping[str, Any]:
        state = self.states.get(name)
        code = self._code(ApiKey.DESCRIBE_TRANSACTIONS)
        if code or state is None:
            code = code or ErrorCode.TRANSACTIONAL_ID_NOT_FOUND
            return {"error_code": code, "transaction_start_time": datetime.fromtimestamp(0, UTC)}
        return {
            "transactional_id": name,
            "transaction_state": state.state,
            "transaction_timeout": timedelta(minutes=1),
            "transaction_start_time": datetime.fromtimestamp(state.started_at, UTC),
            "producer_id": state.producer_id,
            "producer_epoch": state.epoch,
            "topics": [{"topic": topic, "partitions": [index]} for topic, index in state.partitions],
        }

    def _takes_effect(self, api: ApiKey) -> bool:
        if not self._code(api) and self.admin.on_change is not None:
            self.admin.on_change()
        return not self._code(api) and self.admin.takes_effect

    def _write_markers(self, request: Any) -> Mapping[str, Any]:
        (marker,) = request.markers
        (topic,) = marker.topics
        (index,) = topic.partition_indexes
        if self._takes_effect(ApiKey.WRITE_TXN_MARKERS):
            self.open.pop((topic.name, index, marker.producer_id), None)
        partitions = [{"partition_index": index, "error_code": self._code(ApiKey.WRITE_TXN_MARKERS)}]
        return {"markers": [{"topics": [{"name": topic.name, "partitions": partitions}]}]}

    def _init_producer_id(self, request: Any) -> Mapping[str, Any]:
        if not self._takes_effect(ApiKey.INIT_PRODUCER_ID):
            return {"error_code": self._code(ApiKey.INIT_PRODUCER_ID)}
        state = self.states[request.transactional_id]
        if state.state == "Ongoing":
            state.epoch = state.epoch + 1
            state.state = "PrepareAbort"
        if not self.delivers_markers:
            return {"error_code": ErrorCode.CONCURRENT_TRANSACTIONS}
        for topic, index in state.partitions:
            del self.open[topic, index, state.producer_id]
        state.state = "Empty"
        state.partitions = ()
        return {"producer_id": state.producer_id, "producer_epoch": state.epoch}
