"""Reads the role of each ZooKeeper server with `srvr`, the only four-letter command that is enabled by default."""

import asyncio
from functools import partial
from typing import Final, NamedTuple

from ktui.adapters.common import daemon_thread
from ktui.adapters.common.addresses import Address
from ktui.adapters.zookeeper.connection.ensemble import Ensemble
from ktui.adapters.zookeeper.connection.srvr import SrvrQuery
from ktui.adapters.zookeeper.connection.zk_config import ZkConfig

NO_QUORUM: Final = "running, but not in a quorum"


class ServerStatus(NamedTuple):
    """The state of one ZooKeeper server."""

    address: Address
    is_serving: bool | None
    """Whether the server accepts sessions, or None if it responds but does not say."""
    detail: str
    """The server's role, such as `leader`, or the reason why it has none."""


async def read_server_statuses(ensemble: Ensemble, config: ZkConfig) -> list[ServerStatus]:
    """Query all servers in the connect string at once. This needs no session."""
    results = await asyncio.gather(
        *(
            daemon_thread.start(partial(_read_status, address, config), "zookeeper srvr")
            for address in ensemble.addresses
        )
    )
    return [
        ServerStatus(address, None, f"unknown: {result}") if isinstance(result, Exception) else result
        for address, result in zip(ensemble.addresses, results, strict=True)
    ]


def _read_status(address: Address, config: ZkConfig) -> ServerStatus:
    """Query one server. This blocks."""
    query = SrvrQuery(address, config)
    query.run()
    if query.is_serving is not None:
        return ServerStatus(address, query.is_serving, query.failure or query.role or NO_QUORUM)
    is_forbidden = b"whitelist" in query.response
    reason = "srvr is not in 4lw.commands.whitelist" if is_forbidden else "no valid response to srvr"
    return ServerStatus(address, None, f"unknown: {reason}")
