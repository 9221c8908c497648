"""`--via 'COMMAND {host} {port}'`: any program that carries a connection on its standard input and output."""

from __future__ import annotations

import shlex
import socket
from functools import partial
from pathlib import Path
from typing import Final

from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.routes.carried import carry
from ktui.adapters.routes.masked import masked
from ktui.adapters.routes.route import HopFailed, Route

HOST: Final = "{host}"
PORT: Final = "{port}"


class ProgramRoute(Route):
    """One process a connection. The words go to it as they are: no shell reads them."""

    def __init__(self, command: str) -> None:
        """ConfigError for what cannot be split into words, or does not say where host and port go."""
        try:
            self._words = shlex.split(command)
        except ValueError as error:
            raise ConfigError(f"--via: {str(error).lower()} in the command") from None
        if not all(any(part in word for word in self._words[1:]) for part in (HOST, PORT)):
            raise ConfigError(
                "--via: expected ssh:HOST, socks5://HOST:PORT, http://HOST:PORT, or a command that contains "
                "{host} and {port}"
            )
        super().__init__(Path(self._words[0]).name, masked(command))
        self._ends: dict[Address, str] = {}
        """How the last one for an address ended, where that was its own fault."""

    def _open(self, address: Address, timeout_s: float) -> socket.socket:
        words = [word.replace(HOST, address.host).replace(PORT, str(address.port)) for word in self._words]
        try:
            return carry(words, partial(self._ended, address))
        except (OSError, ValueError) as error:
            reason = getattr(error, "strerror", None) or str(error)
            raise HopFailed(f"{self.label} cannot be started: {reason}") from None

    def _ended(self, address: Address, code: int, said: str) -> None:
        if code == 0:  # the server closed: what that means is for those to say who speak with it
            self._ends.pop(address, None)
            return
        how = f"was killed by signal {-code}" if code < 0 else f"exited with status {code}"
        self._ends[address] = f"{self.label} {how}" + (f": {said}" if said else "")

    def why_ended(self, address: Address) -> str | None:
        return self._ends.get(address)
