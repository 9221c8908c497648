"""What a tab of the topic screen is: one table about one topic, drawn only while it is in sight."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Sequence
from typing import ClassVar, Final

from ktui.adapters.cluster.model import Fault
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.groups.view import NOTHING, Wanted
from ktui.frozen import frozen
from ktui.tui.actions.selected import Selection
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.name_filter import NameFilter
from ktui.tui.text.formats import age
from ktui.tui.text.sanitise import safe
from ktui.tui.text.verdict import lacks_rights
from ktui.tui.views.topic.details import DetailsReader
from ktui.tui.views.view import View
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.text.cells import ColumnSpec, Line, Run, Tone

_TABS_WIDTH: Final = 66
STALE_S: Final = 20.0
"""What was asked for longer ago carries its age."""


@frozen(eq=False)
class TabContext:
    """What a tab stands on. `changed`: to be called when what it shows is another thing, such as after an answer."""

    state: ConsoleState
    view: View
    details: DetailsReader
    changed: Callable[[], None]


class TopicTab:
    """Subclasses fill `table` in `draw`; what they ask of the cluster they ask there too."""

    NAME: ClassVar[str]
    """As it is written on the line of tabs, and as the aspect of a place."""
    COLUMNS: ClassVar[tuple[ColumnSpec, ...]]
    HAS_FILTER: ClassVar[bool] = True
    CAN_MARK: ClassVar[bool] = False

    def __init__(self, context: TabContext) -> None:
        self.context = context
        self.state = context.state
        self.table = BigTable(self.COLUMNS)
        self.table.can_mark = self.CAN_MARK
        self.name_filter = NameFilter()
        self.topic_name = ""
        self.marks: frozenset[Hashable] = frozenset()

    def begin(self, topic_name: str) -> None:
        """Another topic is looked at: forget the one before."""
        self.topic_name = topic_name
        self.name_filter = NameFilter()
        self.marks = frozenset()

    def chosen(self) -> Selection:
        """What a change would be about."""
        return Selection(topics=(self.topic_name,))

    def draw(self, topic: Topic | None) -> None:
        """Called with each picture and each second while the tab is in sight. None: there is no such topic now."""
        raise NotImplementedError

    def faults(self) -> Sequence[Fault]:
        """What this tab could not read, besides what the whole console could not."""
        return ()

    def note(self) -> Line:
        """At the right of the line of tabs."""
        return ()

    def legend(self, text: str) -> Line:
        """A note that may be missing: not shown without rows, or where it would hide the names of tabs."""
        is_shown = self.table.model.count and self.context.view.room >= _TABS_WIDTH + len(text)
        return (Run(text, Tone.MUTED),) if is_shown else ()

    def offers(self) -> frozenset[str]:
        """The names of the commands that work here, besides those of every tab."""
        return frozenset()

    def wanted_groups(self) -> Wanted:
        """What it shows of groups."""
        return NOTHING

    def run_command(self, name: str) -> None:
        """One of those offered."""

    def open_row(self) -> None:
        """Enter on the row under the cursor."""

    def absent_sentence(self) -> str:
        """Why there is nothing to show, where there is no such topic."""
        if not self.state.snapshot.is_loaded:
            return "Nothing has been loaded yet."
        where = (
            ", or you are not authorized to describe it"
            if lacks_rights(self.state.snapshot)
            else " in this cluster"
        )
        return f"Topic {safe(self.topic_name)} does not exist{where}."


def age_note(what: str, held_s: float | None) -> Line:
    """Says how old something is once it is stale."""
    if held_s is None or held_s < STALE_S:
        return ()
    return (Run(f"{what} {age(held_s)} old", Tone.WARN),)
