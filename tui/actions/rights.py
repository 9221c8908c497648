"""A right that is needed to see or do something, and what is shown without it."""

from __future__ import annotations

from typing import Final

from ktui import old_names_of
from ktui.adapters.acls.model import ResourceKind
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.frozen import frozen


@frozen
class NeededRight:
    """An operation on one kind of resource."""

    operation: AclOperation
    kind: ResourceKind

    @property
    def text(self) -> str:
        """`Describe on Topic`"""
        return f"{self.operation.value} on {self.kind.value}"


@frozen
class Seen:
    """Something that is seen or done, with every right that it needs."""

    what: str
    needs: tuple[NeededRight, ...]
    name: str = ""
    """By which screens say that they show it."""
    shell: tuple[str, ...] = ()
    without: str = ""
    instead: NeededRight | None = None
    """One right that is enough in place of all the others."""

    @property
    def rights(self) -> str:
        """`Delete on Group and Read on Topic`"""
        own = " and ".join(grant.text for grant in self.needs)
        return own if self.instead is None else f"{own}, or {self.instead.text}"


_TOPIC, _GROUP, _CLUSTER = ResourceKind.TOPIC, ResourceKind.GROUP, ResourceKind.CLUSTER
DESCRIBE_TOPIC: Final = NeededRight(AclOperation.DESCRIBE, _TOPIC)
DESCRIBE_GROUP: Final = NeededRight(AclOperation.DESCRIBE, _GROUP)
DESCRIBE_CLUSTER: Final = NeededRight(AclOperation.DESCRIBE, _CLUSTER)
CONFIGS_OF_TOPIC: Final = NeededRight(AclOperation.DESCRIBE_CONFIGS, _TOPIC)
CONFIGS_OF_CLUSTER: Final = NeededRight(AclOperation.DESCRIBE_CONFIGS, _CLUSTER)
READ_TOPIC: Final = NeededRight(AclOperation.READ, _TOPIC)
THE_SCREEN_SAYS_IT: Final = "the screen names the missing permission"
FOLLOW_LOG: Final = NeededRight(AclOperation.CLUSTER_ACTION, _CLUSTER)


__getattr__ = old_names_of(__name__)
