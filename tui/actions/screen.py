"""What a screen is: its view, its key, what it is for, and what it must be allowed to see."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, NamedTuple

from ktui.adapters.problems.model import Kind as ProblemKind
from ktui.tui.actions.command_kinds import FILTER, NOTHING, Argument, Command, HelpGroup
from ktui.tui.actions.page_stack import Place

if TYPE_CHECKING:
    from ktui.adapters.live.picture import ClusterPicture
    from ktui.tui.actions.selected import Shown


def _always(picture: ClusterPicture) -> bool:
    del picture
    return True


class Screen(NamedTuple):
    name: str
    """Also a word that opens it on the command line."""
    view: str
    """Module and class below `ktui.tui.views`: the first frame loads one, the others follow behind it."""
    key: str
    help: str
    """Without it no command opens the screen: one comes there from another."""
    needs: tuple[str, ...]
    """What is seen on it, by the names in `permissions.SEEING`."""
    tab: tuple[str, str] = ("", "")
    """What its tab says, and what it says in a narrow terminal; screens with a number have one."""
    title: str = ""
    short: str = ""
    """What the way to it calls it, where that is not its name."""
    words: tuple[str, ...] = ()
    argument: Argument = NOTHING
    in_replay: bool | None = None
    choice: str = ""
    """Another view, which is shown as long as nobody said of what."""
    under: str = ""
    """The numbered screen to whose tab it belongs."""
    problems: tuple[ProblemKind, ...] = ()
    """Which problems its tab counts."""
    is_useful: Callable[[ClusterPicture], bool] = _always
    """Whether this cluster has what it shows; without it there is no tab."""
    is_recorded: Callable[[ClusterPicture], bool] = _always
    """Whether this picture of a replay has what it shows."""
    leads: Callable[[Shown], Place | None] | None = None
    """What its key and its word show from here, where that depends on what is under the cursor."""
    named: Callable[[str], Place] | None = None
    """What its word shows with a text behind it, where that text is more than a name."""
    pins: Callable[[Place], Iterable[str]] | None = None
    """The topics that keep their history as long as one can go back to it."""
    begins_anew: bool = False
    """Whether its view gets the command `begin` when it is asked for again, to drop what was typed there."""
    word: str = ""
    """The command word that is shown, if it differs from the name."""
    keywords: str = ""

    @property
    def label(self) -> str:
        """The name that users see."""
        return self.tab[0] or self.title or self.name

    def place_of(self, text: str) -> Place:
        """What its word shows with this text behind it."""
        return Place(self.name, self.argument.read(text)) if self.named is None else self.named(text)

    @property
    def is_whole(self) -> bool:
        """Whether it needs no name of a topic, a group or a broker."""
        return self.argument.value in (NOTHING.value, FILTER.value)

    @property
    def command(self) -> Command:
        return Command(
            self.name,
            self.key,
            self.title or self.name,
            self.help,
            HelpGroup.SCREENS,
            words=tuple(filter(None, (self.word, self.name, *self.words))),
            keywords=self.keywords,
            argument=self.argument,
            leads=self.leads,
            starts_over=self.key.isdigit(),
            in_replay=self.in_replay,
        )
