"""An address for `zookeeper.connect` that keeps the brokers' sessions, whatever it does to new connections."""

import socket
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress

import pytest

from ktui.adapters.sandbox import properties
from tests.support.network.non_kafka_servers import Forwarder


class Gate:
    """A loopback port that forwards, refuses or drops new connections."""

    def __init__(self, stack: ExitStack) -> None:
        self._stack = stack
        self._listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        self._sockname = self._listener.getsockname()
        self.address = "{}:{}".format(*self._sockname)

    def refuse(self) -> None:
        with suppress(OSError):
            self._listener.shutdown(socket.SHUT_RDWR)

    def forward(self, destination: Callable[[], object]) -> None:
        self._listen(backlog=64)
        self._stack.enter_context(Forwarder(destination, port=self._listener))

    def drop(self) -> None:
        """Fill the backlog, so that the kernel ignores new connections."""
        self._listen(backlog=0)
        self._stack.enter_context(socket.create_connection(self._sockname))
        with pytest.raises(TimeoutError):
            socket.create_connection(self._sockname, timeout=0.5).close()

    def _listen(self, backlog: int) -> None:
        self.refuse()
        self._listener = self._stack.enter_context(socket.create_server(self._sockname, backlog=backlog))


@contextmanager
def zookeeper_gate() -> Iterator[Gate]:
    """Yield a gate, and let sandboxes override `zookeeper.connect` meanwhile."""
    if sys.platform != "linux":
        pytest.skip("relies on how Linux handles a full backlog")
    with ExitStack() as stack, pytest.MonkeyPatch.context() as patch:
        patch.setattr(properties, "MANAGED_PROPERTIES", properties.MANAGED_PROPERTIES - {"zookeeper.connect"})
        yield Gate(stack)
