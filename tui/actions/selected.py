"""What a change is about when a key asks for it: what is marked, else what is under the cursor."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import field
from typing import TYPE_CHECKING, Any, ClassVar, Protocol, TypeVar

from ktui.frozen import frozen

if TYPE_CHECKING:
    from ktui.adapters.live.picture import ClusterPicture
    from ktui.tui.actions.page_stack import Place


class Thing:
    """One thing that keys can be about, such as the group under the cursor."""

    __slots__ = ()
    kind: ClassVar[str]
    """The name of its kind."""

    @property
    def values(self) -> Mapping[str, Any]:
        """What it says of a change, by the names of the change's fields."""
        raise NotImplementedError

    @property
    def text(self) -> str:
        """What a form about it calls it."""
        return ", ".join(str(value) for value in self.values.values())

    @property
    def offered(self) -> Mapping[str, str]:
        """Texts that stand in the form of a change at first, by the names of its fields."""
        return {}


AnyThing = TypeVar("AnyThing", bound=Thing)


@frozen
class Selection:
    """Topics or their partitions, another thing, or both; empty where the view shows nothing that can be changed."""

    topics: tuple[str, ...] = ()
    partitions: Mapping[str, tuple[int, ...]] = field(default_factory=dict)
    setting: str | None = None
    """The key of the setting under the cursor."""
    thing: Thing | None = None
    """A broker, a group, or whatever else has a kind of its own."""
    listed: str = ""
    """The kind of things that are listed here, also where there is none yet."""
    is_marked: bool = False

    @property
    def topic(self) -> str | None:
        return self.topics[0] if self.topics else None

    def one(self, kind: type[AnyThing]) -> AnyThing | None:
        """The thing, if it is of this kind."""
        return self.thing if isinstance(self.thing, kind) else None

    @property
    def values(self) -> Mapping[str, Any]:
        """What is known of a change about it, by the names of the change's fields."""
        own = {} if self.thing is None else self.thing.values
        return {"topic": self.topic, "topics": self.topics, "partitions": self.partitions, **own}


class Shown(Protocol):
    """What a view tells of what is on it."""

    @property
    def picture(self) -> ClusterPicture: ...
    def chosen(self) -> Selection: ...
    def topic_here(self) -> str | None: ...
    def leads(self, command: str) -> Place | None: ...


def by_topic(keys: Iterable[tuple[str, int]]) -> dict[str, tuple[int, ...]]:
    """Partition indexes by topic, in order."""
    found: dict[str, list[int]] = {}
    for topic, index in sorted(keys):
        found.setdefault(topic, []).append(index)
    return {topic: tuple(indexes) for topic, indexes in found.items()}
