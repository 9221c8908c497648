"""Tests a cluster connection step by step, so that `ktui doctor` can show which step fails."""

import asyncio
import time
from collections import Counter
from collections.abc import AsyncIterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from time import perf_counter
from typing import Final

from ktui.adapters.client.authentication.certificate_validity import CertificateValidity
from ktui.adapters.client.authentication.security import Security
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.connection import ConnectionOpener
from ktui.adapters.client.connections.identity import ClusterIdentity
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.connections.reasons import first_request_error
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.requests.api_versions import api_versions, detect_mode
from ktui.adapters.client.requests.cluster_id import read_cluster_id
from ktui.adapters.client.requests.describe_cluster import ClusterDescription, describe_cluster
from ktui.adapters.client.wrong_addresses import describe_wrong_address, find_reached_broker
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import (
    AdapterError,
    AuthenticationBackoffError,
    AuthorizationError,
    ClusterMismatchError,
    ConnectError,
    ConnectStep,
    FailureCause,
    FailureKind,
)
from ktui.adapters.polling.proxied_release import infer_broker_release
from ktui.adapters.polling.shared_addresses import SharedAddress, find_shared_addresses
from ktui.frozen import frozen

BOOTSTRAP: Final = "bootstrap"
CONTROLLER: Final = "controller"
_STEP_ORDER: Final = (
    ConnectStep.NAME,
    ConnectStep.CONNECT,
    ConnectStep.TLS,
    ConnectStep.PROTOCOL,
    ConnectStep.SASL,
)
"""The connection steps in order. A node reports its API versions before the client authenticates."""


@frozen
class ConnectionCheck:
    """The result of testing the connection to one address, including the step that failed, if any."""

    what: str
    """The role of the address: `BOOTSTRAP`, `CONTROLLER`, or a label such as "broker 3"."""
    address: Address
    steps: tuple[ConnectStep, ...]
    """The steps that succeeded, in order."""
    failed: ConnectStep | None = None
    reason: str | None = None
    seconds: float = 0.0
    release: str | None = None
    """The Kafka release or range of releases, inferred from the supported API versions."""
    mode: Mode = Mode.UNKNOWN
    certificate: CertificateValidity | None = None
    """The validity period of the certificate at this address."""
    cluster_id: str | None = None
    mismatch: ClusterMismatchError | None = None
    """Set if all steps succeeded, but the address leads to another cluster."""
    also_at: Address | None = None
    """A working bootstrap address, if the cluster has only this broker and the address must therefore lead to it."""
    kind: FailureKind = FailureKind.OTHER
    cause: FailureCause = FailureKind.OTHER
    shared: SharedAddress | None = None
    """Set if other brokers advertise this address too, and it is not known to lead to this broker."""
    wrong_address: str | None = None
    """Set to an explanation if the address leads to another broker of the cluster."""

    @property
    def is_ok(self) -> bool:
        """Return whether every step succeeded and the address leads to the expected cluster and broker."""
        is_misdirected = self.wrong_address is not None or bool(self.shared and self.shared.reached)
        return self.failed is None and self.mismatch is None and not is_misdirected

    @property
    def is_advertised(self) -> bool:
        """Return whether the address was advertised by the cluster, as opposed to given by the user."""
        return self.what not in (BOOTSTRAP, CONTROLLER)


@frozen
class ClusterPermissionsCheck:
    """The result of describing the cluster, including the operations that the principal may perform on it.

    `operations` is None if the brokers do not report them.
    """

    cluster_id: str | None
    brokers: int
    operations: frozenset[AclOperation] | None
    reason: str | None = None
    """The reason why the permissions are unknown."""

    @property
    def is_ok(self) -> bool:
        """Return whether the cluster could be described."""
        return self.reason is None


@frozen
class ClientCertificateCheck:
    """The validity period of the client certificate."""

    lifetime: CertificateValidity
    key_choice: str = ""
    """A phrase that says which of the keystore's keys was chosen, if it has several."""

    @property
    def is_ok(self) -> bool:
        """Return whether the client certificate is currently valid."""
        return self.lifetime.is_good(time.time())


type DiagnosticResult = ConnectionCheck | ClusterPermissionsCheck | ClientCertificateCheck


async def diagnose_cluster(
    target: ConnectionConfig, cluster_id: str | None = None
) -> AsyncIterator[DiagnosticResult]:
    """Yield checks of the client certificate, bootstrap addresses, cluster permissions, brokers and controllers.

    All addresses must lead to the same cluster: the configured one, else `cluster_id` (from ZooKeeper), else
    that of the first bootstrap address that reports an ID. Raises ConfigError if the settings are invalid.
    """
    security = target.security_for_brokers()
    opener = ConnectionOpener(security)
    identity = ClusterIdentity(read_cluster_id, target.expect_cluster_id)
    pool = BrokerPool(target.bootstrap_servers, security, connector=opener, identity=identity)
    try:
        if pool.own_certificate is not None:
            yield ClientCertificateCheck(pool.own_certificate, security.tls.key_choice)
        checks = await _check_addresses(BOOTSTRAP, target.bootstrap_servers, opener, target.timeout_s)
        for reported in filter(None, (cluster_id, *(check.cluster_id for check in checks))):
            identity.pin(reported)
        checks = [_with_mismatch(check, identity) for check in checks]
        for check in checks:
            yield check
        if not any(check.is_ok for check in checks):
            return
        description = await _describe_or_error(pool, target.timeout_s)
        if isinstance(description, AdapterError):
            yield ClusterPermissionsCheck(None, 0, None, _failure_reason(description))
            return
        yield ClusterPermissionsCheck(
            description.cluster_id, len(description.brokers), description.operations
        )
        also_at = (
            next(check.address for check in checks if check.is_ok) if len(description.brokers) == 1 else None
        )
        for check in await _check_advertised(description, pool, opener, target.timeout_s):
            yield _with_mismatch(replace(check, also_at=also_at), identity)
        for check in await _check_controllers(target, pool, identity):
            yield check
    finally:
        await pool.close()


async def _check_advertised(
    description: ClusterDescription, pool: BrokerPool, opener: ConnectionOpener, timeout_s: float
) -> list[ConnectionCheck]:
    """Test each broker's advertised address, and whether it leads to that broker."""
    addresses = dict(sorted((broker.id, Address(broker.host, broker.port)) for broker in description.brokers))
    checks = await asyncio.gather(
        *(
            check_connection(f"broker {broker}", address, opener.security, timeout_s=timeout_s, opener=opener)
            for broker, address in addresses.items()
        )
    )
    by_broker = dict(zip(addresses, checks, strict=True))
    active = {
        each.id: addresses[each.id]
        for each in description.brokers
        if by_broker[each.id].is_ok and not each.is_fenced
    }

    async def test_route(broker: int) -> None:
        with suppress(AdapterError):  # The test needs DescribeConfigs on Cluster.
            if (reached := await find_reached_broker(pool, broker, active[broker], addresses)) != broker:
                reason = describe_wrong_address(broker, reached)
                by_broker[broker] = replace(by_broker[broker], wrong_address=reason)

    users = Counter(active.values())
    await asyncio.gather(*(test_route(broker) for broker, address in active.items() if users[address] == 1))
    for shared in await find_shared_addresses(pool, active):
        for broker in set(shared.brokers).difference(shared.reached):
            by_broker[broker] = replace(by_broker[broker], shared=shared)
    return list(by_broker.values())


def _with_mismatch(check: ConnectionCheck, identity: ClusterIdentity) -> ConnectionCheck:
    """Return the check with `mismatch` set if its address leads to another cluster."""
    mismatch = identity.mismatch(check.address, check.cluster_id)
    return check if mismatch is None else replace(check, mismatch=mismatch)


async def _check_controllers(
    target: ConnectionConfig, pool: BrokerPool, identity: ClusterIdentity
) -> list[ConnectionCheck]:
    """Test the configured controllers. The release is left out, because it is inferred from a broker's APIs."""
    if not target.bootstrap_controllers:
        return []
    opener = pool.opener_for(target.security_for_controllers() or pool.security)
    checks = await _check_addresses(CONTROLLER, target.bootstrap_controllers, opener, target.timeout_s)
    return [_with_mismatch(replace(check, release=None, mode=Mode.UNKNOWN), identity) for check in checks]


async def check_connection(
    what: str,
    address: Address,
    security: Security,
    *,
    timeout_s: float,
    opener: ConnectionOpener | None = None,
) -> ConnectionCheck:
    """Test one address on a temporary connection, and return which steps succeeded.

    Pass a shared `opener` so that rejected credentials are not retried.
    """
    pool = BrokerPool((address,), security, connector=opener)
    client = KafkaClient(pool, timeout_s=timeout_s)
    started_at = perf_counter()
    try:
        versions = await client.on_broker(ApiKey.API_VERSIONS, address, api_versions)
        cluster_id = await client.on_broker(ApiKey.METADATA, address, read_cluster_id)
    except AdapterError as error:
        failure = error if isinstance(error, ConnectError) else first_request_error(str(address), error)
        before = _STEP_ORDER.index(failure.step) if failure.step in _STEP_ORDER else len(_STEP_ORDER)
        completed = tuple(step for step in _STEP_ORDER[:before] if _is_step_applicable(step, security))
        reason = failure.reason
        if isinstance(failure, AuthenticationBackoffError) and failure.address != str(address):
            reason += f" (reported by {failure.address}; not retried here, to avoid locking the account)"
        return ConnectionCheck(
            what,
            address,
            completed,
            failure.step,
            reason,
            perf_counter() - started_at,
            kind=failure.kind,
            cause=failure.cause,
        )
    finally:
        await pool.close()
    steps = tuple(step for step in _STEP_ORDER if _is_step_applicable(step, security))
    return ConnectionCheck(
        what,
        address,
        steps,
        seconds=perf_counter() - started_at,
        release=infer_broker_release(versions),
        mode=detect_mode(versions),
        certificate=pool.certificates().get(address),
        cluster_id=cluster_id,
    )


def _is_step_applicable(step: ConnectStep, security: Security) -> bool:
    """Return whether a connection step occurs with these security settings."""
    if step is ConnectStep.NAME:
        return security.via is None  # otherwise the tunnel resolves the name
    if step is ConnectStep.TLS:
        return security.protocol.has_tls
    return step is not ConnectStep.SASL or security.protocol.has_sasl


async def _check_addresses(
    role: str, addresses: Sequence[Address], opener: ConnectionOpener, timeout_s: float
) -> list[ConnectionCheck]:
    """Test the connections to all addresses concurrently."""
    return await asyncio.gather(
        *(
            check_connection(role, address, opener.security, timeout_s=timeout_s, opener=opener)
            for address in addresses
        )
    )


async def _describe_or_error(pool: BrokerPool, timeout_s: float) -> ClusterDescription | AdapterError:
    """Return the cluster description with its authorized operations, or the error if the request fails."""
    describe = partial(describe_cluster, include_operations=True)
    try:
        return await KafkaClient(pool, timeout_s=timeout_s).on_any_broker(ApiKey.DESCRIBE_CLUSTER, describe)
    except AdapterError as error:
        return error


def _failure_reason(error: AdapterError) -> str:
    """Return the error's message, prefixed with "permission:" for an authorization error."""
    return f"permission: {error}" if isinstance(error, AuthorizationError) else str(error)
