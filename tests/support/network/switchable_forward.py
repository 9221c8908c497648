"""A port forward whose destination can be changed, and which records the requests that it carries."""

import socket
from collections import defaultdict

from tests.support.network.non_kafka_servers import LocalServer, pump


class SwitchableForward(LocalServer):
    """Forwards plaintext Kafka connections."""

    def __init__(self, destination: str, *, port: int = 0) -> None:
        self._destination = destination
        self.requests: defaultdict[str, list[list[int]]] = defaultdict(list)
        """By destination, the API keys that were sent over each connection."""
        super().__init__(self._forward, port)

    def switch_to(self, destination: str) -> None:
        """Break all connections, and forward new ones to this address."""
        self._destination = destination
        self.disconnect_clients()

    def _forward(self, client: socket.socket) -> None:
        destination = self._destination
        host, _, port = destination.rpartition(":")
        keys: list[int] = []
        self.requests[destination].append(keys)
        with client, self.connect_to(host, int(port)) as server, client.makefile("rb") as stream:
            self.start_thread(pump, server, client)
            try:
                while len(size := stream.read(4)) == 4:
                    request = stream.read(int.from_bytes(size, "big"))
                    keys.append(int.from_bytes(request[:2], "big"))
                    server.sendall(size + request)
            finally:
                server.shutdown(socket.SHUT_RDWR)
