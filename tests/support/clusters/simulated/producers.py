"""Appends the batches of plain, idempotent and transactional producers."""

import struct
from collections.abc import Callable
from typing import Any, Final

from aiokafka.record.default_records import DefaultRecordBatch

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from tests.support.clusters.simulated.calls import Call, Values, serves
from tests.support.clusters.simulated.transactions import Transactions

_PRODUCER_EPOCH_AND_SEQUENCE: Final = struct.Struct(">43xqhi")


class Producers(Transactions):
    def __init__(self) -> None:
        super().__init__()
        self.rejects_record: Callable[[Any], int] = lambda record: 0
        """Returns the error code for a record that makes the leader reject its batch, or 0."""
        self.names_invalid_records = True
        self.max_batch_bytes = 1 << 24

    def read(self, topic: str, *, is_committed: bool = True) -> list[Any]:
        """Decode a topic's records with aiokafka, one partition at a time."""
        logs = self.topics.get(topic, ())
        batches = (one for log in logs for one in (log.committed() if is_committed else log.batches))
        return [record for one in batches if one.values for record in DefaultRecordBatch(one.data)]

    @serves(ApiKey.PRODUCE, "responses.partition_responses", is_change=True)
    def _produce(self, call: Call) -> Values:
        def produce(topic: Any) -> Values:
            rows = [
                {
                    "index": one.index,
                    "base_offset": -1,
                    **self._append(call, topic.name, one.index, one.records),
                }
                for one in topic.partition_data
            ]
            return {"name": topic.name, "partition_responses": rows}

        return {"responses": [produce(topic) for topic in call.request.topic_data]}

    def _append(self, call: Call, name: str, index: int, data: bytes) -> Values:
        if (log := self._find_partition(name, index)) is None:
            return {"error_code": ErrorCode.UNKNOWN_TOPIC_OR_PARTITION}
        if log.leader != call.broker:
            return {"error_code": ErrorCode.NOT_LEADER_OR_FOLLOWER}
        producer, epoch, sequence = key = _PRODUCER_EPOCH_AND_SEQUENCE.unpack_from(data)
        if self._is_fenced(call.request.transactional_id, epoch):
            return {"error_code": ErrorCode.PRODUCER_FENCED}
        if rejection := self._validate(data):
            return rejection
        if producer >= 0 and key in log.base_offsets:
            return {"base_offset": log.base_offsets[key]}
        if producer >= 0 and sequence != log.sequences.get((producer, epoch), 0):
            return {"error_code": ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER}
        base = log.high_watermark
        if call.applies:
            log.append_encoded(data)
            log.base_offsets[key] = base
            log.sequences[producer, epoch] = sequence + log.high_watermark - base
            if call.request.transactional_id is not None:
                log.open.setdefault(producer, base)
        return {"base_offset": base}

    def _validate(self, data: bytes) -> Values | None:
        if len(data) > self.max_batch_bytes:
            return {"error_code": ErrorCode.MESSAGE_TOO_LARGE}
        records = enumerate(DefaultRecordBatch(data))
        if not (codes := {at: code for at, record in records if (code := self.rejects_record(record))}):
            return None
        named = [{"batch_index": at} for at in codes if self.names_invalid_records]
        return {"error_code": codes[min(codes)], "record_errors": named}
