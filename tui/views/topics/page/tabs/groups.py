"""The groups tab of a topic's page."""

from collections.abc import Hashable, Sequence

from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.groups.snapshot import EMPTY_GROUPS, GroupInterest
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.subject import Kind, Subject, subject_of
from ktui.tui.text.formats import number
from ktui.tui.views.messages import Navigate
from ktui.tui.views.topics.page import group_rows as rows
from ktui.tui.views.topics.page.tabs.tab import TopicTab
from ktui.widgets.tables.rows import EMPTY_MODEL, TupleModel
from ktui.widgets.text.cells import Line, TextRun, Tone


class GroupsTab(TopicTab):
    """The tab that lists the groups that consume the topic, with their lag."""

    NAME = "groups"
    ROWS = Kind.GROUP
    COLUMNS = rows.COLUMNS
    HAS_FILTER = False

    def draw(self, topic: Topic | None) -> None:
        """Show the consumer groups of the topic that have been found so far."""
        groups = self.state.groups
        consumers = groups.readers
        if topic is None:
            self.table.empty_text = self.missing_topic_message()
            self.table.show(EMPTY_MODEL)
            return
        self.table.empty_text = self._empty_text()
        if consumers is None or consumers.topic != topic.name:
            self.table.show(EMPTY_MODEL)
            return
        names = sorted(consumers.names)
        self.table.show(
            TupleModel([rows.row(name, topic.name, groups, self.state.snapshot.topics) for name in names])
        )

    def _empty_text(self) -> str:
        """Return the message that explains why the table has no rows."""
        consumers = self.state.groups.readers
        if self.state.player is not None and self.state.groups is EMPTY_GROUPS:
            return "Groups are not in this recording."
        if self.state.player is not None and consumers is not None and not consumers.is_complete:
            return "No group in the recording has consumed this topic so far."
        if consumers is None or not consumers.is_complete:
            return "Checking consumer groups…"
        if not self.name_filter.is_empty:
            return self.name_filter.no_match_message
        return "No group that you are authorized to describe consumes this topic."

    def wanted_groups(self) -> GroupInterest:
        """Return the group data to poll: the topic's consumers, and the details of the visible groups."""
        model = self.table.model
        visible_keys = (model.row(row).key for row in self.table.visible_rows)
        return GroupInterest(
            True, frozenset(key for key in visible_keys if isinstance(key, str)), self.topic_name
        )

    def note(self) -> Line:
        """Return the progress of the search for the topic's consumers while it is running."""
        consumers = self.state.groups.readers
        if consumers is None or consumers.is_complete:
            return ()
        return (TextRun(f"{number(consumers.checked)} of {number(consumers.of)} groups checked", Tone.MUTED),)

    def faults(self) -> Sequence[ReadFailure]:
        """Return the failures to read consumer groups."""
        return self.state.groups.faults

    def offers(self) -> frozenset[str]:
        """Return the `open` command if a group is selected."""
        return frozenset({"open"} if self.table.cursor_key is not None else ())

    def open_row(self) -> None:
        """Open the page of the selected group."""
        self.context.view.post_message(Navigate(Location(ScreenName.GROUP, str(self.table.cursor_key))))

    def row_subject(self, key: Hashable) -> Subject:
        return subject_of(Kind.GROUP, key).within(Kind.TOPIC, self.topic_name).searched_by(str(key))
