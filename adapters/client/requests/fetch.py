"""Sends a Fetch request to one broker: negotiates a version, sends it and decodes the response's envelope."""

from __future__ import annotations

from collections.abc import Sequence

from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import error_for_code
from ktui.adapters.client.requests import fetch_wire
from ktui.adapters.client.requests.fetch_wire import FetchOptions, FetchResponse, PartitionFetch
from ktui.adapters.common.errors import AdapterError
from ktui.frozen import frozen


@frozen
class FetchedTopic:
    """The name and ID that identify a topic in a Fetch request."""

    name: str
    id: bytes | None
    """The topic ID, or None if the cluster has no topic IDs."""


async def fetch(
    link: Link, topic: FetchedTopic, asks: Sequence[PartitionFetch], terms: FetchOptions
) -> FetchResponse:
    """Fetch the partitions in `asks` from one broker, with the options in `terms`.

    Raises AdapterError if the whole request fails. Per-partition errors are in the response's `parts`.
    """
    offered = (await link.versions()).get(fetch_wire.API_KEY)
    version = fetch_wire.version_for(offered, has_topic_id=topic.id is not None)
    body = fetch_wire.encode(version, topic.name, topic.id, asks, terms)
    response = await link.request(
        fetch_wire.API_KEY, version, body, is_flexible=fetch_wire.is_flexible(version)
    )
    fetched = fetch_wire.decode(version, response)
    if fetched.error:
        raise error_for_code(fetched.error, needs=f"Read on topic {topic.name}")
    return fetched


def fetch_error(topic: str, code: int) -> AdapterError:
    """Return the exception for a partition's Fetch error code. An authorization error names Read on the topic."""
    return error_for_code(code, needs=f"Read on topic {topic}")
