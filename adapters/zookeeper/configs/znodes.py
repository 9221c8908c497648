"""Reads the overrides in `/config/topics`, which Kafka leaves world-readable even with `zookeeper.set.acl`."""

import asyncio
from collections.abc import Sequence
from typing import Final

from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code
from ktui.adapters.client.requests.config_reader import Configs, ConfigsByTopic
from ktui.adapters.client.requests.topic_defaults import with_overrides
from ktui.adapters.common.errors import AuthorizationError, RequestError
from ktui.adapters.zookeeper.connection.protocol import ZkSession
from ktui.adapters.zookeeper.connection.wire import NO_AUTH, NO_NODE, ZNode, decode_nodes
from ktui.adapters.zookeeper.decode import CONFIG, TOPICS, UnreadableNodeError, parse_config_overrides

_BATCH: Final = 250
_OVERRIDES: Final = f"{CONFIG}/topics"


async def read_topic_configs(
    session: ZkSession, names: Sequence[str], defaults: Configs, timeout_s: float
) -> ConfigsByTopic:
    """Return each topic's effective configs or error.

    Raises AuthorizationError if an ACL hides a znode, and another AdapterError or TimeoutError if the session fails.
    """

    async def read(parent: str, children: Sequence[str]) -> dict[str, ZNode]:
        async with asyncio.timeout(timeout_s):
            response = await session.read_many([f"{parent}/{name}" for name in children])
        return dict(zip(children, decode_nodes(response), strict=True))

    found: dict[str, Configs | RequestError] = {}
    by_data: dict[bytes, Configs | RequestError] = {b"": defaults}
    for start in range(0, len(names), _BATCH):
        nodes = await read(_OVERRIDES, names[start : start + _BATCH])
        # A topic that lacks the znode has no overrides, if it exists.
        topics = await read(TOPICS, [name for name, node in nodes.items() if node.error == NO_NODE])
        for name, node in nodes.items():
            if node.error == NO_AUTH:
                raise AuthorizationError(NO_AUTH, "NO_AUTH", f"{_OVERRIDES} is hidden by a ZooKeeper ACL")
            if topics.get(name, node).error:
                found[name] = error_for_code(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, None)
                continue
            if node.data not in by_data:
                by_data[node.data] = _merge(node.data, defaults)
            found[name] = by_data[node.data]
    return found


def _merge(data: bytes, defaults: Configs) -> Configs | RequestError:
    try:
        overrides = parse_config_overrides(data, f"its znode in {_OVERRIDES}")
    except UnreadableNodeError as error:
        return error_for_code(ErrorCode.UNKNOWN_SERVER_ERROR, str(error))
    return with_overrides(defaults, overrides) if overrides else defaults
