"""`Link`, the interface between requests and connections. It carries any request at any version to one node."""

from collections.abc import Mapping
from typing import NamedTuple, Protocol

lazy from ktui.adapters.client.connections.gate.gate import RequestGate
lazy from ktui.adapters.common.addresses import Address


class VersionRange(NamedTuple):
    """The inclusive range of versions that a node supports for one API."""

    lowest: int
    highest: int


class Link(Protocol):
    """A request channel to one node on one lane. It connects on first use and reconnects after a failure.

    Both methods raise `ConnectError` (not connected, or not a Kafka node), `NoResponseError` (nothing was
    sent), `ConnectionLostError` (sent, but the response timed out or the connection broke), `NotSupportedError` (the
    node does not support the request in any version) and `ProtocolError` (malformed bytes). `request` also
    raises `RequestWithheldError` (nothing was sent, to protect a broker while ZooKeeper is down).
    """

    @property
    def gate(self) -> RequestGate:
        """The cluster's traffic limit and remembered refusals."""

    @property
    def address(self) -> Address | None:
        """The address that serves the link, or None if it is unknown."""

    @property
    def controller_address(self) -> Address | None:
        """The node's address, or None if it is a broker."""

    async def versions(self) -> Mapping[int, VersionRange]:
        """Return the supported versions by API key, from this connection's ApiVersions response."""

    async def request(self, api_key: int, version: int, body: bytes, *, is_flexible: bool) -> bytes:
        """Send one request (body after the request header) and return the body after the response header."""
