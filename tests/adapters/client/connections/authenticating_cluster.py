"""A stub cluster that requires authentication."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from ktui.adapters.client.authentication.client_properties import parse_security
from ktui.adapters.client.authentication.security import Security
from ktui.adapters.client.connections.connection import ConnectionOpener
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.common.errors import AuthenticationError
from tests.adapters.client.connections.sasl_stubs import (
    AUTHENTICATE,
    HANDSHAKE,
    PLAIN,
    handshake_response,
    verdict,
)
from tests.adapters.client.connections.stub import ReceivedRequest, Stub, running

MINUTE = 60
HOUR = 3_600
DAY = 86_400


class Cluster:
    """Brokers that share one password store, and a client that keeps connecting to all of them."""

    def __init__(self, password: str, brokers: int) -> None:
        self.password = password
        self.refused: list[int] = []
        """The brokers that rejected an authentication attempt."""
        self.unaware: set[int] = set()
        """Brokers that do not know the user."""
        self.nodes = [self._node(number) for number in range(brokers)]
        self.now = 0.0
        self.pool: BrokerPool

    def _node(self, number: int) -> Stub:
        def judge(request: ReceivedRequest) -> bytes:
            if request.tail.endswith(f"\0{self.password}".encode()) and number not in self.unaware:
                return verdict()
            self.refused.append(number)
            return verdict(58, "no such user or password")

        return Stub(responses={HANDSHAKE: handshake_response("PLAIN"), AUTHENTICATE: judge})

    @asynccontextmanager
    async def reached_by(self, security: Security) -> AsyncIterator[None]:
        async with running(*self.nodes):
            opener = ConnectionOpener(security, clock=lambda: self.now)
            self.pool = BrokerPool([node.address for node in self.nodes], connector=opener)
            try:
                yield
            finally:
                await self.pool.close()

    async def want(self, lane: Lane = Lane.READ) -> list[bool]:
        """Try to connect to every broker without waiting, and return which ones are connected."""
        links = [self.pool.link(node.address, lane, timeout_s=5, is_urgent=True) for node in self.nodes]
        results = await asyncio.gather(*(link.versions() for link in links), return_exceptions=True)
        assert all(
            isinstance(each, AuthenticationError) for each in results if isinstance(each, BaseException)
        )
        return [not isinstance(each, BaseException) for each in results]

    async def wait(self, seconds: float, step_s: float = 5) -> None:
        """Advance the clock while repeatedly trying to connect to every broker."""
        until = self.now + seconds
        while self.now < until:
            self.now += step_s
            await self.want()

    async def cut(self) -> None:
        for node in self.nodes:
            node.cut()
            while self.pool.endpoint(node.address).is_connected:  # noqa: ASYNC110 - until it is noticed
                await asyncio.sleep(0)


def login(password: str) -> Security:
    return parse_security(PLAIN.replace("s3cret", password), "client.properties")
