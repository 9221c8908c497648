"""A kind of thing, as its own room tells it: its screens, what is done with one, and the rights for that."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from ktui.frozen import frozen
from ktui.tui.actions.command_kinds import Command
from ktui.tui.actions.screen import Screen
from ktui.tui.actions.selected import Thing

if TYPE_CHECKING:
    from ktui.adapters.cluster.model import ClusterSnapshot
    from ktui.adapters.live.picture import ClusterPicture
    from ktui.tui.actions.rights import Seen


def _nothing_seen() -> tuple[Seen, ...]:
    return ()


@frozen
class Kind:
    """What must be known of it everywhere; the rest is loaded when it is used."""

    name: str
    """As a sentence calls one of them: `group`."""
    screens: tuple[Screen, ...] = ()
    commands: tuple[Command, ...] = ()
    seen: Callable[[], tuple[Seen, ...]] = _nothing_seen
    """What is looked at, with the rights that it needs."""
    page: str = ""
    """The screen that is about one of them."""
    at: Callable[[str, ClusterPicture], Thing | None] | None = None
    """The one that this page shows, by the subject of its place."""
    for_name: Callable[[ClusterSnapshot, str, str], str | None] | None = None
    """The command that is meant by a word after `:` that is no command, and by what follows it."""

    def stand_in(self, command: str) -> Command | None:
        """The command that the key of a general one means here: `delete` deletes a group."""
        return next((own for own in self.commands if own.stands_for == command), None)
