"""Spreads blocking reads over the brokers. A team shares its bootstrap address, so that broker would get them all."""

import asyncio
import random
from collections.abc import Mapping
from functools import partial
from typing import Final

from ktui.adapters.client.connections.any_broker import STAGGER_S
from ktui.adapters.client.connections.blocking.guard import unanswered_brokers
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.connections.race import first_success
from ktui.adapters.client.requests.cluster_id import brokers_named_at_verification, read_cluster_id
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AdapterError

_TIMEOUT_S: Final = 1.0
_MAX_TRIED: Final = 3


def live_brokers(pool: BrokerPool) -> Mapping[int, Address]:
    return pool.known() or brokers_named_at_verification(pool)


class RandomBroker:
    """One process's choice, which it keeps while that broker responds."""

    def __init__(self, pool: BrokerPool, cluster_id: str | None) -> None:
        self._pool = pool
        self._cluster_id = cluster_id
        self._chosen: int | None = None
        self._lock = asyncio.Lock()

    async def choose(self) -> tuple[int, Address] | None:
        """Return a broker that has just responded, or None if none does at its advertised address."""
        async with self._lock:
            pool = self._pool
            brokers = live_brokers(self._pool)
            stale = pool.choice.avoided()
            blocked = unanswered_brokers(self._cluster_id)
            ids = [broker for broker, address in brokers.items() if address not in stale]
            random.shuffle(ids)
            ids.sort(key=lambda broker: (broker in blocked, broker != self._chosen))
            if not ids:
                return None

            async def check(broker: int) -> int:
                await read_cluster_id(pool.link(brokers[broker], Lane.FORWARD, timeout_s=_TIMEOUT_S))
                return broker

            attempts = [partial(check, broker) for broker in ids[:_MAX_TRIED]]
            stagger_s = STAGGER_S + pool.network.setup_s + pool.network.round_trip_s()
            try:
                self._chosen = await first_success(
                    attempts, AdapterError, stagger_s=stagger_s, discard=lambda _: None
                )
            except ExceptionGroup:
                return None
            return self._chosen, brokers[self._chosen]
