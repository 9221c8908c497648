"""The transport under a `Connection`: aiokafka's connection class with custom connecting and reading."""

import asyncio
import logging
import socket
import ssl
import time
import weakref
from collections.abc import Awaitable, Callable
from functools import partial
from math import inf
from typing import Any, Final, Protocol

from ktui.adapters.client.authentication.certificate_validity import CertificateValidity, peer_validity
from ktui.adapters.client.authentication.oauth import OAuthAuthenticator, TokenError, token_expiry
from ktui.adapters.client.authentication.security import KerberosLogin, PasswordLogin, Security
from ktui.adapters.client.authentication.token_source import TokenSource
from ktui.adapters.client.connections.aiokafka_imports import (
    AbstractTokenProvider,
    AIOKafkaConnection,
    CorrelationIdError,
    KafkaConnectionError,
    KafkaError,
)
from ktui.adapters.client.connections.dial import DialProgress
from ktui.adapters.client.connections.frame_reader import FrameReader, ResponseFrame, wait_for_stream_end
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.connections.reasons import (
    UnexpectedBytesError,
    describe_disconnect,
    may_require_sasl,
)
from ktui.adapters.client.connections.request_frames import API_VERSIONS, RawRequest, decode_versions
from ktui.adapters.client.connections.socket_opener import SocketOpener
from ktui.adapters.client.tunnels.tunnel import TunnelError
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConnectStep, Explanation, FailureKind, ProtocolError
from ktui.adapters.common.secret import Secret
lazy from ktui.adapters.client.authentication.kerberos import KerberosAuthenticator

MAX_RESPONSE_BYTES: Final = 256 << 20
"""The maximum size of a response. Metadata for a million partitions is about 45 MB."""
_MAX_HANDSHAKE_BYTES: Final = 1 << 20
_MAX_HEADER_BYTES: Final = 1_024
_UNUSED_TIMEOUT_MS: Final = 24 * 3600 * 1000
"""A timeout that disables aiokafka's own, which would leave the connection open. ktui's closes it."""
_SESSION_RENEWAL_SHARE: Final = 0.85
TRANSPORT_ERRORS: Final = (
    OSError,
    EOFError,
    KafkaError,
    UnexpectedBytesError,
    ProtocolError,
    TokenError,
    ValueError,
    LookupError,
    TypeError,
    AssertionError,
    NotImplementedError,
)
"""The exceptions that aiokafka, asyncio and ssl raise for peers that disconnect or misbehave."""

# aiokafka logs its frames, passwords included, and its exceptions. Neither belongs in a log or on stderr.
logging.getLogger("aiokafka").setLevel(logging.CRITICAL + 1)


class ClusterAccess(Protocol):
    """The settings and state that all connections to a cluster share.

    The credentials may change between opening a connection and authenticating it.
    """

    client_id: str
    security: Security
    tls: ssl.SSLContext | None
    tokens: TokenSource | None
    openings: SocketOpener
    responded: set[Address]
    """The addresses that have responded to more than ApiVersions, which proves the settings right for them."""


class Transport(AIOKafkaConnection):  # type: ignore[misc]
    """An aiokafka connection that takes an already connected socket and reads with a `FrameReader`."""

    def __init__(
        self, address: Address, connector: ClusterAccess, *, early_request: RawRequest | None = None
    ) -> None:
        super().__init__(
            address.host,
            address.port,
            client_id=connector.client_id,
            request_timeout_ms=_UNUSED_TIMEOUT_MS,
            ssl_context=connector.tls,
            security_protocol=connector.security.protocol.value,
            max_idle_ms=None,
        )
        self._address = address
        self._connector = connector
        self.waits_for_token = False
        self.token_expires_at = inf
        """The `exp` claim of the token, unless it had already passed when the login began."""
        self.kerberos: KerberosAuthenticator | None = None
        self.is_password_sent = False
        self.explained = partial(connector.openings.explain_error, address)
        self.ended_by: BaseException | None = None
        self.on_lost: Callable[[float], None] | None = None
        self._max_response_bytes = _MAX_HANDSHAKE_BYTES
        self._response_count = 0
        self.early_request = early_request
        """A request to send right behind ApiVersions, until its response is taken."""
        self._early_response: asyncio.Future[bytes] | None = None
        self.early_sent_at = 0.0
        self.came_at = 0.0
        """The time at which the last response arrived."""
        self.ranges: dict[int, VersionRange] = {}
        self.offered_mechanisms: tuple[str, ...] = ()
        self.renew_at: float | None = None
        self.certificate: CertificateValidity | None = None
        """The validity period of the node's certificate, or None without TLS."""

    async def handshake(self, sock: socket.socket, progress: DialProgress) -> None:
        """Take ownership of a connected socket, and perform the TLS handshake and the ApiVersions request."""
        self._closed_fut = self._loop.create_future()
        reader = asyncio.StreamReader(loop=self._loop)
        protocol = self.frames = FrameReader(reader, self._closed_fut, self._on_frame, self._may_be_response)
        context = self._ssl_context
        name = self._host.rstrip(".")  # certificates omit the trailing dot of a fully qualified name
        progress.step = ConnectStep.TLS if context else ConnectStep.PROTOCOL
        try:
            transport, _ = await self._loop.create_connection(
                lambda: protocol, sock=sock, ssl=context, server_hostname=name if context else None
            )
        except ConnectionError as error:
            sock.close()
            raise await self.explained(error) from None
        except BaseException:
            # After a late cancellation, asyncio is still closing TLS gracefully and owns the descriptor.
            protocol.abort()
            sock.close()
            raise
        tls: ssl.SSLObject | None = transport.get_extra_info("ssl_object")
        self.certificate = None if tls is None else peer_validity(tls)
        self._reader = reader
        self._protocol = protocol
        self._writer = asyncio.StreamWriter(transport, protocol, reader, self._loop)
        self._read_task = self._create_reader_task()
        progress.step = ConnectStep.PROTOCOL
        await self._do_version_lookup()

    async def authenticate(self) -> None:
        """Authenticate with SASL, using the current credentials, which may have changed since connecting."""
        credentials = self._connector.security.login
        assert credentials is not None
        self._sasl_mechanism = credentials.mechanism.value
        if isinstance(credentials, PasswordLogin):
            self._sasl_plain_username = credentials.username
            self._sasl_plain_password = credentials.password.reveal()
            self.is_password_sent = True
        elif self._connector.tokens is not None:
            self.waits_for_token = True
            token = await self._connector.tokens.token(self._host)
            self.waits_for_token = False
            if (expiry := token_expiry(token)) is not None and expiry.timestamp() > time.time():
                self.token_expires_at = expiry.timestamp()
            self._sasl_oauth_token_provider = _StaticTokenProvider(token, self._connector.tokens.extensions)
        await self._do_sasl_handshake()

    def allow_large_responses(self) -> None:
        """Raise the response size limit, now that the peer is known."""
        self._max_response_bytes = MAX_RESPONSE_BYTES

    async def _do_version_lookup(self) -> None:
        """Send ApiVersions v0 and store the node's supported versions."""
        versions = self.send(RawRequest(API_VERSIONS, 0, b"", is_flexible=False))
        if self.early_request is not None:
            self.early_sent_at = time.monotonic()
            self._early_response = asyncio.ensure_future(super().send(self.early_request))
            self._early_response.add_done_callback(lambda done: done.cancelled() or done.exception())
        self.ranges = decode_versions(await versions)
        self._versions = dict(self.ranges)

    def take_early_response(self, request: RawRequest) -> Awaitable[bytes] | None:
        """Return an awaitable for the response if this is the request that was sent with ApiVersions."""
        if request is not self.early_request or self._early_response is None:
            return None
        response = self._early_response
        self.early_request = None
        self._early_response = None
        return self._track_response(response)

    def send(self, request: Any, expect_response: bool = True) -> Awaitable[Any]:
        """Send a request, and return an awaitable for its response."""
        return self._track_response(super().send(request, expect_response))

    async def _track_response(self, pending: Awaitable[Any]) -> Any:
        """Await a response, and record that the node responded, along with any SASL mechanisms or session lifetime."""
        response = await pending
        self._response_count += 1
        if isinstance(response, bytes | bytearray):
            if self._response_count > 1:
                self._connector.responded.add(self._address)
        else:
            self.offered_mechanisms = tuple(getattr(response, "enabled_mechanisms", self.offered_mechanisms))
            lifetime_ms = getattr(response, "session_lifetime_ms", 0)
            if lifetime_ms > 0:
                self.renew_at = self._loop.time() + lifetime_ms / 1000 * _SESSION_RENEWAL_SHARE
        return response

    def authenticator_oauth(self) -> OAuthAuthenticator:
        """Return the authenticator that aiokafka uses for OAUTHBEARER."""
        return OAuthAuthenticator(super().authenticator_oauth().step)

    def authenticator_gssapi(self) -> KerberosAuthenticator:
        """Return the authenticator that aiokafka uses for Kerberos."""
        credentials = self._connector.security.login
        assert isinstance(credentials, KerberosLogin)
        self.kerberos = KerberosAuthenticator(credentials, self._host)
        return self.kerberos

    def closing_reason(self, cause: BaseException) -> Explanation:
        """Return why an established connection ended, with the likely cause if it ended right at the start."""
        return describe_disconnect(
            self._closing_cause(cause), self._connector.security, is_first=self._is_unproven
        )

    def closing_kind(self, cause: BaseException) -> FailureKind:
        """Return the kind that goes with `closing_reason`."""
        cause = self._closing_cause(cause)
        if isinstance(cause, TunnelError) and cause.kind.is_tunnel:
            return cause.kind
        needs_sasl = may_require_sasl(cause, self._connector.security, is_first=self._is_unproven)
        return FailureKind.SASL_REQUIRED if needs_sasl else FailureKind.OTHER

    def _closing_cause(self, cause: BaseException) -> BaseException:
        """Return the error that ended the connection. EOFError is also raised for a request sent after that."""
        return (self.ended_by or cause) if isinstance(cause, EOFError) else cause

    @property
    def _is_unproven(self) -> bool:
        """Whether the node has never responded to anything but ApiVersions."""
        return self._response_count == 1 and self._address not in self._connector.responded

    def abort(self) -> None:
        """Close the socket immediately, without waiting for the peer."""
        if self._writer is not None:
            self._writer.transport.abort()
        self.close()

    async def wait_closed(self) -> None:
        """Wait until the socket is closed."""
        if self._closed_fut is not None:
            await self._closed_fut

    def _may_be_response(self, size: int) -> bool:
        """Return whether a frame of this size is plausible and a request is waiting for it."""
        return 4 <= size <= self._max_response_bytes and bool(self._requests)

    def _on_frame(self, frame: ResponseFrame) -> None:
        """Handle a received frame, and close the connection if it is invalid."""
        self.came_at = frame.came_at
        try:
            self._dispatch_frame(frame)
        except TRANSPORT_ERRORS as error:
            self.close(exc=error)

    def _dispatch_frame(self, frame: ResponseFrame) -> None:
        """Complete the oldest pending request with this frame. Raises ProtocolError if the correlation IDs differ."""
        correlation_id, request, future = self._requests[0]
        if not isinstance(request, RawRequest):
            self._handle_frame(frame.take_bytes(0))
            return
        header = request.parse_response_header(frame.peek(_MAX_HEADER_BYTES))
        if header.correlation_id != correlation_id:
            raise ProtocolError("the response does not match the request")
        self._requests.popleft()
        if not future.done():
            after = frame.take_buffer if request.takes_memory else frame.take_bytes
            future.set_result(after(header.length))

    @staticmethod
    async def _read(self_ref: weakref.ref[Transport]) -> None:
        """Wait for the connection to end, and raise the cause. Only unexpected bytes arrive here, never responses."""
        transport = self_ref()
        if transport is None:
            return
        # aiokafka passes only a weak reference, and needs the stream under this name to close the connection.
        reader = transport._reader  # noqa: SLF001
        explained = transport.explained
        del transport
        raise await explained(await wait_for_stream_end(reader))

    @classmethod
    def _on_read_task_error(cls, self_ref: weakref.ref[Transport], read_task: asyncio.Task[None]) -> None:
        """Record the error that ended the read task, and close the connection."""
        if read_task.cancelled():
            return
        error = read_task.exception()
        transport = self_ref()
        if transport is not None:
            transport.ended_by = error
            transport.close(exc=error)
            if transport.on_lost is not None:
                transport.on_lost(time.monotonic() - transport.came_at)


class _StaticTokenProvider(AbstractTokenProvider):  # type: ignore[misc]
    """An aiokafka token provider for an OAuth token that has already been fetched."""

    def __init__(self, token: Secret, extensions: tuple[tuple[str, str], ...]) -> None:
        self._token = token
        self._extensions = extensions

    async def token(self) -> str:
        return self._token.reveal()

    def extensions(self) -> dict[str, str]:
        return dict(self._extensions)


def unwrap_error(error: BaseException) -> BaseException:
    """Return the underlying cause of an aiokafka connection error. Other errors are returned unchanged."""
    if isinstance(error, KafkaConnectionError):
        return EOFError() if error.__cause__ is None else error.__cause__
    if isinstance(error, CorrelationIdError):
        return ProtocolError("the response does not match the request")
    return error
