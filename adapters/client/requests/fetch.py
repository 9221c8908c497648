"""Sends a Fetch request to one broker: negotiates a version, sends it and decodes the response's envelope."""

from collections.abc import Sequence

from ktui.adapters.client.connections.gate.denials import Denials
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import error_for_code
from ktui.adapters.client.requests import fetch_wire
from ktui.adapters.client.requests.fetch_wire import (
    FetchedPartition,
    FetchOptions,
    FetchResponse,
    PartitionFetch,
    TopicFetch,
)
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.errors import AdapterError
from ktui.frozen import frozen


@frozen
class FetchedTopic:
    """The name and ID that identify a topic in a Fetch request."""

    name: str
    id: bytes | None
    """The topic ID, or None if the cluster has no topic IDs."""


async def fetch(
    link: Link, topic: FetchedTopic, partitions: Sequence[PartitionFetch], terms: FetchOptions
) -> FetchResponse:
    """Fetch the partitions in `partitions` from one broker, with the options in `terms`.

    Raises AdapterError if the whole request fails. Per-partition errors are in the response's `parts`.
    """
    return (await fetch_topics(link, [TopicFetch(topic.name, topic.id, partitions)], terms))[0]


async def fetch_topics(
    link: Link, topics: Sequence[TopicFetch], options: FetchOptions
) -> tuple[FetchResponse, dict[TopicPartition, FetchedPartition]]:
    """Fetch from several topics in one request, and return the response and its parts. Raises AdapterError."""
    denials = Denials(link, fetch_wire.API_KEY, "topic", {topic.name for topic in topics})
    wanted = [topic for topic in topics if topic.name not in denials.remembered]
    response, parts = (
        (FetchResponse(b"", 0, 0, ()), {}) if denials.covers_all else await _send(link, wanted, options)
    )
    denials.record({name: fetch_error(name, part.error) for (name, _), part in parts.items() if part.error})
    denied = {
        (topic.name, part.partition): _failed_partition(part.partition, error.code)
        for topic in topics
        if (error := denials.remembered.get(topic.name))
        for part in topic.partitions
    }
    return response._replace(parts=(*response.parts, *denied.values())), parts | denied


def _failed_partition(index: int, code: int) -> FetchedPartition:
    unknown = fetch_wire.NOTHING
    return FetchedPartition(
        partition=index,
        error=code,
        high_watermark=unknown,
        last_stable=unknown,
        log_start=unknown,
        aborted=(),
        preferred=unknown,
        start=0,
        end=0,
    )


async def _send(
    link: Link, topics: Sequence[TopicFetch], options: FetchOptions
) -> tuple[FetchResponse, dict[TopicPartition, FetchedPartition]]:
    offered = (await link.versions()).get(fetch_wire.API_KEY)
    version = fetch_wire.version_for(offered, has_topic_id=all(topic.id is not None for topic in topics))
    body = fetch_wire.encode_topics(version, topics, options)
    data = await link.request(fetch_wire.API_KEY, version, body, is_flexible=fetch_wire.is_flexible(version))
    response, keys = fetch_wire.decode_topics(version, data)
    if response.error:
        raise fetch_error(topics[0].name, response.error)
    names = {key: topic.name for topic in topics for key in (topic.name, topic.id)}
    parts = zip(keys, response.parts, strict=True)
    return response, {(names[key], part.partition): part for key, part in parts if key in names}


def fetch_error(topic: str, code: int) -> AdapterError:
    """Return the exception for a partition's Fetch error code. An authorization error names Read on the topic."""
    return error_for_code(code, needs=f"Read on topic {topic}")
