"""What a row stands for. Keys, filters, the key bar and the help all read this one value."""

from collections.abc import Callable, Hashable, Iterable, Sequence
from enum import StrEnum
from typing import Final, NamedTuple


class Kind(StrEnum):
    """The type of an object. Where `tui/resources/` has a resource type for it, the value is its name."""

    CLUSTER = "cluster"
    TOPIC = "topic"
    PARTITION = "partition"
    BROKER = "broker"
    GROUP = "group"
    MEMBER = "member"
    CONNECTOR = "connector"
    SCHEMA = "schema"
    ACL = "rule"
    USER = "user"
    LOGGER = "logger"
    MIRRORED = "mirrored"
    """A topic or group that may be in another cluster, so that no change here may apply to it."""


class Ref(NamedTuple):
    """A reference to an object. For partitions, `name` is their topic. For a broker, it is the ID."""

    kind: Kind
    name: str
    indexes: Sequence[int] = ()
    """The index of a partition, or the affected partitions of a related topic."""

    @property
    def full_name(self) -> str:
        return f"{self.name}-{self.indexes[0]}" if len(self.indexes) == 1 else self.name


CLUSTER: Final = Ref(Kind.CLUSTER, "")


class Subject(NamedTuple):
    """A row's object, what it belongs to, and what it affects."""

    object: Ref | None = None
    """None for a row that only describes its parent, such as a config."""
    parents: tuple[Ref, ...] = ()
    """The objects that take the keys which the row's own object has no use for, nearest first."""
    related: Callable[[], Iterable[Subject]] | None = None
    """The function that yields what a problem, an event or a connector affects. It may be slow."""
    states: tuple[str, ...] | None = None
    """The states that `is:` matches. None stands for the object's current states."""
    text: tuple[str, ...] | None = None
    """The texts that a plain filter searches. None stands for the row's cells, without its measurements."""

    @property
    def chain(self) -> tuple[Ref, ...]:
        """Return the object followed by its parents."""
        return self.parents if self.object is None else (self.object, *self.parents)

    def nearest(self, kind: Kind) -> Ref | None:
        return next((ref for ref in self.chain if ref.kind is kind), None)

    def within(self, kind: Kind, name: str | int | None) -> Subject:
        """Return this subject with one more parent, unless `name` is None."""
        return self if name is None else self._replace(parents=(*self.parents, Ref(kind, str(name))))

    def searched_by(self, *text: str) -> Subject:
        return self._replace(text=text)


NO_SUBJECT: Final = Subject()


def subject_of(kind: Kind, name: Hashable) -> Subject:
    """Return the subject for the object with this name or ID, which is empty if `name` is None."""
    return NO_SUBJECT if name is None else Subject(Ref(kind, str(name)))


def partition_subject(key: Hashable) -> Subject:
    """Return the subject for a `(topic, index)` key. Without an index, it is the topic."""
    match key:
        case (str(topic), int(index)):
            return Subject(Ref(Kind.PARTITION, topic, (index,)), (Ref(Kind.TOPIC, topic),))
        case (str(topic), None):
            return subject_of(Kind.TOPIC, topic)
    return NO_SUBJECT
