"""Runs in a network of its own, and serves connections that come from outside: `remote_side.py HOW SOCKET …`.

The socket was opened outside, where it goes on listening; whatever is opened here is inside. Ends with who started it.
"""

from __future__ import annotations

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
    """Keep the network; its 127.0.0.1 is down at first."""
    with socket.socket() as any_socket:
        fcntl.ioctl(any_socket, _SET_FLAGS, struct.pack("16sh22x", b"lo", _UP))


def ssh(number: str, *command: str) -> None:
    """Each connection has a server of its own, as inetd starts them."""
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
    """To this port here."""
    Forwarder(f"127.0.0.1:{port}", port=socket.socket(fileno=int(number)))


if __name__ == "__main__":
    {"hold": hold, "ssh": ssh, "socks": socks, "forward": forward}[sys.argv[1]](*sys.argv[2:])
    print("ready", flush=True)  # noqa: T201 - to who started it
    sys.stdin.read()
