"""Lists the groups of all coordinators, without reading their members or offsets."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Collection
from typing import TypeVar

from ktui.adapters.client.client import KafkaClient, LinkPool
from ktui.adapters.client.retries import RetryPolicy
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, ReadFailure, broker_location
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.groups.availability import OFFLINE_FAILURE_KEY, Availability
from ktui.adapters.groups.jobs import JobKind
from ktui.adapters.groups.model import GroupListing
from ktui.adapters.groups.prefetch import GroupPrefetch
from ktui.adapters.groups.requests.list_groups import confirm_absence

T = TypeVar("T")


class GroupLister:
    """A reader that lists the groups of all coordinators concurrently.

    A coordinator that does not respond affects only its own groups.
    """

    def __init__(
        self,
        pool: LinkPool,
        snapshot: ClusterSnapshot,
        *,
        timeout_s: float,
        prefetch: GroupPrefetch | None = None,
    ) -> None:
        self._prefetch = prefetch or GroupPrefetch(pool, timeout_s=timeout_s)
        self._client = KafkaClient(pool, timeout_s=timeout_s, retry=RetryPolicy(timeout_s))
        self._snapshot = snapshot
        self._faults: dict[tuple[str, str], ReadFailure] = {}

    @property
    def faults(self) -> tuple[ReadFailure, ...]:
        """Return the reads that have failed so far."""
        return tuple(self._faults.values())

    async def list_all(self) -> dict[str, GroupListing]:
        """Return the groups by name. Failed brokers and offline `__consumer_offsets` partitions go to `faults`."""
        if (fault := Availability(self._snapshot).fault(time.time())) is not None:
            self._faults[OFFLINE_FAILURE_KEY] = fault
        brokers = [b.id for b in self._snapshot.brokers if b.state is not BrokerState.MISSING]
        responses = await asyncio.gather(
            *(self._try_request(JobKind.LIST, broker, self._prefetch.listing(broker)) for broker in brokers)
        )
        found = [group for groups in responses if groups is not None for group in groups]
        return {group.name: group for group in sorted(found, key=lambda group: group.name)}

    async def _try_request(self, kind: JobKind, broker: int, request: Awaitable[T]) -> T | None:
        """Await a request and return its result, or record the broker's failure and return None."""
        try:
            result = await request
        except AdapterError as error:
            fault = ReadFailure.from_error(kind, broker_location(broker), error, time.time())
            self._faults[fault.what, fault.where] = fault
            return None
        self._clear_fault(kind, broker)
        return result

    def _clear_fault(self, kind: JobKind, broker: int) -> None:
        self._faults.pop((kind, broker_location(broker)), None)


async def list_confirming_absence(lister: GroupLister, names: Collection[str]) -> dict[str, GroupListing]:
    """Return all groups by name, and confirm the absence of any named group unless a read has failed."""
    return await confirm_absence(
        lister.list_all, lambda groups: not lister.faults and any(name not in groups for name in names)
    )
