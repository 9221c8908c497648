import asyncio

import pytest

from ktui.adapters.zookeeper.connection.ensemble import Ensemble
from ktui.adapters.zookeeper.connection.server_status import read_server_statuses
from ktui.adapters.zookeeper.connection.zk_config import ZkConfig
from tests.support.network.stream_server import StreamServer


@pytest.mark.parametrize(
    ("response", "is_serving", "detail"),
    [
        (b"Zookeeper version: 3.8.4\nZxid: 0x1\nMode: follower\nNode count: 5\n", True, "follower"),
        (b"Mode: read-only\n", False, "read-only"),
        (b"This ZooKeeper instance is not currently serving requests\n", False, "not in a quorum"),
        (b"srvr is not executed because it is not in the whitelist.\n", None, "4lw.commands.whitelist"),
        (b"", None, "unknown"),
    ],
)
async def test_zookeeper_server_status_is_parsed_from_the_response_to_the_srvr_command(
    response: bytes, is_serving: bool | None, detail: str
) -> None:
    async def respond(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if await reader.readexactly(4) == b"srvr":
            writer.write(response)

    async with StreamServer(respond) as server:
        ensemble = Ensemble((server.address,))
        (running,) = await read_server_statuses(ensemble, ZkConfig())
    (stopped,) = await read_server_statuses(ensemble, ZkConfig())
    assert running.is_serving is is_serving
    assert detail in running.detail
    assert (stopped.is_serving, stopped.detail) == (False, "connection refused")
