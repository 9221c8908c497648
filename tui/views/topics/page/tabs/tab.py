"""The base class for the tabs of a topic's page."""

from collections.abc import Callable, Hashable, Sequence
from typing import ClassVar, Final

from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.groups.snapshot import NO_INTEREST, GroupInterest
from ktui.frozen import frozen
from ktui.tui.actions.selection import Selection
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.name_filter import NameFilter
from ktui.tui.subject import NO_SUBJECT, Kind, Subject
from ktui.tui.text.formats import age
from ktui.tui.text.sanitise import safe
from ktui.tui.text.verdict import lacks_permissions
from ktui.tui.views.topics.page.details import DetailsReader
from ktui.tui.views.view import View
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.text.cells import ColumnSpec, Line, TextRun, Tone

_TABS_WIDTH: Final = 72
STALE_S: Final = 20.0
"""The age from which data is labelled with its age."""


@frozen(eq=False)
class TabContext:
    """The objects that the tabs of a topic's page share.

    A tab calls `changed` to request a redraw, for example after a response has arrived.
    """

    state: ConsoleState
    view: View
    details: DetailsReader
    changed: Callable[[], None]


class TopicTab:
    """The base class for a tab of a topic's page: one table that is drawn only while it is visible.

    Subclasses fill `table` in `draw`, and also start their requests to the cluster there.
    """

    NAME: ClassVar[str]
    """The tab's label in the tab bar, which is also the `aspect` of its location."""
    COLUMNS: ClassVar[tuple[ColumnSpec, ...]]
    HAS_FILTER: ClassVar[bool] = True
    """Whether `draw` applies `name_filter` itself. Otherwise, the filter is matched against every cell."""
    CAN_MARK: ClassVar[bool] = False
    ROWS: ClassVar[Kind | None] = None

    def __init__(self, context: TabContext) -> None:
        self.context = context
        self.state = context.state
        self.table = BigTable(self.COLUMNS)
        self.table.can_mark = self.CAN_MARK
        self.name_filter = NameFilter()
        self.topic_name = ""

    @property
    def marks(self) -> frozenset[Hashable]:
        """Return the keys of the marked rows that the filter does not hide."""
        return frozenset(key for key in self.table.marks if self.table.listed_rows.index_of(key) is not None)

    def begin(self, topic_name: str) -> None:
        """Switch to another topic, and reset the filter."""
        self.topic_name = topic_name
        self.name_filter = NameFilter()

    def chosen(self) -> Selection:
        """Return the selection that a change would apply to, which is the whole topic by default."""
        return Selection(topics=(self.topic_name,))

    def draw(self, topic: Topic | None) -> None:
        """Fill the table. `topic` is None if the topic does not currently exist.

        While the tab is visible, this is called for each new cluster state and once per second.
        """
        raise NotImplementedError

    def leave(self) -> None:
        """Stop any work that only a visible tab needs. This is called repeatedly while the tab is not visible."""

    def faults(self) -> Sequence[ReadFailure]:
        """Return the read failures of this tab, apart from those of the whole console."""
        return ()

    def heading(self) -> Sequence[Line]:
        """Return the lines that are shown between the tab bar and the table."""
        return ()

    def note(self) -> Line:
        """Return the note that is shown at the right of the tab bar."""
        return ()

    def legend(self, text: str) -> Line:
        """Format `text` as an optional note, which is omitted if there are no rows or it would hide the tab names."""
        is_shown = self.table.model.count and self.context.view.available_width >= _TABS_WIDTH + len(text)
        return (TextRun(text, Tone.MUTED),) if is_shown else ()

    def offers(self) -> frozenset[str]:
        """Return the names of the commands that this tab supports in addition to those of every tab."""
        return frozenset()

    def wanted_groups(self) -> GroupInterest:
        """Return the group data that this tab needs, which is none by default."""
        return NO_INTEREST

    def run_command(self, name: str) -> None:
        """Run one of the commands that this tab supports."""

    def open_row(self) -> None:
        """Handle `enter` on the row under the cursor."""

    def missing_topic_message(self) -> str:
        """Return the message to show when the topic is not in the snapshot."""
        if not self.state.snapshot.is_loaded:
            return "Nothing has been loaded yet."
        if self.state.newest.topics.get(self.topic_name) is not None:  # It was created during the pause.
            return self.context.view.replace_if_paused("Loading…")
        suffix = (
            ", or you are not authorized to describe it"
            if lacks_permissions(self.state.snapshot)
            else " in this cluster"
        )
        return f"Topic {safe(self.topic_name)} does not exist{suffix}."

    def row_subject(self, key: Hashable) -> Subject:
        return NO_SUBJECT.within(Kind.TOPIC, self.topic_name)


def age_note(what: str, held_s: float | None) -> Line:
    """Format the age (`held_s`) of the data named `what`, or return an empty line if the data is not stale."""
    if held_s is None or held_s < STALE_S:
        return ()
    return (TextRun(f"{what} {age(held_s)} old", Tone.WARN),)
