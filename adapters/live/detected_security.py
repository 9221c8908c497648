"""Probes an address to detect whether it needs TLS or SASL, or belongs to ZooKeeper."""

from collections.abc import Sequence
from functools import partial
from typing import Final

from ktui.adapters.client.authentication.security import Security, SecurityProtocol, TlsSettings
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.connections.race import first_success
from ktui.adapters.client.requests.sasl_handshake import enabled_mechanisms
from ktui.adapters.client.tunnels.tunnel import Tunnel
from ktui.adapters.common.addresses import Address, parse_addresses
from ktui.adapters.common.errors import (
    AdapterError,
    ConnectError,
    ConnectStep,
    FailureKind,
    NotSupportedError,
)
from ktui.frozen import frozen
lazy from ktui.adapters.zookeeper.cluster_lookup import look_up_cluster
lazy from ktui.adapters.zookeeper.connection.ensemble import parse_ensemble
lazy from ktui.adapters.zookeeper.connection.zk_config import load_zk_config

_STAGGER_S: Final = 0.25
_STEPS_AFTER_CONNECT: Final = (ConnectStep.TLS, ConnectStep.PROTOCOL)


@frozen
class DetectedSecurity:
    """The broker addresses and security requirements that were detected for a cluster."""

    brokers: tuple[Address, ...]
    has_tls: bool = False
    mechanisms: tuple[str, ...] = ()
    """The enabled SASL mechanisms. It is empty if no SASL authentication is required."""
    zookeeper: str | None = None
    """The ZooKeeper address at which the brokers were found, if they were not given directly."""

    @property
    def protocol(self) -> SecurityProtocol:
        """Return the security protocol that matches the detected TLS and SASL support."""
        if self.mechanisms:
            return SecurityProtocol.SASL_SSL if self.has_tls else SecurityProtocol.SASL_PLAINTEXT
        return SecurityProtocol.SSL if self.has_tls else SecurityProtocol.PLAINTEXT


def has_chroot(text: str) -> bool:
    """Return whether an address has a chroot path, which only ZooKeeper addresses do."""
    return "/" in text.replace("://", "")


async def detect_security(
    text: str, tls: TlsSettings, via: Tunnel | None = None, *, timeout_s: float
) -> DetectedSecurity:
    """Detect the brokers and their security protocol from broker addresses or a ZooKeeper address.

    A ZooKeeper address may have a chroot. Raises ConfigError for an invalid address, and ConnectError if
    probing fails.
    """
    if has_chroot(text):
        return await _detect_via_zookeeper(text, tls, via, timeout_s)
    brokers = parse_addresses(text, "address")
    try:
        return await _probe_brokers(brokers, tls, via, timeout_s)
    except ConnectError as failure:
        if failure.step is not ConnectStep.PROTOCOL:
            raise
        try:
            return await _detect_via_zookeeper(text, tls, via, timeout_s)
        except AdapterError:
            raise failure from None


async def _detect_via_zookeeper(
    text: str, tls: TlsSettings, via: Tunnel | None, timeout_s: float
) -> DetectedSecurity:
    """Find the brokers registered in ZooKeeper, and detect their security protocol."""
    ensemble = parse_ensemble(text, "address")
    for protocol in SecurityProtocol:
        found = await look_up_cluster(
            ensemble, load_zk_config(None, via), security_protocol=protocol, timeout_s=timeout_s
        )
        if found.brokers:
            detected = await _probe_brokers(found.brokers, tls, via, timeout_s)
            return DetectedSecurity(found.brokers, detected.has_tls, detected.mechanisms, str(ensemble))
    raise ConnectError(
        str(ensemble),
        ConnectStep.CONNECT,
        "ZooKeeper is responding, but no broker is registered",
        FailureKind.OTHER,
    )


async def _probe_brokers(
    brokers: Sequence[Address], tls: TlsSettings, via: Tunnel | None, timeout_s: float
) -> DetectedSecurity:
    """Probe the brokers with staggered starts, and return the security settings of the first one that responds."""
    attempts = [partial(_probe_broker, broker, tls, via, timeout_s) for broker in brokers]
    try:
        has_tls, mechanisms = await first_success(
            attempts, AdapterError, stagger_s=_STAGGER_S, discard=lambda _: None
        )
    except ExceptionGroup as group:
        raise _most_informative_failure(group.exceptions) from None
    return DetectedSecurity(tuple(brokers), has_tls, mechanisms)


async def _probe_broker(
    broker: Address, tls: TlsSettings, via: Tunnel | None, timeout_s: float
) -> tuple[bool, tuple[str, ...]]:
    """Return whether a broker uses TLS and which SASL mechanisms it offers, trying plaintext first."""
    try:
        return False, await _fetch_sasl_mechanisms(broker, Security(via=via), timeout_s)
    except ConnectError as failure:
        if failure.step not in _STEPS_AFTER_CONNECT:
            raise
        try:
            return True, await _fetch_sasl_mechanisms(
                broker, Security(SecurityProtocol.SSL, tls=tls, via=via), timeout_s
            )
        except ConnectError as tls_failure:
            is_not_tls = tls_failure.kind in (FailureKind.NOT_TLS, FailureKind.CLOSED)
            raise failure if is_not_tls else tls_failure from None


async def _fetch_sasl_mechanisms(broker: Address, security: Security, timeout_s: float) -> tuple[str, ...]:
    """Return the SASL mechanisms that a broker offers, or an empty tuple if it does not use SASL."""
    pool = BrokerPool((broker,), security)
    client = KafkaClient(pool, timeout_s=timeout_s)
    try:
        return await client.on_broker(ApiKey.SASL_HANDSHAKE, broker, enabled_mechanisms)
    except NotSupportedError:
        return ()
    finally:
        await pool.close()


def _most_informative_failure(failures: Sequence[Exception]) -> Exception:
    """Return the failure of the attempt that got furthest."""
    return max(
        failures,
        key=lambda failure: isinstance(failure, ConnectError) and failure.step in _STEPS_AFTER_CONNECT,
    )
