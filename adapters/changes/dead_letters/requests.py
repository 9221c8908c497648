"""What a transactional producer asks: InitProducerId (22), AddPartitionsToTxn (24), Produce (0), EndTxn (26).

Kafka 4.0 changed who adds partitions and when the epoch grows (KIP-890). These are the versions from before, which
every broker takes.
"""

from __future__ import annotations

from collections.abc import Iterable
from datetime import timedelta
from typing import Final

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import ErrorCode, is_retriable, refusal
from ktui.adapters.common.errors import AdapterError, NotSupported
from ktui.adapters.records.writing.batch_bytes import ProducerId

_HIGHEST: Final = 2
_HIGHEST_PRODUCE: Final = 9
_HIGHEST_FIND: Final = 3
_TRANSACTION: Final = 1
_ALL_IN_SYNC: Final = -1
_NO_COORDINATOR: Final = (
    "no transaction coordinator is available; try again when all brokers are up, or use --no-transactions, "
    "with which an interrupted run may send records twice"
)
_FENCED: Final = frozenset({ErrorCode.INVALID_PRODUCER_EPOCH, ErrorCode.PRODUCER_FENCED})


async def may_use(link: Link, transactional_id: str) -> bool:
    """Whether this principal may write by this id; nothing is changed.

    No question tells rights on transactional ids. But any broker checks the right first, then the time-out, and only
    then touches the id: so it is asked for with a time-out that is never taken.
    """
    request = {"transactional_id": transactional_id, "transaction_timeout": timedelta(0)}
    try:
        code = (await exchange(link, ApiKey.INIT_PRODUCER_ID, request, highest=_HIGHEST)).error_code
    except NotSupported:
        return False
    if code == ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED:
        return False
    if code and code != ErrorCode.INVALID_TRANSACTION_TIMEOUT and not is_retriable(code):
        raise refusal(code)
    return True


async def coordinator_of(link: Link, transactional_id: str) -> int:
    """The broker's id. For the first who asks the cluster makes `__transaction_state`."""
    request = {"key": transactional_id, "key_type": _TRANSACTION}
    answer = await exchange(link, ApiKey.FIND_COORDINATOR, request, lowest=1, highest=_HIGHEST_FIND)
    if answer.error_code == ErrorCode.COORDINATOR_NOT_AVAILABLE:
        raise refusal(answer.error_code, _NO_COORDINATOR)
    _check(answer.error_code, transactional_id)
    return int(answer.node_id)


async def new_producer(link: Link, transactional_id: str | None, lasts: timedelta) -> ProducerId:
    """Whoever had this id before can write no more, and their open transaction is ended."""
    request = {"transactional_id": transactional_id, "transaction_timeout": lasts}
    answer = await exchange(link, ApiKey.INIT_PRODUCER_ID, request, highest=_HIGHEST)
    _check(answer.error_code, transactional_id)
    return ProducerId(answer.producer_id, answer.producer_epoch)


async def add_partitions(
    link: Link, transactional_id: str, producer: ProducerId, partitions: Iterable[tuple[str, int]]
) -> None:
    by_topic: dict[str, list[int]] = {}
    for topic, partition in partitions:
        by_topic.setdefault(topic, []).append(partition)
    request = {
        "v3_and_below_transactional_id": transactional_id,
        "v3_and_below_producer_id": producer.id,
        "v3_and_below_producer_epoch": producer.epoch,
        "v3_and_below_topics": [{"name": name, "partitions": tuple(some)} for name, some in by_topic.items()],
    }
    answer = await exchange(link, ApiKey.ADD_PARTITIONS_TO_TXN, request, highest=_HIGHEST)
    codes = [
        (part.partition_error_code, topic.name)
        for topic in answer.results_by_topic_v3_and_below
        for part in topic.results_by_partition
    ]
    for code, name in sorted(codes, key=lambda each: each[0] == ErrorCode.OPERATION_NOT_ATTEMPTED):
        _check(code, transactional_id, name)


async def produce(
    link: Link, transactional_id: str | None, place: tuple[str, int], batch: bytes, within: timedelta
) -> int:
    """The offset of the first record, once all replicas in sync have it."""
    topic, partition = place
    request = {
        "transactional_id": transactional_id,
        "acks": _ALL_IN_SYNC,
        "timeout": within,
        "topic_data": [{"name": topic, "partition_data": [{"index": partition, "records": batch}]}],
    }
    answer = await exchange(link, ApiKey.PRODUCE, request, highest=_HIGHEST_PRODUCE)
    told = answer.responses[0].partition_responses[0]
    _check(told.error_code, transactional_id, topic)
    return int(told.base_offset)


async def end_transaction(link: Link, transactional_id: str, producer: ProducerId, *, commits: bool) -> None:
    request = {
        "transactional_id": transactional_id,
        "producer_id": producer.id,
        "producer_epoch": producer.epoch,
        "committed": commits,
    }
    _check((await exchange(link, ApiKey.END_TXN, request, highest=_HIGHEST)).error_code, transactional_id)


def _check(code: int, transactional_id: str | None, topic: str | None = None) -> None:
    if code:
        raise _refusal(code, transactional_id, topic)


def _refusal(code: int, transactional_id: str | None, topic: str | None) -> AdapterError:
    if code in _FENCED:
        return refusal(
            code, "somebody else sends these dead letters back now, or a transaction took too long"
        )
    if code == ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED:
        return refusal(code, needs=f"Write on transactional id {transactional_id}")
    if topic is None:
        return refusal(code, needs="Write on a topic (before Kafka 3.0: IdempotentWrite on the cluster)")
    from ktui.adapters.records.writing.producer import refusal_of  # aiokafka's producer takes a while

    return refusal_of(code, topic)
