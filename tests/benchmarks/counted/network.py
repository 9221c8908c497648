"""Carries requests and responses between the measured process and the brokers, with latency on virtual time."""

import socket
from collections import deque
from contextlib import chdir, suppress
from dataclasses import dataclass
from math import inf
from pathlib import Path
from select import select

from tests.benchmarks.counted.brokers import BusyCluster


@dataclass
class _Connection:
    broker: int
    responses: deque[tuple[float, memoryview]]
    """The unsent data, with the time at which it is due."""
    received: bytes = b""


class Network:
    def __init__(self, cluster: BusyCluster, directory: Path) -> None:
        self.totals = {"requests": 0, "bytes": 0}
        self._cluster = cluster
        self._connections: dict[socket.socket, _Connection] = {}
        with chdir(directory):  # A socket's path must be short.
            self._listeners = {
                socket.create_server(f"port-{broker}", family=socket.AF_UNIX): broker
                for broker in cluster.live
            }

    def receive(self, now: float) -> float:
        """Accept connections and requests. Return the time at which the network has more to do."""
        has_read = False
        while ready := select([*self._listeners, *self._connections], [], [], 0)[0]:
            for sock in ready:
                if sock in self._listeners:
                    accepted, _ = sock.accept()
                    accepted.setblocking(False)
                    handshake = now + self._cluster.round_trip_s, memoryview(b"\0")
                    self._connections[accepted] = _Connection(self._listeners[sock], deque([handshake]))
                else:
                    self._read(sock, now)
                    has_read = True
        if has_read:  # The sender may have been waiting for buffer space.
            return now
        writable = select([], [sock for sock, each in self._connections.items() if each.responses], [], 0)[1]
        return min((self._connections[sock].responses[0][0] for sock in writable), default=inf)

    def _read(self, sock: socket.socket, now: float) -> None:
        connection = self._connections[sock]
        data = b""
        with suppress(ConnectionError):
            data = sock.recv(1 << 20)
        if not data:
            del self._connections[sock]
            sock.close()
        connection.received += data
        while len(connection.received) >= (end := 4 + int.from_bytes(connection.received[:4])):
            frame = connection.received[4:end]
            connection.received = connection.received[end:]
            delay_s, response = self._cluster.serve(connection.broker, frame, now)
            connection.responses.append((now + delay_s, memoryview(len(response).to_bytes(4) + response)))
            self.totals["requests"] += 1
            self.totals["bytes"] += end + 4 + len(response)

    def deliver(self, now: float) -> None:
        for sock, connection in self._connections.items():
            responses = connection.responses
            with suppress(BlockingIOError):
                while responses and responses[0][0] <= now:
                    due_at, data = responses[0]
                    if rest := data[sock.send(data) :]:
                        responses[0] = due_at, rest
                    else:
                        responses.popleft()

    def kill(self, broker: int) -> None:
        """Close a broker's sockets, and remove it from the cluster."""
        self._cluster.fence(broker)
        for sock in [sock for sock, owner in self._listeners.items() if owner == broker]:
            del self._listeners[sock]
            sock.close()
        for sock in [sock for sock, each in self._connections.items() if each.broker == broker]:
            del self._connections[sock]
            sock.close()

    def close(self) -> None:
        for sock in (*self._listeners, *self._connections):
            sock.close()
