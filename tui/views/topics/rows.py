"""The rows of the topic table, which are built only when they become visible."""

from collections.abc import Hashable, Sequence
from typing import Final, Protocol

from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.tui.cells import rates
from ktui.tui.cells.names import topic_names
from ktui.tui.lists.name_order import NameOrder, count_names_before
from ktui.tui.lists.ordering import LIMIT
from ktui.tui.lists.selection import TopicSelector
from ktui.tui.lists.slices import run_steps_sync
from ktui.tui.lists.topic_order import OrderedTopics, sort_topics
from ktui.tui.text.formats import number
from ktui.tui.text.sanitise import safe
from ktui.tui.views.topics.columns import (
    DEFAULT_WIDTHS,
    TABLE,
    TopicColumnWidths,
    TopicLayout,
    TopicRowContext,
    TopicSortFacts,
    is_unwritable,
)
from ktui.widgets.tables.names import NamedRows, NameParts
from ktui.widgets.tables.reused_rows import ReusableRows
from ktui.widgets.tables.rows import Row, cells_in_order
from ktui.widgets.text.cells import ColumnSpec, Line, TextRun, Tone

COLUMNS: Final = TABLE.specs()


def columns(
    spark_width: int, widths: TopicColumnWidths = DEFAULT_WIDTHS, *, shows_bytes: bool = False
) -> tuple[ColumnSpec, ...]:
    """Return the columns of the topic table, each no wider than its contents need."""
    return TABLE.specs(TopicLayout(spark_width, widths, shows_bytes))


def title(shown: int, total: int | None) -> Line:
    """Format the title with the number of listed topics. `total` is None if hidden topics are counted separately."""
    count = number(shown) if total is None else f"{number(shown)} of {number(total)}"
    return (TextRun("Topics", Tone.TITLE), TextRun(f"  {count}", Tone.MUTED))


class TopicIndex(Protocol):
    """An immutable list of topics that can be accessed by row or by name."""

    @property
    def count(self) -> int: ...

    def at(self, row: int) -> Topic | None:
        """Return the topic at a row, or None if it has been deleted."""

    def name_at(self, row: int) -> str:
        """Return the name of the topic at a row, even if it has been deleted."""

    def row_of(self, name: str) -> int | None:
        """Return the row of the named topic, or None if it is not listed."""


class TopicsByName:
    """A `TopicIndex` that presents a topic map in name order without copying it into a list."""

    def __init__(self, topics: TopicMap, *, is_reversed: bool = False) -> None:
        self.topics = topics
        self._is_reversed = is_reversed
        self._order = NameOrder.for_topics(topics)

    @property
    def count(self) -> int:
        return len(self.topics)

    def _apply_direction(self, row: int) -> int:
        """Return the row counted from the end if the order is reversed, and unchanged otherwise."""
        return self.count - 1 - row if self._is_reversed else row

    def at(self, row: int) -> Topic:
        """Return the topic at a row."""
        return self.topics.topic_at(self._order.place(self._apply_direction(row)))

    def name_at(self, row: int) -> str:
        return self.at(row).name

    def row_of(self, name: str) -> int | None:
        """Return the row of the named topic, or None if it is not listed."""
        position = count_names_before(self.topics, name)
        if position == self.count or self.topics.topic_at(position).name != name:
            return None
        return self._apply_direction(self._order.row(position))


class TopicRows(NamedRows, ReusableRows):
    """A table model that builds topic rows on demand from a topic index."""

    def __init__(self, index: TopicIndex, context: TopicRowContext) -> None:
        self.index = index
        self.context: TopicRowContext = context

    @property
    def count(self) -> int:
        return self.index.count

    def row(self, index: int) -> Row:
        topic = self.index.at(index)
        if topic is None:
            return deleted_topic_row(self.index.name_at(index), TABLE.specs(self.context.layout))
        return topic_row(topic, self.context)

    def item_at(self, index: int) -> Hashable:
        return self.index.at(index) or self.index.name_at(index)

    def column_names(self, key: str) -> NameParts:
        if key == "name" and isinstance(self.index, TopicsByName | OrderedTopics):
            return topic_names(self.index.topics)
        return ()

    def index_of(self, key: Hashable) -> int | None:
        return self.index.row_of(key) if isinstance(key, str) else None


def topic_row(topic: Topic, context: TopicRowContext) -> Row:
    """Build the table row for one topic."""
    return Row(topic.name, TABLE.cells(topic, context, context.layout), marked=topic.name in context.marks)


def deleted_topic_row(name: str, specs: Sequence[ColumnSpec] = ()) -> Row:
    """Build the placeholder row for a topic that has been deleted."""
    cells = {"name": TextRun(safe(name), Tone.MUTED), "health": TextRun(" deleted", Tone.MUTED)}
    return Row(name, cells_in_order(specs or COLUMNS, cells, default=TextRun("", Tone.MUTED)), Tone.MUTED)


def default_sort_column(topics: TopicMap) -> str:
    """Return the initial sort column: the message rate, or the name if there are very many topics.

    Every order except by name lists a limited number of topics, and none may be missing at first.
    """
    return rates.RATE if len(topics) <= LIMIT else "name"


def initial_topic_index(topics: TopicMap) -> TopicIndex:
    """Return the topics to list at startup in the default order, before any rate is known."""
    listed = run_steps_sync(TopicSelector(is_listed).select(topics))
    if default_sort_column(topics) == "name":
        return TopicsByName(listed)
    key = TABLE.sort(rates.RATE).key_with(TopicSortFacts())
    return run_steps_sync(sort_topics(listed, key, is_reversed=False))


def is_listed(topic: Topic) -> bool:
    """Return whether a topic is listed by default.

    Internal topics are listed only while they reject writes, because groups then cannot commit.
    """
    return not topic.belongs_to_kafka or is_unwritable(topic)
