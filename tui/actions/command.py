"""The definition of a console command: its keys, title, help text, argument and availability."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable
from dataclasses import KW_ONLY
from enum import StrEnum
from typing import TYPE_CHECKING, Any, Final

from ktui.frozen import frozen

if TYPE_CHECKING:
    from ktui.adapters.cluster.model import ClusterSnapshot
    from ktui.tui.actions.page_stack import Location
    from ktui.tui.actions.selection import Selection, SelectionSource

type DialogOpener = Callable[[Any, Selection], Awaitable[None]]
"""A function that opens a dialog on the application, for a selection."""


class CommandError(Exception):
    """Raised when a console command is invalid or cannot run. The message is shown to the user."""


class HelpGroup(StrEnum):
    """The section of the help screen that lists a command."""

    SCREENS = "Screens"
    MOVING = "Navigation"
    SHOWING = "Display"
    REPLAY = "Replay"
    CHANGING = "Cluster changes"
    PROGRAM = "General"


def _reject_argument(text: str) -> Selection:
    """Raise CommandError because the command takes no argument."""
    raise CommandError(f"This command does not accept the argument {text!r}.")


@frozen
class Argument:
    """The specification of the argument that follows a command on the `:` command line."""

    value: str = ""
    """The placeholder shown in the help, in brackets if the argument is optional."""
    needed: str = ""
    """The description used in the error for a missing argument, with an example where that helps."""
    _: KW_ONLY
    read: Callable[[str], str | int] = str
    """The parser for the argument. It raises ValueError for invalid text."""
    about: Callable[[str], Selection] = _reject_argument
    """The function that converts the argument to the selection that a change applies to."""
    names: Callable[[ClusterSnapshot, str], Iterable[str]] | None = None
    """The function that returns the completions for a prefix."""

    @property
    def is_required(self) -> bool:
        """Return whether the command needs this argument to do anything useful."""
        return bool(self.value) and not self.value.startswith("[")


NO_ARGUMENT: Final = Argument()
FILTER: Final = Argument("[filter]")
TIME_ARGUMENT: Final = Argument("TIME", "a time: 14:02:11, -5m, +30s, 50%, start, end or a date")


@frozen
class CommandLocation:
    """The screen that offers a command, used to guide users who request it on another screen."""

    screen: str
    first_step: str = ""
    """The step to take on that screen before the command works, such as "Select a topic"."""


@frozen
class Command:
    """A console command that runs from a key, the `:` command line or the palette.

    `keys` is a comma-separated list of Textual key names. `shown` is the display form of the first key.
    """

    name: str
    keys: str
    title: str
    help: str
    group: HelpGroup
    _: KW_ONLY
    shown: str = ""
    aliases: tuple[str, ...] = ()
    """The words that run the command on the command line, starting with its name."""
    keywords: str = ""
    """The synonyms that find the command in the palette and on the command line, separated by a comma and a space."""
    where: CommandLocation | None = None
    skips_plan: bool = False
    """Whether the command changes the cluster immediately, without a plan. No synonym ever selects such a command."""
    lifts_safeguard: bool = False
    """Whether the command turns off a protection without confirmation. Only its full name selects such a command."""
    needs_selection: bool = False
    """Whether typing this change command, like pressing its key, works only where the view offers it."""
    argument: Argument = NO_ARGUMENT
    operation: str = ""
    """The name of the cluster operation in `adapters.changes.registry`, if the command makes a change."""
    opens: Callable[[], DialogOpener] | None = None
    """Returns the function that opens the dialog, from a lazy import. Without it, a form is built from the
    operation's fields.
    """
    specializes: str = ""
    """The generic command whose key runs this command when a resource of this type is selected."""
    makes_new: bool = False
    """Whether the command creates a resource. It then ignores marks, and a generated form asks for every field."""
    destination: Callable[[SelectionSource], Location | None] | None = None
    """The function that returns the location to navigate to from the current view, or None if there is no target."""
    starts_over: bool = False
    """Whether navigating clears the back stack, as opening a numbered screen does."""
    is_remedy: bool = False
    """Whether the command is suggested when a resource of its type has a problem."""
    is_local: bool = False
    """Whether only some views offer the command."""
    needs_topic: bool = False
    """Whether the command is offered only when a topic is selected or displayed."""
    is_for_one: bool = False
    """Whether the command changes only one topic at a time."""
    accepts_marks: bool = False
    """Whether the command can apply to several resources in `Selection.marked`. Otherwise it refuses them."""
    accepts_marked_configs: bool = False
    """Whether the command applies to `Selection.marked_configs`. Every other change refuses them."""
    in_replay: bool | None = None
    """True if the command works only in a replay, False if it never does, and None if it works in both modes."""
    comes_first: bool = False
    """Whether the key binding takes priority over the focused widget."""
    needs_leaders: bool = False
    """Whether the command is withheld while ktui cannot authenticate, and so does not know the current leaders."""
    uses_files: bool = False
    """Whether the command reads or writes files that the user names, which the web view must not allow."""
    in_demo: bool = False
    """Whether the demo has a sample for the command, although other replays have none."""
    opens_in_demo: Callable[[], DialogOpener] | None = None
    """The function that replaces `opens` in the demo, and shows the change up to its last step."""

    @property
    def changes_cluster(self) -> bool:
        return bool(self.operation)

    @property
    def opens_dialog(self) -> bool:
        """Return whether the command opens a dialog for the selection, as every change does."""
        return bool(self.operation or self.opens)

    @property
    def needs_cluster(self) -> bool:
        """Return whether the command needs a live cluster and is therefore unavailable in a replay."""
        return self.in_replay is False or self.changes_cluster

    @property
    def key_text(self) -> str:
        """Return the display form of the command's default key."""
        return self.shown or self.keys.split(",")[0]

    @property
    def display_name(self) -> str:
        """Return the name used in messages: `:word`, or the quoted title if the command has no word."""
        return f":{self.name}" if self.aliases else f'"{self.title}"'
