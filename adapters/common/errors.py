"""The exceptions of the adapters. Each has a message for users, and library errors are translated to them at
the boundary.
"""

from collections.abc import Sequence
from enum import Enum, StrEnum, auto
from typing import NamedTuple, Self


class ConnectStep(StrEnum):
    """A stage of establishing a connection, used to report where it failed."""

    NAME = "name"
    CONNECT = "connect"
    TLS = "TLS"
    SASL = "SASL"
    PROTOCOL = "protocol"
    PERMISSION = "permission"


class FailureKind(StrEnum):
    """The category of a failure. Code decides by the kind, never by the message. Recordings store the values."""

    OTHER = "other"
    REFUSED = "refused"
    """The host is up, but nothing listens on the port."""
    TIMEOUT = "timeout"
    DENIED = "denied"
    """The principal lacks a permission."""
    UNSUPPORTED = "unsupported"
    SASL = "sasl"
    """The server rejected the password, or does not offer the mechanism."""
    TICKET = "ticket"
    """The ticket cache has no valid Kerberos ticket."""
    KEYTAB = "keytab"
    SERVICE_PRINCIPAL = "service-principal"
    """The KDC does not know the broker's principal."""
    KERBEROS = "kerberos"
    """Any other Kerberos failure, such as an unreachable KDC."""
    TOKEN = "token"
    """The broker rejected a token from an issuer."""
    TOKEN_FILE = "token-file"
    TOKEN_ENDPOINT = "token-endpoint"
    TOKEN_SCOPE = "token-scope"
    CLIENT_CERTIFICATE = "client-certificate"
    SERVER_CERTIFICATE = "server-certificate"
    LOGIN_TIMEOUT = "login-timeout"
    """The server responded to ApiVersions, but did not finish the SASL exchange."""
    TUNNEL = "tunnel"
    """A hop in front of the server failed, which says nothing about the server."""
    CLOSED = "closed"
    """The peer accepted the connection and closed it without a response, as a broker does at a connection limit."""
    NOT_TLS = "not-tls"
    """The peer responded to the TLS handshake in another protocol."""
    SASL_REQUIRED = "sasl-required"
    """The server closed an unauthenticated connection at its first request, so it may require SASL."""
    OPEN_FILES = "open-files"
    """ktui has reached its limit on open files."""
    TLS_REQUIRED = "tls-required"
    """The peer reacted to plaintext as a TLS port does."""
    WRONG_CLUSTER = "wrong-cluster"
    UNKNOWN_ADDRESS = "unknown-address"
    TUNNEL_TIMEOUT = "tunnel-timeout"
    TUNNEL_PROGRAM = "tunnel-program"
    """The tunnel's program cannot be started."""
    TUNNEL_COMMAND = "tunnel-command"
    TUNNEL_HOST_NAME = "tunnel-host-name"
    """The destination's host name is not safe to pass to the tunnel."""
    TUNNEL_SSH_HOST_KEY = "tunnel-ssh-host-key"
    TUNNEL_SSH_LOGIN = "tunnel-ssh-login"
    TUNNEL_SSH_CONNECT = "tunnel-ssh-connect"
    TUNNEL_SSH_LOST = "tunnel-ssh-lost"
    TUNNEL_PROXY = "tunnel-proxy"
    ZOOKEEPER_SUSPECTED = "zookeeper-suspected"
    """A broker has not responded to a request that needs ZooKeeper, which may therefore be down."""
    WITHHELD = "withheld"
    """The request was not sent, because it would block a broker's thread if ZooKeeper were down."""
    NOT_REFRESHED = "not-refreshed"
    """For the same reason, the data is as it was last read."""
    WAS_REACHABLE = "was-reachable"
    """The addresses have worked earlier in this run, so their configuration is not at fault."""

    @property
    def is_authentication(self) -> bool:
        """Return whether ktui and a running server failed to authenticate, which says nothing about its health."""
        return not self.is_inconclusive and self not in (self.REFUSED, self.DENIED, self.UNSUPPORTED)

    @property
    def is_inconclusive(self) -> bool:
        """Return whether the cause may lie anywhere between ktui and the server."""
        return self.is_tunnel or self in (
            self.OTHER, self.TIMEOUT, self.CLOSED, self.NOT_TLS, self.TLS_REQUIRED, self.SASL_REQUIRED,
            self.OPEN_FILES, self.WRONG_CLUSTER, self.UNKNOWN_ADDRESS, self.ZOOKEEPER_SUSPECTED, self.WITHHELD,
            self.NOT_REFRESHED, self.WAS_REACHABLE,
        )  # fmt: skip

    @property
    def is_tunnel(self) -> bool:
        """Return whether this is `TUNNEL` or one of its more specific kinds."""
        return self.startswith(self.TUNNEL)


class FailureDetail(Enum):
    """A cause that needs a fix of its own, but shares its `FailureKind` with other causes.

    Kinds appear in JSON, metrics and recordings, so they cannot be split. A detail is never printed or stored.
    """

    EXPIRED_SERVER_CERTIFICATE = auto()
    FUTURE_SERVER_CERTIFICATE = auto()
    REVOKED_SERVER_CERTIFICATE = auto()
    SERVER_CERTIFICATE_NAME = auto()
    """The server's certificate does not cover the host name."""
    REVOCATION_LIST = auto()
    """The configured revocation list cannot be used."""
    REJECTED_CLIENT_CERTIFICATE = auto()
    FUTURE_CLIENT_CERTIFICATE = auto()
    TLS_RESTRICTIONS = auto()
    """The server accepts none of the enabled TLS versions or cipher suites."""
    SASL_MECHANISM = auto()
    """The listener does not offer the mechanism."""
    NOT_SASL = auto()
    CHROOT = auto()
    """ZooKeeper has no Kafka cluster at the chroot."""


type FailureCause = FailureKind | FailureDetail
"""What selects the advice for a failure. Unlike the failure's kind, it may be a guess."""


class Explanation(NamedTuple):
    """The text that explains a failure, and its cause if the text says more than the failure's kind."""

    reason: str
    cause: FailureCause | None = None


class AdapterError(Exception):
    """The base class for expected failures of anything outside the process."""

    is_retriable = True
    kind = FailureKind.OTHER
    states_outcome = False
    """Whether the message already says that a change was not applied."""
    _cause: FailureCause | None = None

    @property
    def cause(self) -> FailureCause:
        """Return the most specific cause that is known or suspected, which is the kind by default."""
        return self._cause or self.kind

    def with_cause(self, cause: FailureCause | None) -> Self:
        """Set the cause without changing the kind, and return the error. Pass on the cause of any quoted error."""
        self._cause = cause
        return self


class ConnectError(AdapterError):
    """Raised when a connection cannot be established. It carries the address, the failed stage and the reason."""

    def __init__(
        self, address: str, step: ConnectStep, reason: str, kind: FailureKind, *, is_step_known: bool = True
    ) -> None:
        is_hung = is_step_known and step is ConnectStep.PROTOCOL and kind is FailureKind.TIMEOUT
        self.detail = f"connected, but {reason}" if is_hung else f"{step}: {reason}"
        super().__init__(f"{address}: {self.detail}")
        self.address = address
        self.step = step
        self.reason = reason
        self.kind = kind

    @property
    def is_refused(self) -> bool:
        """Return whether the connection was refused: the host is up, but nothing listens on the port."""
        return self.kind is FailureKind.REFUSED

    @property
    def is_silent(self) -> bool:
        """Return whether the attempt timed out, at any stage."""
        return self.kind in (FailureKind.TIMEOUT, FailureKind.LOGIN_TIMEOUT)


class TunnelConnectError(ConnectError):
    """Raised when the tunnel to an address fails. The message is just the reason, which is the same for other
    addresses.
    """

    def __init__(self, address: str, reason: str, kind: FailureKind = FailureKind.TUNNEL) -> None:
        super().__init__(address, ConnectStep.CONNECT, reason, kind)
        self.args = (reason,)


class AuthenticationError(ConnectError):
    """Raised when the server rejects the credentials."""


class AuthenticationBackoffError(AuthenticationError):
    """Raised instead of retrying credentials that the server at `address` rejected earlier."""


class ZooKeeperConnectError(ConnectError):
    """Raised when a connection to a ZooKeeper server fails. The fix involves different settings than for a broker."""


class AdvertisedAddressError(ConnectError):
    """Raised when the bootstrap server responds, but a broker's advertised address cannot be reached."""

    def __init__(
        self, failure: ConnectError, *, broker: int, bootstrap: str, is_only_broker: bool = False
    ) -> None:
        super().__init__(failure.address, failure.step, failure.reason, failure.kind)
        self.with_cause(failure.cause)
        self.broker = broker
        self.also_at = bootstrap if is_only_broker else None
        """A working address of the same broker, or None if it is unknown where the bootstrap address leads."""
        problem = (
            failure.reason if failure.step is ConnectStep.NAME else f"cannot be reached: {failure.reason}"
        )
        name = f"broker {broker}'s advertised address {failure.address}"
        self.args = (f"bootstrap server {bootstrap} responded, but {name} {problem}",)


class AllAddressesFailedError(ConnectError):
    """Raised when none of several addresses can be reached. The message lists the failures on one line."""

    def __init__(self, failures: Sequence[ConnectError]) -> None:
        # A server that got as far as authentication is running, whatever happened at the other addresses.
        reached = (failure for failure in failures if failure.kind.is_authentication)
        first = min(reached, key=lambda failure: failure.is_silent, default=failures[0])
        super().__init__(
            ", ".join(failure.address for failure in failures), first.step, first.reason, first.kind
        )
        self.with_cause(first.cause)
        self.failures = tuple(failures)
        messages = list(dict.fromkeys(map(str, (first, *failures))))
        shown = messages[:4]
        if len(messages) > len(shown):
            shown.append(f"and {len(messages) - len(shown)} more")
        self.args = ("cannot connect to any address: " + "; ".join(shown),)


class NoResponseError(AdapterError):
    """Raised when a connected peer does not respond in time, or the connection breaks during the wait."""


class ConnectionLostError(NoResponseError):
    """Raised when the connection breaks after a request was sent. The request may or may not have taken effect."""


class RequestWithheldError(AdapterError):
    """Raised instead of sending a request that could block a broker's request handler until ZooKeeper is back."""


class NotSupportedError(AdapterError):
    """Raised when the server does not support a request, or supports none of the versions that ktui knows."""

    kind = FailureKind.UNSUPPORTED
    is_retriable = False


class VersionMismatchError(NotSupportedError):
    """Raised when the server has a request, but in no version that ktui can use, so its data exists but is unread."""

    kind = FailureKind.OTHER


class RequestError(AdapterError):
    """Raised when the cluster responds with an error code."""

    def __init__(self, code: int, name: str, message: str | None = None) -> None:
        super().__init__(message or name.replace("_", " ").lower())
        self.code = code
        self.name = name


class TopicRecreatedError(RequestError):
    """Raised when a topic was deleted and recreated after the plan was made. The new topic was not changed."""


class NothingToDoError(RequestError):
    """Raised when the cluster is already in the requested state, so nothing was sent."""

    is_retriable = False

    def __init__(self, message: str) -> None:
        super().__init__(0, "NOTHING_TO_DO", message)


class AuthorizationError(RequestError):
    """Raised when the principal lacks a permission. The message names the permission if it is known."""

    kind = FailureKind.DENIED
    is_retriable = False


class ProtocolError(AdapterError):
    """Raised when received bytes do not conform to the protocol."""


class ConfigError(AdapterError):
    """Raised when a file, option or value cannot be used. The message says which one and why."""

    is_retriable = False


class PromptRequiredError(ConfigError):
    """Raised when a secret must be entered by the user, but prompting is not allowed. The message names the secret."""


class WrongClusterError(AdapterError):
    """Raised when the cluster ID is not the expected one."""

    is_retriable = False


class ClusterMismatchError(ConnectError, WrongClusterError):
    """Raised when a new connection leads to a different cluster. The connection is closed before anything else
    is sent.
    """

    def __init__(
        self, address: str, found: str, wanted: str, *, is_expected: bool = False, broker: int | None = None
    ) -> None:
        """Build the message. `is_expected` means that the user specified the ID. `broker` advertises the address."""
        self.found = found
        self.wanted = wanted
        self.is_expected = is_expected
        self.broker = broker
        clusters = f"belongs to cluster {found}, not {wanted}"
        clusters += " as required by --expect-cluster-id" if is_expected else ""
        advertised = "" if broker is None else f" (advertised by broker {broker})"
        super().__init__(address, ConnectStep.PROTOCOL, clusters + advertised, FailureKind.WRONG_CLUSTER)
        self.args = (f"{address}{advertised} {clusters}",)

    def advertised_by(self, broker: int) -> ClusterMismatchError:
        """Return the same error, naming the broker that advertises the address."""
        return ClusterMismatchError(
            self.address, self.found, self.wanted, is_expected=self.is_expected, broker=broker
        )


class GuardError(AdapterError):
    """Raised when one of ktui's safeguards blocks a change before anything is sent. `guard` is the safeguard's
    short name.
    """

    is_retriable = False

    def __init__(self, guard: str, message: str) -> None:
        super().__init__(message)
        self.guard = guard


class UnknownOutcomeError(AdapterError):
    """Raised when a change was sent, but neither the response nor a later read shows whether it took effect."""

    is_retriable = False
