"""Detects leaders that Metadata still lists although they are down, as it does while there is no controller."""

from __future__ import annotations

import asyncio
from collections.abc import Collection

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import ConnectError, NoResponseError, RequestError
from ktui.adapters.polling.each_controller import is_node_responding


async def require_live_leaders(client: KafkaClient, topic: str, leaders: Collection[int]) -> None:
    """Raise RequestError if one of a topic's listed leaders does not accept a connection."""

    async def is_down(broker: int) -> bool:
        try:
            await client.on_broker(ApiKey.API_VERSIONS, broker, lambda link: link.versions())
        except (ConnectError, NoResponseError) as error:
            return is_node_responding(error) is False
        return False

    for broker, down in zip(leaders, await asyncio.gather(*map(is_down, leaders)), strict=True):
        if down:
            text = (
                f"Cannot elect a leader for {topic}: broker {broker} is not responding, but Kafka still lists it "
                "as the leader. An election needs an active controller, so check the quorum or ZooKeeper first."
            )
            raise RequestError(ErrorCode.LEADER_NOT_AVAILABLE, "LEADER_NOT_AVAILABLE", text)
