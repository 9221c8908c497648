"""Defines ACLs, SCRAM users and quotas as immutable values."""

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import Final

from ktui.frozen import frozen

ALL_OPERATIONS: Final = "All"
"""The ACL operation that matches every operation."""
ANY_PRINCIPAL: Final = "User:*"
ANY_HOST: Final = "*"
ANY_NAME: Final = "*"
CLUSTER_NAME: Final = "kafka-cluster"


class ResourceKind(StrEnum):
    """The type of resource that an ACL applies to."""

    TOPIC = "Topic"
    GROUP = "Group"
    CLUSTER = "Cluster"
    TRANSACTIONAL_ID = "TransactionalId"
    DELEGATION_TOKEN = "DelegationToken"
    USER = "User"


class AclPatternType(StrEnum):
    """The way in which an ACL's resource name is matched."""

    LITERAL = "literal"
    """The name must match exactly, except that `*` matches every name."""
    PREFIXED = "prefixed"
    """The name must start with the ACL's resource name."""


class Permission(StrEnum):
    """The permission type of an ACL: Allow or Deny."""

    ALLOW = "Allow"
    DENY = "Deny"


def quote_if_padded(name: str) -> str:
    """Return the name, in quotes if it is empty or has leading or trailing whitespace."""
    return name if name == name.strip() and name else f'"{name}"'


@dataclass(frozen=True, slots=True, order=True)
class AclEntry:
    """A single ACL binding. An unrecognized protocol code is kept as text, such as `kind 9`."""

    principal: str
    """The principal's type and name, such as `User:alice`."""
    kind: str
    name: str
    pattern: str
    operation: str
    """The operation: `All`, or a value of `AclOperation`."""
    permission: str
    host: str = ANY_HOST

    @property
    def text(self) -> str:
        """Return the ACL as one line, such as `Allow User:alice Read on Topic orders* from 10.0.0.1`."""
        name = "" if self.kind == ResourceKind.CLUSTER else f" {self.name_text}"
        host = "" if self.host == ANY_HOST else f" from {self.host}"
        return (
            f"{self.permission} {quote_if_padded(self.principal)} {self.operation} on {self.kind}{name}{host}"
        )

    @property
    def name_text(self) -> str:
        """Return the resource name for display: `orders`, `ord*` for a prefix, or `"ord*"` for a literal name
        with a star.
        """
        if self.pattern == AclPatternType.PREFIXED:
            return f"{quote_if_padded(self.name)}*"
        has_star = "*" in self.name and self.name != ANY_NAME
        return f'"{self.name}"' if has_star else quote_if_padded(self.name)

    def covers(self, kind: str, name: str) -> bool:
        """Return whether the ACL's resource pattern matches this resource."""
        if self.kind != kind:
            return False
        if self.pattern == AclPatternType.PREFIXED:
            return name.startswith(self.name)
        return self.pattern == AclPatternType.LITERAL and self.name in (name, ANY_NAME)

    def concerns(self, principal: str) -> bool:
        """Return whether the ACL applies to this principal, directly or through `User:*`."""
        return self.principal in (principal, ANY_PRINCIPAL)


@frozen
class ScramUser:
    """A user with SCRAM credentials. Brokers report only their mechanisms and iteration counts."""

    name: str
    mechanisms: Mapping[str, int]
    """The iteration count for each mechanism."""


@frozen
class Quota:
    """The quota values of one entity, such as a user with a client ID."""

    entity: Mapping[str, str | None]
    """The entity's name for each type (`user`, `client-id`, `ip`). None means the default for that type."""
    limits: Mapping[str, float]
    """The quota values by Kafka's config key, such as `producer_byte_rate`."""
