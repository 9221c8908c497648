"""The transaction coordinator, and the producer state of partitions."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from itertools import count
from typing import Any, Final

from ktui.adapters.acls.model import ResourceKind
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.types import TopicPartition
from tests.support.clusters.simulated.acls import Acls
from tests.support.clusters.simulated.calls import Call, Values, serves

_INVALID_PRODUCER_ID_MAPPING: Final = 49
_PRODUCER_EPOCH: Final = 2


@dataclass
class CoordinatorState:
    producer_id: int
    state: str
    partitions: tuple[TopicPartition, ...] = ()
    epoch: int = _PRODUCER_EPOCH
    started_at: int = 1_000


class Transactions(Acls):
    """Every broker acts as the coordinator of all transactional IDs, but only the first one lists them."""

    def __init__(self) -> None:
        super().__init__()
        self.transactions: dict[str, CoordinatorState] = {}
        self.allows_transactions = True
        self.coordinator_epoch = -1
        self.delivers_markers = True
        self._producer_ids = count(100)

    def set_open_transactions(self, starts: Mapping[tuple[str, int, int], int]) -> None:
        """Replace all open transactions. `starts` has the first offsets by topic, partition and producer ID."""
        for log in self.partitions():
            log.open = {}
        for (topic, index, producer), first in starts.items():
            self.topics[topic][index].open[producer] = first

    def _is_fenced(self, transactional_id: str | None, epoch: int) -> bool:
        return transactional_id in self.transactions and self.transactions[transactional_id].epoch != epoch

    def _may_write(self, transactional_id: str) -> bool:
        granted = self.granted.get((ResourceKind.TRANSACTIONAL_ID, transactional_id), {AclOperation.WRITE})
        return self.allows_transactions and AclOperation.WRITE in granted

    def _write_markers(self, state: CoordinatorState, *, commit: bool) -> None:
        for log in (self._find_partition(*key) for key in state.partitions):
            if log is not None and state.producer_id in log.open:
                log.end_transaction(commit=commit, producer_id=state.producer_id)
        state.partitions = ()

    @serves(ApiKey.INIT_PRODUCER_ID, is_change=True)
    def _init_producer_id(self, call: Call) -> Values:
        if (name := call.request.transactional_id) is None:
            return {"producer_id": next(self._producer_ids)}
        if not self._may_write(name):
            return {"error_code": ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED}
        if not call.applies:
            return {}
        state = self.transactions.get(name) or CoordinatorState(next(self._producer_ids), "Empty", epoch=-1)
        self.transactions[name] = state
        if state.state != "PrepareAbort":
            state.epoch += 1
        if state.state == "Ongoing":
            state.state = "PrepareAbort"
        if not self.delivers_markers:
            return {"error_code": ErrorCode.CONCURRENT_TRANSACTIONS}
        self._write_markers(state, commit=False)
        state.state = "Empty"
        return {"producer_id": state.producer_id, "producer_epoch": state.epoch}

    @serves(
        ApiKey.ADD_PARTITIONS_TO_TXN, "results_by_topic_v3_and_below.results_by_partition", is_change=True
    )
    def _add_partitions(self, call: Call) -> Values:
        name = call.request.v3_and_below_transactional_id
        code = (
            ErrorCode.PRODUCER_FENCED
            if self._is_fenced(name, call.request.v3_and_below_producer_epoch)
            else 0
        )
        results = []
        for topic in call.request.v3_and_below_topics:
            if call.applies and not code:
                self.transactions[name].state = "Ongoing"
                self.transactions[name].partitions += tuple((topic.name, index) for index in topic.partitions)
            rows = [{"partition_index": index, "partition_error_code": code} for index in topic.partitions]
            results.append({"name": topic.name, "results_by_partition": rows})
        return {"results_by_topic_v3_and_below": results}

    @serves(ApiKey.END_TXN, is_change=True)
    def _end_transaction(self, call: Call) -> Values:
        name = call.request.transactional_id
        if not self._may_write(name):
            return {"error_code": ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED}
        if (state := self.transactions.get(name)) is None or state.producer_id != call.request.producer_id:
            return {"error_code": _INVALID_PRODUCER_ID_MAPPING}
        if self._is_fenced(name, call.request.producer_epoch):
            return {"error_code": ErrorCode.PRODUCER_FENCED}
        if call.applies:
            self._write_markers(state, commit=call.request.committed)
            state.state = "CompleteCommit" if call.request.committed else "CompleteAbort"
        return {}

    @serves(ApiKey.WRITE_TXN_MARKERS, "markers.topics.partitions", is_change=True)
    def _write_transaction_markers(self, call: Call) -> Values:
        (marker,) = call.request.markers
        (topic,) = marker.topics
        (index,) = topic.partition_indexes
        if call.applies:
            state = CoordinatorState(marker.producer_id, "Ongoing", ((topic.name, index),))
            self._write_markers(state, commit=marker.transaction_result)
        return {"markers": [{"topics": [{"name": topic.name, "partitions": [{"partition_index": index}]}]}]}

    @serves(ApiKey.DESCRIBE_PRODUCERS, "topics.partitions")
    def _describe_producers(self, call: Call) -> Values:
        def describe(name: str, index: int) -> Values:
            if (log := self._find_partition(name, index)) is None:
                return {"partition_index": index, "error_code": ErrorCode.UNKNOWN_TOPIC_OR_PARTITION}
            epochs = {"producer_epoch": _PRODUCER_EPOCH, "coordinator_epoch": self.coordinator_epoch}
            producers = [
                {"producer_id": producer, "current_txn_start_offset": first, **epochs}
                for producer, first in log.open.items()
            ]
            return {"partition_index": index, "active_producers": producers}

        def describe_topic(topic: Any) -> Values:
            return {
                "name": topic.name,
                "partitions": [describe(topic.name, one) for one in topic.partition_indexes],
            }

        return {"topics": [describe_topic(topic) for topic in call.request.topics]}

    @serves(ApiKey.LIST_TRANSACTIONS)
    def _list_transactions(self, call: Call) -> Values:
        producers = call.request.producer_id_filters
        states = call.request.state_filters
        listed = [
            {"transactional_id": name, "producer_id": one.producer_id, "transaction_state": one.state}
            for name, one in self.transactions.items()
            if (not producers or one.producer_id in producers) and (not states or one.state in states)
        ]
        return {"transaction_states": listed if call.broker == min(self.brokers) else []}

    @serves(ApiKey.DESCRIBE_TRANSACTIONS, "transaction_states")
    def _describe_transactions(self, call: Call) -> Values:
        return {"transaction_states": [self._transaction(name) for name in call.request.transactional_ids]}

    def _transaction(self, name: str) -> Values:
        if (state := self.transactions.get(name)) is None:
            never = datetime.fromtimestamp(0, UTC)
            return {"error_code": ErrorCode.TRANSACTIONAL_ID_NOT_FOUND, "transaction_start_time": never}
        return {
            "transactional_id": name,
            "transaction_state": state.state,
            "transaction_timeout": timedelta(minutes=1),
            "transaction_start_time": datetime.fromtimestamp(state.started_at, UTC),
            "producer_id": state.producer_id,
            "producer_epoch": state.epoch,
            "topics": [{"topic": topic, "partitions": [index]} for topic, index in state.partitions],
        }
