"""A fallback for OpenSSH's server, which `sshd.py` starts as `small_sshd.py SOCKET FOLDER NAME…`.

It accepts the key in `user.pub`, and forwards connections for the given names to 127.0.0.1.
"""

import asyncio
import socket
import sys
from pathlib import Path

import asyncssh


class Gate(asyncssh.SSHServer):
    def __init__(self, folder: Path, names: list[str]) -> None:
        self._directory = folder
        self._names = names

    def connection_made(self, conn: asyncssh.SSHServerConnection) -> None:
        self._connection = conn

    def begin_auth(self, username: str) -> bool:
        """Reload the authorized keys for each authentication, as OpenSSH does."""
        if (self._directory / "user.pub").stat().st_size:
            self._connection.set_authorized_keys(str(self._directory / "user.pub"))
        return True

    def public_key_auth_supported(self) -> bool:
        return True

    def auth_completed(self) -> None:
        write_log("Accepted publickey")

    async def connection_requested(
        self, dest_host: str, dest_port: int, orig_host: str, orig_port: int
    ) -> asyncssh.SSHTCPSession:
        if dest_host not in (*self._names, "127.0.0.1"):
            raise asyncssh.ChannelOpenError(asyncssh.OPEN_CONNECT_FAILED, "Name or service not known")
        try:
            return await self._connection.forward_connection("127.0.0.1", dest_port)
        except asyncssh.ChannelOpenError:
            raise asyncssh.ChannelOpenError(asyncssh.OPEN_CONNECT_FAILED, "Connection refused") from None


def write_log(text: str) -> None:
    """Write a line to the log."""
    sys.stderr.write(f"{text}\n")


async def serve(listening: socket.socket, folder: Path, names: list[str]) -> None:
    keys = [str(folder / "host")]
    await asyncssh.listen(
        sock=listening,
        server_factory=lambda: Gate(folder, names),
        process_factory=lambda process: process.exit(0),  # regardless of the command
        server_host_keys=keys,
    )
    write_log("listening on 127.0.0.1")
    await asyncio.Event().wait()


if __name__ == "__main__":
    number, where, *known = sys.argv[1:]
    asyncio.run(serve(socket.socket(fileno=int(number)), Path(where), known))
