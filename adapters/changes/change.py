"""What every change has: whom it is about, which rights it needs, and what must be typed before it is made."""

from __future__ import annotations

from collections.abc import Iterable
from enum import StrEnum
from typing import Final

from ktui import old_names_of
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.frozen import frozen

CLUSTER_RESOURCE: Final = "kafka-cluster"
"""The one name of the resource Cluster in access rules."""


class Change:
    """A change that can be asked for. Each kind is a frozen value and has one `Operation`."""

    __slots__ = ()


class SubjectKind(StrEnum):
    """What a change is about."""

    TOPIC = "topic"
    GROUP = "group"
    BROKER = "broker"
    CLUSTER = "cluster"
    PRINCIPAL = "principal"
    QUOTA = "quota"
    USER = "user"
    CONNECTOR = "connector"
    SCHEMA = "schema"


@frozen
class Subject:
    """Names of one kind: topics, groups, ids of brokers, principals; the cluster has none."""

    kind: SubjectKind
    names: tuple[str, ...] = ()

    @staticmethod
    def topics(*names: str) -> Subject:
        return Subject(SubjectKind.TOPIC, names)

    @property
    def text(self) -> str:
        """`orders`, `broker 3`, `12 topics`, `the cluster`."""
        if not self.names:
            return f"the {self.kind.value}"
        if len(self.names) > 1:
            return f"{len(self.names)} {self.kind.value}s"
        return f"broker {self.names[0]}" if self.kind is SubjectKind.BROKER else self.names[0]


@frozen
class Right:
    """An operation of Kafka's access rules on one resource."""

    operation: AclOperation
    kind: SubjectKind
    name: str = CLUSTER_RESOURCE

    @property
    def text(self) -> str:
        """`Delete on topic orders`"""
        if self.kind is SubjectKind.CLUSTER:
            return f"{self.operation} on Cluster"
        return f"{self.operation} on {self.kind.value} {self.name}"


@frozen
class Need:
    """Rights of which one is enough."""

    any_of: tuple[Right, ...]

    @staticmethod
    def topic(operation: AclOperation, name: str) -> Need:
        return Need((Right(operation, SubjectKind.TOPIC, name),))

    @staticmethod
    def cluster(operation: AclOperation) -> Need:
        return Need((Right(operation, SubjectKind.CLUSTER),))

    @property
    def text(self) -> str:
        return " or ".join(right.text for right in self.any_of)


@frozen
class Grant:
    """A right on every resource of a kind that a change is about."""

    operation: AclOperation
    kind: SubjectKind
    or_on_cluster: bool = False
    """Whether the same right on the cluster does for all of them."""

    @property
    def text(self) -> str:
        """`Create on Topic, or Create on Cluster`"""
        own = f"{self.operation} on {self.kind.value.title()}"
        return f"{own}, or {self.operation} on Cluster" if self.or_on_cluster else own

    def on(self, names: Iterable[str]) -> tuple[Need, ...]:
        """What it means for resources with these names."""
        if self.kind is SubjectKind.CLUSTER:
            return (Need.cluster(self.operation),)
        on_cluster = (Right(self.operation, SubjectKind.CLUSTER),) if self.or_on_cluster else ()
        return tuple(Need((Right(self.operation, self.kind, name), *on_cluster)) for name in names)


class DocumentedChange:
    """What a kind of change is good for: `delete a group`, the commands that do it, and the rights."""

    __slots__ = ("commands", "rights", "what")

    def __init__(self, what: str, commands: str, *rights: Grant) -> None:
        self.what = what
        self.commands = tuple(commands.split(", "))
        self.rights = rights


class ConfirmKind(StrEnum):
    """What a person must do before a change is made."""

    NONE = "none"
    YES = "yes"
    """Say yes. On a command line the command itself says it."""
    NAME = "name"
    """Type the whole name."""
    PHRASE = "phrase"
    """Type what is done to how many."""


@frozen
class Confirmation:
    """`expected` is what must be typed, exactly; empty where nothing must."""

    kind: ConfirmKind
    expected: str = ""

    @staticmethod
    def name(expected: str) -> Confirmation:
        return Confirmation(ConfirmKind.NAME, expected)

    @staticmethod
    def phrase(expected: str) -> Confirmation:
        return Confirmation(ConfirmKind.PHRASE, expected)

    @property
    def has_blanks_at_ends(self) -> bool:
        """Blanks that must be typed and that nobody sees."""
        return self.expected != self.expected.strip()

    def fault(self, typed: str | None) -> str | None:
        """Why this is not a confirmation, as the end of a sentence; None when it is one."""
        if self.kind is ConfirmKind.NONE or typed == self.expected:
            return None
        what = {ConfirmKind.NAME: "name", ConfirmKind.PHRASE: "phrase"}.get(self.kind, "answer")
        if typed is None:
            return (
                "the change was not confirmed"
                if what == "answer"
                else f"the confirmation {what} was not entered"
            )
        return f"the {what} you typed, {typed!r}, does not match"


NO_CONFIRMATION: Final = Confirmation(ConfirmKind.NONE)
YES: Final = Confirmation(ConfirmKind.YES, "yes")


__getattr__ = old_names_of(__name__)
