"""The description of a resource type: its screens, its commands and the permissions that they require."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from ktui.frozen import frozen
from ktui.tui.actions.command import Command
from ktui.tui.actions.screen import Screen
from ktui.tui.actions.selection import Resource

if TYPE_CHECKING:
    from ktui.adapters.cluster.model import ClusterSnapshot
    from ktui.adapters.live.state_publisher import ClusterState
    from ktui.tui.actions.required_permissions import DataAccess


def _no_read_access() -> tuple[DataAccess, ...]:
    return ()


@frozen
class ResourceType:
    """A type of resource, such as topic or group, with its screens and commands.

    This holds only what the whole console needs. Views and dialogs are loaded on first use.
    """

    name: str
    """The singular name used in messages, such as `group`."""
    screens: tuple[Screen, ...] = ()
    commands: tuple[Command, ...] = ()
    read_access: Callable[[], tuple[DataAccess, ...]] = _no_read_access
    """The function that lists the data shown for this type and the permissions required to read it."""
    page: str = ""
    """The name of the detail screen for a single resource."""
    find_resource: Callable[[str, ClusterState], Resource | None] | None = None
    """The function that returns the resource on the detail screen, given the subject of the location."""
    for_name: Callable[[ClusterSnapshot, str, str], str | None] | None = None
    """The function that picks a command for an unknown word after `:`, given the word and the remaining text."""
    has_demo_samples: bool = False
    """Whether the demo can read samples of this type, although recordings hold none."""

    def specialized_command(self, command: str) -> Command | None:
        """Return this type's version of a generic command, or None if it has none.

        For example, `delete` becomes `delete-group` for groups.
        """
        return next((candidate for candidate in self.commands if candidate.specializes == command), None)
