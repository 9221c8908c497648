"""The live partition tables for the whole cluster and for one broker."""

from collections.abc import Collection, Hashable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import lru_cache, partial
from typing import ClassVar, Final

from textual import on

from ktui.adapters.cluster.cordons import is_broker_cordoned
from ktui.adapters.cluster.model import BrokerState
from ktui.adapters.cluster.partition_states import are_all_ok, lasting_stalls
from ktui.adapters.cluster.stale_sizes import brokers_with_stale_sizes
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.common.formats import counted
from ktui.adapters.common.steps import Steps
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.actions.selection import Selection, group_by_topic
from ktui.tui.cells.at_risk import is_outage
from ktui.tui.cells.partition_cells import BrokerStates
from ktui.tui.cells.rate_sparklines import with_span
from ktui.tui.cells.rates import OF_PARTITIONS
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists import partition_filters
from ktui.tui.lists.cached_order import CachedOrder
from ktui.tui.lists.ordering import LIMIT
from ktui.tui.lists.partition_filters import BrokerPartitionFilter
from ktui.tui.lists.partition_name import named_partition
from ktui.tui.lists.selection import (
    AllPartitions,
    PartitionIndex,
    PartitionSelector,
    SelectedPartitions,
    TopicSelector,
)
from ktui.tui.lists.state_names import NON_PREFERRED_STATE
from ktui.tui.lists.worst_first import WorstFirst
from ktui.tui.resources.brokers import SelectedBroker
from ktui.tui.subject import Kind, Subject, partition_subject
from ktui.tui.text.formats import number
from ktui.tui.text.verdict import NO_TOPICS
from ktui.tui.views.brokers import rows as brokers
from ktui.tui.views.help_page import HEALTH, HelpPage
from ktui.tui.views.messages import Navigate
from ktui.tui.views.page_tab import PageTabView
from ktui.tui.views.partitions import rows as partitions
from ktui.tui.views.partitions.change_marks import ChangeMarks
from ktui.tui.views.partitions.rows import LEADER_HELP, REPLICAS_HELP, SIZE, TABLE
from ktui.tui.views.partitions.sorting import OrderedPartitions, PartitionSortFacts, sort_partitions
from ktui.tui.views.table_view import TableView
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.columns import GAP
from ktui.widgets.tables.rows import RowModel
from ktui.widgets.tables.table_lines import GUTTER
from ktui.widgets.text.cells import ColumnSpec, Line, TextRun, Tone, line

_BROKER_FILTERS: Final = {
    "leaders-only": BrokerPartitionFilter.LEADERS,
    "out-of-sync": BrokerPartitionFilter.OUT_OF_SYNC,
}
"""The filters of a broker's page, by the name of their command. A location's aspect can name one too."""
_WIDEST_SPARKLINE: Final = 30
_MARGINS: Final = GUTTER + 13
"""The cells for the table's gutter, its scrollbar, and the spare that the layout needs to widen its gaps."""


@lru_cache(maxsize=4)
def _widened_spark_width(least: int, width: int, name_width: int) -> int:
    """Return the width of the sparklines, which take what remains once every column is whole."""
    spare = width - _MARGINS - sum(column.width + GAP for column in partitions.columns(least, name_width))
    return least and min(_WIDEST_SPARKLINE, least + max(0, spare))


class PartitionTableView(TableView):
    """The base class for partition tables. Subclasses decide which partitions are listed."""

    COLUMNS = partitions.COLUMNS
    SORTS = TABLE.sort_keys(initial="topic")
    GREATEST_FIRST = TABLE.greatest_first
    SPARKS = OF_PARTITIONS
    CAN_MARK = True
    _ROWS = Kind.PARTITION
    _SEARCHED = "topic and partition names"
    _FILTERS_OWN_ROWS = True
    _HAS_PRIORITY_ORDER = True

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self._change_marks = ChangeMarks(state.monotonic)
        self._name_selector: TopicSelector | None = None
        self._name_selector_key: Hashable = None
        self._selector: PartitionSelector | None = None
        self._selector_key: Hashable = None
        self._partition_matcher = self._matcher()
        self._order: CachedOrder[OrderedPartitions] = CachedOrder(state.monotonic)
        self._worst_first = WorstFirst()

    @property
    def _lists_worst_first(self) -> bool:
        """Return whether unhealthy partitions come first, which they do until the user chooses an order."""
        snapshot = self.state.snapshot
        is_default = not self._has_user_sort and self.sort == ("topic", False)
        return is_default and bool(snapshot.topics.health.unhealthy or lasting_stalls(snapshot))

    def sort_note(self) -> Line:
        return (TextRun("worst first", Tone.MUTED),) if self._lists_worst_first else super().sort_note()

    def filter_key(self) -> Hashable:
        """Return a comparable value that identifies the current partition filter, or None to list all partitions."""
        raise NotImplementedError

    def create_selector(self) -> PartitionSelector:
        """Create the selector that applies the current partition filter."""
        raise NotImplementedError

    @property
    def size_broker(self) -> int | None:
        """Return the broker whose replica sizes are shown, or None to show the sizes on the leaders."""
        return None

    def build(self) -> Steps[RowModel]:
        """Incrementally filter and sort the partitions, and return the table model."""
        return self._build_rows(is_complete=False)

    def exported_rows(self) -> Steps[RowModel]:
        return (
            self._build_rows(is_complete=True) if self.table.model.count == LIMIT else super().exported_rows()
        )

    def _build_rows(self, *, is_complete: bool) -> Steps[RowModel]:
        """Build a model of the partitions that pass the filters. Unless `is_complete`, a sorted one is limited."""
        snapshot = self.state.snapshot
        named = named_partition(self.name_filter.text, snapshot.topics)
        self._partition_matcher = matcher = self._matcher()  # The selector outlives each cluster state.
        topics = yield from self._filter_by_name(snapshot.topics, named)
        if topics and not matcher.query.is_literal:
            matcher.query.check_names(topic.name for topic in snapshot.topics)
        if named is not None:
            matcher.query.make_literal()
        narrowing = named if matcher.query.is_literal else matcher.cache_key
        topics = topics if matcher.query.is_literal else snapshot.topics
        index: PartitionIndex = AllPartitions(topics)
        filter_key = self.filter_key()
        if filter_key is not None or narrowing is not None:
            if (filter_key, narrowing) != self._selector_key or self._selector is None:
                self._selector = self._selector_for(named)
                self._selector_key = (filter_key, narrowing)
            index = yield from self._selector.select(topics)
        column, is_descending = self.sort
        if self._lists_worst_first and isinstance(index, AllPartitions | SelectedPartitions):
            index = yield from self._worst_first.order(index, lasting_stalls(snapshot))
        elif column != "topic":
            declared = TABLE.sort(column)
            facts = PartitionSortFacts(snapshot.sizes, self.state.rates, self.size_broker)
            sort = partial(
                sort_partitions, index, topics, declared.key_with(facts), is_reversed=is_descending
            )
            # Including the count forces an immediate re-sort when the set of partitions changes.
            criteria = (self.sort, self.name_filter.text, filter_key, index.count)
            index = (
                yield from sort(limit=None)
                if is_complete
                else self._order.order(criteria, topics, declared.revision(facts), sort)
            )
            is_descending = False
        self._change_marks.compare(self._visible_partitions(), snapshot.topics)
        context = partitions.PartitionRowContext(
            BrokerStates.from_snapshot(snapshot),
            self._change_marks.current(),
            rates=self.state.rate_renderer(self.spark_width, self._visible_keys),
            sizes=snapshot.sizes,
            stale_brokers=brokers_with_stale_sizes(snapshot),
            broker=self.size_broker,
            mutes_risks=is_outage(snapshot),
        )
        return partitions.PartitionRows(index, context, is_reversed=is_descending)

    def _selector_for(self, named: tuple[str, int] | None) -> PartitionSelector:
        """Create the screen's selector, narrowed to the partitions that pass the filter."""
        if self.filter_key() is None:
            selector = PartitionSelector(lambda topic: range(topic.partition_count))
        else:
            selector = self.create_selector()
        if not self._query.is_literal:
            return selector.narrowed_by(lambda topic: self._partition_matcher.partitions(topic))
        if named is None:
            return selector
        return selector.narrowed_by(
            lambda topic: named[1:] if topic.name == named[0] else range(topic.partition_count)
        )

    def _filter_by_name(self, topics: TopicMap, named: tuple[str, int] | None) -> Steps[TopicMap]:
        """Return the topics that match the name filter, and that of the partition which it names."""
        if self.name_filter.is_empty:
            return topics
        key = (self.name_filter.text, named)
        if key != self._name_selector_key or self._name_selector is None:
            matches = self.name_filter.matches
            parent = named and named[0]
            self._name_selector = TopicSelector(lambda topic: topic.name == parent or matches(topic.name))
            self._name_selector_key = key
        return (yield from self._name_selector.select(topics))

    def _visible_partitions(self) -> Iterator[tuple[Topic, int]]:
        """Yield the topic and the partition index of each visible row."""
        model = self.table.model
        if isinstance(model, partitions.PartitionRows):
            for row in self.table.visible_rows:
                yield model.at(row)

    def _visible_keys(self) -> Iterator[tuple[str, int]]:
        """Yield the topic name and the partition index of each visible row."""
        return ((topic.name, index) for topic, index in self._visible_partitions())

    def columns(self, spark_width: int) -> Sequence[ColumnSpec]:
        columns = partitions.columns(
            spark_width, self._longest_name, is_healthy=are_all_ok(self.state.snapshot)
        )
        return with_span(columns, self.state.rates, spark_width, of_partitions=True)

    @property
    def _longest_name(self) -> int:
        return max([8, *(chunk.longest_name for chunk in self.state.snapshot.topics.chunks)])

    def _spark_width_at(self, width: int) -> int:
        return _widened_spark_width(super()._spark_width_at(width), width, self._longest_name)

    def show_model(self, model: RowModel) -> None:
        self._fit_columns()  # A topic with a longer name may have appeared.
        super().show_model(model)

    def _is_mark_valid(self, marked: Hashable) -> bool:
        """Return whether a marked partition still exists in the cluster."""
        name, index = marked if isinstance(marked, tuple) else ("", 0)
        topic = self.state.newest.topics.get(name)
        return topic is not None and index < topic.partition_count

    def count_text(self, model: RowModel) -> str:
        """Format the number of listed partitions out of the total, for the title."""
        total = self.state.snapshot.topics.partition_count
        if model.count == LIMIT and self.sort[0] != "topic":
            return f"  the first {number(LIMIT)} of {number(total)} in this order"
        return f"  {number(model.count)} of {number(total)}"

    def offered_commands(self) -> frozenset[str]:
        return super().offered_commands() | (set() if self.table.cursor_key is None else {"open"})

    @on(BigTable.Selected)
    def _open(self, event: BigTable.Selected) -> None:
        """Open the topic of the selected partition."""
        event.stop()
        if isinstance(event.key, tuple):
            self.post_message(Navigate(Location(ScreenName.TOPIC, event.key[0], partition=event.key[1])))

    def location_for_command(self, command: str) -> Location | None:
        """Return the records of only the selected partition for `show-records`, if the filter names it."""
        if command == "show-records" and isinstance(key := self.table.cursor_key, tuple):
            is_abbreviated = not (
                self._query.is_literal or self._query.is_compound or self.name_filter.is_inverse
            )
            if is_abbreviated or key == named_partition(self.name_filter.text, self.state.snapshot.topics):
                return Location(ScreenName.TAIL, key[0], f"partition={key[1]}")
        return super().location_for_command(command)

    def _row_subject(self, key: Hashable) -> Subject:
        return partition_subject(key)

    def current_selection(self) -> Selection:
        """Return the marked partitions, or the partition under the cursor if none is marked."""
        keys = self.effective_marks or {self.table.cursor_key}
        return Selection(
            partitions=group_by_topic(key for key in keys if isinstance(key, tuple)),
            is_marked=bool(self.effective_marks),
        )

    def visible_topics(self) -> Collection[str]:
        """Return the names of the topics in the visible rows."""
        return {topic.name for topic, _ in self._visible_partitions()}


class PartitionsView(PartitionTableView):
    """The Partitions screen, which lists all partitions or only the unhealthy ones."""

    ABOUT = HelpPage(
        "The leader, replicas and ISR of every partition.",
        (*TABLE.legend(), *HEALTH),
        (
            ("open", "open the partition's topic"),
            ("only-problems", "show only unhealthy partitions"),
            ("elect", "elect preferred leaders"),
        ),
    )
    KEYS: ClassVar[Mapping[str, str]] = {
        "open": "open", "elect-unclean": "unclean election", "filter": "filter", "only-problems": "problems",
        "sort": "sort", "elect": "elect", "reassign": "reassign",
    }  # fmt: skip
    _HAS_PROBLEM_TOGGLE = True

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self._problems_only = False

    def filter_key(self) -> Hashable:
        """Return a key for the problems-only filter if it is on, or None to list all partitions."""
        return ("unhealthy", lasting_stalls(self.state.snapshot)) if self._problems_only else None

    def create_selector(self) -> PartitionSelector:
        """Create a selector for the unhealthy partitions."""
        return partition_filters.unhealthy_partition_selector(lasting_stalls(self.state.snapshot))

    def title(self) -> Line:
        name = TextRun("Partitions", Tone.TITLE)
        if not self.state.snapshot.is_loaded:
            return (name, TextRun("  not loaded", Tone.MUTED))
        count = TextRun(self.count_text(self.table.model), Tone.MUTED)
        only = (TextRun("  problems only", Tone.ACCENT),) if self._problems_only else ()
        return (name, count, *only, *self._non_preferred_note())

    def _non_preferred_note(self) -> Line:
        """Point to the non-preferred leaders, unless partitions have problems, which explain them."""
        health = self.state.snapshot.topics.health
        if not health.not_preferred_leader or health.unhealthy or self._problems_only or self.filter_text:
            return ()
        text = f"   /is:{NON_PREFERRED_STATE} lists {counted(health.not_preferred_leader, 'leader')}"
        return (TextRun(text, Tone.MUTED),)

    def empty_text(self, model: RowModel) -> str:
        if self.state.snapshot.knows_topics and self._problems_only and self.name_filter.is_empty:
            return "No partitions have problems." + self._non_preferred_hint()
        if self.state.snapshot.knows_topics and not self.state.snapshot.topics:
            return NO_TOPICS
        return super().empty_text(model)

    def _non_preferred_hint(self) -> str:
        if not (count := self.state.snapshot.topics.health.not_preferred_leader):
            return ""
        steps = f"press {self.state.key('only-problems')} and type /is:{NON_PREFERRED_STATE}"
        return f"\nTo list {counted(count, 'non-preferred leader')}, {steps}."

    def offered_commands(self) -> frozenset[str]:
        """Return the names of the available commands, including the toggle for unhealthy partitions."""
        return super().offered_commands() | {"only-problems"}

    def run_command(self, name: str) -> None:
        if name == "only-problems":
            self._problems_only = not self._problems_only
            self.rebuild_from_start()
        else:
            super().run_command(name)


class BrokerPartitionsView(PageTabView, PartitionTableView):
    """The first tab of a broker's page, which lists the partitions that have a replica on it."""

    ABOUT = HelpPage(
        "The replicas on one broker and the disk space they use.",
        (*LEADER_HELP, *REPLICAS_HELP, ("SIZE", "size of the replica on this broker"), *HEALTH),
        (
            ("next-tab", "switch to the broker's configs or log levels"),
            ("leaders-only", "show only the partitions that this broker leads"),
            ("out-of-sync", "show only this broker's out-of-sync replicas"),
            ("reassign", "reassign this topic or the marked partitions elsewhere"),
        ),
    )
    KEYS: ClassVar[Mapping[str, str]] = {
        "open": "open",
        "leaders-only": "leaders",
        "out-of-sync": "out of sync",
        "reassign": "reassign",
        "next-tab": "next tab",
        "describe": "configs",
        "log-levels": "log levels",
    }

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self._broker = -1
        self._partition_filter = BrokerPartitionFilter.ALL

    def show_location(self, place: Location) -> None:
        """Show the broker that `place` names. If it is a different broker, reset the filters, marks and sort order."""
        if isinstance(place.subject, int) and place.subject != self._broker:
            self._broker = place.subject
            self._partition_filter = BrokerPartitionFilter.ALL
            self.marks = frozenset()
            self._use_default_sort()
            self.table.move_to_index(0)
            self.table.stay_on_top()
            self.set_filter("")
        # Coming back to the same location keeps the filter that the user chose meanwhile.
        if place is not self._location and (place.aspect or (self._location and self._location.aspect)):
            self._partition_filter = _BROKER_FILTERS.get(place.aspect or "", BrokerPartitionFilter.ALL)
        super().show_location(place)

    def sort_note(self) -> Line:
        """Describe the sort order unless it is the default, for which the arrow in the heading is enough."""
        is_default = self.sort == (self._default_column, False) and not self._is_sort_restored
        return () if is_default else super().sort_note()

    @property
    def _default_column(self) -> str:
        """Return the initial sort column: health if the broker is not up, otherwise size if known, otherwise topic."""
        known = self.state.snapshot.broker(self._broker)
        if known is not None and known.state is not BrokerState.UP:
            return "health"
        return SIZE if self.state.snapshot.sizes.replicas.get(self._broker) else "topic"

    @property
    def size_broker(self) -> int:
        return self._broker

    def filter_key(self) -> Hashable:
        """Return the broker ID and the active filter, which together determine the listed partitions."""
        return (self._broker, self._partition_filter)

    def create_selector(self) -> PartitionSelector:
        """Create a selector for the broker's partitions that pass the active filter."""
        return partition_filters.broker_partition_selector(self._broker, self._partition_filter)

    def _row_subject(self, key: Hashable) -> Subject:
        return super()._row_subject(key).within(Kind.BROKER, self._broker)

    def title(self) -> Line:
        name = TextRun(f"Broker {self._broker}", Tone.TITLE)
        broker = self.state.snapshot.broker(self._broker)
        if broker is None:
            return (name, TextRun("  not found in this cluster", Tone.WARN))
        is_cordoned = is_broker_cordoned(self.state.snapshot, broker.id)
        state = brokers.state_cell(broker, self.state.now(), is_cordoned=is_cordoned)
        address = TextRun(f"  {brokers.broker_address(broker)}  ", Tone.MUTED)
        count = counted(self.table.model.count, "partition")
        only = {
            BrokerPartitionFilter.ALL: "",
            BrokerPartitionFilter.LEADERS: ", as leader",
            BrokerPartitionFilter.OUT_OF_SYNC: ", out of sync",
        }[self._partition_filter]
        tone = Tone.MUTED if self._partition_filter is BrokerPartitionFilter.ALL else Tone.ACCENT
        return line(
            name,
            address,
            *([state] if isinstance(state, TextRun) else state),
            TextRun(f"  {count}{only}", tone),
        )

    def empty_text(self, model: RowModel) -> str:
        snapshot = self.state.snapshot
        if snapshot.is_loaded and self.name_filter.is_empty and not snapshot.sees_no_topic:
            messages = {
                BrokerPartitionFilter.ALL: "No partition has a replica on this broker.",
                BrokerPartitionFilter.LEADERS: "This broker leads no partitions.",
                BrokerPartitionFilter.OUT_OF_SYNC: "Every replica on this broker is in sync.",
            }
            if (
                snapshot.topics.health.without_replicas
                and self._partition_filter is not BrokerPartitionFilter.LEADERS
            ):
                return "Replicas are unknown: the server does not list them."
            return messages[self._partition_filter]
        return super().empty_text(model)

    def offered_commands(self) -> frozenset[str]:
        return super().offered_commands() - ({"edit-config"} if self.marks else set())

    def run_command(self, name: str) -> None:
        requested = _BROKER_FILTERS.get(name)
        if requested is None:
            super().run_command(name)
            return
        self._partition_filter = (
            BrokerPartitionFilter.ALL if self._partition_filter is requested else requested
        )
        self.rebuild_from_start()

    def current_selection(self) -> Selection:
        """Return the broker with its marked partitions, or with the topic under the cursor if none is marked."""
        if self.effective_marks:
            return replace(super().current_selection(), resource=SelectedBroker(self._broker))
        return Selection(resource=SelectedBroker(self._broker, self.current_topic()))

    def selection_for_command(self, command: str) -> Selection:
        """Return the selection with its broker, because every change here is limited to that broker's replicas."""
        return self.current_selection()
