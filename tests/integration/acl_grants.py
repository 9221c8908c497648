"""Grants and revokes the permissions of a secured sandbox's guest user, through librdkafka."""

from collections.abc import Collection
from typing import Final

from confluent_kafka.admin import (  # type: ignore[attr-defined]
    AclBinding,
    AclBindingFilter,
    AclOperation,
    AclPermissionType,
    AdminClient,
    ResourcePatternType,
    ResourceType,
)

from ktui.adapters.acls.model import ResourceKind
from ktui.adapters.sandbox.listeners import GUEST
from ktui.tui.actions.permissions import RequiredPermission
from tests.support.clients.independent import wait_until

PRINCIPAL: Final = f"User:{GUEST}"
_KINDS: Final = {
    ResourceKind.TOPIC: (ResourceType.TOPIC, "*"),
    ResourceKind.GROUP: (ResourceType.GROUP, "*"),
    ResourceKind.TRANSACTIONAL_ID: (ResourceType.TRANSACTIONAL_ID, "*"),
    ResourceKind.CLUSTER: (ResourceType.BROKER, "kafka-cluster"),
}
_ALL: Final = AclBindingFilter(
    ResourceType.ANY, None, ResourcePatternType.ANY, PRINCIPAL, None, AclOperation.ANY, AclPermissionType.ANY
)
WITHIN_S: Final = 20.0


class GuestPermissions:
    """The guest's permissions on the cluster and on every topic, group and transactional ID."""

    def __init__(self, servers: str) -> None:
        self._admin = AdminClient({"bootstrap.servers": servers, "log_level": 0})

    def set(self, grants: Collection[RequiredPermission]) -> None:
        """Grant exactly these permissions, and wait until the broker enforces them."""
        for done in self._admin.delete_acls([_ALL]).values():
            done.result(WITHIN_S)
        if grants:
            for made in self._admin.create_acls([_binding(grant) for grant in grants]).values():
                made.result(WITHIN_S)
        wanted = {(grant.kind, _name(grant)) for grant in grants}
        wait_until(lambda: self._now() == wanted, WITHIN_S, f"the guest has {wanted}")

    def _now(self) -> set[tuple[ResourceKind, str]]:
        kinds = {kind: which for which, (kind, _) in _KINDS.items()}
        found = self._admin.describe_acls(_ALL).result(WITHIN_S)
        return {(kinds[rule.restype], rule.operation.name) for rule in found}


def _binding(grant: RequiredPermission) -> AclBinding:
    kind, name = _KINDS[grant.kind]
    operation = AclOperation[_name(grant)]
    return AclBinding(
        kind, name, ResourcePatternType.LITERAL, PRINCIPAL, "*", operation, AclPermissionType.ALLOW
    )


def _name(grant: RequiredPermission) -> str:
    """Return the operation's name in librdkafka, such as DESCRIBE_CONFIGS."""
    return "".join(f"_{letter}" if letter.isupper() else letter for letter in grant.operation.value)[
        1:
    ].upper()
