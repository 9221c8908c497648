"""The base class and the error type of all tunnels."""

import re
import socket
import ssl
from abc import ABC, abstractmethod
from typing import ClassVar, Final

from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import FailureKind

_VALID_HOST: Final = re.compile(
    r"[A-Za-z0-9_][A-Za-z0-9_.-]*|[0-9A-Fa-f:.]*:[0-9A-Fa-f:.]*(%[A-Za-z0-9_.-]+)?"
)
_MAX_HOST_LENGTH: Final = 255
UNKNOWN_HOST: Final = "Host key verification failed"
"""The message of ssh, which may also run as a tunnel command."""


class TunnelError(OSError):
    """Raised when a tunnel fails. The message names the hop that failed and the reason."""

    kind = FailureKind.TUNNEL
    """`TUNNEL` or one of its kinds, unless the tunnel has reported a failure of the destination."""
    cause = FailureKind.TUNNEL
    """The kind that selects the advice. A tunnel may be at fault even if it reports a failure of the destination."""


def tunnel_error(reason: str, kind: FailureKind, cause: FailureKind | None = None) -> TunnelError:
    error = TunnelError(reason)
    error.kind = kind
    error.cause = cause or kind
    return error


class Tunnel(ABC):
    """A thread-safe way to open sockets to addresses that cannot be reached directly.

    `label` names the tunnel in messages, and contains no secret. `written` is its `--via` value without the
    credentials of URLs. A command may have other secrets, so never show it.
    """

    opens_before_connecting = False
    """Whether `open` returns before the far end has connected, so that an unreachable address shows as EOF."""
    _REFUSAL_CAUSE: ClassVar[FailureKind | None] = None
    """The kind whose advice applies if the tunnel reports that the destination has refused the connection."""

    def __init__(self, label: str, written: str | None = None) -> None:
        self.label = label
        self.written = written or label
        self._disconnect_kinds: dict[Address, FailureKind] = {}
        """The kind that goes with the last `disconnect_reason` of each address."""

    def __repr__(self) -> str:
        return f"<via {self.label}>"

    @property
    def suggested_value(self) -> str:
        """Return the value of `--via` for suggested commands, or a placeholder if it may hold a secret.

        A placeholder is not a valid value, so a command that is run unedited connects to nothing.
        """
        return self.written

    def open(self, address: Address, timeout_s: float) -> socket.socket:
        """Connect to an address through the tunnel, and return a blocking socket. This blocks.

        The host name is validated first, because brokers supply it and it ends up in a command line or a proxy
        request. Raises OSError, usually TunnelError.
        """
        if len(address.host) > _MAX_HOST_LENGTH or not _VALID_HOST.fullmatch(address.host):
            raise tunnel_error(
                f"{address.host!r} is not a valid host name, so it was not passed to {self.label}",
                FailureKind.TUNNEL_HOST_NAME,
            )
        return self._open(address, timeout_s)

    @abstractmethod
    def _open(self, address: Address, timeout_s: float) -> socket.socket: ...

    def explain_error(self, address: Address, error: Exception) -> Exception:
        """Replace a bare EOF or connection error with a TunnelError if the tunnel caused it. This blocks.

        Any other error is returned unchanged.
        """
        if not isinstance(error, EOFError | ConnectionError | ssl.SSLEOFError):
            return error
        reason = self.disconnect_reason(address)
        if reason is None:
            return error
        kind = self._disconnect_kinds.get(address, TunnelError.kind)
        return tunnel_error(reason, kind, self._REFUSAL_CAUSE if kind is FailureKind.REFUSED else None)

    def disconnect_reason(self, address: Address) -> str | None:
        """Return why the tunnel just dropped a connection to this address, or None if the server closed it.
        This blocks.
        """
        return None

    @property
    def login_wait_s(self) -> float:
        """Return the seconds until rejected tunnel credentials are tried again.

        The result is 0 if there is no backoff, and infinite if only `retry_now` can end it.
        """
        return 0.0

    def retry_now(self) -> None:  # noqa: B027 - most tunnels need no credentials
        """End the tunnel's authentication backoff, so that the next attempt is made immediately."""

    @property
    def needs_user_input(self) -> bool:
        """Return whether authentication failed for lack of input from the user, which `log_in` can prompt for."""
        return False

    def disable_prompts(self) -> None:  # noqa: B027 - most tunnels never prompt
        """Suppress all password prompts, including graphical ones, until `log_in` is called."""

    def log_in(self) -> None:  # noqa: B027 - most tunnels have nothing to do
        """Authenticate to the tunnel, prompting on the terminal if needed.

        Call this before the UI is drawn. It never raises.
        """
