"""The registry of resource types.

Each type is declared in its own module. No other code in this package or in the application refers to a type by
name.
"""

from importlib import import_module
from typing import Final

from ktui.tui.actions.command import Command
from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.resource_type import ResourceType
from ktui.tui.actions.selection import Resource
lazy from ktui.adapters.live.state_publisher import ClusterState

FILES: Final[tuple[str, ...]] = import_module("ktui.tui.resources").FILES
KINDS: Final[tuple[ResourceType, ...]] = tuple(
    import_module(f"ktui.tui.resources.{name}").RESOURCE_TYPE for name in FILES
)
_BY_NAME: Final = {kind.name: kind for kind in KINDS}
NOT_IN_DEMO: Final = "The demo is a recording. To try this, connect to a cluster: ktui -b HOST:PORT"
SAMPLE_COMMANDS: Final = frozenset(
    command.name
    for kind in KINDS
    for command in (*(screen.command for screen in kind.screens), *kind.commands)
    if command.in_demo or command.opens_in_demo or (kind.has_demo_samples and not command.changes_cluster)
)
"""The commands that work in the demo, but in no other replay."""


def resource_type_of(resource: Resource | None) -> ResourceType | None:
    """Return the type of a resource, or None if there is no resource."""
    return None if resource is None else _BY_NAME[resource.kind]


def resolve_command(command: Command, resource: Resource | None, listed: str = "") -> Command:
    """Return the version of a generic command for the selected resource, or the command itself if there is none.

    For example, `delete` resolves to `delete-group` on a group. `listed` names the resource type to use when a
    list is empty.
    """
    kind = resource_type_of(resource) or _BY_NAME.get(listed)
    return command if kind is None else kind.specialized_command(command.name) or command


def resource_at(place: Location | None, state: ClusterState) -> Resource | None:
    """Return the resource that a location shows, or None if the location is not a resource's detail screen."""
    for kind in KINDS:
        if (
            place is not None
            and kind.find_resource is not None
            and place.screen == kind.page
            and place.subject is not None
        ):
            return kind.find_resource(str(place.subject), state)
    return None


def troubleshooting_commands(resource: Resource | None) -> frozenset[str]:
    """Return the names of the commands to suggest when this resource has a problem."""
    kind = resource_type_of(resource)
    return (
        frozenset()
        if kind is None
        else frozenset(command.name for command in kind.commands if command.is_remedy)
    )
