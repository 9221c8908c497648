"""Detects leaders that Metadata still lists although they are down, as it does while there is no controller."""

import asyncio
from collections.abc import Collection

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import (
    AdapterError,
    ConnectError,
    NoResponseError,
    NothingToDoError,
)
from ktui.adapters.common.request_errors import kafka_error
from ktui.adapters.polling.each_controller import is_node_responding


async def require_live_leaders(client: KafkaClient, topic: str, leaders: Collection[int]) -> None:
    """Raise RequestError if a listed leader refuses connections, or NothingToDoError if one is only silent.

    A silent broker may be healthy and merely cut off from this machine, so it does not fail the command.
    """
    failures: dict[int, AdapterError] = {}

    async def probe(broker: int) -> None:
        try:
            await client.on_broker(ApiKey.API_VERSIONS, broker, lambda link: link.versions())
        except (ConnectError, NoResponseError) as error:
            if is_node_responding(error) is False:
                failures[broker] = error

    await asyncio.gather(*map(probe, leaders))
    if not failures:
        return
    dead = [
        broker for broker, error in failures.items() if isinstance(error, ConnectError) and error.is_refused
    ]
    text = (
        f"Cannot elect a leader for {topic}: broker {min(dead or failures)} is not responding, but Kafka still lists "
        "it as the leader. An election needs an active controller, so check the quorum or ZooKeeper first."
    )
    if dead:
        raise kafka_error(ErrorCode.LEADER_NOT_AVAILABLE, text)
    raise NothingToDoError(text)
