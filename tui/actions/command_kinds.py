"""What a command is: its key, title, help, and where it is offered."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import KW_ONLY
from enum import StrEnum
from typing import TYPE_CHECKING, Final

from ktui.frozen import frozen

if TYPE_CHECKING:
    from ktui.adapters.cluster.model import ClusterSnapshot
    from ktui.tui.actions.page_stack import Place
    from ktui.tui.actions.selected import Selection, Shown


class NotUnderstood(Exception):
    """Says what is wrong with what was typed, in a sentence."""


class HelpGroup(StrEnum):
    """Where a command stands in the help."""

    SCREENS = "Screens"
    MOVING = "Navigation"
    SHOWING = "Display"
    REPLAY = "Replay"
    CHANGING = "Cluster changes"
    PROGRAM = "General"


def _nothing(text: str) -> Selection:
    raise NotUnderstood(f"This command does not accept the argument {text!r}.")


@frozen
class Argument:
    """What may follow a command's word on the command line."""

    value: str = ""
    """As the help writes it; in brackets where it may be left out."""
    needed: str = ""
    """What is missing without it, and an example where that helps."""
    _: KW_ONLY
    read: Callable[[str], str | int] = str
    """ValueError for what it cannot be."""
    about: Callable[[str], Selection] = _nothing
    """What a change is about that it follows."""
    names: Callable[[ClusterSnapshot, str], Iterable[str]] | None = None
    """Those that complete what is typed."""

    @property
    def is_asked_for(self) -> bool:
        """Whether a command does nothing useful without it."""
        return bool(self.value) and not self.value.startswith("[")


NOTHING: Final = Argument()
FILTER: Final = Argument("[filter]")
MOMENT: Final = Argument("TIME", "a time: 14:02:11, -5m, +30s, 50%, start, end or a date")


@frozen
class Where:
    """The screen that offers a command, for users who ask for it on another screen."""

    screen: str
    first_step: str = ""
    """What to do there before the command works, such as "Select a topic"."""


@frozen
class Command:
    """`keys` as Textual names them, comma between; `shown` is how the first is written for people."""

    name: str
    keys: str
    title: str
    help: str
    group: HelpGroup
    _: KW_ONLY
    shown: str = ""
    words: tuple[str, ...] = ()
    """What it is called on the command line. The first is shown and completed, and `[keys]` accepts it too."""
    keywords: str = ""
    """Synonyms that find it in the palette and on the command line, separated by a comma and a space."""
    where: Where | None = None
    skips_plan: bool = False
    """Whether it changes the cluster at once, without a plan. No synonym ever selects such a command."""
    lifts_safeguard: bool = False
    """Whether it turns off a protection without asking. Only its full name selects such a command."""
    needs_selection: bool = False
    """Whether the word of a change, like its key, works only where the view offers it."""
    argument: Argument = NOTHING
    operation: str = ""
    """What it does to the cluster, by its name in `adapters.changes.registry`."""
    opens: str = ""
    """Module and function below `ktui.tui` that ask for the change; without it a form is made from its fields."""
    stands_for: str = ""
    """The general command whose key does this where a thing of this kind is."""
    makes_new: bool = False
    """Whether it asks for all of it, whatever is under the cursor."""
    leads: Callable[[Shown], Place | None] | None = None
    """To which place it leads from what is here; None: there is none."""
    starts_over: bool = False
    """Whether there is no way back from where it leads, as from a numbered screen."""
    helps: bool = False
    """Whether it is offered where such a thing is in trouble."""
    is_local: bool = False
    """Whether only some views offer it."""
    needs_topic: bool = False
    """Whether it is offered only where there is a topic under the cursor or shown."""
    is_for_one: bool = False
    """Whether it changes one topic at a time."""
    in_replay: bool | None = None
    """True: only in a replay; False: never in one; None: in both."""
    comes_first: bool = False
    """Whether the key is taken before the focused widget sees it."""

    @property
    def changes_cluster(self) -> bool:
        return bool(self.operation)

    @property
    def needs_cluster(self) -> bool:
        """Whether a replay refuses it."""
        return self.in_replay is False or self.changes_cluster

    @property
    def key_text(self) -> str:
        return self.shown or self.keys.split(",")[0]

    @property
    def spoken(self) -> str:
        """As a sentence calls it."""
        return f":{self.words[0]}" if self.words else f'"{self.title}"'
