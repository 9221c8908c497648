"""A cancellation that coincides with ZooKeeper's response still ends the read. Otherwise, ktui cannot exit."""

import asyncio
from unittest.mock import AsyncMock, MagicMock

import pytest

from ktui.adapters.client.connections.blocking.policy import Reach
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.addresses import parse_addresses
from ktui.adapters.zookeeper.configs.reader import TopicConfigReader


@pytest.mark.parametrize("method", ["changed_topics", "controller_znode", "registered_brokers"])
async def test_cancellation_is_not_lost_when_the_response_arrives(method, monkeypatch) -> None:
    async def respond(_):
        task.cancel()

    async def poll():
        await getattr(reader, method)(None)
        await asyncio.sleep(0)

    target = ConnectionConfig(parse_addresses("127.0.0.1:1", "-b"))
    pool = MagicMock(identity=None)
    pool.network.allowance_s.return_value = 0.0
    reader = TopicConfigReader(pool, target, None, {})
    reader.discovered = MagicMock(reach=Reach.READABLE)
    monkeypatch.setattr(reader, "connect", AsyncMock(return_value=MagicMock(get=respond, children=respond)))
    monkeypatch.setattr(reader._notifications, "read_topics", respond)
    task = asyncio.create_task(poll())
    with pytest.raises(asyncio.CancelledError):
        await task
