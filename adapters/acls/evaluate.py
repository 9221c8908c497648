"""Evaluates whether ACLs allow a principal to perform an operation, and which ACLs decide that.

This follows Kafka's own authorizers (`StandardAuthorizerData`, `AclAuthorizer`). A super user may do
everything. A Deny overrides any Allow. An operation that no ACL allows is denied, unless no ACL covers the
resource at all, in which case `allow.everyone.if.no.acl.found` decides. Read, Write, Delete and Alter imply
Describe, and AlterConfigs implies DescribeConfigs. The super users and that default are authorizer settings,
which clients cannot read. A few operations can also be granted on another resource (`indirect_grants.py`).
"""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from enum import StrEnum
from typing import Final

from ktui.adapters.acls.hosts import host_matches, parse_cidr
from ktui.adapters.acls.indirect_grants import UNKNOWN_GRANTS, IndirectGrants
from ktui.adapters.acls.model import (
    ALL_OPERATIONS,
    ANY_HOST,
    CLUSTER_NAME,
    AclEntry,
    AclPatternType,
    Permission,
    ResourceKind,
)
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.frozen import frozen

IMPLIED_BY: Final = {
    AclOperation.DESCRIBE: (AclOperation.READ, AclOperation.WRITE, AclOperation.DELETE, AclOperation.ALTER),
    AclOperation.DESCRIBE_CONFIGS: (AclOperation.ALTER_CONFIGS,),
}
OPERATIONS: Final = {
    ResourceKind.TOPIC: (
        AclOperation.DESCRIBE,
        AclOperation.READ,
        AclOperation.WRITE,
        AclOperation.CREATE,
        AclOperation.DELETE,
        AclOperation.ALTER,
        AclOperation.DESCRIBE_CONFIGS,
        AclOperation.ALTER_CONFIGS,
    ),
    ResourceKind.GROUP: (
        AclOperation.DESCRIBE,
        AclOperation.READ,
        AclOperation.DELETE,
        AclOperation.DESCRIBE_CONFIGS,
        AclOperation.ALTER_CONFIGS,
    ),
    ResourceKind.CLUSTER: (
        AclOperation.DESCRIBE,
        AclOperation.CREATE,
        AclOperation.ALTER,
        AclOperation.DESCRIBE_CONFIGS,
        AclOperation.ALTER_CONFIGS,
        AclOperation.CLUSTER_ACTION,
        AclOperation.IDEMPOTENT_WRITE,
    ),
    ResourceKind.TRANSACTIONAL_ID: (AclOperation.DESCRIBE, AclOperation.WRITE, AclOperation.TWO_PHASE_COMMIT),
    ResourceKind.DELEGATION_TOKEN: (AclOperation.DESCRIBE,),
    ResourceKind.USER: (AclOperation.CREATE_TOKENS, AclOperation.DESCRIBE_TOKENS),
}
"""The operations that each resource type supports (`AclEntry.supportedOperations`)."""
_INDIRECT_RULES: Final = {
    AclOperation.CREATE: "Create on Cluster creates any topic, whatever the topic's ACLs say.",
    AclOperation.DELETE: (
        "On KRaft, Delete on Cluster deletes any topic, whatever the topic's ACLs say. It does not allow "
        "DeleteRecords."
    ),
    AclOperation.IDEMPOTENT_WRITE: "Since Kafka 2.8, Write on any topic also allows idempotent writes.",
}
_UNCONFIRMED_HOST: Final = (
    "The client host must be given as an IP address, and a CIDR range applies only if all brokers run Kafka 4.4 "
    "or later. ktui could not confirm this."
)


class AccessDecision(StrEnum):
    """The outcome of evaluating ACLs for one operation."""

    ALLOWED = "allowed"
    DENIED = "denied"
    """An ACL explicitly denies the operation."""
    NOT_ALLOWED = "not allowed"
    """The resource has ACLs, but none of them allows the operation."""
    NO_RULE = "no rule"
    """No ACL covers the resource, so `allow.everyone.if.no.acl.found` decides."""
    UNKNOWN = "unknown"
    """It is unknown whether the brokers apply the deciding ACL, such as one for a range, to this client."""


@frozen
class AccessVerdict:
    """An access decision and the ACLs behind it. It applies to any principal that is not a super user."""

    answer: AccessDecision
    decided_by: tuple[AclEntry, ...] = ()
    """The ACLs that deny, or else those that allow. If the outcome is unknown, the ACLs that may decide it."""
    elsewhere: tuple[AclEntry, ...] = ()
    """The ACLs that would change the outcome for clients on certain hosts, if no host was given."""
    note: str = ""
    """How another resource affects the outcome."""

    @property
    def explanation(self) -> str:
        """Return a message that explains the decision and names the ACLs behind it."""
        deciding = "; ".join(entry.text for entry in self.decided_by)
        match self.answer:
            case AccessDecision.ALLOWED:
                message = f"Allowed by: {deciding}."
            case AccessDecision.DENIED:
                message = f"Denied by: {deciding}."
            case AccessDecision.NOT_ALLOWED:
                message = "Not allowed: the resource has ACLs, and none of them allows this operation."
            case AccessDecision.NO_RULE:
                message = (
                    "No ACL covers this resource, so allow.everyone.if.no.acl.found decides (default: false)."
                )
            case AccessDecision.UNKNOWN:
                message = f"Depends on: {deciding}."
                if any(entry.host != ANY_HOST for entry in self.decided_by):
                    message += f" {_UNCONFIRMED_HOST}"
        message = f"{message} {self.note}".rstrip()
        hosts = "; ".join(entry.text for entry in self.elsewhere)
        return f"{message} The result differs for some hosts: {hosts}." if hosts else message


def evaluate_access(
    entries: Iterable[AclEntry],
    principal: str,
    operation: AclOperation,
    kind: ResourceKind,
    name: str = CLUSTER_NAME,
    *,
    host: str | None = None,
    has_cidr: bool | None = None,
    grants: IndirectGrants = UNKNOWN_GRANTS,
) -> AccessVerdict:
    """Evaluate whether the ACLs allow a principal such as `User:alice` to perform an operation on a resource.

    Without `host`, the client may connect from anywhere. `has_cidr` says whether the brokers match CIDR ranges,
    and is None if that is unknown.
    """
    acls = tuple(entries)

    def evaluate(
        among: Iterable[AclEntry], needed: AclOperation, on: ResourceKind, named: str
    ) -> AccessVerdict:
        return _evaluate_resource(among, principal, needed, on, named, host, has_cidr)

    verdict = evaluate(acls, operation, kind, name)
    if kind == ResourceKind.TOPIC and operation in (AclOperation.CREATE, AclOperation.DELETE):
        applies = operation == AclOperation.CREATE or grants.topic_deletion
        on_cluster = evaluate(acls, operation, ResourceKind.CLUSTER, CLUSTER_NAME)
        if (
            applies
            and verdict.answer is AccessDecision.DENIED
            and on_cluster.answer is AccessDecision.NO_RULE
        ):
            note = "Cluster has no ACLs, so allow.everyone.if.no.acl.found=true would override this Deny."
            return replace(verdict, note=note)
        return _either(verdict, on_cluster, operation, applies)
    if kind == ResourceKind.CLUSTER and operation == AclOperation.IDEMPOTENT_WRITE:
        own = [entry for entry in acls if entry.kind == ResourceKind.TOPIC and entry.concerns(principal)]
        denying = [entry for entry in own if _denies(entry, AclOperation.WRITE)]
        for entry in (entry for entry in own if _allows(entry, AclOperation.WRITE)):
            # No topic has a space in its name, so only a Deny for the whole prefix covers this one.
            topic = f"{entry.name} " if entry.pattern == AclPatternType.PREFIXED else entry.name
            on_topic = evaluate((entry, *denying), AclOperation.WRITE, ResourceKind.TOPIC, topic)
            verdict = _either(verdict, on_topic, operation, grants.idempotent_write)
    return verdict


def _either(
    direct: AccessVerdict, other: AccessVerdict, operation: AclOperation, applies: bool | None
) -> AccessVerdict:
    """Combine two permissions of which Kafka needs only one. `applies` says whether the cluster honours `other`."""
    if applies is False:
        return direct
    note = _INDIRECT_RULES[operation]
    if direct.answer is AccessDecision.ALLOWED:
        is_wider = direct.elsewhere and other.answer is AccessDecision.ALLOWED and not other.elsewhere
        return replace(other, note=note) if applies and is_wider else direct
    if other.answer in (AccessDecision.ALLOWED, AccessDecision.UNKNOWN):
        if applies:
            return replace(other, note=note)
        note += " ktui could not determine whether that applies to this cluster."
        return replace(other, answer=AccessDecision.UNKNOWN, note=note)
    if other.elsewhere:
        return replace(direct, elsewhere=direct.elsewhere + other.elsewhere, note=note)
    return direct


def _evaluate_resource(
    entries: Iterable[AclEntry],
    principal: str,
    operation: AclOperation,
    kind: ResourceKind,
    name: str,
    host: str | None,
    has_cidr: bool | None,
) -> AccessVerdict:
    """Evaluate the ACLs of a single resource, as one call to Kafka's authorizer does."""
    covering = [entry for entry in entries if entry.covers(kind, name)]
    if not covering:
        return AccessVerdict(AccessDecision.NO_RULE)
    applicable = [entry for entry in covering if entry.concerns(principal)]
    if has_cidr is False:
        applicable = [entry for entry in applicable if parse_cidr(entry.host) is None]
    denying = [entry for entry in applicable if _denies(entry, operation)]
    allowing = [entry for entry in applicable if _allows(entry, operation)]
    denied, maybe_denied = _match_host(denying, host, has_cidr)
    if denied:
        return AccessVerdict(AccessDecision.DENIED, denied)
    granted, maybe_granted = _match_host(allowing, host, has_cidr)
    if granted and not maybe_denied:
        return AccessVerdict(AccessDecision.ALLOWED, granted, tuple(denying) if host is None else ())
    if granted or maybe_granted:
        return AccessVerdict(
            AccessDecision.UNKNOWN, maybe_denied if granted else maybe_denied + maybe_granted
        )
    return AccessVerdict(AccessDecision.NOT_ALLOWED, (), tuple(allowing) if host is None else ())


def evaluate_all_operations(
    entries: Sequence[AclEntry],
    principal: str,
    kind: ResourceKind,
    name: str,
    *,
    host: str | None = None,
    has_cidr: bool | None = None,
    grants: IndirectGrants = UNKNOWN_GRANTS,
) -> dict[AclOperation, AccessVerdict]:
    """Evaluate a principal's access to a resource for every operation that its type supports."""
    return {
        operation: evaluate_access(
            entries, principal, operation, kind, name, host=host, has_cidr=has_cidr, grants=grants
        )
        for operation in OPERATIONS[kind]
    }


def _match_host(
    entries: Sequence[AclEntry], host: str | None, has_cidr: bool | None
) -> tuple[tuple[AclEntry, ...], tuple[AclEntry, ...]]:
    """Return the ACLs that apply to the host, and those for which that is unknown."""
    if host is None:
        return tuple(entry for entry in entries if entry.host == ANY_HOST), ()
    matches = [(entry, host_matches(entry.host, host, has_cidr=has_cidr)) for entry in entries]
    return (
        tuple(entry for entry, match in matches if match),
        tuple(entry for entry, match in matches if match is None),
    )


def _denies(entry: AclEntry, operation: AclOperation) -> bool:
    """Return whether the ACL denies this operation."""
    return entry.permission == Permission.DENY and entry.operation in (ALL_OPERATIONS, operation)


def _allows(entry: AclEntry, operation: AclOperation) -> bool:
    """Return whether the ACL allows this operation, directly or by implication."""
    sufficient = (ALL_OPERATIONS, operation, *IMPLIED_BY.get(operation, ()))
    return entry.permission == Permission.ALLOW and entry.operation in sufficient
