"""Opens and wraps an authenticated connection to one node, built on aiokafka's connection class.

aiokafka provides request framing, correlation IDs and SASL. Its `connect` and its reader are replaced: host
names are resolved in dedicated threads, TLS verifies the name instead of the resolved address, and a
`FrameReader` receives the responses.
"""

import asyncio
import ssl
import time
from collections import deque
from collections.abc import Callable, Mapping
from contextlib import suppress
from contextvars import ContextVar
from dataclasses import replace
from functools import partial
from math import inf
from typing import Final

from ktui.adapters.client.authentication.certificate_validity import (
    CertificateValidity,
    client_certificate_validity,
)
from ktui.adapters.client.authentication.credential_reloader import CredentialReloader
from ktui.adapters.client.authentication.login_limiter import ClusterLoginLimiter
from ktui.adapters.client.authentication.oauth import TokenRejectedError
from ktui.adapters.client.authentication.security import KerberosLogin, Security, TlsSettings
from ktui.adapters.client.authentication.tls import create_ssl_context
from ktui.adapters.client.authentication.tls_reloader import TlsReloader
from ktui.adapters.client.authentication.token_source import create_token_source
from ktui.adapters.client.connections import response_times as timing
from ktui.adapters.client.connections.dial import CURRENT_DIAL, DialProgress
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.connections.race import first_success
from ktui.adapters.client.connections.reasons import (
    CLOSED_WITH_PROVEN_SETTINGS,
    SASL_AUTHENTICATION_FAILED,
    UnexpectedBytesError,
    classify_connect_error,
    classify_sasl_error,
    describe_connect_error,
    describe_sasl_error,
)
from ktui.adapters.client.connections.request_frames import RawRequest
from ktui.adapters.client.connections.socket_opener import (
    SocketAttempt,
    SocketOpener,
    apply_address_overrides,
)
from ktui.adapters.client.connections.transport import (
    MAX_RESPONSE_BYTES,
    TRANSPORT_ERRORS,
    Transport,
    unwrap_error,
)
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.backoff import MAX_LOGIN_ATTEMPTS, Clock
from ktui.adapters.common.errors import (
    AuthenticationError,
    ConfigError,
    ConnectError,
    ConnectionLostError,
    ConnectStep,
    Explanation,
    FailureKind,
    ProtocolError,
)
lazy from ktui.adapters.client.authentication.kerberos import retry_keytab_now
lazy from ktui.adapters.client.connections.aiokafka_imports import AIOKafkaConnection

__all__ = ["MAX_RESPONSE_BYTES", "Connection", "ConnectionOpener"]

_CLOSED_ERRORS: Final = (EOFError, ConnectionResetError, BrokenPipeError, ssl.SSLEOFError)
_STAGGER_S: Final = 1.0
"""How long an address may be silent before the next address of the same host name is tried in parallel."""
_CLOSED_RETRY_DELAYS_S: Final = (0.05, 0.25)
"""These can be short, because a broker holds a connection that exceeds a rate quota before it closes it."""
_MAX_TIMEOUTS_AHEAD: Final = 2 * MAX_LOGIN_ATTEMPTS
"""A login gives up if this many time out while it waits for its turn, which is two full rounds."""
EARLY_REQUEST: Final[ContextVar[RawRequest | None]] = ContextVar("EARLY_REQUEST", default=None)
"""The first request of the connection that the current task opens. Without SASL, it is sent with ApiVersions."""


class _TokenExpiredError(Exception):
    """Raised if a token expired on its way to the node, which says nothing about the credentials."""


class ConnectionOpener:
    """A factory for authenticated connections to one cluster.

    Raises ConfigError if the keys or certificates cannot be used.
    """

    def __init__(
        self,
        security: Security,
        *,
        client_id: str = "ktui",
        clock: Clock = time.monotonic,
        logins: ClusterLoginLimiter | None = None,
    ) -> None:
        """`clock` times the wait after rejected credentials.

        `logins` shares authentication state with other listeners of the cluster that use the same account.
        """
        self.client_id = client_id
        self.openings = SocketOpener(security)
        self.logins = logins or ClusterLoginLimiter(clock)
        self._controller_logins = ClusterLoginLimiter(clock)
        """The authentication state for controllers. Many have their own users, so a rejection says nothing
        about the brokers.
        """
        self._login_timeouts: deque[tuple[float, ConnectError]] = deque(maxlen=_MAX_TIMEOUTS_AHEAD)
        self._rejects_early_request: set[Address] = set()
        self._brokers: set[Address] = set()
        self._rereading = CredentialReloader(clock)
        self._tls_reloader = TlsReloader(clock, self._apply_tls)
        self._apply_security(security)
        self.responded: set[Address] = set()
        """The addresses that have responded to more than ApiVersions, which proves the settings right for them."""
        self.certificates: dict[Address, CertificateValidity] = {}
        """The validity period of the certificate that each node presented on its last connection."""

    def _apply_security(self, security: Security) -> None:
        """Adopt these security settings, and rebuild the TLS context and token source from them."""
        self.tls = create_ssl_context(security.tls) if security.protocol.has_tls else None
        self.security = security
        self.tokens = create_token_source(security)
        self.own_certificate = client_certificate_validity(security.tls)
        self._rereading.track(security)

    def _apply_tls(self, settings: TlsSettings, context: ssl.SSLContext) -> None:
        """Use reloaded certificates for new connections."""
        self.tls = context
        if settings != self.security.tls:
            self.security = replace(self.security, tls=settings)
            self.own_certificate = client_certificate_validity(settings)

    def renew_certificate(self) -> None:
        """Reload the client certificate from its file if it is about to expire or is not valid yet."""
        current = self.security.tls
        validity = self.own_certificate
        if current.reread is None or validity is None:
            return
        if validity.is_good(now := time.time()) and not validity.is_nearly_over(now):
            return
        with suppress(ConfigError):  # the file may be half written
            renewed = current.reread()
            if renewed.identity != current.identity:
                self._apply_tls(renewed, create_ssl_context(renewed))

    def retry_now(self) -> None:
        """Allow a connection immediately, even if the credentials or the tunnel were rejected."""
        self.logins.retry_now()
        self._controller_logins.retry_now()
        self._rereading.retry_now()
        self._tls_reloader.retry_now()
        if isinstance(self.security.login, KerberosLogin):
            retry_keytab_now(self.security.login)
        if self.tokens is not None:
            self.tokens.retry_now()
        if self.security.via is not None:
            self.security.via.retry_now()

    @property
    def login_wait_s(self) -> float:
        """The seconds until credentials that the brokers or a tunnel hop rejected are tried again."""
        via = self.security.via
        controller_wait_s = 0.0 if self.logins.is_proven else self._controller_logins.wait_s
        return max(self.logins.wait_s, controller_wait_s, 0.0 if via is None else via.login_wait_s)

    async def open(self, address: Address, *, timeout_s: float, is_broker: bool = True) -> Connection:
        """Connect, negotiate TLS and API versions, and authenticate. Raises ConnectError with the failed step.

        The handshakes and the login each get `timeout_s`. The wait for a turn to log in is not counted.
        """
        CURRENT_DIAL.get(DialProgress()).waiting_since = None
        logins = self.logins if is_broker else self._controller_logins
        if is_broker:
            self._brokers.add(address)
        await self._tls_reloader.reload_if_due(self.security, timeout_s)
        if logins.is_in_doubt or self.logins.is_in_doubt:
            await self._reload_credentials(address, timeout_s)
        if not is_broker:
            self.logins.check_all()
        logins.check(address)
        attempt = partial(self._open, address, logins, timeout_s=timeout_s)
        try:
            return await attempt()
        except _TokenExpiredError:
            return await attempt(may_renew_token=False)

    async def check_port(self, address: Address, timeout_s: float) -> None:
        """Open a socket, and close it without sending anything. Raises ConnectError."""
        progress = CURRENT_DIAL.get(DialProgress())
        try:
            async with asyncio.timeout(timeout_s):
                opening, *_ = await self.openings.attempts_for(address, timeout_s)
                (await opening(progress)).close()
        except TimeoutError:
            raise self.openings.timeout_error(address, progress.step, timeout_s) from None
        except TRANSPORT_ERRORS as error:
            raise self._connect_error(address, error, progress.step, None) from None

    async def _reload_credentials(self, address: Address, timeout_s: float) -> None:
        """Reload the credentials from their file after a rejection. Raises ConnectError on timeout."""
        before = self.security
        try:
            async with asyncio.timeout(timeout_s):
                renewed = await self._rereading.reload(before)
        except TimeoutError:
            reason = "authentication failed, and the credentials are still being reloaded"
            raise ConnectError(str(address), ConnectStep.SASL, reason, FailureKind.SASL) from None
        if renewed is not None and self.security is before:
            with suppress(ConfigError):
                self._apply_security(renewed)
                self.logins.reset()
                self._controller_logins.reset()

    async def _open(
        self, address: Address, logins: ClusterLoginLimiter, *, timeout_s: float, may_renew_token: bool = True
    ) -> Connection:
        """Make one attempt to connect and authenticate with the current credentials. Raises ConnectError."""
        self.renew_certificate()
        loop = asyncio.get_running_loop()
        progress = CURRENT_DIAL.get(DialProgress())
        started_at = progress.waiting_since = loop.time()
        progress.describe_timeout = self.openings.timeout_error

        def start_login() -> None:
            self._raise_if_logins_hang(address, since=started_at)
            progress.has_started_login = True
            limit.reschedule(loop.time() + timeout_s)

        transport: Transport | None = None
        try:
            async with asyncio.timeout(timeout_s) as limit:
                transport = await self._connect_with_retries(address, progress, timeout_s)
                if self.security.protocol.has_sasl:
                    progress.step = ConnectStep.SASL
                    progress.waiting_since = None
                    limit.reschedule(None)
                    await self._authenticate(address, transport, logins, start_login, may_renew_token)
                transport.allow_large_responses()
        except BaseException as error:
            if transport is not None:
                transport.abort()
            if isinstance(error, TimeoutError) and limit.expired():
                timeout = self._timeout_error(address, progress.step, transport, timeout_s)
                if progress.step is ConnectStep.SASL:
                    self._login_timeouts.append((loop.time(), timeout))
                raise timeout from None
            if isinstance(error, TRANSPORT_ERRORS):
                raise self._connect_error(address, error, progress.step, transport) from None
            raise
        if transport.certificate is not None:
            self.certificates[address] = transport.certificate
        progress.step = ConnectStep.PROTOCOL
        progress.waiting_since = loop.time()
        return Connection(address, transport)

    def _raise_if_logins_hang(self, address: Address, *, since: float) -> None:
        """Repeat the error of the logins that timed out ahead of this one, so that their timeouts do not add up."""
        ahead = [error for at, error in self._login_timeouts if at > since]
        for error in ahead:
            if error.address == str(address) or len(ahead) == _MAX_TIMEOUTS_AHEAD:
                raise ConnectError(str(address), error.step, error.reason, error.kind)

    async def _authenticate(
        self,
        address: Address,
        transport: Transport,
        logins: ClusterLoginLimiter,
        on_turn: Callable[[], None],
        may_renew_token: bool,
    ) -> None:
        """Perform SASL authentication, and record the outcome in `logins`."""

        async def log_in() -> None:
            """Authenticate the transport, converting low-level errors to ConnectError."""
            on_turn()
            try:
                await transport.authenticate()
            except TRANSPORT_ERRORS as error:
                failure = self._connect_error(address, error, ConnectStep.SASL, transport)
                is_rejected = isinstance(failure, AuthenticationError)
                if is_rejected and may_renew_token and transport.token_expires_at <= time.time():
                    raise _TokenExpiredError from None
                # Issuers limit and bill tokens, and a controller may reject one that the brokers accept.
                is_decisive = logins is self.logins or not self.logins.is_proven
                if self.tokens is not None and is_rejected and is_decisive:
                    self.tokens.invalidate()
                raise failure from None

        def may_be_wrong() -> bool:
            """Return whether a password was sent that no broker has accepted yet."""
            return transport.is_password_sent and not self.logins.is_proven

        await logins.authenticate(address, log_in, may_be_wrong=may_be_wrong)

    async def _connect_with_retries(
        self, address: Address, progress: DialProgress, timeout_s: float
    ) -> Transport:
        """Call `_connect_transport`, and again if the peer closes the connection as a broker does at its limits.

        No credentials have been sent at that point, so a retry is never another login.
        """
        loop = asyncio.get_running_loop()
        delays_s = iter(_CLOSED_RETRY_DELAYS_S)
        deadline = loop.time() + timeout_s
        while True:
            started_at = loop.time()
            try:
                transport = await self._connect_transport(address, progress, timeout_s)
            except TRANSPORT_ERRORS as error:
                kind = classify_connect_error(unwrap_error(error), progress.step, self.security)
                delay_s = next(delays_s, inf) if kind is FailureKind.CLOSED else inf
                # A retry that ran out of time would replace this error with a timeout.
                if loop.time() + delay_s + 2 * (loop.time() - started_at) >= deadline:
                    raise
            else:
                progress.handshake_s = loop.time() - started_at
                return transport
            await asyncio.sleep(delay_s)

    async def _connect_transport(
        self, address: Address, progress: DialProgress, timeout_s: float
    ) -> Transport:
        """Return a transport that has completed TLS and ApiVersions but has not authenticated.

        A host name may resolve to several brokers, so the others are tried if one is silent or closes the
        connection.
        """

        async def greet(opening: SocketAttempt) -> Transport:
            """Open a socket, and return a transport that has completed its handshake."""
            try:
                sock = await opening(progress)
            except OSError as error:  # every address failed, so no other attempt can get further
                raise self._connect_error(address, error, ConnectStep.CONNECT, None) from None
            early = self._early_request_for(address)
            transport = Transport(address, self, early_request=early)
            try:
                await transport.handshake(sock, progress)
            except BaseException:
                transport.abort()
                raise
            if early is None or _is_supported(early, transport.ranges):
                return transport
            transport.abort()  # The node closes the connection when it reads the request.
            self._rejects_early_request.add(address)
            return await greet(opening)

        attempts = [
            partial(greet, opening) for opening in await self.openings.attempts_for(address, timeout_s)
        ]
        try:
            return await first_success(
                attempts, TRANSPORT_ERRORS, stagger_s=_STAGGER_S, discard=Transport.abort
            )
        except ExceptionGroup as group:
            error = group.exceptions[0]
            raise error from error.__cause__

    def _early_request_for(self, address: Address) -> RawRequest | None:
        is_possible = not self.security.protocol.has_sasl and address not in self._rejects_early_request
        return EARLY_REQUEST.get() if is_possible else None

    def _timeout_error(
        self, address: Address, step: ConnectStep, transport: Transport | None, timeout_s: float
    ) -> ConnectError:
        """Return the error for an attempt that timed out. A silent token issuer or KDC is not a silent broker."""
        if transport is not None and transport.waits_for_token and self.tokens is not None:
            wanted = f"a token from {self.tokens.where}"
            kind = FailureKind.TOKEN_ENDPOINT
        elif transport is not None and transport.kerberos is not None and transport.kerberos.waits_for_kdc:
            wanted = "a Kerberos ticket from the KDC"
            kind = FailureKind.KERBEROS
        else:
            return self.openings.timeout_error(address, step, timeout_s)
        return ConnectError(
            str(address), step, f"cannot get {wanted}: no response within {timeout_s:.3g} s", kind
        )

    def _connect_error(
        self, address: Address, error: Exception, step: ConnectStep, transport: Transport | None
    ) -> ConnectError:
        """Convert a low-level exception to a ConnectError that names the step and the reason."""
        cause = unwrap_error(error)
        if step is ConnectStep.SASL and not isinstance(cause, ssl.SSLError):
            offered = transport.offered_mechanisms if transport is not None else ()
            explanation = describe_sasl_error(cause, self.security, offered)
            if explanation is not None:
                return self._sasl_error(address, cause, explanation)
        kind = classify_connect_error(cause, step, self.security)
        is_certificate = kind.is_authentication
        if is_certificate or step in (ConnectStep.TLS, ConnectStep.PROTOCOL):
            self._tls_reloader.record_failure()  # Some servers reject a certificate without an alert.
        is_proven = address in self.responded or (
            kind is FailureKind.CLOSED and self._has_working_peer(address)
        )
        if is_proven and isinstance(cause, _CLOSED_ERRORS) and not is_certificate:
            reason = "the connection was closed" if step is ConnectStep.SASL else CLOSED_WITH_PROVEN_SETTINGS
            return ConnectError(str(address), step, reason, kind)
        step, explanation = describe_connect_error(cause, step, self.security)
        reason = explanation.reason
        destination = apply_address_overrides(address, self.security.places)
        if kind is FailureKind.REFUSED and destination != address:
            reason += f" (mapped to {destination})"
        return ConnectError(str(address), step, reason, kind).with_cause(explanation.cause)

    def _has_working_peer(self, address: Address) -> bool:
        """Return whether this is a broker's address, and another broker has accepted the same settings."""
        return address in self._brokers and not self._brokers.isdisjoint(self.responded)

    def _sasl_error(self, address: Address, cause: BaseException, explanation: Explanation) -> ConnectError:
        """Return the error for a failed SASL exchange. It is an AuthenticationError if credentials were rejected."""
        reason = explanation.reason
        is_rejected = getattr(cause, "errno", None) == SASL_AUTHENTICATION_FAILED
        if is_rejected and self.tokens is not None:
            reason = self.tokens.describe_rejection(reason)
        error_class = (
            AuthenticationError if is_rejected or isinstance(cause, TokenRejectedError) else ConnectError
        )
        kind = classify_sasl_error(cause, self.security)
        return error_class(str(address), ConnectStep.SASL, reason, kind).with_cause(explanation.cause)


def _is_supported(request: RawRequest, versions: Mapping[int, VersionRange]) -> bool:
    offered = versions.get(request.api_key)
    return offered is not None and offered.lowest <= request.version <= offered.highest


class Connection:
    """An authenticated connection, whose responses arrive in the order of the requests. It wraps `Transport`."""

    def __init__(self, address: Address, transport: Transport) -> None:
        self.address = address
        self._transport = transport
        self.versions: Mapping[int, VersionRange] = transport.ranges
        self.renew_at: float | None = transport.renew_at
        """The loop time after which the SASL session is about to expire (KIP-368), or None if it never does."""
        self.accepts_changes = True
        """False for a controller whose cluster id could not be verified."""
        self.opened_at = self.responded_at = time.monotonic()
        """The time at which the last response was complete."""
        self.round_trip_s: float | None = None
        """The time from the last request to the first bytes of its response."""
        self.muted_until = 0.0
        """The loop time until which a quota keeps the broker from reading this connection."""

    def call_when_lost(self, callback: Callable[[float], None]) -> None:
        """Arrange a call, with the seconds since the last response, for when the peer ends the connection."""
        self._transport.on_lost = callback

    def require_changes(self) -> None:
        """Close the connection and raise ConnectError if no change may be sent over it."""
        if not self.accepts_changes:
            self.abort()
            reason = "this controller's cluster ID cannot be verified, so ktui does not send changes to it"
            raise ConnectError(str(self.address), ConnectStep.PROTOCOL, reason, FailureKind.OTHER)

    @property
    def is_open(self) -> bool:
        return bool(self._transport.connected())

    @property
    def is_usable(self) -> bool:
        """Whether the connection is open and its SASL session is not about to expire."""
        return self.is_open and (self.renew_at is None or time.monotonic() <= self.renew_at)

    def expires_soon(self, setup_s: float) -> bool:
        """Return whether it is time to open a successor, which takes `setup_s`."""
        if self.renew_at is None:
            return False
        return self.renew_at - time.monotonic() < min(3 * setup_s, (self.renew_at - self.opened_at) / 2)

    @property
    def early_request(self) -> RawRequest | None:
        """The request that was sent with ApiVersions. `exchange` returns its response instead of sending it again."""
        return self._transport.early_request

    @property
    def partial_bytes(self) -> int:
        """The number of bytes that have arrived of an incomplete response."""
        return self._transport.frames.partial_bytes

    def heard_at(self) -> float:
        """Return the time at which bytes last arrived."""
        return self._transport.frames.heard_at()

    async def exchange(self, request: RawRequest) -> bytes:
        """Send a request and wait for the response without a timeout.

        A caller that gives up must `abort` the connection, or the response would precede that of the next
        request. Raises ConnectionLostError, or ProtocolError for unexpected bytes.
        """
        sent_at = time.monotonic()
        early = self._transport.take_early_response(request)
        if early is not None:
            sent_at = self._transport.early_sent_at
        try:
            response: bytes = await (self._transport.send(request) if early is None else early)
        except TRANSPORT_ERRORS as error:
            cause = unwrap_error(error)
            if isinstance(cause, UnexpectedBytesError | ProtocolError):
                raise ProtocolError(f"{self.address}: {cause}") from None
            if not isinstance(cause, OSError | EOFError):
                raise ProtocolError(f"{self.address}: malformed response") from None
            explanation = self._transport.closing_reason(cause)
            lost = ConnectionLostError(f"{self.address}: {explanation.reason}").with_cause(explanation.cause)
            lost.kind = self._transport.closing_kind(cause)
            raise lost from None
        self.round_trip_s = max(self._transport.came_at - sent_at, 0.0)
        self.responded_at = time.monotonic()
        timing.record_timing(sent_at, self._transport.came_at)
        return response

    @property
    def transport(self) -> AIOKafkaConnection:
        """The underlying aiokafka connection."""
        return self._transport

    def abort(self) -> None:
        """Close now, without waiting for the peer."""
        self._transport.abort()

    async def wait_closed(self) -> None:
        """Wait until the socket is closed. Call this after `abort`."""
        await self._transport.wait_closed()
