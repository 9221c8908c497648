"""Finds the ZooKeeper ensemble in a broker's configs, and a server of it that is worth a session."""

import asyncio
import os
import random
from collections.abc import Callable, Iterable, Sequence
from typing import Final

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.requests.config_reader import Configs
from ktui.adapters.common import daemon_thread
from ktui.adapters.common.addresses import is_loopback
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.zookeeper.configs.route import Cause, DialFailure
from ktui.adapters.zookeeper.connection.ensemble import Ensemble, parse_ensemble
from ktui.adapters.zookeeper.connection.srvr import SrvrQuery
from ktui.adapters.zookeeper.connection.zk_config import ZkConfig

_CONNECT: Final = "zookeeper.connect"
_TLS: Final = "zookeeper.ssl.client.enable"
DISCOVERY_KEYS: Final = (_CONNECT, _TLS)
_MAX_SERVERS: Final = 9
_CHECK_INTERVAL_S: Final = 0.05
_REQUIRES_TLS: Final = "the ensemble requires TLS"
CLOSED: Final = DialFailure(
    Cause.REFUSED, "the connection was closed: the server is down, requires TLS or has reached maxClientCnxns"
)


def may_discover(target: ConnectionConfig) -> bool:
    """Return False if the profile or the environment has turned discovery off."""
    switch = os.environ.get("KTUI_DISCOVER_ZOOKEEPER", "").strip().lower()
    return target.discovers_zookeeper and switch not in ("0", "false", "no", "off")


def requires_tls(broker: Configs) -> bool:
    """Return whether a broker connects to its ensemble with TLS."""
    return _TLS in broker and (broker[_TLS].value or "").strip().lower() == "true"


def discovered_ensemble(broker: Configs, broker_hosts: Iterable[str]) -> Ensemble | str:
    """Return the ensemble that a broker uses, or the reason why an anonymous client should not dial it."""
    values = {key: config.value or "" for key, config in broker.items()}
    try:
        ensemble = parse_ensemble(values.get(_CONNECT, ""), _CONNECT)
    except ConfigError:
        return f"the brokers do not report a valid {_CONNECT}"
    is_local = all(map(is_loopback, broker_hosts))  # A remote broker's loopback address is not ours.
    addresses = [address for address in ensemble.addresses if is_local or not is_loopback(address.host)]
    if not addresses:
        return f"{ensemble} is a loopback address on a broker's host"
    return Ensemble(tuple(addresses[:_MAX_SERVERS]), ensemble.chroot)


async def find_server(
    ensemble: Ensemble, config: ZkConfig, connect_s: float
) -> list[SrvrQuery] | DialFailure:
    """Return the first server that serves, or else those that do not say, or else what the failures suggest.

    kazoo would try one server after the other, and wait seconds for each that a firewall hides. A server that
    accepts the connection within `connect_s` gets more time to respond.
    """
    queries = [SrvrQuery(address, config, detects_tls=True) for address in ensemble.addresses]
    random.shuffle(queries)
    finished = await _run_until(lambda query: bool(query.is_serving), queries, connect_s)
    if serving := [query for query in finished if query.is_serving]:
        return [random.choice(serving)]
    if any(query.requires_tls for query in finished):
        return DialFailure(Cause.UNUSABLE, _REQUIRES_TLS)
    has_no_quorum = any(query.has_no_quorum for query in finished)
    # Through a tunnel, a dead server looks like one that closes the connection.
    candidates = [
        query
        for query in finished
        if query.is_connected and query.is_serving is None and (query.response or not has_no_quorum)
    ]
    if has_no_quorum and not candidates:
        return DialFailure(Cause.NO_QUORUM, "the ensemble has no quorum")
    return candidates or _classify(finished, is_tunnelled=config.via is not None)


async def probe_tls_ports(
    ensemble: Ensemble, config: ZkConfig, connect_s: float, *, was_reached: bool
) -> DialFailure:
    """Return what the ports of a TLS ensemble show. A refusal suggests an outage only if the route `was_reached`.

    A server may log a line for the check, so the others are tried only if a random one fails. Nothing is
    sent, because plain text or a handshake without a certificate would add a stack trace.
    """
    queries = [SrvrQuery(address, config, only_connects=True) for address in ensemble.addresses]
    random.shuffle(queries)
    finished: list[SrvrQuery] = []
    for group in (queries[:1], queries[1:]):
        finished += await _run_until(lambda query: query.is_connected, group, connect_s)
        if any(query.is_connected for query in finished):
            return DialFailure(Cause.AUTHENTICATION, _REQUIRES_TLS)
    failure = _classify(finished, is_tunnelled=config.via is not None)
    return failure if was_reached else DialFailure(Cause.BLOCKED, f"{_REQUIRES_TLS} ({failure.reason})")


async def _run_until(
    is_enough: Callable[[SrvrQuery], bool], queries: Sequence[SrvrQuery], connect_s: float
) -> list[SrvrQuery]:
    """Run the queries at once, and return those that have finished by the time that one is enough."""
    running = {daemon_thread.start(query.run, "zookeeper srvr"): query for query in queries}
    finished: list[SrvrQuery] = []
    waited_s = 0.0  # Counted in steps, so that a stalled process does not mistake itself for a firewall.
    while running and (waited_s < connect_s or any(query.has_socket for query in running.values())):
        done, _ = await asyncio.wait(running, timeout=_CHECK_INTERVAL_S, return_when=asyncio.FIRST_COMPLETED)
        waited_s += 0 if done else _CHECK_INTERVAL_S
        finished += map(running.pop, done)
        if any(map(is_enough, finished)):
            break
    return finished


def _classify(failed: Sequence[SrvrQuery], *, is_tunnelled: bool) -> DialFailure:
    """Return the failure that most suggests an outage. A tunnel accepts a connection before it has one itself."""
    connected = [query for query in failed if query.is_connected]
    if any(query.role for query in connected):
        return DialFailure(Cause.HUNG, "the server is in read-only mode")
    if not is_tunnelled and any(query.has_timed_out for query in connected):
        return DialFailure(Cause.HUNG, "connected, but got no response")
    if any(query.is_refused for query in failed):
        return DialFailure(Cause.REFUSED, "connection refused")
    if not all(query.has_timed_out for query in connected):
        return CLOSED
    reasons = (query.failure for query in failed if query.failure and not query.is_connected)
    return DialFailure(Cause.BLOCKED, next(reasons, "no response"))
