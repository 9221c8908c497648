"""The view of the totals by prefix."""

from collections.abc import Hashable, Mapping, Sequence
from functools import cache
from typing import ClassVar, Final

from textual import on

from ktui.adapters.cluster.partition_states import are_all_ok
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.stale_sizes import brokers_with_stale_sizes
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.common.steps import Steps
from ktui.adapters.rates.snapshot import EMPTY_RATES, RatesSnapshot
from ktui.adapters.topics.prefixes.history import GroupHistory
from ktui.adapters.topics.prefixes.totals import (
    TopicGroup,
    group_topics,
    total_byte_rate,
    total_rate,
    total_size,
)
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.cells.rate_sparklines import with_span
from ktui.tui.cells.rates import (
    RATE,
    SHARED_SCALE_TOPICS,
    RateRenderer,
    SparkWidths,
    draws_bytes,
    shared_scale_max,
)
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.cached_order import RESORT_S
from ktui.tui.lists.selection import TopicSelector
from ktui.tui.subject import Kind
from ktui.tui.text.read_failures import missing_value_text
from ktui.tui.text.verdict import NO_TOPICS
from ktui.tui.views.brokers.rows import LOG_DIRECTORIES
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.messages import Navigate, SwitchList
from ktui.tui.views.tabbed_view import TAB_STEPS
from ktui.tui.views.table_view import TableView
from ktui.tui.views.topics import by_prefix
from ktui.tui.views.topics.prefixes import rows
from ktui.tui.views.topics.rows import is_listed
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import RowModel
from ktui.widgets.text.cells import ColumnSpec, Line, TextRun, Tone

_TOPICS_PER_STEP: Final = 500
_GROUPS_PER_STEP: Final = 20


class PrefixesView(TableView):
    """The tab of Topics that sums the topics of each prefix. It requests nothing from the cluster."""

    ABOUT = HelpPage(
        "Totals for the topics that share a prefix, such as a team's.",
        (
            *rows.TABLE.legend(),
            ("≥", "a lower bound, because a part of the sum is unknown"),
        ),
        (
            ("open", "list the prefix's topics"),
            ("next-tab", "list all topics"),
            ("filter", "sum only the topics that match"),
        ),
    )
    KEYS: ClassVar[Mapping[str, str]] = {
        "open": "topics",
        "next-tab": "all",
        "filter": "filter",
        "sort": "sort",
    }
    COLUMNS = rows.TABLE.specs()
    SORTS = rows.TABLE.sort_keys(initial=RATE)
    GREATEST_FIRST = rows.TABLE.greatest_first
    SPARKS = SparkWidths(12, 30, 45)
    _ROWS = Kind.TOPIC
    _SEARCHED = "topic names"
    _FILTERS_OWN_ROWS = True
    _HAS_PRIORITY_ORDER = True

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self._prefix = ""
        """The prefix that was opened, whose topics are grouped by their next words."""
        self._topic_matcher = self._matcher()
        self._selector: tuple[Hashable, TopicSelector] | None = None
        self._grouped: tuple[str, TopicMap] = ("", TopicMap())
        self._groups: list[TopicGroup] = []
        self._labels: tuple[str, ...] = ()
        self._name_width = len("PREFIX↓")
        self._history = GroupHistory((), {})
        self._byte_history = GroupHistory((), {})
        self._order: tuple[Hashable, float, list[str]] = (None, 0.0, [])
        """The criteria and the time of the last sort, and the labels in its order."""
        self._summed = EMPTY_RATES
        self._totals: Line = ()

    def show_location(self, place: Location) -> None:
        self._prefix = by_prefix.opened_prefix(place)
        super().show_location(place)

    def build(self) -> Steps[RowModel]:
        """Incrementally group the topics that pass the filter, and sum and sort the groups."""
        snapshot = self.state.snapshot
        rates = self.state.rates
        topics = yield from self._topic_selector().select(snapshot.topics)
        yield from self._regroup(topics)
        figures = yield from self._figures()
        is_narrowed = self._prefix or not self.name_filter.is_empty
        self._totals = (yield from by_prefix.totals_title(topics, snapshot, rates)) if is_narrowed else ()
        if self._history.topic_slots is not rates.topics.slots:
            self._history = GroupHistory(self._groups, rates.topics.slots)
        summed = self._history.snapshot(rates, figures.rates)
        width = self.spark_width
        self._summed = summed
        yield
        busiest = summed.busiest(SHARED_SCALE_TOPICS) if self.state.has_common_scale else ()
        renderer = RateRenderer(summed, width, shared_scale_max(summed, busiest, width))
        if draws_bytes(self.sort[0], self.state.rates):
            self._summed = summed = yield from self._summed_bytes(figures)
            renderer = renderer.drawing_bytes(summed, summed.busiest(SHARED_SCALE_TOPICS))
        return rows.PrefixRows(self._sorted(figures), self._labels, figures, renderer)

    def _summed_bytes(self, figures: rows.PrefixFigures) -> Steps[RatesSnapshot]:
        """Incrementally sum the byte rates and their histories by group."""
        history = self.state.rates.in_bytes
        if self._byte_history.topic_slots is not history.topics.slots:
            self._byte_history = GroupHistory(self._groups, history.topics.slots)
        current = {}
        for number, group in enumerate(self._groups, 1):
            total = figures.byte_rate(group)
            current[group.label] = total.per_s if total else None
            if len(group.names) >= _TOPICS_PER_STEP or not number % _GROUPS_PER_STEP:
                yield
        return self._byte_history.snapshot(history, current)

    def _topic_selector(self) -> TopicSelector:
        self._topic_matcher = self._matcher()  # The selector outlives the cluster state that it was made for.
        prefix = self._prefix
        hides_internal = self.name_filter.is_empty and not self._prefix
        key = (self._topic_matcher.cache_key, prefix)

        def passes(topic: Topic) -> bool:
            if hides_internal:
                return is_listed(topic)
            return topic.name.startswith(prefix) and self._topic_matcher.matches_topic(topic)

        if self._selector is None or self._selector[0] != key:
            self._selector = (key, TopicSelector(passes))
        return self._selector[1]

    def _regroup(self, topics: TopicMap) -> Steps[None]:
        prefix = self._prefix
        if (prefix, topics.chunks) == (self._grouped[0], self._grouped[1].chunks):
            return
        self._groups = yield from group_topics(topics, prefix)
        self._grouped = (prefix, topics)
        self._history = GroupHistory(self._groups, self.state.rates.topics.slots)
        self._byte_history = GroupHistory((), {})
        if (labels := tuple(group.label for group in self._groups)) != self._labels:
            self._labels = labels
            self._name_width = max([len("PREFIX↓"), *map(len, labels)])

    def _figures(self) -> Steps[rows.PrefixFigures]:
        snapshot = self.state.snapshot
        rates = self.state.rates
        stalls = Stalls.from_snapshot(snapshot)
        summed = 0
        group_rates = {}
        group_sizes = {}
        for group in self._groups:
            group_rates[group.label] = total_rate(group.names, rates)
            group_sizes[group.label] = total_size(group.names, snapshot.sizes.by_topic)
            group.health(None)  # It is cached, so that the sort takes only one step.
            if (summed := summed + len(group.names) + 10) >= _TOPICS_PER_STEP:
                summed = 0
                yield
        unknown = missing_value_text(snapshot, LOG_DIRECTORIES)
        byte_rate = cache(lambda group: total_byte_rate(group.names, rates))
        return rows.PrefixFigures(
            group_rates, group_sizes, stalls, brokers_with_stale_sizes(snapshot), unknown, byte_rate
        )

    def _sorted(self, figures: rows.PrefixFigures) -> list[TopicGroup]:
        """Return the groups in order. Changing rates and sizes reorder them only every few seconds."""
        known = tuple(sum(map(bool, values.values())) for values in (figures.rates, figures.sizes))
        criteria = (self.sort, self._has_user_sort, self._labels, self.state.snapshot.topics.health, known)
        before, sorted_at, labels = self._order
        if criteria == before and self.state.monotonic() - sorted_at < RESORT_S:
            by_label = dict(zip(self._labels, self._groups, strict=True))
            return [by_label[label] for label in labels]
        column, is_reversed = self.sort
        groups = rows.sort_groups(
            self._groups, figures, column, is_reversed=is_reversed, is_worst_first=not self._has_user_sort
        )
        self._order = (criteria, self.state.monotonic(), [group.label for group in groups])
        return groups

    def show_model(self, model: RowModel) -> None:
        self._fit_columns()  # Column widths depend on the contents.
        super().show_model(model)

    def columns(self, spark_width: int) -> Sequence[ColumnSpec]:
        health_width = len("HEALTH↓") if are_all_ok(self.state.snapshot) else rows.HEALTH_WIDTH
        layout = rows.PrefixLayout(
            spark_width,
            self._name_width,
            health_width,
            shows_bytes=draws_bytes(self.sort[0], self.state.rates),
        )
        return with_span(rows.TABLE.specs(layout), self._summed, spark_width)

    @property
    def has_time_dependent_rows(self) -> bool:
        return False

    @property
    def _lists_worst_first(self) -> bool:
        return not self._has_user_sort and bool(self.state.snapshot.topics.health.unhealthy)

    def title(self) -> Line:
        name = by_prefix.prefix_title(self._prefix)
        if not self.state.snapshot.is_loaded:
            return (*name, TextRun("  not loaded", Tone.MUTED))
        groups = f"{len(self._groups):,} {'prefix' if len(self._groups) == 1 else 'prefixes'}"
        return (*name, TextRun(f"  {len(self._grouped[1]):,} in {groups}", Tone.MUTED), *self._totals)

    def sort_note(self) -> Line:
        if self._has_user_sort or self.sort[0] != RATE:
            return super().sort_note()
        return (TextRun("worst first" if self._lists_worst_first else "busiest first", Tone.MUTED),)

    def tabs_note(self) -> Line:
        return by_prefix.list_tabs(ScreenName.PREFIXES)

    def empty_text(self, model: RowModel) -> str:
        snapshot = self.state.snapshot
        return NO_TOPICS if snapshot.knows_topics and not snapshot.topics else super().empty_text(model)

    def offered_commands(self) -> frozenset[str]:
        offered = super().offered_commands().union(TAB_STEPS)
        return offered if self.table.cursor_key is None else offered | {"open"}

    def run_command(self, name: str) -> None:
        if name in TAB_STEPS:
            self.post_message(
                SwitchList(by_prefix.prefix_location(ScreenName.TOPICS, self._prefix), is_tab=True)
            )
        else:
            super().run_command(name)

    @on(BigTable.Selected)
    def _open(self, event: BigTable.Selected) -> None:
        """List the topics of the selected prefix, or open the topic that has none."""
        event.stop()
        model = self.table.model
        label = str(event.key)
        if not isinstance(model, rows.PrefixRows) or (index := model.index_of(label)) is None:
            return
        if model.groups[index].is_prefix:
            self.post_message(SwitchList(by_prefix.prefix_location(ScreenName.TOPICS, label), is_tab=False))
        else:
            self.post_message(Navigate(Location(ScreenName.TOPIC, label)))
