"""End offsets of one broker: one request at a time, each answer with the moment at which it was true."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final, NamedTuple, Protocol

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.response_times import timed
from ktui.adapters.client.requests.offsets.wire import (
    API_KEY,
    LATEST,
    OffsetsEntry,
    encode,
    form_of,
    version_for,
)
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AdapterError

ANSWER_S: Final = 2.0
REMEMBERED_S: Final = 15.0
"""How long a failure counts when nothing else is asked."""
SILENT_AFTER: Final = 5
"""Failures in a row after which a broker is asked less often."""
SILENT_AGAIN_S: Final = 5.0


class OffsetsLinks(Protocol):
    """The part of `BrokerPool` that is used here."""

    def link(self, node: int | Address, lane: Lane, *, timeout_s: float) -> Link: ...


class OffsetsAnswer(NamedTuple):
    """An answer, not read yet."""

    data: bytes
    version: int
    at: float
    """`time.monotonic()` when it was true…"""
    margin_s: float = 0.0
    """…or this much earlier or later."""


@dataclass(slots=True)
class Request:
    """Partitions of one leader; the bytes are made once for each version that is needed."""

    entries: tuple[OffsetsEntry, ...]
    at: int = LATEST
    _bodies: dict[int, bytes] = field(default_factory=dict)

    def body(self, version: int) -> bytes:
        body = self._bodies.get(version)
        if body is None:
            body = self._bodies[version] = encode(version, self.entries, self.at)
        return body


class OffsetsLine:
    """Requests to one broker wait for each other. What it does not answer, costs only its own partitions."""

    def __init__(self, pool: OffsetsLinks, broker: int, *, timeout_s: float = ANSWER_S) -> None:
        self.broker = broker
        self.error: AdapterError | None = None
        """Why the last request had no answer; None: it had."""
        self.bytes = 0
        """Requests and answers together."""
        self._link = pool.link(broker, Lane.OFFSETS, timeout_s=timeout_s)
        self._lock = asyncio.Lock()
        self._quiet_until = 0.0
        self._failed_at = 0.0
        self._failures = 0
        """In a row."""

    @property
    def is_left_alone(self) -> bool:
        """Whether the broker asked for it, or has been silent for long and was tried a moment ago."""
        now = time.monotonic()
        is_silent = self._failures >= SILENT_AFTER and now - self._failed_at < SILENT_AGAIN_S
        return is_silent or now < self._quiet_until

    @property
    def has_failed(self) -> bool:
        """Whether the last request had no answer, a short while ago."""
        return self.error is not None and time.monotonic() - self._failed_at < REMEMBERED_S

    def forgive(self) -> None:
        """The broker is known to be gone: what it did not answer says nothing about its return."""
        self.error, self._failures = None, 0

    async def ask(self, request: Request) -> OffsetsAnswer:
        """AdapterError, which is kept as well."""
        async with self._lock:
            try:
                version = version_for((await self._link.versions()).get(API_KEY))
                body = request.body(version)
                with timed() as timing:
                    data = await self._link.request(
                        API_KEY, version, body, is_flexible=form_of(version).is_flexible
                    )
            except AdapterError as error:
                self.error, self._failed_at = error, time.monotonic()
                self._failures += 1
                raise
        self.error, self._failures = None, 0
        self.bytes += len(body) + len(data)
        return OffsetsAnswer(data, version, timing.at, timing.margin_s)

    def wait(self, throttle_ms: int) -> None:
        """The broker has asked us to leave it alone for `throttle_ms`."""
        if throttle_ms > 0:
            self._quiet_until = time.monotonic() + throttle_ms / 1000


class OffsetsLines:
    """One for each broker, made when it is first used."""

    def __init__(self, pool: OffsetsLinks) -> None:
        self._pool = pool
        self._lines: dict[int, OffsetsLine] = {}

    def to(self, broker: int) -> OffsetsLine:
        line = self._lines.get(broker)
        if line is None:
            line = self._lines[broker] = OffsetsLine(self._pool, broker)
        return line

    @property
    def known(self) -> Mapping[int, OffsetsLine]:
        return self._lines
