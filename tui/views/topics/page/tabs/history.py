"""The history tab of a topic's page."""

from collections.abc import Hashable

from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.steps import Steps
from ktui.adapters.events.event_group import EMPTY_TIMELINE
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.console.saved.history import TimelineWithHistory
from ktui.tui.lists.name_filter import NameFilter
from ktui.tui.lists.query import Query
from ktui.tui.lists.rebuild import IncrementalRebuilder
from ktui.tui.subject import Kind, Subject, subject_of
from ktui.tui.text.events import describe_entry
from ktui.tui.views.events.rows import EventTimeFormat
from ktui.tui.views.events.subjects import entry_subject
from ktui.tui.views.messages import Navigate
from ktui.tui.views.topics.page import history_rows as topic_history
from ktui.tui.views.topics.page.tabs.tab import TabContext, TopicTab
from ktui.widgets.tables.rows import EMPTY_MODEL
from ktui.widgets.text.cells import Line, TextRun, Tone


class HistoryTab(TopicTab):
    """The tab that lists the topic's recent events."""

    NAME = "history"
    ROWS = Kind.CLUSTER
    COLUMNS = topic_history.COLUMNS

    def __init__(self, context: TabContext) -> None:
        super().__init__(context)
        self._search = topic_history.HistorySearch("", NameFilter())
        self._searched_for = ("", "")
        self._rows: topic_history.HistoryRows | None = None
        self._rebuild: IncrementalRebuilder[tuple[topic_history.HistoryMatch, ...]] = IncrementalRebuilder(
            context.view, self._find_entries, self._show_entries
        )

    def begin(self, topic_name: str) -> None:
        """Switch to another topic and clear the table."""
        super().begin(topic_name)
        self.table.show(EMPTY_MODEL)

    def draw(self, topic: Topic | None) -> None:
        """Schedule a search for the topic's events, starting over if the topic or the filter changed."""
        search_key = (self.topic_name, self.name_filter.text)
        has_changed = search_key != self._searched_for
        if has_changed:
            # The arranger applies qualifiers.
            plain = self.name_filter if Query(self.name_filter).is_plain else NameFilter()
            self._search = topic_history.HistorySearch(self.topic_name, plain)
            self._searched_for = search_key
        self._rebuild.request(from_start=has_changed)

    def _find_entries(self) -> Steps[tuple[topic_history.HistoryMatch, ...]]:
        """Incrementally search the timeline for the topic's entries."""
        return self._search.find(self.state.timeline)

    def _show_entries(self, found: tuple[topic_history.HistoryMatch, ...]) -> None:
        """Fill the table with the entries that were found."""
        self.table.empty_text = self._empty_text()
        context = EventTimeFormat(self.state.times, self.state.now())
        self._rows = topic_history.HistoryRows(found, context)
        self.table.show(self._rows)

    def _empty_text(self) -> str:
        """Return the message that explains why the table has no rows."""
        if self.state.timeline.since is None:
            return "Nothing has been loaded yet."
        if not self.name_filter.is_empty:
            return self.name_filter.no_match_message
        return "No events for this topic since the console started."

    def note(self) -> Line:
        """Return the start time of the history, as a warning if older events were dropped."""
        timeline = self.state.timeline
        if timeline is EMPTY_TIMELINE or timeline.since is None:
            return ()
        since = self.state.times.short(timeline.since, self.state.now())
        earlier = " and earlier runs" if isinstance(timeline, TimelineWithHistory) else ""
        return (TextRun(f"since {since}{earlier}", Tone.WARN if timeline.dropped else Tone.MUTED),)

    def offers(self) -> frozenset[str]:
        """Return the `open` command if a broker caused the selected event."""
        return frozenset({"open"}) if self._selected_event_broker() is not None else frozenset()

    def open_row(self) -> None:
        """Open the page of the broker that caused the selected event."""
        broker = self._selected_event_broker()
        if broker is not None:
            self.context.view.post_message(Navigate(Location(ScreenName.BROKER, broker)))

    def _selected_event_broker(self) -> int | None:
        """Return the ID of the broker that caused the selected event, or None if there is none."""
        model = self.table.model
        index = self.table.cursor_index
        if not isinstance(model, topic_history.HistoryRows) or not 0 <= index < model.count:
            return None
        return model.found[index][0].broker

    def row_subject(self, key: Hashable) -> Subject:
        if self._rows is None or (index := self._rows.index_of(key)) is None:
            return super().row_subject(key)
        group, number = self._rows.found[index]
        entry = group.entry(number)
        subject = entry_subject(entry).searched_by(
            describe_entry(entry), topic_history.describe_entry_cause(group, entry)
        )
        return subject._replace(related=lambda: (subject_of(Kind.BROKER, group.broker),))
