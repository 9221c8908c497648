"""The types that all changes share: their subject, required permissions and confirmation."""

from collections.abc import Iterable
from enum import StrEnum
from typing import Final

from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.frozen import frozen

CLUSTER_RESOURCE: Final = "kafka-cluster"
"""The fixed name of the Cluster resource in ACLs."""


class Change:
    """The base class of change requests. Each subclass is a frozen value that one `Operation` handles."""

    __slots__ = ()


class SubjectKind(StrEnum):
    """The type of resource that a change applies to."""

    TOPIC = "topic"
    GROUP = "group"
    BROKER = "broker"
    CLUSTER = "cluster"
    PRINCIPAL = "principal"
    QUOTA = "quota"
    USER = "user"
    CONNECTOR = "connector"
    SCHEMA = "schema"
    TRANSACTIONAL_ID = "transactional ID"
    LOGGER = "logger"
    CONTROLLER = "controller"

    @property
    def resource_type(self) -> str:
        """Return the name as ACLs spell it, such as `Topic` or `TransactionalId`."""
        return self.value.title().replace(" ", "")


@frozen
class ChangeSubject:
    """The resources that a change applies to, as a type and a list of names. The cluster has no name."""

    kind: SubjectKind
    names: tuple[str, ...] = ()

    @staticmethod
    def topics(*names: str) -> ChangeSubject:
        """Create a subject for the named topics."""
        return ChangeSubject(SubjectKind.TOPIC, names)

    @property
    def text(self) -> str:
        """Return a short description, such as `orders`, `broker 3`, `12 topics` or `the cluster`."""
        if not self.names:
            return f"the {self.kind.value}"
        if len(self.names) > 1:
            return f"{len(self.names)} {self.kind.value}s"
        is_node = self.kind in (SubjectKind.BROKER, SubjectKind.CONTROLLER)
        return f"{self.kind.value} {self.names[0]}" if is_node else self.names[0]


@frozen
class ResourcePermission:
    """The permission to perform one ACL operation on one named resource."""

    operation: AclOperation
    kind: SubjectKind
    name: str = CLUSTER_RESOURCE

    @property
    def text(self) -> str:
        """Return a description such as `Delete on topic orders`."""
        if self.kind is SubjectKind.CLUSTER:
            return f"{self.operation} on Cluster"
        return f"{self.operation} on {self.kind.value} {self.name}"


@frozen
class PermissionRequirement:
    """A requirement that is met by any one of several permissions."""

    any_of: tuple[ResourcePermission, ...]

    @staticmethod
    def topic(operation: AclOperation, name: str) -> PermissionRequirement:
        """Create a requirement for an operation on the named topic."""
        return PermissionRequirement((ResourcePermission(operation, SubjectKind.TOPIC, name),))

    @staticmethod
    def cluster(operation: AclOperation) -> PermissionRequirement:
        """Create a requirement for an operation on the cluster."""
        return PermissionRequirement((ResourcePermission(operation, SubjectKind.CLUSTER),))

    @property
    def text(self) -> str:
        """Return the alternative permissions, joined by "or"."""
        return " or ".join(right.text for right in self.any_of)


@frozen
class PermissionTemplate:
    """An ACL operation that a change requires on each affected resource of one type."""

    operation: AclOperation
    kind: SubjectKind
    or_on_cluster: bool = False
    """Whether the same operation on the cluster is sufficient instead."""

    @property
    def text(self) -> str:
        """Return a description such as `Create on Topic, or Create on Cluster`."""
        own = f"{self.operation} on {self.kind.resource_type}"
        return f"{own}, or {self.operation} on Cluster" if self.or_on_cluster else own

    def requirements_for(self, names: Iterable[str]) -> tuple[PermissionRequirement, ...]:
        """Return the requirement for each named resource, or a single requirement if the resource is the cluster."""
        if self.kind is SubjectKind.CLUSTER:
            return (PermissionRequirement.cluster(self.operation),)
        on_cluster = (ResourcePermission(self.operation, SubjectKind.CLUSTER),) if self.or_on_cluster else ()
        return tuple(
            PermissionRequirement((ResourcePermission(self.operation, self.kind, name), *on_cluster))
            for name in names
        )


class DocumentedChange:
    """The documentation of one use of an operation: the task (`delete a group`), its commands and its permissions."""

    __slots__ = ("commands", "permissions", "what")

    def __init__(self, what: str, commands: str, *permissions: PermissionTemplate) -> None:
        self.what = what
        self.commands = tuple(commands.split(", "))
        self.permissions = permissions

    @property
    def permissions_text(self) -> str:
        """Return all required permissions, such as `Create on Topic (or on Cluster) and Write on Topic`."""
        return " and ".join(
            f"{each.operation} on {each.kind.resource_type}{' (or on Cluster)' if each.or_on_cluster else ''}"
            for each in self.permissions
        )


class ConfirmKind(StrEnum):
    """The kind of confirmation that the user must give before a change is made."""

    NONE = "none"
    YES = "yes"
    """The user answers yes. On the command line, running the command counts as yes."""
    NAME = "name"
    """The user types the full name."""
    PHRASE = "phrase"
    """The user types a phrase that names the action and the number of resources."""


@frozen
class Confirmation:
    """The confirmation that a change requires. `expected` is the exact text to type, or empty if there is none."""

    kind: ConfirmKind
    expected: str = ""
    is_prompted: bool = False
    """Whether a command on a terminal waits for the yes. In a script, running the command is still enough."""

    @staticmethod
    def name(expected: str) -> Confirmation:
        """Create a confirmation that requires typing a resource's name."""
        return Confirmation(ConfirmKind.NAME, expected)

    @staticmethod
    def phrase(expected: str) -> Confirmation:
        """Create a confirmation that requires typing a phrase."""
        return Confirmation(ConfirmKind.PHRASE, expected)

    @property
    def is_typed(self) -> bool:
        """Return whether a script must pass the expected text to `--confirm`."""
        return self.kind in (ConfirmKind.NAME, ConfirmKind.PHRASE)

    @property
    def has_surrounding_spaces(self) -> bool:
        """Return whether the expected text starts or ends with whitespace, which is invisible but must be typed."""
        return self.expected != self.expected.strip()

    def rejection_reason(self, typed: str | None) -> str | None:
        """Return a clause that says why the typed text does not confirm the change, or None if it does."""
        if self.kind is ConfirmKind.NONE or typed == self.expected:
            return None
        noun = {ConfirmKind.NAME: "name", ConfirmKind.PHRASE: "phrase"}.get(self.kind, "answer")
        if typed is None:
            return (
                "the change was not confirmed"
                if noun == "answer"
                else f"the confirmation {noun} was not entered"
            )
        expected = f" {self.expected!r}" if self.kind is ConfirmKind.PHRASE else ""
        return f"the {noun} you typed, {typed!r}, does not match{expected}"


NO_CONFIRMATION: Final = Confirmation(ConfirmKind.NONE)
YES: Final = Confirmation(ConfirmKind.YES, "yes")
PROMPTED_YES: Final = Confirmation(ConfirmKind.YES, "yes", is_prompted=True)
