"""The result of listing groups: the groups that were found, and the reasons why there may be others."""

import time
from collections.abc import Mapping
from typing import Final

from ktui.adapters.client.retries import COORDINATOR_MOVED
from ktui.adapters.cluster.coordinator_partition import probe_names
from ktui.adapters.cluster.model import ReadFailure, broker_location
from ktui.adapters.common.errors import AdapterError, FailureKind, RequestError
from ktui.adapters.groups.availability import OFFLINE_FAILURE_KEY
from ktui.adapters.groups.coverage import Coverage
from ktui.adapters.groups.history.offsets_topic import OFFSETS
from ktui.adapters.groups.jobs import JobKind
from ktui.adapters.groups.model import GroupListing
from ktui.frozen import frozen

UNLOADED: Final = "a coordinator is still loading or moving, so some groups are unknown"


@frozen
class ListedGroups:
    """The groups that the principal may describe, as far as their coordinators have listed them."""

    groups: Mapping[str, GroupListing]
    """The groups, sorted by name."""
    errors: Mapping[int, AdapterError]
    """The brokers that have failed or have not responded yet."""
    coverage: Coverage
    loaded: frozenset[str]
    """The probed names whose partition a broker held throughout its listing."""
    unloaded: frozenset[str]
    """The probed names whose partition no broker held throughout its listing."""

    @property
    def uncovered(self) -> str | None:
        """The reason why some groups may have no coordinator that could list them, or None."""
        return self.coverage.reason or (UNLOADED if self.unloaded else None)

    @property
    def gaps(self) -> tuple[ReadFailure, ...]:
        """The reasons why there may be other groups. ACLs can hide groups without a gap (see `visibility.py`)."""
        now = time.time()
        failed = tuple(
            ReadFailure.from_error(JobKind.LIST, broker_location(broker), error, now)
            for broker, error in sorted(self.errors.items())
        )
        if self.uncovered is None:
            return failed
        return (*failed, ReadFailure(*OFFLINE_FAILURE_KEY, self.uncovered, now, kind=FailureKind.OTHER))

    @property
    def is_complete(self) -> bool:
        """Whether no group can be missing, apart from those that ACLs hide.

        A failed broker does not matter if the others have proven that they coordinate every partition.
        """
        if self.uncovered is None and all(error.kind is FailureKind.DENIED for error in self.errors.values()):
            return True
        count = self.coverage.partition_count
        return count > 0 and self.loaded.issuperset(probe_names(count))

    def possible_coordinators(self, name: str) -> dict[int, AdapterError]:
        """Return the failed brokers that may have an unlisted group. There are none if its absence is proven."""
        return {} if name in self.groups or name in self.loaded else dict(sorted(self.errors.items()))

    def is_loading(self, name: str) -> bool:
        """Return whether an unlisted group may appear once its coordinator has taken over."""
        if name in self.groups or self.coverage.is_offline(name):
            return False
        return name in self.unloaded or any(map(is_loading_error, self.possible_coordinators(name).values()))

    def why_unavailable(self, name: str) -> str | None:
        """Return why an unlisted group has no coordinator that could list it, or None if no reason is known."""
        if name not in self.groups and self.coverage.is_offline(name):
            return f"its {OFFSETS} partition has no leader"
        return "its coordinator is still loading or moving" if self.is_loading(name) else None


def is_loading_error(error: AdapterError) -> bool:
    """Return whether a broker has refused to list its groups because it is still starting to coordinate them."""
    return isinstance(error, RequestError) and error.code in COORDINATOR_MOVED
