"""The types that describe which permissions a feature requires and what is shown without them."""

from typing import Final

from ktui.adapters.acls.model import ResourceKind
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.frozen import frozen


@frozen
class RequiredPermission:
    """A required ACL operation on one Kafka resource type."""

    operation: AclOperation
    kind: ResourceKind

    @property
    def text(self) -> str:
        """Return the permission as text, such as `Describe on Topic`."""
        return f"{self.operation.value} on {self.kind.value}"


@frozen
class DataAccess:
    """A piece of data or a feature that ktui offers, with the permissions that it requires.

    `what` describes the data, `shell` lists the CLI commands that show it, and `without` describes the behavior
    when a permission is missing.
    """

    what: str
    needs: tuple[RequiredPermission, ...]
    name: str = ""
    """The identifier that screens list in `Screen.needs`."""
    shell: tuple[str, ...] = ()
    without: str = ""
    instead: RequiredPermission | None = None
    """A single permission that is sufficient in place of all the others."""

    @property
    def permissions_text(self) -> str:
        """Return the required permissions as text, such as `Delete on Group and Read on Topic`."""
        required = " and ".join(grant.text for grant in self.needs)
        return required if self.instead is None else f"{required}, or {self.instead.text}"


_TOPIC = ResourceKind.TOPIC
_GROUP = ResourceKind.GROUP
_CLUSTER = ResourceKind.CLUSTER
DESCRIBE_TOPIC: Final = RequiredPermission(AclOperation.DESCRIBE, _TOPIC)
DESCRIBE_GROUP: Final = RequiredPermission(AclOperation.DESCRIBE, _GROUP)
DESCRIBE_CLUSTER: Final = RequiredPermission(AclOperation.DESCRIBE, _CLUSTER)
CONFIGS_OF_TOPIC: Final = RequiredPermission(AclOperation.DESCRIBE_CONFIGS, _TOPIC)
CONFIGS_OF_CLUSTER: Final = RequiredPermission(AclOperation.DESCRIBE_CONFIGS, _CLUSTER)
CONFIGS_OF_GROUP: Final = RequiredPermission(AclOperation.DESCRIBE_CONFIGS, _GROUP)
READ_TOPIC: Final = RequiredPermission(AclOperation.READ, _TOPIC)
SCREEN_NAMES_PERMISSION: Final = "the screen names the missing permission"
FOLLOW_LOG: Final = RequiredPermission(AclOperation.CLUSTER_ACTION, _CLUSTER)
