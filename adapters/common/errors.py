"""The exceptions of the adapters. Each has a message for users, and library errors are translated to them at
the boundary.
"""

from __future__ import annotations

from collections.abc import Sequence
from enum import StrEnum


class ConnectStep(StrEnum):
    """A stage of establishing a connection, used to report where it failed."""

    NAME = "name"
    CONNECT = "connect"
    TLS = "TLS"
    SASL = "SASL"
    PROTOCOL = "protocol"
    PERMISSION = "permission"


class AdapterError(Exception):
    """The base class for expected failures of anything outside the process."""

    is_retriable = True


class ConnectError(AdapterError):
    """Raised when a connection cannot be established. It carries the address, the failed stage and the reason."""

    def __init__(self, address: str, step: ConnectStep, reason: str) -> None:
        super().__init__(f"{address}: {step}: {reason}")
        self.address = address
        self.step = step
        self.reason = reason

    @property
    def is_refused(self) -> bool:
        """Return whether the connection was refused: the host is up, but nothing listens on the port."""
        return self.step is ConnectStep.CONNECT and "refused" in self.reason

    @property
    def is_silent(self) -> bool:
        """Return whether the attempt timed out, at any stage."""
        return self.reason.startswith("no response within")


class TunnelConnectError(ConnectError):
    """Raised when the tunnel to an address fails. The message is just the reason, which is the same for other
    addresses.
    """

    def __init__(self, address: str, reason: str) -> None:
        super().__init__(address, ConnectStep.CONNECT, reason)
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
        super().__init__(failure.address, failure.step, failure.reason)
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
        first = failures[0]
        super().__init__(", ".join(failure.address for failure in failures), first.step, first.reason)
        self.failures = tuple(failures)
        messages = list(dict.fromkeys(map(str, failures)))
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

    is_retriable = False


class RequestError(AdapterError):
    """Raised when the cluster responds with an error code."""

    def __init__(self, code: int, name: str, message: str | None = None) -> None:
        super().__init__(message or name.replace("_", " ").lower())
        self.code = code
        self.name = name


class NothingToDoError(RequestError):
    """Raised when the cluster is already in the requested state, so nothing was sent."""

    is_retriable = False

    def __init__(self, sentence: str) -> None:
        super().__init__(0, "NOTHING_TO_DO", sentence)


class AuthorizationError(RequestError):
    """Raised when the principal lacks a permission. The message names the permission if it is known."""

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
        self.found, self.wanted, self.is_expected, self.broker = found, wanted, is_expected, broker
        clusters = f"belongs to cluster {found}, not {wanted}"
        clusters += " as required by --expect-cluster-id" if is_expected else ""
        advertised = "" if broker is None else f" (advertised by broker {broker})"
        super().__init__(address, ConnectStep.PROTOCOL, clusters + advertised)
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

    def __init__(self, guard: str, sentence: str) -> None:
        super().__init__(sentence)
        self.guard = guard


class UnknownOutcomeError(AdapterError):
    """Raised when the connection broke after a change was sent, and ktui could not determine whether it took effect."""

    is_retriable = False
