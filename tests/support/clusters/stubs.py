"""Bases that give fake links and pools the members of `Link` and `LinkPool` which most tests do not care about."""

from collections.abc import Mapping
from functools import cached_property
from typing import Any

from ktui.adapters.client.connections.any_broker import PreferredEndpoints
from ktui.adapters.client.connections.gate.gate import RequestGate
from ktui.adapters.client.connections.network_meter import NetworkMeter
from ktui.adapters.common.addresses import Address


class StubLink:
    """A link to a broker with an unknown address."""

    address: Any = None
    controller_address: Any = None

    @cached_property
    def gate(self) -> RequestGate:
        return RequestGate()


class StubPool:
    """A pool without connections, which has not learned of any broker."""

    identity: Any = None
    bootstrap: Any = ()
    pipelines_reads = False

    @cached_property
    def gate(self) -> RequestGate:
        return RequestGate()

    @cached_property
    def network(self) -> NetworkMeter:
        return NetworkMeter()

    @cached_property
    def choice(self) -> PreferredEndpoints:
        return PreferredEndpoints(tuple, tuple)

    def known(self) -> Mapping[int, Address]:
        return {}
