"""The seam between requests and connections: a link carries any request at any version to one node."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple, Protocol


class VersionRange(NamedTuple):
    """The versions of one request that a node takes, both ends included."""

    lowest: int
    highest: int


class Link(Protocol):
    """One lane to one node, connected when first used and again after it broke.

    Both methods raise `ConnectFailed` (not connected, or not a Kafka node), `NoResponseError` (nothing was sent),
    `ConnectionBroke` (sent, and no answer in time or the connection broke), `NotSupported` (this node does not
    offer the request in any version) and `ProtocolError` (bytes that are not what the protocol says).
    `request` also raises `RequestWithheld` (nothing was sent, to protect a broker while ZooKeeper is down).
    """

    async def versions(self) -> Mapping[int, VersionRange]:
        """By api key, from the ApiVersions answer of this connection."""

    async def request(self, api_key: int, version: int, body: bytes, *, is_flexible: bool) -> bytes:
        """Send one request (body after the request header) and return the body after the response header."""
