"""Serves requests for groups and ACLs from memory."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from ktui.adapters.acls.model import AclEntry
from ktui.adapters.acls.requests.acls import _KINDS, _OPERATIONS, _PATTERNS, _PERMISSIONS
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import AdapterError
from tests.adapters.changes.fake_admin import FakeAdmin
from tests.adapters.changes.in_memory_cluster import InMemoryCluster, with_orders

Offsets = dict[tuple[str, int], int]
READ = AclEntry("User:alice", "Topic", "orders", "literal", "Read", "Allow")


def with_groups(admin: FakeAdmin) -> InMemoryGroups:
    """Add the empty group `billing`, with offsets 3 and 4 on the two partitions of `orders`."""
    with_orders(admin)
    InMemoryCluster(admin)
    return InMemoryGroups(admin)


@dataclass
class InMemoryGroups:
    """Serves the link of a `FakeAdmin`."""

    admin: FakeAdmin
    offsets: dict[str, Offsets] = field(
        default_factory=lambda: {"billing": {("orders", 0): 3, ("orders", 1): 4}}
    )
    members: dict[str, list[Mapping[str, Any]]] = field(default_factory=dict)
    types: dict[str, str] = field(default_factory=dict)
    share_lags: dict[tuple[str, int], int] = field(default_factory=dict)
    """The lag of share groups by partition. The default is unknown, as before Kafka 4.2."""
    rules: list[AclEntry] = field(default_factory=lambda: [READ])
    errors: dict[ApiKey, list[int]] = field(default_factory=dict)
    """The error codes with which successive requests fail without any effect."""
    breaks: dict[ApiKey, AdapterError] = field(default_factory=dict)
    """Raised after the request has taken effect."""
    takes_effect: bool = True
    hidden: set[str] = field(default_factory=set)
    """Topics that this principal may not describe."""
    fetch_errors: dict[str, int] = field(default_factory=dict)
    """The error code that OffsetFetch returns for a group."""
    refused: tuple[AclEntry, ...] = ()
    """ACLs that can be neither created nor deleted."""

    def __post_init__(self) -> None:
        handlers: Mapping[ApiKey, Callable[[Any], Mapping[str, Any]]] = {
            ApiKey.LIST_GROUPS: self._list,
            ApiKey.FIND_COORDINATOR: self._find,
            ApiKey.DESCRIBE_GROUPS: self._describe,
            ApiKey.OFFSET_FETCH: self._fetch,
            ApiKey.OFFSET_COMMIT: self._commit,
            ApiKey.DELETE_GROUPS: self._delete,
            ApiKey.OFFSET_DELETE: self._delete_offsets,
            ApiKey.DESCRIBE_ACLS: self._describe_acls,
            ApiKey.CREATE_ACLS: self._create_acls,
            ApiKey.DELETE_ACLS: self._delete_acls,
            ApiKey.SHARE_GROUP_DESCRIBE: self._describe_share,
            ApiKey.DESCRIBE_SHARE_GROUP_OFFSETS: self._share_offsets,
            ApiKey.ALTER_SHARE_GROUP_OFFSETS: self._alter_share_offsets,
        }
        for api, handler in handlers.items():
            self.admin.link.set_handler(api, handler)

    def _code(self, api: ApiKey) -> int:
        codes = self.errors.get(api, [])
        code = codes.pop(0) if codes else 0
        if not code and self.admin.on_change is not None:
            self.admin.on_change()
        return code

    def _respond_or_raise(self, api: ApiKey, body: Mapping[str, Any]) -> Mapping[str, Any]:
        if api in self.breaks:
            raise self.breaks[api]
        return body

    def _find(self, request: Any) -> Mapping[str, Any]:
        codes = self.errors.get(ApiKey.FIND_COORDINATOR, [])
        coordinator = {"node_id": 1, "host": "one", "port": 9092, "error_code": codes.pop(0) if codes else 0}
        if not hasattr(request, "coordinator_keys"):
            return coordinator
        return {
            "coordinators": [
                {"key": key, "error_message": None, **coordinator} for key in request.coordinator_keys
            ]
        }

    def _list(self, request: Any) -> Mapping[str, Any]:
        del request
        return {
            "groups": [
                {
                    "group_id": name,
                    "protocol_type": "consumer",
                    "group_state": "Stable" if self.members.get(name) else "Empty",
                    "group_type": self.types.get(name, "classic"),
                }
                for name in self.offsets
            ]
        }

    def _describe(self, request: Any) -> Mapping[str, Any]:
        return {
            "groups": [
                {
                    "group_id": str(name),
                    "group_state": self._state(str(name)),
                    "protocol_type": "consumer",
                    "protocol_data": "range" if self.members.get(str(name)) else "",
                    "members": self.members.get(str(name), []),
                }
                for name in request.groups
            ]
        }

    def _state(self, name: str) -> str:
        if self.members.get(name):
            return "Stable"
        return "Empty" if name in self.offsets else "Dead"

    def _describe_share(self, request: Any) -> Mapping[str, Any]:
        return {"groups": [{"group_id": str(name), "group_state": "Empty"} for name in request.group_ids]}

    def _share_offsets(self, request: Any) -> Mapping[str, Any]:
        def topics(group: str) -> list[Mapping[str, Any]]:
            return [
                {
                    "topic_name": key[0],
                    "partitions": [
                        {
                            "partition_index": key[1],
                            "start_offset": offset,
                            "lag": self.share_lags.get(key, -1),
                        }
                    ],
                }
                for key, offset in self.offsets[group].items()
            ]

        names = [str(group.group_id) for group in request.groups]
        return {"groups": [{"group_id": name, "topics": topics(name)} for name in names]}

    def _alter_share_offsets(self, request: Any) -> Mapping[str, Any]:
        code = self._code(ApiKey.ALTER_SHARE_GROUP_OFFSETS)
        responses = []
        for topic in request.topics:
            for part in topic.partitions if not code and self.takes_effect else ():
                key = str(topic.topic_name), part.partition_index
                self.offsets.setdefault(str(request.group_id), {})[key] = part.start_offset
                self.share_lags.pop(key, None)
            parts = [{"partition_index": part.partition_index} for part in topic.partitions]
            responses.append({"topic_name": topic.topic_name, "partitions": parts})
        return self._respond_or_raise(
            ApiKey.ALTER_SHARE_GROUP_OFFSETS, {"error_code": code, "responses": responses}
        )

    def _fetch(self, request: Any) -> Mapping[str, Any]:
        if not hasattr(request, "groups"):
            return self._offsets(request)
        return {"groups": [self._offsets(group) for group in request.groups]}

    def _offsets(self, group: Any) -> Mapping[str, Any]:
        """Return the group's offsets. Hidden topics are omitted, or have an error if they were requested by name."""
        if code := self.fetch_errors.get(str(group.group_id)):
            return {"group_id": str(group.group_id), "error_code": code}
        known = self.offsets.get(str(group.group_id), {}).items()
        topics = [
            {"name": topic, "partitions": [{"partition_index": index, "committed_offset": offset}]}
            for (topic, index), offset in known
            if topic not in self.hidden
        ]
        part = {
            "partition_index": 0,
            "committed_offset": -1,
            "error_code": ErrorCode.TOPIC_AUTHORIZATION_FAILED,
        }
        named = {str(topic.name) for topic in group.topics or ()}
        refused = [{"name": topic, "partitions": [part]} for topic in sorted(named & self.hidden)]
        return {"group_id": str(group.group_id), "topics": topics + refused}

    def _commit(self, request: Any) -> Mapping[str, Any]:
        code = self._code(ApiKey.OFFSET_COMMIT)
        topics = []
        for topic in request.topics:
            parts = []
            for part in topic.partitions:
                if not code and self.takes_effect:
                    self.offsets.setdefault(str(request.group_id), {})[
                        str(topic.name), part.partition_index
                    ] = part.committed_offset
                parts.append({"partition_index": part.partition_index, "error_code": code})
            topics.append({"name": topic.name, "partitions": parts})
        return self._respond_or_raise(ApiKey.OFFSET_COMMIT, {"topics": topics})

    def _delete(self, request: Any) -> Mapping[str, Any]:
        code = self._code(ApiKey.DELETE_GROUPS)
        (name,) = request.groups_names
        if not code and self.takes_effect:
            del self.offsets[str(name)]
        return self._respond_or_raise(
            ApiKey.DELETE_GROUPS, {"results": [{"group_id": str(name), "error_code": code}]}
        )

    def _delete_offsets(self, request: Any) -> Mapping[str, Any]:
        code = self._code(ApiKey.OFFSET_DELETE)
        topics = []
        for topic in request.topics:
            indexes = [part.partition_index for part in topic.partitions]
            for index in indexes if not code and self.takes_effect else ():
                del self.offsets[str(request.group_id)][str(topic.name), index]
            parts = [{"partition_index": index, "error_code": code} for index in indexes]
            topics.append({"name": topic.name, "partitions": parts})
        return self._respond_or_raise(ApiKey.OFFSET_DELETE, {"topics": topics})

    def _describe_acls(self, request: Any) -> Mapping[str, Any]:
        del request
        return {"resources": [_resource(rule) for rule in self.rules]}

    def _create_acls(self, request: Any) -> Mapping[str, Any]:
        code = self._code(ApiKey.CREATE_ACLS)
        results = []
        for one in request.creations:
            rule = AclEntry(
                one.principal, _KINDS[one.resource_type], one.resource_name,
                _PATTERNS[one.resource_pattern_type], _OPERATIONS[one.operation],
                _PERMISSIONS[one.permission_type], one.host,
            )  # fmt: skip
            results.append({"error_code": ErrorCode.SECURITY_DISABLED if rule in self.refused else code})
            if not results[-1]["error_code"] and self.takes_effect:
                self.rules.append(rule)
        return self._respond_or_raise(ApiKey.CREATE_ACLS, {"results": results})

    def _delete_acls(self, request: Any) -> Mapping[str, Any]:
        code = self._code(ApiKey.DELETE_ACLS)
        results = []
        for one in request.filters:
            hit = [rule for rule in self.rules if rule.principal == one.principal_filter]
            hit = [rule for rule in hit if _OPERATIONS[one.operation] == rule.operation]
            own = ErrorCode.SECURITY_DISABLED if set(hit) & set(self.refused) else code
            if not own and self.takes_effect:
                self.rules = [rule for rule in self.rules if rule not in hit]
            results.append({"error_code": own, "matching_acls": [{} for _ in hit]})
        return self._respond_or_raise(ApiKey.DELETE_ACLS, {"filter_results": results})


def _resource(rule: AclEntry) -> Mapping[str, Any]:
    def code(words: Mapping[int, str], word: str) -> int:
        return next(code for code, known in words.items() if known == word)

    return {
        "resource_type": code(_KINDS, rule.kind),
        "resource_name": rule.name,
        "pattern_type": code(_PATTERNS, rule.pattern),
        "acls": [
            {
                "principal": rule.principal,
                "host": rule.host,
                "operation": code(_OPERATIONS, rule.operation),
                "permission_type": code(_PERMISSIONS, rule.permission),
            }
        ],
    }
