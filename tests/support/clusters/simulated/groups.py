"""Group coordinators: lists, describes and deletes groups."""

from typing import Final

from ktui.adapters.acls.model import ResourceKind
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.groups.history.offsets_topic import OFFSETS, partition_of
from tests.support.clusters.simulated.acls import Acls
from tests.support.clusters.simulated.calls import Call, Values, serves

OFFSETS_PARTITIONS: Final = 6
_FIRST_WITH_NOT_FOUND: Final = 6
"""The first version of DescribeGroups that has an error for an unknown group. Earlier ones call it Dead."""


class Groups(Acls):
    def __init__(self) -> None:
        super().__init__()
        self.groups: dict[str, dict[TopicPartition, int]] = {}
        """The committed offsets of each group, or the start offsets of a share group."""
        self.members: dict[str, list[Values]] = {}
        self.group_types: dict[str, str] = {}
        """The type of each group that is not classic."""
        self.never_joined: set[str] = set()
        """The groups that have never had members, and so have no protocol type."""
        self.coordinator = 3
        """The coordinator of all groups. The last live broker takes over while it is not listed."""
        self.owners: dict[int, int] | None = None
        """After `spread_groups`, the broker that has loaded each partition. Metadata does not show this."""
        self.loading: set[int] = set()
        """The brokers that know that they are loading groups, and say so."""
        self.denials = 0
        """The number of lines about groups in the authorizer's log, apart from those of ListGroups."""

    def join(self, group: str) -> None:
        """Give a group a member without an assignment."""
        self.members.setdefault(group, []).append({"member_id": "m", "client_id": "app", "client_host": "/h"})

    def spread_groups(self) -> None:
        """Create `__consumer_offsets`, and let the leaders of its partitions coordinate the groups."""
        self.owners = {
            index: log.leader for index, log in enumerate(self.create(OFFSETS, OFFSETS_PARTITIONS))
        }

    def unload(self, group: str) -> int:
        """Leave a group's partition with a leader but without a coordinator, and return that leader."""
        return self.owners.pop(partition_of(group, OFFSETS_PARTITIONS))

    def load(self, group: str, broker: int) -> None:
        self.owners[partition_of(group, OFFSETS_PARTITIONS)] = broker

    def _coordinator_of(self, group: str) -> int | None:
        if self.owners is not None:
            return self.owners.get(partition_of(group, OFFSETS_PARTITIONS))
        return self.coordinator if self.coordinator in self.brokers else max(self.brokers)

    def _group_error(self, broker: int, group: str) -> int:
        if not self.may_describe(group):
            self.denials += 1
            return ErrorCode.GROUP_AUTHORIZATION_FAILED
        if broker in self.loading:
            return ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
        return 0 if self._coordinator_of(group) == broker else ErrorCode.NOT_COORDINATOR

    def _group(self, name: str) -> Values:
        members = self.members.get(name, [])
        return {
            "group_id": name,
            "group_type": self.group_types.get(name, "classic"),
            "group_state": "Stable" if members else "Empty",
            "protocol_type": "" if name in self.never_joined else "consumer",
            "protocol_data": "range" if members else "",
            "members": members,
            "authorized_operations": self._authorized(ResourceKind.GROUP, name),
        }

    @serves(ApiKey.FIND_COORDINATOR, "", "coordinators")
    def _find_coordinator(self, call: Call) -> Values:
        def find(key: str) -> Values:
            if (node := self._coordinator_of(key)) is None:
                return {"key": key, "error_code": ErrorCode.COORDINATOR_NOT_AVAILABLE}
            return {"key": key, "node_id": node, "host": "127.0.0.1", "port": node}

        if hasattr(call.request, "coordinator_keys"):
            return {"coordinators": [find(key) for key in call.request.coordinator_keys]}
        return find(call.request.key)

    @serves(ApiKey.LIST_GROUPS)
    def _list_groups(self, call: Call) -> Values:
        if call.broker in self.loading:
            return {"error_code": ErrorCode.COORDINATOR_LOAD_IN_PROGRESS}
        own = (name for name in self.groups if self._coordinator_of(name) == call.broker)
        return {"groups": [self._group(name) for name in own if self.may_describe(name)]}

    def _describe_group(self, call: Call, name: str, kind: str) -> Values:
        if code := self._group_error(call.broker, name):
            return {"group_id": name, "error_code": code}
        if name in self.groups and self.group_types.get(name, "classic") == kind:
            return self._group(name)
        is_silent = kind == "classic" and call.request.__version__ < _FIRST_WITH_NOT_FOUND
        return {
            "group_id": name,
            "group_state": "Dead",
            "error_code": 0 if is_silent else ErrorCode.GROUP_ID_NOT_FOUND,
        }

    @serves(ApiKey.DESCRIBE_GROUPS, "groups")
    def _describe_classic_groups(self, call: Call) -> Values:
        return {"groups": [self._describe_group(call, name, "classic") for name in call.request.groups]}

    @serves(ApiKey.CONSUMER_GROUP_DESCRIBE, "groups")
    def _describe_consumer_groups(self, call: Call) -> Values:
        return {"groups": [self._describe_group(call, name, "consumer") for name in call.request.group_ids]}

    @serves(ApiKey.SHARE_GROUP_DESCRIBE, "groups")
    def _describe_share_groups(self, call: Call) -> Values:
        return {"groups": [self._describe_group(call, name, "share") for name in call.request.group_ids]}

    @serves(ApiKey.STREAMS_GROUP_DESCRIBE, "groups")
    def _describe_streams_groups(self, call: Call) -> Values:
        return {"groups": [self._describe_group(call, name, "streams") for name in call.request.group_ids]}

    @serves(ApiKey.DELETE_GROUPS, "results", is_change=True)
    def _delete_groups(self, call: Call) -> Values:
        def delete(name: str) -> int:
            if code := self._group_error(call.broker, name):
                return code
            if name not in self.groups:
                return ErrorCode.GROUP_ID_NOT_FOUND
            if self.members.get(name):
                return ErrorCode.NON_EMPTY_GROUP
            if call.applies:
                del self.groups[name]
            return 0

        return {
            "results": [{"group_id": name, "error_code": delete(name)} for name in call.request.groups_names]
        }
