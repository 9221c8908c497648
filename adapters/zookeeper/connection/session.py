"""A read-only ZooKeeper session. This is the only module that imports kazoo, which runs on its own threads.

kazoo's threads only hand raw bytes to the event loop. Private parts of kazoo are used to track connection
attempts and to send requests that it has no API for, so its minor version is pinned. `KazooSession._send_request`
ensures that nothing is ever written.
"""

import asyncio
import contextlib
import logging
import socket
import threading
import time
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any, Final

from kazoo.client import KazooClient
from kazoo.exceptions import (
    AuthFailedError,
    ConnectionDropped,
    KazooException,
    SASLException,
    SessionClosedRequireSaslError,
    SessionExpiredError,
)
from kazoo.handlers.threading import KazooTimeoutError, SequentialThreadingHandler
from kazoo.protocol.connection import ConnectionHandler
from kazoo.protocol.serialization import Exists, GetChildren2, GetData
from kazoo.protocol.states import KazooState, KeeperState, WatchedEvent
from kazoo.retry import KazooRetry

from ktui.adapters.common import daemon_thread
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    ConnectError,
    ConnectStep,
    FailureDetail,
    FailureKind,
    NoResponseError,
    ZooKeeperConnectError,
)
from ktui.adapters.zookeeper.connection.attempts import ConnectAttempts
from ktui.adapters.zookeeper.connection.buffered_socket import BufferedSocket, SocketSelector
from ktui.adapters.zookeeper.connection.ensemble import Ensemble
from ktui.adapters.zookeeper.connection.errors import translate_zookeeper_error
from ktui.adapters.zookeeper.connection.loop_bridge import ChangedPaths, LoopAsyncResult, resolve_future
from ktui.adapters.zookeeper.connection.protocol import SessionState
from ktui.adapters.zookeeper.connection.reads import ZNodeReader
from ktui.adapters.zookeeper.connection.wire import (
    NO_AUTH,
    NO_NODE,
    READ_REQUESTS,
    AddWatch,
    MultiRead,
    decode_watch_path,
)
from ktui.adapters.zookeeper.connection.zk_config import NO_ZK_CONFIG, ZkConfig
from ktui.adapters.zookeeper.connection.zk_sasl import ZkSasl

logging.getLogger("kazoo").addHandler(logging.NullHandler())
logging.getLogger("kazoo").setLevel(logging.ERROR)  # Each failed attempt is already shown as a fault.
log = logging.getLogger(__name__)

CLOSE_TIMEOUT_S: Final = 0.3
"""The longest time that closing a session waits for the server."""
CHROOT_RETRY_INTERVAL_S: Final = 1.0
PROBE_TIMEOUT_S: Final = 3.0
MULTI_READ_SINCE: Final = (3, 6)
Sockets = Sequence[Any]


class _RawResponseMixin:
    """A mixin for kazoo requests that leaves the response undecoded."""

    @classmethod
    def deserialize(cls, response: bytes, offset: int) -> bytes:
        """Return the raw response body, which is decoded later on the event loop."""
        return response[offset:]


class _GetData(_RawResponseMixin, GetData): ...  # type: ignore[misc]


class _GetChildren(_RawResponseMixin, GetChildren2): ...  # type: ignore[misc]


class _ThreadingHandler(SequentialThreadingHandler):  # type: ignore[misc]
    """A kazoo threading handler that uses buffered sockets and logs thread errors instead of printing them."""

    def __init__(self, connect: Callable[[tuple[str, int], str], BufferedSocket]) -> None:
        super().__init__()
        self._connect = connect
        self._readiness = SocketSelector()

    def create_connection(self, address: tuple[str, int], hostname: str, **_: object) -> BufferedSocket:
        """Open a buffered socket to a server for kazoo."""
        return self._connect(address, hostname)

    def select(
        self, readers: Sockets, writers: Sockets, _: Sockets, timeout: float | None = None
    ) -> tuple[list[Any], list[Any], list[Any]]:
        """Return the ready sockets as kazoo's `select` does, with at most one system call."""
        return (*self._readiness.select(readers, writers, timeout), [])

    def spawn(self, work: Callable[..., object], *args: object, **kwargs: object) -> threading.Thread:
        """Start and return a daemon thread that runs `work` and logs any exception."""
        thread = threading.Thread(
            target=_run_and_log_errors, args=(partial(work, *args, **kwargs),), daemon=True
        )
        thread.name = f"zookeeper {getattr(work, '__name__', '')}"
        thread.start()
        return thread


def _run_and_log_errors(work: Callable[[], object]) -> None:
    """Call `work`, and log an exception instead of raising it."""
    try:
        work()
    except Exception:
        log.exception("the ZooKeeper client thread stopped")


class _TrackingConnectionHandler(ConnectionHandler):  # type: ignore[misc]
    """A kazoo connection handler that records the progress of connection attempts and forwards watch events."""

    def __init__(
        self,
        client: KazooClient,
        attempts: ConnectAttempts,
        on_change: Callable[[str], None],
        sasl: ZkSasl | None,
    ) -> None:
        retry = client._conn_retry.copy()  # noqa: SLF001 (kazoo gives its own handler the same policy)
        super().__init__(client, retry, logger=client.logger, sasl_options=sasl and _sasl_options(sasl))
        self._attempts = attempts
        self._on_change = on_change

    def _read_watch_event(self, buffer: bytes, offset: int) -> None:
        """Forward the path of every watch event. kazoo's own method forwards only the watches that it set itself."""
        self._on_change(decode_watch_path(buffer, offset))

    def _read_response(self, header: Any, buffer: bytes, offset: int) -> Any:
        """End the session if the server requires SASL. kazoo would reconnect at once, and be rejected again."""
        if header.err == SessionClosedRequireSaslError.code:
            self._attempts.rejected_without_sasl()
            raise AuthFailedError
        return super()._read_response(header, buffer, offset)

    def _expand_client_hosts(self) -> list[tuple[str, Any, int]]:
        """Resolve the servers to (host, IP address, port) tuples, and record DNS failures."""
        hosts: list[tuple[str, Any, int]] = []
        self._attempts.rounds += 1
        if self._attempts.via is not None:  # The far end of the tunnel resolves the names.
            return [(host, host, port) for host, port in self.client.hosts]
        for host, port in self.client.hosts:
            self._attempts.begin(Address(host, port), ConnectStep.NAME)
            try:
                addresses = socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)
            except (OSError, UnicodeError) as error:
                self._attempts.failed(error)
            else:
                hosts += [(host, address[4][0], port) for address in addresses]
        return hosts

    def _connect(self, host: str, hostip: str, port: int) -> Any:
        """Connect to one server and record the outcome.

        Raises SessionExpiredError if servers have rejected the session for longer than its timeout.
        """
        self._attempts.begin(Address(host, port), ConnectStep.CONNECT)
        try:
            timeouts = super()._connect(host, hostip, port)
        except (AuthFailedError, SASLException) as error:
            self._attempts.at_step(ConnectStep.SASL)
            self._attempts.failed(error)
            raise
        except KazooTimeoutError:
            self._attempts.failed(TimeoutError())
            raise
        except (ConnectionDropped, OSError) as error:
            self._attempts.failed(_underlying_error(error))
            # kazoo reports neither of these publicly while it is disconnected.
            session_id = self.client._session_id  # noqa: SLF001
            timeout_ms = self.client._session_timeout  # noqa: SLF001
            if session_id and self._attempts.are_refused(timeout_ms / 1000):
                raise SessionExpiredError("no server accepted the session on reconnect") from error
            raise
        self._attempts.succeeded((hostip, port), host)
        return timeouts


def _underlying_error(error: Exception) -> Exception:
    """Return the socket error that kazoo wrapped, or EOFError if the server closed the connection."""
    if isinstance(error.__context__, Exception):
        return error.__context__
    return EOFError() if isinstance(error, ConnectionDropped) else error


def _sasl_options(sasl: ZkSasl) -> dict[str, str]:
    """Return the options that kazoo passes to its SASL library."""
    return {"mechanism": "DIGEST-MD5", "username": sasl.username, "password": sasl.password.reveal()}


def _create_client(
    ensemble: Ensemble, config: ZkConfig, attempts: ConnectAttempts, on_change: Callable[[str], None]
) -> KazooClient:
    """Create an unstarted kazoo client that retries forever and uses this module's handlers."""
    threads = _ThreadingHandler(attempts.connect)
    retry = KazooRetry(max_tries=-1, delay=0.1, backoff=2, max_delay=1.0, sleep_func=threads.sleep_func)
    client = KazooClient(
        hosts=",".join(map(str, ensemble.addresses)),
        timeout=config.session_timeout_s,
        handler=threads,
        connection_retry=retry,
        command_retry=KazooRetry(sleep_func=threads.sleep_func),
        auth_data=[("digest", config.digest.reveal())] if config.digest else None,
    )
    # kazoo has no option for another connection handler.
    client._connection = _TrackingConnectionHandler(client, attempts, on_change, config.sasl)  # noqa: SLF001
    return client


class KazooSession(ZNodeReader):
    """A `ZkSession` implemented with kazoo. Create and use it on a single event loop."""

    def __init__(
        self,
        ensemble: Ensemble,
        config: ZkConfig = NO_ZK_CONFIG,
        on_state: Callable[[SessionState], None] = lambda state: None,
        on_change: Callable[[str], None] = lambda path: None,
        *,
        version: tuple[int, int] | None = None,
    ) -> None:
        """Create the session without connecting. Raises ConfigError if the TLS files cannot be used.

        `version` is the one that the only server has just reported, so that the first connection need not ask.
        """
        super().__init__(ensemble)
        self._first_version = version
        self._config = config
        self._on_state = on_state
        self._loop = asyncio.get_running_loop()
        self._attempts = ConnectAttempts(config.tls.context() if config.tls else None, config.via)
        chroot = self._ensemble.chroot
        changes = ChangedPaths(self._loop, lambda path: on_change(path.removeprefix(chroot) or "/"))
        self._client = _create_client(ensemble, config, self._attempts, changes.put)
        self._client.add_listener(self._forward_kazoo_state)
        self._pending_requests: dict[asyncio.Future[Any], float] = {}
        self._setup_task: asyncio.Task[None] | None = None
        self._started_at: float | None = None
        self._no_chroot: ConnectError | None = None
        self._missed_chroot = 0
        self._is_closed = False
        self.heard_at: float | None = None

    # -- lifecycle --------------------------------------------------------------------------------------

    def start(self) -> None:
        """Start connecting in the background, retrying indefinitely."""
        self._started_at = time.monotonic()
        self._client.start_async()

    async def close(self) -> None:
        """Close the session and fail its pending requests, waiting only briefly for the server."""
        if self._is_closed:
            return
        # A session that ended because authentication failed still has open sockets.
        self._is_closed = True
        self.state = SessionState.ENDED
        if self._setup_task is not None:
            self._setup_task.cancel()
        for future in list(self._pending_requests):
            resolve_future(future, None, NoResponseError("the ZooKeeper session was closed"))
        if self._started_at is not None:
            closing = daemon_thread.start(self._stop_client, "zookeeper good-bye")
            await asyncio.wait([closing], timeout=CLOSE_TIMEOUT_S)

    def _stop_client(self) -> None:
        """Stop and close the kazoo client, ignoring errors. This call blocks."""
        with contextlib.suppress(KazooException, OSError, AttributeError):
            self._client.stop()
            self._client.close()

    @property
    def failure(self) -> ConnectError | None:
        """Return the error of the last connection attempt, or None while connected."""
        return self._no_chroot or self._attempts.failure

    @property
    def failed_rounds(self) -> int:
        """Return how many times all addresses have failed, or the chroot was missing, since the last connection."""
        return max(0, self._attempts.rounds - 1, self._missed_chroot)

    def waiting_since(self) -> float | None:
        """Return the `time.monotonic()` at which the oldest pending request or connection attempt began, or None."""
        if self.state is SessionState.CONNECTED:
            return next(iter(self._pending_requests.values()), None)
        progress = self._attempts.progress
        return progress.since if progress else self._started_at

    def timeout_error(self) -> ConnectError:
        """Return the error to report if the current connection attempt timed out now."""
        no_response = ZooKeeperConnectError(
            str(self._ensemble), ConnectStep.CONNECT, "no response", FailureKind.OTHER
        )
        return self._attempts.timeout_error() or no_response

    def _forward_kazoo_state(self, state: str) -> None:
        """Pass a state change from kazoo's threads to the event loop."""
        keeper_state = self._client.client_state
        with contextlib.suppress(RuntimeError):
            self._loop.call_soon_threadsafe(self._apply_kazoo_state, state, keeper_state)

    def _apply_kazoo_state(self, state: str, keeper_state: str) -> None:
        """Translate a kazoo state change into a session state, or start the setup of a new connection."""
        if self.state is SessionState.ENDED:
            return
        if self._setup_task is not None:
            self._setup_task.cancel()
            self._setup_task = None
        if state == KazooState.CONNECTED:
            self._setup_task = self._loop.create_task(self._set_up_connection(), name="zookeeper greeting")
        elif state == KazooState.SUSPENDED:
            self._set_state(SessionState.SUSPENDED)
        else:
            is_expired = keeper_state == KeeperState.EXPIRED_SESSION
            self._set_state(SessionState.LOST if is_expired else SessionState.ENDED)

    def _set_state(self, state: SessionState) -> None:
        """Set the session state, and notify the listener if it changed."""
        if self.state is not state:
            self.state = state
            self._on_state(state)

    async def _set_up_connection(self) -> None:
        """Wait for the chroot and detect multiRead support, then mark the session as connected."""
        try:
            await self._wait_for_chroot()
            self._has_multi_read = await self._probe_multi_read()
        except AdapterError:
            return  # The connection broke again. kazoo will report the next one.
        self._set_state(SessionState.CONNECTED)

    async def _wait_for_chroot(self) -> None:
        """Wait until the chroot exists, and record a failure while it does not.

        An authorization error proves that it exists, because servers report a missing znode before they check
        ACLs (which they do since 3.8.4).
        """
        with contextlib.suppress(AuthorizationError):
            while await self._request_exists(self._ensemble.path("/"), watch=False) is None:
                reason = f"the chroot {self._ensemble.chroot} does not exist in this ZooKeeper ensemble"
                if self._ensemble.chroot_lists_servers:
                    reason += " (write the chroot once, after the last address: HOST:PORT,HOST:PORT/CHROOT)"
                self._no_chroot = ZooKeeperConnectError(
                    str(self._ensemble), ConnectStep.PROTOCOL, reason, FailureKind.OTHER
                ).with_cause(FailureDetail.CHROOT)
                self._missed_chroot += 1
                await asyncio.sleep(CHROOT_RETRY_INTERVAL_S)
        self._no_chroot = None
        self._missed_chroot = 0

    async def _probe_multi_read(self) -> bool:
        """Return whether the connected server supports multiRead, by its version or else by a trial request."""
        peer = self._attempts.peer
        if peer is None or self._was_unsupported:
            return False
        version = self._first_version or await daemon_thread.start(
            self._attempts.fetch_peer_version, "zookeeper srvr"
        )
        self._first_version = None
        if isinstance(version, tuple):
            return version >= MULTI_READ_SINCE
        (_, port), name = peer
        return await supports_multi_read(Ensemble((Address(name, port),)), self._config)

    # -- requests ---------------------------------------------------------------------------------------

    def _request_data(self, path: str, *, watch: bool) -> asyncio.Future[bytes | None]:
        """Send a getData request and return a future of the raw response."""
        return self._send_request(_GetData(path, _ignore_watch_event if watch else None))

    def _request_children(self, path: str, *, watch: bool) -> asyncio.Future[bytes | None]:
        """Send a getChildren request and return a future of the raw response."""
        return self._send_request(_GetChildren(path, _ignore_watch_event if watch else None))

    def _request_exists(self, path: str, *, watch: bool) -> asyncio.Future[object | None]:
        """Send an exists request and return a future that gives None if the znode does not exist."""
        return self._send_request(Exists(path, _ignore_watch_event if watch else None))

    def _request_extended(self, request: MultiRead | AddWatch) -> asyncio.Future[bytes | None]:
        """Send a multiRead or addWatch request and return a future of the raw response."""
        return self._send_request(request)

    def _send_request(self, request: Any) -> asyncio.Future[Any]:
        """Queue a request and return a future of its response.

        Raises AssertionError unless the request is read-only, so that ktui can never write to ZooKeeper.
        """
        if request.type not in READ_REQUESTS:
            raise AssertionError(f"{request!r} is not a read-only request")
        future: asyncio.Future[Any] = self._loop.create_future()
        self._pending_requests[future] = time.monotonic()
        # kazoo's public methods cannot send a request that ktui has encoded itself.
        self._client._call(  # noqa: SLF001
            request, LoopAsyncResult(self._loop, partial(self._complete_request, future, request))
        )
        return future

    def _complete_request(
        self, future: asyncio.Future[Any], request: Any, response: Any, error: Exception | None
    ) -> None:
        """Resolve a request's future with the response, None for a missing znode, or a translated error."""
        self._pending_requests.pop(future, None)
        code = getattr(error, "code", None)
        if error is None or code in (NO_NODE, NO_AUTH):
            self.heard_at = time.monotonic()
        if error is None or code == NO_NODE:
            resolve_future(future, None if error else response, None)
        else:
            resolve_future(
                future,
                None,
                translate_zookeeper_error(
                    error, getattr(request, "path", ""), is_zookeepers=isinstance(error, KazooException)
                ),
            )


class _ProbeSession(KazooSession):
    """A disposable session that tests multiRead support. Older servers end a session that sends an unknown request."""

    async def _set_up_connection(self) -> None:
        """Send a multiRead request, and mark the session as connected if it succeeds."""
        with contextlib.suppress(AdapterError):
            await self._request_extended(MultiRead(("/",)))
            self._set_state(SessionState.CONNECTED)


async def supports_multi_read(server: Ensemble, config: ZkConfig) -> bool:
    """Return whether a server supports multiRead, by sending one in a disposable session."""
    state_changed = asyncio.Event()
    probe = _ProbeSession(server, config, lambda state: state_changed.set())
    probe.start()
    try:
        async with asyncio.timeout(PROBE_TIMEOUT_S):
            await state_changed.wait()
    except TimeoutError:
        return False
    finally:
        is_supported = probe.state is SessionState.CONNECTED
        await probe.close()
    return is_supported


def _ignore_watch_event(_: WatchedEvent) -> None:
    """Do nothing. Passing this callback makes kazoo request a watch.

    kazoo calls it only when the connection breaks, which `on_state` also reports.
    """
