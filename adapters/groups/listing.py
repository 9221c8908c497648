"""The base of the readers that start from a snapshot. It collects their failures and the directory's gaps."""

from __future__ import annotations

import time
from collections.abc import Awaitable, Mapping, Sequence
from typing import TypeVar

from ktui.adapters.client.client import KafkaClient, LinkPool
from ktui.adapters.client.retries import RetryPolicy
from ktui.adapters.cluster.model import ClusterSnapshot, ReadFailure, broker_location
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.groups.availability import OFFLINE_FAILURE_KEY
from ktui.adapters.groups.jobs import JobKind
from ktui.adapters.groups.listed_groups import ListedGroups
from ktui.adapters.groups.model import GroupListing
from ktui.adapters.groups.prefetch import GroupPrefetch

T = TypeVar("T")


class GroupLister:
    """A reader that lists groups, without their members or offsets."""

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

    async def list_all(self) -> Mapping[str, GroupListing]:
        """Return the groups by name. The reasons why there may be others go to `faults`."""
        return (await self.search(())).groups

    async def search(self, names: Sequence[str]) -> ListedGroups:
        """List the groups, and prove the absence of any named one that is missing. Gaps also go to `faults`."""
        listed = await self._prefetch.listing(self._snapshot, names)
        self._faults = {
            key: fault
            for key, fault in self._faults.items()
            if key[0] != JobKind.LIST and key != OFFLINE_FAILURE_KEY
        }
        self._faults |= {(gap.what, gap.where): gap for gap in listed.gaps}
        return listed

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
