"""The selection that a command applies to: the marked rows, or else the row under the cursor."""

from collections.abc import Iterable, Mapping
from dataclasses import field
from typing import Any, ClassVar, Protocol

from ktui.frozen import frozen
lazy from ktui.adapters.live.state_publisher import ClusterState
lazy from ktui.tui.actions.page_stack import Location


class Resource:
    """The base class for a resource that commands can act on, such as the group under the cursor."""

    __slots__ = ()
    kind: ClassVar[str]
    """The name of the resource type."""

    @property
    def values(self) -> Mapping[str, Any]:
        """Return the values that this resource supplies to a change, keyed by field name."""
        raise NotImplementedError

    @property
    def text(self) -> str:
        """Return the label for this resource in a form's title."""
        return ", ".join(str(value) for value in self.values.values())

    @property
    def offered(self) -> Mapping[str, str]:
        """Return the initial text of a change form's inputs, keyed by field name."""
        return {}


@frozen
class Selection:
    """The topics, partitions or other resource that a command applies to.

    The selection is empty if the view shows nothing that can be changed.
    """

    topics: tuple[str, ...] = ()
    partitions: Mapping[str, tuple[int, ...]] = field(default_factory=dict)
    setting: str | None = None
    """The config key under the cursor."""
    resource: Resource | None = None
    """The selected broker, group or other resource that has its own type."""
    listed: str = ""
    """The resource type that the view lists, set even if the list is empty."""
    is_marked: bool = False
    marked: tuple[Resource, ...] = ()
    """The marked resources of the same type as `resource`, which is the first of them."""
    marked_configs: tuple[str, ...] = ()
    """The keys of the marked configs of one topic or broker."""

    @property
    def topic(self) -> str | None:
        """Return the first selected topic, or None."""
        return self.topics[0] if self.topics else None

    def resource_as[ResourceT: Resource](self, kind: type[ResourceT]) -> ResourceT | None:
        """Return the selected resource if it is an instance of `kind`, or None otherwise."""
        return self.resource if isinstance(self.resource, kind) else None

    def resources_as[ResourceT: Resource](self, kind: type[ResourceT]) -> tuple[ResourceT, ...]:
        """Return the marked resources, or else the selected one, as far as they are instances of `kind`."""
        return tuple(resource for resource in self.marked or (self.resource,) if isinstance(resource, kind))

    @property
    def values(self) -> Mapping[str, Any]:
        """Return the values that the selection supplies to a change, keyed by field name."""
        resource_values = {} if self.resource is None else self.resource.values
        return {"topic": self.topic, "topics": self.topics, "partitions": self.partitions, **resource_values}


class SelectionSource(Protocol):
    """The interface through which commands query a view for its selection and cluster state."""

    @property
    def cluster_state(self) -> ClusterState:
        """Return the cluster state that the view displays."""

    def current_selection(self) -> Selection:
        """Return the current selection."""

    def current_topic(self) -> str | None:
        """Return the selected or displayed topic, or None."""

    def location_for_command(self, command: str) -> Location | None:
        """Return the location that a command opens from this view, or None if the view defines none."""


def group_by_topic(keys: Iterable[tuple[str, int]]) -> dict[str, tuple[int, ...]]:
    """Group (topic, partition) pairs into sorted partition indexes per topic."""
    grouped: dict[str, list[int]] = {}
    for topic, index in sorted(keys):
        grouped.setdefault(topic, []).append(index)
    return {topic: tuple(indexes) for topic, indexes in grouped.items()}
