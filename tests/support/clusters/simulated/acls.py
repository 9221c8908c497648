"""ACLs, and the operations that brokers report as authorized."""

from collections.abc import Iterable
from typing import Any, Final

from ktui.adapters.acls.evaluate import OPERATIONS, AccessDecision, evaluate_access
from ktui.adapters.acls.model import AclEntry, ResourceKind
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.authorized_operations import OPERATIONS_OMITTED
from ktui.adapters.client.protocol.error_codes import ErrorCode
from tests.support.clusters.simulated.calls import Call, Values, serves
from tests.support.clusters.simulated.state import State

CALLER: Final = "User:admin"
"""The principal, which connects from 10.0.0.1."""
_ANY: Final = 1
_KINDS: Final = dict(enumerate(ResourceKind, 2))
_PATTERNS: Final = {3: "literal", 4: "prefixed"}
_PERMISSIONS: Final = {2: "Deny", 3: "Allow"}
_OPERATIONS: Final = {2: "All", **dict(enumerate(AclOperation, 3))}


class Acls(State):
    def __init__(self) -> None:
        super().__init__()
        self.acls: list[AclEntry] | None = None
        """None means that there is no authorizer."""
        self.enforces_acls = False
        """Whether the ACLs decide what the principal may describe, and which operations are reported."""
        self.allow_everyone: bool | None = None
        self.super_users: set[str] = set()
        self.granted: dict[tuple[ResourceKind, str], frozenset[AclOperation]] = {}
        """The operations that brokers report while ACLs are not enforced. Missing entries are not reported."""
        self.rejected_acls: tuple[AclEntry, ...] = ()
        """The ACLs that can be neither created nor deleted."""

    def _allows(self, operation: AclOperation, kind: ResourceKind, name: str) -> bool:
        if not self.enforces_acls or CALLER in self.super_users:
            return True
        acls = [acl for acl in self.acls if acl.kind == kind]  # Kafka reports no indirect grants.
        decision = evaluate_access(acls, CALLER, operation, kind, name, host="10.0.0.1").answer
        is_open = decision is AccessDecision.NO_RULE and bool(self.allow_everyone)
        return is_open or decision is AccessDecision.ALLOWED

    def _is_hidden(self, topic: str) -> bool:
        is_allowed = self.may_describe(topic) and self._allows(
            AclOperation.DESCRIBE, ResourceKind.TOPIC, topic
        )
        return topic in self.hidden or not is_allowed

    def _authorized(self, kind: ResourceKind, name: str) -> int:
        assert all(isinstance(granted_on, ResourceKind) for granted_on, _ in self.granted)
        if self.enforces_acls:
            return _bits(one for one in OPERATIONS[kind] if self._allows(one, kind, name))
        return _bits(self.granted[kind, name]) if (kind, name) in self.granted else OPERATIONS_OMITTED

    @serves(ApiKey.DESCRIBE_ACLS)
    def _describe_acls(self, call: Call) -> Values:
        if self.acls is None:
            return {"error_code": ErrorCode.SECURITY_DISABLED}
        resources = (_encoded(acl) for acl in self.acls if _matches(acl, call.request))
        return {"resources": [{**one, "acls": [one]} for one in resources]}

    @serves(ApiKey.CREATE_ACLS, "results", is_change=True)
    def _create_acls(self, call: Call) -> Values:
        def create(acl: AclEntry) -> Values:
            if self.acls is None or acl in self.rejected_acls:
                return {"error_code": ErrorCode.SECURITY_DISABLED}
            if call.applies and acl not in self.acls:
                self.acls.append(acl)
            return {}

        return {"results": [create(_decoded(one)) for one in call.request.creations]}

    @serves(ApiKey.DELETE_ACLS, "filter_results", is_change=True)
    def _delete_acls(self, call: Call) -> Values:
        def delete(wanted: Any) -> Values:
            matching = [acl for acl in self.acls or () if _matches(acl, wanted)]
            if self.acls is None or set(matching) & set(self.rejected_acls):
                return {"error_code": ErrorCode.SECURITY_DISABLED}
            if call.applies:
                self.acls = [acl for acl in self.acls if acl not in matching]
            return {"matching_acls": [_encoded(acl) for acl in matching]}

        return {"filter_results": [delete(one) for one in call.request.filters]}


def _bits(operations: Iterable[AclOperation]) -> int:
    return sum(1 << _code(_OPERATIONS, one) for one in operations)


def _code(names: dict[int, Any], name: str) -> int:
    return next(code for code, known in names.items() if known == name)


def _encoded(acl: AclEntry) -> Values:
    return {
        "resource_type": _code(_KINDS, acl.kind),
        "resource_name": acl.name,
        "pattern_type": _code(_PATTERNS, acl.pattern),
        "principal": acl.principal,
        "host": acl.host,
        "operation": _code(_OPERATIONS, acl.operation),
        "permission_type": _code(_PERMISSIONS, acl.permission),
    }


def _decoded(one: Any) -> AclEntry:
    return AclEntry(
        one.principal,
        _KINDS[one.resource_type],
        one.resource_name,
        _PATTERNS[one.resource_pattern_type],
        _OPERATIONS[one.operation],
        _PERMISSIONS[one.permission_type],
        one.host,
    )


def _matches(acl: AclEntry, wanted: Any) -> bool:
    filters = (
        wanted.resource_type_filter,
        wanted.resource_name_filter,
        wanted.pattern_type_filter,
        wanted.principal_filter,
        wanted.host_filter,
        wanted.operation,
        wanted.permission_type,
    )
    return all(one in (None, _ANY, value) for one, value in zip(filters, _encoded(acl).values(), strict=True))
