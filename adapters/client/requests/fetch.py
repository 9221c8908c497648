"""Fetch requests to one broker: agree on a version, send, read the envelope."""

from __future__ import annotations

from collections.abc import Sequence

from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import refusal
from ktui.adapters.client.requests import fetch_wire
from ktui.adapters.client.requests.fetch_wire import FetchOptions, FetchResponse, PartitionFetch
from ktui.adapters.common.errors import AdapterError
from ktui.frozen import frozen


@frozen
class FetchedTopic:
    """What a fetch names."""

    name: str
    id: bytes | None
    """None where the cluster has no topic ids."""


async def fetch(
    link: Link, topic: FetchedTopic, asks: Sequence[PartitionFetch], terms: FetchOptions
) -> FetchResponse:
    """AdapterError; what is wrong with single partitions stands in their parts."""
    offered = (await link.versions()).get(fetch_wire.API_KEY)
    version = fetch_wire.version_for(offered, has_topic_id=topic.id is not None)
    body = fetch_wire.encode(version, topic.name, topic.id, asks, terms)
    response = await link.request(
        fetch_wire.API_KEY, version, body, is_flexible=fetch_wire.is_flexible(version)
    )
    fetched = fetch_wire.decode(version, response)
    if fetched.error:
        raise refusal(fetched.error, needs=f"Read on topic {topic.name}")
    return fetched


def needs_read(topic: str, code: int) -> AdapterError:
    """The refusal of a partition."""
    return refusal(code, needs=f"Read on topic {topic}")
