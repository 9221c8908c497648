"""Serves connections from outside in an isolated network: `remote_side.py HOW SOCKET …`.

The listening socket was opened outside, and every socket opened here is inside. The program exits with its parent.
"""

import fcntl
import socket
import struct
import subprocess
import sys
import threading
from typing import Final

from tests.support.network.non_kafka_servers import Forwarder
from tests.support.network.proxies import Socks

_SET_FLAGS: Final = 0x8914
_UP: Final = 1


def hold() -> None:
    """Bring up the loopback interface, and keep the network alive."""
    with socket.socket() as any_socket:
        fcntl.ioctl(any_socket, _SET_FLAGS, struct.pack("16sh22x", b"lo", _UP))


def ssh(number: str, *command: str) -> None:
    """Start a separate SSH server for each connection, as inetd does."""
    listening = socket.socket(fileno=int(number))

    def accept() -> None:
        while True:
            connection, _ = listening.accept()
            with connection:
                subprocess.Popen(command, stdin=connection, stdout=connection)

    threading.Thread(target=accept, daemon=True).start()


def socks(number: str) -> None:
    Socks(port=socket.socket(fileno=int(number)))


def forward(number: str, port: str) -> None:
    """Forward each connection to this port inside the network."""
    Forwarder(f"127.0.0.1:{port}", port=socket.socket(fileno=int(number)))


if __name__ == "__main__":
    {"hold": hold, "ssh": ssh, "socks": socks, "forward": forward}[sys.argv[1]](*sys.argv[2:])
    print("ready", flush=True)  # noqa: T201 - to who started it
    sys.stdin.read()
