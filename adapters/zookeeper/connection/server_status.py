"""Reads the role of each ZooKeeper server with `srvr`, the only four-letter command that is enabled by default."""

from __future__ import annotations

import asyncio
import re
import time
from functools import partial
from typing import Final, NamedTuple

from ktui.adapters.common import daemon_thread
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConnectStep
from ktui.adapters.zookeeper.connection.attempts import CONNECT_TIMEOUT_S, describe_dial_error, dial
from ktui.adapters.zookeeper.connection.ensemble import Ensemble
from ktui.adapters.zookeeper.connection.zk_config import ZkConfig

_MODE: Final = re.compile(rb"^Mode: ([a-z-]+)$", re.MULTILINE)
_NO_QUORUM: Final = "running, but not in a quorum"
_MAX_RESPONSE_BYTES: Final = 1 << 14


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
    steps, response = [ConnectStep.CONNECT], b""
    tls = config.tls.context() if config.tls else None
    try:
        with dial((address.host, address.port), address.host, tls, config.via, at_step=steps.append) as sock:
            steps.append(ConnectStep.PROTOCOL)
            sock.sendall(b"srvr")
            deadline = time.monotonic() + CONNECT_TIMEOUT_S
            while (
                len(response) < _MAX_RESPONSE_BYTES
                and time.monotonic() < deadline
                and (chunk := sock.recv(4096))
            ):
                response += chunk
    except OSError as error:
        if not response:  # ZooKeeper may reset the connection after responding.
            return ServerStatus(address, False, describe_dial_error(error, steps[-1], is_tls=tls is not None))
    if mode := _MODE.search(response):
        return ServerStatus(address, mode[1] != b"read-only", mode[1].decode())
    if b"not currently serving" in response:
        return ServerStatus(address, False, _NO_QUORUM)
    reason = (
        "srvr is not in 4lw.commands.whitelist" if b"whitelist" in response else "no valid response to srvr"
    )
    return ServerStatus(address, None, f"unknown: {reason}")
