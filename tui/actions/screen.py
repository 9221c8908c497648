"""The definition of a screen: its view, key, help text and required data."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Any, NamedTuple

from ktui.adapters.problems.model import ProblemKind
from ktui.tui.actions.command import FILTER, NO_ARGUMENT, Argument, Command, HelpGroup
from ktui.tui.actions.page_stack import Location

if TYPE_CHECKING:
    from ktui.adapters.live.state_publisher import ClusterState
    from ktui.tui.actions.selection import SelectionSource


def _always_true(state: ClusterState) -> bool:
    """Return True for any cluster state. This is the default for a screen's predicates."""
    del state
    return True


class Screen(NamedTuple):
    """The declaration of a console screen: its view class, key, help text, tab and required data."""

    name: str
    """The identifier of the screen, which also opens it on the command line unless it has a `word`."""
    view: Callable[[], type[Any]]
    """Returns the view class, from a lazy import. The first frame loads one view, and the others load in the
    background.
    """
    key: str
    help: str
    """The help text. If empty, no command opens the screen, and it is reached only from another screen."""
    needs: tuple[str, ...]
    """The data that the screen shows, as names from `permissions.READ_ACCESS`."""
    tab: tuple[str, ...] = ("", "")
    """The tab label, optionally followed by a short form. Only numbered screens have a tab."""
    title: str = ""
    short: str = ""
    """The breadcrumb label, if it differs from the name."""
    words: tuple[str, ...] = ()
    argument: Argument = NO_ARGUMENT
    in_replay: bool | None = None
    choice: Callable[[], type[Any]] | None = None
    """Returns the picker view to show until a subject is chosen."""
    under: str = ""
    """The numbered screen whose tab this screen belongs to."""
    problems: tuple[ProblemKind, ...] = ()
    """The kinds of problem that the tab or the list of screens counts."""
    is_useful: Callable[[ClusterState], bool] = _always_true
    """The predicate for whether the cluster has data for this screen. The tab is hidden if not."""
    is_recorded: Callable[[ClusterState], bool] = _always_true
    """The predicate for whether a replayed cluster state has data for this screen."""
    leads: Callable[[SelectionSource], Location | None] | None = None
    """The function that returns the location to open from the current view, if that depends on the selection."""
    named: Callable[[str], Location] | None = None
    """The parser that turns the command's argument into a location, if the argument is more than a name."""
    pins: Callable[[Location], Iterable[str]] | None = None
    """The function that returns the topics whose rate history is retained while the location is in the back stack."""
    starts_fresh: bool = False
    """Whether reopening the screen sends the `begin` command to its view, which discards earlier input."""
    keywords: str = ""
    resumes: bool = False
    """Whether the screen's key returns to its last subject, because that is still running, instead of to its picker."""
    of_partition: Callable[[Location, int], Location] | None = None
    """The function that narrows a topic's location to one partition, if the command accepts names like `orders-3`."""
    in_demo: bool = False
    """Whether the demo has a sample for the screen, although other replays have none."""
    shows_one_topic: bool = False
    """Whether the subject is a topic, whose deletion closes the screen."""
    lists_topics: bool = False
    """Whether the console may return to the screen after it has deleted a topic."""

    @property
    def label(self) -> str:
        """Return the name that users see."""
        return self.tab[0] or self.title or self.name

    def location_for(self, text: str) -> Location:
        """Return the location that the screen's command opens for this argument."""
        return Location(self.name, self.argument.read(text)) if self.named is None else self.named(text)

    @property
    def takes_no_subject(self) -> bool:
        """Return whether the screen takes no topic, group or broker as its argument."""
        return self.argument.value in (NO_ARGUMENT.value, FILTER.value)

    @property
    def command(self) -> Command:
        """Return the command that opens this screen."""
        return Command(
            self.name,
            self.key,
            self.title or self.name,
            self.help,
            HelpGroup.SCREENS,
            aliases=(self.name, *self.words),
            keywords=self.keywords,
            argument=self.argument,
            destination=self.leads,
            starts_over=self.key.isdigit(),
            in_replay=self.in_replay,
            in_demo=self.in_demo,
        )
