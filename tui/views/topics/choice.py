"""The topic picker of the Records screen."""

from collections.abc import Mapping
from typing import ClassVar

from textual import on

from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.formats import counted
from ktui.adapters.common.steps import Steps
from ktui.adapters.rates.changes import Changes
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.cells.rates import RATE
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.name_filter import NameFilter
from ktui.tui.lists.query import Query
from ktui.tui.resources.records import tail_filter
from ktui.tui.text.formats import number
from ktui.tui.text.sanitise import safe
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.messages import Navigate
from ktui.tui.views.topics.view import TopicsView
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import RowModel
from ktui.widgets.text.cells import Line, TextRun, Tone


class TopicChoice(TopicsView):
    """A topic list, busiest first, from which the user picks the topic to tail or search."""

    ABOUT = HelpPage(
        "Select a topic to view its records.",
        (("MSG/S", "messages per second (1-minute average), busiest first"),),
        (
            ("open", "tail the topic's records"),
            ("filter", 'filter by name; "orders c42" searches orders for key c42'),
            ("tail", "return to the last topic you tailed"),
            ("internal", "show or hide internal topics"),
        ),
    )

    CAN_MARK = False
    FILTER_HINTS = (
        ("TOPIC KEY", "search for a key, e.g. orders c42"),
        ("FULL NAME", "tail that topic"),
        ("esc", "clear"),
    )
    KEYS: ClassVar[Mapping[str, str]] = {
        "open": "tail",
        "filter": "topic and key",
        "sort": "sort",
        "internal": "internal",
        "produce": "produce",
    }

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self._is_by_rate = False
        """Whether the displayed order is based on known message rates."""
        self._record_filter = ""
        """The record filter that was typed after the topic name, kept until a topic is picked."""
        self._is_exact_name = False
        """Whether the filter is the full name of a topic that has not been opened yet."""

    def show_location(self, place: Location) -> None:
        """Show the picker, and discard the previous sort state and record filter."""
        self._is_by_rate = False
        self._record_filter = ""
        self._is_exact_name = False
        super().show_location(place)

    def build(self) -> Steps[RowModel]:
        """Build the table model, keeping the row order fixed once it is based on known rates."""
        if self._is_by_rate:  # Rows must not move while the user is choosing.
            self._order.hold()
        return super().build()

    def preview_filter(self, text: str) -> None:
        """Filter the topics by the first word of `text` while it is being typed."""
        self._record_filter = ""
        self._is_exact_name = False
        super().set_filter(_split_filter(text)[0])

    def retain_filter(self, text: str) -> None:
        """Keep the typed filter without opening a topic."""
        self.preview_filter(text)

    def set_filter(self, text: str) -> None:
        """Apply a submitted filter. A full topic name opens that topic, and any text after the name is searched for."""
        self.preview_filter(text)
        self._record_filter = tail_filter(_split_filter(text)[1])
        self._is_exact_name = self.state.snapshot.topics.get(self.filter_text) is not None
        self.rebuild_from_start()

    def default_sort_column(self, topics: TopicMap) -> str:
        """Return the message rate as the initial sort column, even if there are too many topics to list.

        A user who wants a quiet topic knows its name.
        """
        return RATE

    def _changes_first(self, rates: RatesSnapshot) -> Changes:
        return {}

    def title(self) -> Line:
        topics = self.state.snapshot.topics
        if not self.state.snapshot.is_loaded:
            return super().title()
        shown = number(self.table.model.count)
        return (
            TextRun(
                f"Select a topic to search for {safe(self._record_filter)}"
                if self._record_filter
                else "Select a topic",
                Tone.TITLE,
            ),
            TextRun(f"  {shown} of {counted(len(topics), 'topic')}", Tone.MUTED),
        )

    def show_model(self, model: RowModel) -> None:
        """Show the rows, and open a topic if the filter identifies one."""
        super().show_model(model)
        self._is_by_rate = bool(self._ordered_by[0].busiest(1))
        if self._is_exact_name and self.is_shown:
            self._open_records(self.filter_text)
        elif self._record_filter and self.is_shown:
            self._search_if_unique()

    def _search_if_unique(self) -> None:
        """Start the search if exactly one topic matches. Otherwise the user must pick a row with `enter`."""
        topic = self.current_topic()
        if topic is not None and self.table.model.count == 1:
            self._open_records(topic)

    def _open_records(self, topic: str) -> None:
        """Open the Records screen for `topic`, with the record filter if one was typed."""
        record_filter = self._record_filter
        self._record_filter = ""
        self._is_exact_name = False
        self.post_message(Navigate(Location(ScreenName.TAIL, topic, record_filter or None)))

    def location_for_command(self, command: str) -> Location | None:
        """Return the location that `command` opens, adding the typed record filter to `show-records`."""
        if command == "show-records" and self._record_filter:
            return Location(ScreenName.TAIL, self.current_topic(), self._record_filter)
        return super().location_for_command(command)

    @on(BigTable.Selected)
    def _open(self, event: BigTable.Selected) -> None:
        """Open the records of the selected topic instead of its page."""
        event.stop()
        event.prevent_default()
        self._open_records(str(event.key))


def _split_filter(text: str) -> tuple[str, str]:
    """Split the text into a filter for topics and one for records. After a qualifier, all of it is for topics."""
    first, _, rest = text.strip().partition(" ")
    return (text, "") if Query(NameFilter(first)).is_compound else (first, rest)
