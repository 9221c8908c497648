"""The tunnel for `--via 'COMMAND {host} {port}'`: any command that relays a connection over standard input and
output.
"""

import re
import shlex
import socket
from functools import partial
from pathlib import Path
from typing import Final

from ktui.adapters.client.tunnels.command_secrets import mask_arguments
from ktui.adapters.client.tunnels.redaction import redact_url_credentials
from ktui.adapters.client.tunnels.relay_process import start_relay
from ktui.adapters.client.tunnels.tunnel import UNKNOWN_HOST, Tunnel, tunnel_error
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConfigError, FailureKind

HOST: Final = "{host}"
PORT: Final = "{port}"


class CommandTunnel(Tunnel):
    """A tunnel that runs one process per connection. Arguments are passed directly, without a shell."""

    opens_before_connecting = True
    _REFUSAL_CAUSE = FailureKind.TUNNEL_COMMAND

    def __init__(self, command: str) -> None:
        """Parse the command. Raises ConfigError if it cannot be split or lacks `{host}` or `{port}`."""
        try:
            self._argv = shlex.split(command)
        except ValueError as error:
            raise ConfigError(f"--via: {str(error).lower()} in the command") from None
        if not all(any(part in argument for argument in self._argv[1:]) for part in (HOST, PORT)):
            raise ConfigError(
                "--via: expected ssh:HOST, socks5://HOST:PORT, http://HOST:PORT, or a command that contains "
                "{host} and {port}"
            )
        # Without a shell, a leading `TOKEN=…` is taken for the program.
        program = re.sub(r"(?s)^(\w+=).*", r"\1***", self._argv[0])
        super().__init__(Path(program).name, redact_url_credentials(command))
        self._exit_reasons: dict[Address, str] = {}
        """The failure of the last process for each address. There is no entry after a clean exit."""

    @property
    def suggested_value(self) -> str:
        return "TUNNEL_COMMAND"

    def _open(self, address: Address, timeout_s: float) -> socket.socket:
        """Start the command for an address, and return the socket connected to it."""
        argv = [
            argument.replace(HOST, address.host).replace(PORT, str(address.port)) for argument in self._argv
        ]
        try:
            return start_relay(argv, partial(self._record_exit, address))
        except (OSError, ValueError) as error:
            reason = getattr(error, "strerror", None) or str(error)
            raise tunnel_error(
                f"{self.label} cannot be started: {reason}", FailureKind.TUNNEL_PROGRAM
            ) from None

    def _record_exit(self, address: Address, code: int, stderr_line: str) -> None:
        """Record why the process for an address failed, or clear the record if it exited cleanly."""
        if code == 0:  # The server closed the connection. The protocol layer decides what that means.
            self._exit_reasons.pop(address, None)
            return
        # A refusal that does not name the destination's port may come from a hop, such as a jump host.
        is_refused = re.search(rf"(?i)\b{address.port}\b.*connection refused", stderr_line)
        kind = FailureKind.TUNNEL_SSH_HOST_KEY if UNKNOWN_HOST in stderr_line else FailureKind.TUNNEL_COMMAND
        self._disconnect_kinds[address] = FailureKind.REFUSED if is_refused else kind
        outcome = f"was killed by signal {-code}" if code < 0 else f"exited with status {code}"
        detail = f": {mask_arguments(stderr_line, self._argv)}" if stderr_line else ""
        self._exit_reasons[address] = f"{self.label} {outcome}{detail}"

    def disconnect_reason(self, address: Address) -> str | None:
        """Return how the last process for this address failed, or None if it did not."""
        return self._exit_reasons.get(address)
