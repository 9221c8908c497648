"""Released names whose routing has moved into `KafkaClient`."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import TypeVar

from ktui._adapters.changes.admin import AdminClient
from ktui._adapters.changes.groups.coordinators import send_to_coordinator
from ktui._adapters.client.client import all_values, before_change
from ktui._adapters.client.connections.codec import ApiKey
from ktui._adapters.client.connections.link import Link
from ktui._adapters.client.protocol.error_codes import error_for_code
from ktui._adapters.client.requests.change_result import ChangeResult
from ktui._adapters.client.requests.last_write import max_timestamps
from ktui._adapters.client.retries import COORDINATOR_MOVED
from ktui._adapters.client.types import OffsetSpec, TopicPartition
from ktui._adapters.cluster.partitions import Partition
from ktui._adapters.common.errors import AdapterError, RequestError
from ktui._frozen import frozen

T = TypeVar("T")


@frozen
class TopicNow:
    """The fields of a `TopicDescription` that the tail uses."""

    id: bytes | None
    partitions: tuple[Partition, ...]


async def at_coordinator(
    admin: AdminClient,
    name: str,
    send: Callable[[Link], Awaitable[T]],
    codes: Callable[[T], set[int]],
    wait_s: float,
) -> T:
    """Send a change to a group's coordinator. `codes` returns the error codes of a response."""
    rejections: dict[RequestError, T] = {}

    async def send_or_raise(link: Link) -> T:
        response = await send(link)
        if moved := codes(response) & COORDINATOR_MOVED:
            error = error_for_code(min(moved))
            rejections[error] = response
            raise error
        return response

    try:
        return await send_to_coordinator(admin, ApiKey.OFFSET_COMMIT, name, send_or_raise, wait_s)
    except RequestError as error:
        if error not in rejections:
            raise
        return rejections[error]


async def asked_first(question: Awaitable[T]) -> T:
    """Await a read request that must complete before a change is sent, and return its result."""
    return await before_change(question)


def code_set(told: Mapping[TopicPartition, ChangeResult]) -> set[int]:
    """Return the error codes of a response."""
    return {result.code for result in told.values()}


async def listed_offsets(
    admin: AdminClient,
    keys: Sequence[TopicPartition],
    leaders: Mapping[TopicPartition, int],
    at: OffsetSpec | int,
) -> dict[TopicPartition, int]:
    """Return the offset of each partition, or raise the first error. The client finds the leaders itself."""
    del leaders
    return all_values(await admin.client.list_offsets(keys, at))


async def last_write_ms(link: Link, topic: str, indexes: Sequence[int]) -> int | None:
    """Return the largest timestamp in these partitions, or raise the first error."""
    timestamps = all_values(await max_timestamps(link, {topic: indexes}))
    return max((at for at in timestamps.values() if at is not None), default=None)


async def last_writes_ms(link: Link, led: Mapping[str, Sequence[int]]) -> dict[str, int | None]:
    """Return the largest timestamp of each topic, without the topics in which a partition failed."""
    by_topic: dict[str, list[int | AdapterError | None]] = {}
    for (topic, _), result in (await max_timestamps(link, led)).items():
        by_topic.setdefault(topic, []).append(result)
    return {
        topic: max((at for at in results if isinstance(at, int)), default=None)
        for topic, results in by_topic.items()
        if not any(isinstance(result, AdapterError) for result in results)
    }
