"""Relays one connection over standard input and output: `relay.py HOST PORT`.

`.invalid` names resolve to 127.0.0.1, which imitates a private network.
"""

import os
import socket
import sys
import threading


def main(host: str, port: str) -> None:
    """Relay data until the server or the parent process closes the connection."""
    try:
        server = socket.create_connection(("127.0.0.1" if host.endswith(".invalid") else host, int(port)))
    except OSError as error:
        sys.exit(f"relay: {host}: {error.strerror}")

    def up() -> None:
        while data := os.read(0, 1 << 16):
            server.sendall(data)
        server.shutdown(socket.SHUT_WR)

    threading.Thread(target=up, daemon=True).start()
    while data := server.recv(1 << 16):
        view = memoryview(data)
        while view:
            view = view[os.write(1, view) :]


if __name__ == "__main__":
    main(*sys.argv[1:3])
