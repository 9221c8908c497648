"""In-memory brokers whose coordinators load the partitions of `__consumer_offsets` one by one."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.groups.history.offsets_topic import OFFSETS, partition_of
from tests.support.clusters.admin_cluster import AdminCluster, Values

PARTITIONS: Final = 6


class CoordinatorCluster(AdminCluster):
    """Three brokers that each lead and coordinate a third of `__consumer_offsets`, unless `is_fresh`."""

    def __init__(self, *, is_fresh: bool = False) -> None:
        super().__init__()
        logs = [] if is_fresh else self.create(OFFSETS, PARTITIONS)
        self.owners = {index: log.leader for index, log in enumerate(logs)}
        """The broker that has loaded each partition. Metadata does not show this."""
        self.loading: set[int] = set()
        """The brokers that know that they are loading, and say so."""
        self.may_describe: Callable[[str], bool] = lambda name: True
        """The ACLs of groups and topics."""
        self.denials = 0
        """The number of lines in the authorizer's log, apart from those of ListGroups."""
        self.received: list[tuple[int, int]] = []
        """The broker and the API key of each request."""

    def unload(self, group: str) -> int:
        """Leave a group's partition with a leader but without a coordinator, and return that leader."""
        return self.owners.pop(partition_of(group, PARTITIONS))

    def load(self, group: str, broker: int) -> None:
        self.owners[partition_of(group, PARTITIONS)] = broker

    def count(self, api: ApiKey) -> int:
        return sum(each == api for _, each in self.received)

    async def respond(self, broker: int, api: int, request: Any, timeout_s: float) -> Values:
        self.received.append((broker, api))
        return await super().respond(broker, api, request, timeout_s)

    def _list_groups(self, broker: int, request: Any) -> Values:
        if broker in self.loading:
            return {"error_code": ErrorCode.COORDINATOR_LOAD_IN_PROGRESS}
        listed = (name for name in self.groups if self._owner(name) == broker and self.may_describe(name))
        return {"groups": [self._group(broker, name) for name in listed]}

    def _owner(self, name: str) -> int | None:
        return self.owners.get(partition_of(name, PARTITIONS))

    def _describe(self, name: str) -> Values:
        if not self.may_describe(name):
            return {"name": name, "error_code": ErrorCode.TOPIC_AUTHORIZATION_FAILED}
        return super()._describe(name)

    def _group(self, broker: int, name: str) -> Values:
        if not self.may_describe(name):
            self.denials += 1
            return {"group_id": name, "error_code": ErrorCode.GROUP_AUTHORIZATION_FAILED}
        if self._owner(name) == broker and broker not in self.loading:
            return super()._group(self.coordinator, name)
        code = ErrorCode.COORDINATOR_LOAD_IN_PROGRESS if broker in self.loading else ErrorCode.NOT_COORDINATOR
        return {"group_id": name, "error_code": code}
