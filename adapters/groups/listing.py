"""The base of the readers that start from a snapshot. It collects their failures and the directory's gaps."""

import asyncio
import time
from collections.abc import Awaitable, Mapping, Sequence
from contextlib import suppress
from typing import Final

from ktui.adapters.client.client import KafkaClient, LinkPool
from ktui.adapters.client.retries import RetryPolicy
from ktui.adapters.cluster.model import ClusterSnapshot, ReadFailure, broker_location
from ktui.adapters.cluster.partitions import NO_LEADER
from ktui.adapters.common.errors import AdapterError, FailureKind
from ktui.adapters.groups.availability import OFFLINE_FAILURE_KEY
from ktui.adapters.groups.coverage import read_coverage
from ktui.adapters.groups.directory import GroupDirectory
from ktui.adapters.groups.jobs import JobKind
from ktui.adapters.groups.listed_groups import ListedGroups
from ktui.adapters.groups.model import GroupListing
from ktui.adapters.groups.prefetch import GroupPrefetch

RELIST_INTERVAL_S: Final = 1.0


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
        self._pool = pool
        self._snapshot = snapshot
        self._faults: dict[tuple[str, str], ReadFailure] = {}
        self.gaps: tuple[ReadFailure, ...] = ()
        """The faults that may have left groups out of the last listing."""

    @property
    def faults(self) -> tuple[ReadFailure, ...]:
        """Return the reads that have failed so far."""
        return tuple(self._faults.values())

    async def list_all(self) -> Mapping[str, GroupListing]:
        """Return the groups by name. The reasons why there may be others go to `faults`."""
        return (await self.search(())).groups

    async def list_patiently(self) -> Mapping[str, GroupListing]:
        """Return the groups like `list_all`, but wait up to the timeout for new coordinators if some are missing."""
        deadline = asyncio.get_running_loop().time() + self._client.timeout_s
        listed = await self.search(())
        with suppress(TimeoutError):
            async with asyncio.timeout_at(deadline):
                while not listed.is_complete and _may_recover(listed):
                    await asyncio.sleep(RELIST_INTERVAL_S)
                    again = await self._list_current_coordinators()
                    listed = self._keep(again) if again is not None and again.is_complete else listed
        return listed.groups

    async def _list_current_coordinators(self) -> ListedGroups | None:
        """List the groups again, or return None while a partition of `__consumer_offsets` has no leader."""
        try:
            leaders = set((await read_coverage(self._client, ())).leaders)
        except AdapterError:
            return None
        if NO_LEADER in leaders:
            return None
        return await GroupDirectory(self._client, leaders or self._pool.known()).read()

    async def search(self, names: Sequence[str]) -> ListedGroups:
        """List the groups, and prove the absence of any named one that is missing. Gaps also go to `faults`."""
        return self._keep(await self._prefetch.listing(self._snapshot, names))

    def _keep(self, listed: ListedGroups) -> ListedGroups:
        """Replace the failures of the previous listing with those of this one, and return it."""
        gaps = listed.gaps
        self.gaps = () if listed.is_complete else gaps
        self._faults = {
            key: fault
            for key, fault in self._faults.items()
            if key[0] != JobKind.LIST and key != OFFLINE_FAILURE_KEY
        }
        self._faults |= {(gap.what, gap.where): gap for gap in gaps}
        return listed

    async def _try_request[T](self, kind: JobKind, broker: int, request: Awaitable[T]) -> T | None:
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


def _may_recover(listed: ListedGroups) -> bool:
    """Return whether a later listing may be complete. A server will not start to support a request."""
    return all(error.kind is not FailureKind.UNSUPPORTED for error in listed.errors.values())
