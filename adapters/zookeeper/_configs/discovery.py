"""Finds the ZooKeeper ensemble in a broker's configs, and a server of it that is worth a session."""

from __future__ import annotations

import asyncio
import os
import random
from collections.abc import Iterable
from typing import Final

from ktui.adapters.client.connections.blocking._policy import Reach
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.requests._config_reader import Configs
from ktui.adapters.common import daemon_thread
from ktui.adapters.common.addresses import Address, is_loopback
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.zookeeper.connection._srvr import SrvrQuery
from ktui.adapters.zookeeper.connection.ensemble import Ensemble, parse_ensemble
from ktui.adapters.zookeeper.connection.zk_config import ZkConfig

_CONNECT: Final = "zookeeper.connect"
_TLS: Final = "zookeeper.ssl.client.enable"
DISCOVERY_KEYS: Final = (_CONNECT, _TLS)
_MAX_SERVERS: Final = 9
_CHECK_INTERVAL_S: Final = 0.05


def may_discover(target: ConnectionConfig) -> bool:
    """Return False if the profile or the environment has turned discovery off."""
    switch = os.environ.get("KTUI_DISCOVER_ZOOKEEPER", "").strip().lower()
    return target.discovers_zookeeper and switch not in ("0", "false", "no", "off")


def discovered_ensemble(broker: Configs, broker_hosts: Iterable[str]) -> Ensemble | None:
    """Return the ensemble that a broker uses, or None if an anonymous client should not dial it."""
    values = {key: config.value or "" for key, config in broker.items()}
    if values.get(_TLS, "").strip().lower() == "true":
        return None
    try:
        ensemble = parse_ensemble(values.get(_CONNECT, ""), _CONNECT)
    except ConfigError:
        return None
    is_local = all(map(is_loopback, broker_hosts))  # A remote broker's loopback address is not ours.
    addresses = [address for address in ensemble.addresses if is_local or not is_loopback(address.host)]
    return Ensemble(tuple(addresses[:_MAX_SERVERS]), ensemble.chroot) if addresses else None


async def find_server(ensemble: Ensemble, config: ZkConfig, connect_s: float) -> tuple[Address, ...] | Reach:
    """Return the first server that serves, or else those that do not say, or else what the failures suggest.

    kazoo would try one server after the other, and wait seconds for each that a firewall hides. A server that
    accepts the connection within `connect_s` gets more time to respond.
    """
    queries = [SrvrQuery(address, config) for address in ensemble.addresses]
    random.shuffle(queries)
    running = {daemon_thread.start(query.run, "zookeeper srvr"): query for query in queries}
    finished: list[SrvrQuery] = []
    waited_s = 0.0  # Counted in steps, so that a stalled process does not mistake itself for a firewall.
    while running and (waited_s < connect_s or any(query.is_connected for query in running.values())):
        done, _ = await asyncio.wait(running, timeout=_CHECK_INTERVAL_S, return_when=asyncio.FIRST_COMPLETED)
        waited_s += 0 if done else _CHECK_INTERVAL_S
        finished += map(running.pop, done)
        if serving := [query.address for query in finished if query.is_serving]:
            return (random.choice(serving),)
    if candidates := tuple(
        query.address for query in finished if query.is_connected and query.is_serving is None
    ):
        return candidates
    if any(query.has_no_quorum for query in finished):
        return Reach.DOWN
    has_route = any(query.is_connected or query.is_refused for query in queries)
    return Reach.DOUBTFUL if has_route else Reach.OUT_OF_REACH
