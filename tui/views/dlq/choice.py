"""The picker that lists possible dead-letter topics."""

from collections.abc import Callable, Mapping
from typing import ClassVar

from textual import on

from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.formats import counted
from ktui.adapters.dlq.names import may_be_dead_letter_topic
from ktui.tui.actions.page_stack import Location
from ktui.tui.resources.dlq import SCREEN
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.messages import Navigate
from ktui.tui.views.topics.view import TopicsView
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import RowModel
from ktui.widgets.text.cells import Line, TextRun, Tone


class DeadLetterTopics(TopicsView):
    """A list of the topics that may contain dead letters, judging by their names and by connector configs."""

    ABOUT = HelpPage(
        "Topics that may contain dead letters.",
        (("TOPIC", "found by name or connector config; :dlq TOPIC opens any topic"),),
        (("open", "show the topic's dead letters by cause"), ("filter", "filter by name")),
    )
    KEYS: ClassVar[Mapping[str, str]] = {"open": "causes", "filter": "filter", "sort": "sort"}
    CAN_MARK = False

    def _build_predicate(self) -> Callable[[Topic], bool]:
        """Return a predicate that accepts possible dead-letter topics that match the name filter."""
        connector_topics = {connector.dead_letters for connector in self.state.connectors.connectors or ()}
        return lambda topic: (
            (may_be_dead_letter_topic(topic.name) or topic.name in connector_topics)
            and self._topic_matcher.matches_topic(topic)
        )

    def show_location(self, place: Location) -> None:
        """Show the list, and select its topics again in case the connectors have changed."""
        self._selector_key = None  # More connectors may have been loaded since the last visit.
        super().show_location(place)

    def title(self) -> Line:
        if not self.state.snapshot.is_loaded:
            return super().title()
        topics = counted(self.table.model.count, "possible dead-letter topic")
        return TextRun("Dead letters", Tone.TITLE), TextRun(f"  {topics}", Tone.MUTED)

    def empty_text(self, model: RowModel) -> str:
        if self.state.snapshot.knows_topics and self.name_filter.is_empty:
            return "No topic is named like a dead-letter topic. Use :dlq TOPIC to open any topic."
        return super().empty_text(model)

    def offered_commands(self) -> frozenset[str]:
        return super().offered_commands() - {"internal", "only-problems"}

    @on(BigTable.Selected)
    def _open(self, event: BigTable.Selected) -> None:
        """Navigate to the dead letters of the selected topic."""
        event.stop()
        event.prevent_default()
        self.post_message(Navigate(Location(SCREEN, str(event.key))))
