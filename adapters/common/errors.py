"""The errors of this package: each has a sentence for people; foreign errors are translated at the border."""

from __future__ import annotations

from collections.abc import Sequence
from enum import StrEnum

from ktui import old_names_of


class ConnectStep(StrEnum):
    """How far a connection came."""

    NAME = "name"
    CONNECT = "connect"
    TLS = "TLS"
    SASL = "SASL"
    PROTOCOL = "protocol"
    PERMISSION = "permission"


class AdapterError(Exception):
    """Something outside the process failed in a way that is expected now and then."""

    is_retriable = True


class ConnectFailed(AdapterError):
    """No connection to an address: says which address, at which step, and why."""

    def __init__(self, address: str, step: ConnectStep, reason: str) -> None:
        super().__init__(f"{address}: {step}: {reason}")
        self.address = address
        self.step = step
        self.reason = reason

    @property
    def is_refused(self) -> bool:
        """Whether the machine is there and nobody listens at the port."""
        return self.step is ConnectStep.CONNECT and "refused" in self.reason

    @property
    def is_silent(self) -> bool:
        """Whether the time was over, at whatever step."""
        return self.reason.startswith("no response within")


class WayFailed(ConnectFailed):
    """What leads to the address failed; the reason says all of it, and is the same for other addresses."""

    def __init__(self, address: str, reason: str) -> None:
        super().__init__(address, ConnectStep.CONNECT, reason)
        self.args = (reason,)


class LoginRefused(ConnectFailed):
    """The server knows no such user with this password."""


class LoginHeldBack(LoginRefused):
    """It was refused before, by the server that the address names, and is not tried now."""


class ZooKeeperFailed(ConnectFailed):
    """The same of a ZooKeeper server, where other settings help."""


class AdvertisedNameFailed(ConnectFailed):
    """The bootstrap address answered, but a name that the cluster advertises cannot be reached."""

    def __init__(self, failure: ConnectFailed, *, broker: int, bootstrap: str) -> None:
        super().__init__(failure.address, failure.step, failure.reason)
        self.broker = broker
        what = failure.reason if failure.step is ConnectStep.NAME else f"cannot be reached: {failure.reason}"
        name = f"broker {broker}'s advertised address {failure.address}"
        self.args = (f"bootstrap server {bootstrap} responded, but {name} {what}",)


class NobodyReached(ConnectFailed):
    """No address of several could be reached: each with its step and reason, in one line."""

    def __init__(self, failures: Sequence[ConnectFailed]) -> None:
        first = failures[0]
        super().__init__(", ".join(failure.address for failure in failures), first.step, first.reason)
        self.failures = tuple(failures)
        told = list(dict.fromkeys(map(str, failures)))
        shown = told[:4]
        if len(told) > len(shown):
            shown.append(f"and {len(told) - len(shown)} more")
        self.args = ("cannot connect to any address: " + "; ".join(shown),)


class NoResponseError(AdapterError):
    """A connected peer did not answer in time, or the connection broke while waiting."""


class ConnectionBroke(NoResponseError):
    """The connection broke after a request was sent: whether it took effect is not known."""


class RequestWithheld(AdapterError):
    """A request was not sent, because it could block a broker's request handler until ZooKeeper is back."""


class NotSupported(AdapterError):
    """The server does not know this request or not in any version that we know."""

    is_retriable = False


class RequestError(AdapterError):
    """The cluster answered with an error code."""

    def __init__(self, code: int, name: str, message: str | None = None) -> None:
        super().__init__(message or name.replace("_", " ").lower())
        self.code = code
        self.name = name


class NothingToDo(RequestError):
    """What was asked for is so already; nothing was sent."""

    is_retriable = False

    def __init__(self, sentence: str) -> None:
        super().__init__(0, "NOTHING_TO_DO", sentence)


class AuthorizationError(RequestError):
    """The principal lacks a right; the text names it as far as it is known."""

    is_retriable = False


class ProtocolError(AdapterError):
    """Bytes that are not what the protocol says."""


class ConfigError(AdapterError):
    """A file, an option or a value that cannot be used: says which and why."""

    is_retriable = False


class NeedsLogin(ConfigError):
    """A secret is to be had from a person only, and nobody may be asked; says which."""


class WrongCluster(AdapterError):
    """The cluster's id is not the expected one."""

    is_retriable = False


class ClusterMismatch(ConnectFailed, WrongCluster):
    """A new connection led to another cluster, and was closed before anything else was sent."""

    def __init__(
        self, address: str, found: str, wanted: str, *, is_expected: bool = False, broker: int | None = None
    ) -> None:
        """`is_expected`: the user named the id. `broker`: the broker that advertises the address."""
        self.found, self.wanted, self.is_expected, self.broker = found, wanted, is_expected, broker
        clusters = f"belongs to cluster {found}, not {wanted}"
        clusters += " as required by --expect-cluster-id" if is_expected else ""
        advertised = "" if broker is None else f" (advertised by broker {broker})"
        super().__init__(address, ConnectStep.PROTOCOL, clusters + advertised)
        self.args = (f"{address}{advertised} {clusters}",)

    def advertised_by(self, broker: int) -> ClusterMismatch:
        """Return the same error, naming the broker that advertises the address."""
        return ClusterMismatch(
            self.address, self.found, self.wanted, is_expected=self.is_expected, broker=broker
        )


class GuardRefused(AdapterError):
    """A guard of ours refused a change before anything was sent; `guard` is its short name."""

    is_retriable = False

    def __init__(self, guard: str, sentence: str) -> None:
        super().__init__(sentence)
        self.guard = guard


class UnknownOutcome(AdapterError):
    """A change was sent, the connection broke, and whether it took effect could not be established."""

    is_retriable = False


__getattr__ = old_names_of(__name__)
