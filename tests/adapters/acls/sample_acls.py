"""Builds ACLs for tests."""

from ktui.adapters.acls.model import AclEntry, AclPatternType, Permission, ResourceKind

ALICE = "User:alice"
BOB = "User:bob"
ALL_USERS = "User:*"


def make_acl(operation: str, **changes: str) -> AclEntry:
    values = {
        "principal": ALICE, "kind": ResourceKind.TOPIC, "name": "orders", "pattern": AclPatternType.LITERAL,
        "operation": operation, "permission": Permission.ALLOW, **changes,
    }  # fmt: skip
    return AclEntry(**values)
