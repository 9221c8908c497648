"""The partitions tab of a topic's page."""

from collections.abc import Hashable, Sequence

from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.cluster.topics import Topic
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.actions.selection import Selection
from ktui.tui.cells.partition_cells import BrokerStates
from ktui.tui.cells.rate_sparklines import with_span
from ktui.tui.cells.rates import OF_PARTITIONS
from ktui.tui.subject import Kind, Subject, partition_subject
from ktui.tui.views.messages import Navigate
from ktui.tui.views.partitions.change_marks import ChangeMarks
from ktui.tui.views.partitions.rows import PartitionRowContext
from ktui.tui.views.topics.page import partition_rows as topic_partitions
from ktui.tui.views.topics.page.tabs.tab import TabContext, TopicTab, age_note
from ktui.widgets.tables.rows import EMPTY_MODEL
from ktui.widgets.text.cells import Line


class PartitionsTab(TopicTab):
    """The tab that lists the topic's partitions with their leaders, replicas and offsets."""

    NAME = "partitions"
    ROWS = Kind.PARTITION
    COLUMNS = topic_partitions.COLUMNS
    HAS_FILTER = False
    CAN_MARK = True

    def __init__(self, context: TabContext) -> None:
        super().__init__(context)
        self._change_marks = ChangeMarks(self.state.monotonic)

    def begin(self, topic_name: str) -> None:
        """Switch to another topic, clear the table and move the cursor to the top."""
        super().begin(topic_name)
        self.table.show(EMPTY_MODEL)
        self.table.move_to_index(0)

    def draw(self, topic: Topic | None) -> None:
        """Show the topic's partitions, and highlight the visible ones that changed."""
        if topic is None:
            self.table.empty_text = self.missing_topic_message()
            self.table.show(EMPTY_MODEL)
            return
        snapshot = self.state.snapshot
        model = self.table.model
        if isinstance(model, topic_partitions.TopicPartitionRows):
            visible = ((model.topic, row) for row in self.table.visible_rows)
            self._change_marks.compare(visible, snapshot.topics)
        spark_width = OF_PARTITIONS.at(self.context.view.available_width)
        columns = with_span(
            topic_partitions.columns(spark_width), self.state.rates, spark_width, of_partitions=True
        )
        if columns != self.table.columns:
            self.table.set_columns(columns)
        visible_keys = [(topic.name, row) for row in self.table.visible_rows]
        rates = self.state.rate_renderer(spark_width, lambda: visible_keys)
        states = BrokerStates.from_snapshot(snapshot)
        context = PartitionRowContext(
            states,
            self._change_marks.current(),
            with_topic=False,
            rates=rates,
            sizes=snapshot.sizes,
        )
        self.table.show(topic_partitions.TopicPartitionRows(topic, context, self.context.details.details))

    def offers(self) -> frozenset[str]:
        """Return the `open` command if a partition can be tailed."""
        can_tail = self.table.cursor_key is not None and self.state.has_records
        return frozenset({"open"} if can_tail else ())

    def open_row(self) -> None:
        """Tail the selected partition."""
        location = Location(ScreenName.TAIL, self.topic_name, f"partition={self.table.cursor_key}")
        self.context.view.post_message(Navigate(location))

    def chosen(self) -> Selection:
        """Return the marked partitions, or the whole topic if none is marked."""
        marked = tuple(sorted(key for key in self.marks if isinstance(key, int)))
        if not marked:
            return super().chosen()
        return Selection((self.topic_name,), {self.topic_name: marked}, is_marked=True)

    def faults(self) -> Sequence[ReadFailure]:
        """Return the failures to read the topic's details."""
        return self.context.details.faults

    def note(self) -> Line:
        """Return the age of the offsets if they are stale."""
        return age_note("offsets", self.context.details.age_s())

    def row_subject(self, key: Hashable) -> Subject:
        return super().row_subject(key) if key is None else partition_subject((self.topic_name, key))
