"""What every way to a cluster has in common."""

from __future__ import annotations

import re
import socket
import ssl
from abc import ABC, abstractmethod
from typing import Final

from ktui.adapters.common.addresses import Address

_PLAIN_HOST: Final = re.compile(
    r"[A-Za-z0-9_][A-Za-z0-9_.-]*|[0-9A-Fa-f:.]*:[0-9A-Fa-f:.]*(%[A-Za-z0-9_.-]+)?"
)
_LONGEST_HOST: Final = 255


class HopFailed(OSError):
    """A sentence that names the hop that failed, and why."""


class Route(ABC):
    """Thread-safe. `label` names it in sentences, `written` is what follows `--via`; neither holds a secret."""

    def __init__(self, label: str, written: str | None = None) -> None:
        self.label = label
        self.written = written or label

    def __repr__(self) -> str:
        return f"<via {self.label}>"

    def open(self, address: Address, timeout_s: float) -> socket.socket:
        """A connected, blocking socket that ends at the address; waits. Raises OSError, most often HopFailed.

        Brokers tell addresses, and some of what they tell ends up in a command or a request to a proxy.
        """
        if len(address.host) > _LONGEST_HOST or not _PLAIN_HOST.fullmatch(address.host):
            raise HopFailed(
                f"{address.host!r} is not a valid host name, so it was not passed to {self.label}"
            )
        return self._open(address, timeout_s)

    @abstractmethod
    def _open(self, address: Address, timeout_s: float) -> socket.socket: ...

    def explained(self, address: Address, error: Exception) -> Exception:
        """HopFailed instead of an error that says no more than that the connection ended, if that is why. Waits."""
        if not isinstance(error, EOFError | ConnectionError | ssl.SSLEOFError):
            return error
        told = self.why_ended(address)
        return error if told is None else HopFailed(told)

    def why_ended(self, address: Address) -> str | None:
        """Why a connection to this address has just ended, where it was not the server that closed it. Waits."""
        return None

    @property
    def login_wait_s(self) -> float:
        """Until a login is tried again that was refused on the way; 0: none was, inf: not before `wish`."""
        return 0.0

    def wish(self) -> None:  # noqa: B027 - most have no login
        """Somebody wants it to be tried now."""

    @property
    def needs_person(self) -> bool:
        """Whether its login failed for want of what somebody has to type, which `log_in` asks for."""
        return False

    def ask_nobody(self) -> None:  # noqa: B027 - most never ask
        """Until `log_in`, no window asks for a password either."""

    def log_in(self) -> None:  # noqa: B027 - most have nothing to do
        """What may ask for passwords on the terminal; before anything is drawn there. Raises nothing."""
