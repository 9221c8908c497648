"""The view of the Topics screen."""

from collections.abc import Callable, Collection, Hashable, Mapping, Sequence
from dataclasses import replace
from math import inf, isclose
from typing import ClassVar, Final

from textual import on

from ktui.adapters.cluster.partition_states import has_problem, lasting_stalls
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.common.steps import Steps
from ktui.adapters.groups.first_read import unread_groups
from ktui.adapters.groups.snapshot import NO_INTEREST, GroupInterest
from ktui.adapters.rates.changes import SHOWN_S, Changes
from ktui.adapters.rates.long_means import has_traffic_left_window
from ktui.adapters.rates.snapshot import CACHED_BUSIEST, RatesSnapshot
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.actions.selection import Selection
from ktui.tui.cells.at_risk import is_outage
from ktui.tui.cells.partition_cells import BrokerStates
from ktui.tui.cells.rate_sparklines import past_start, span_s, with_span
from ktui.tui.cells.rates import BYTES, RATE, SHARED_SCALE_TOPICS, draws_bytes
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.cached_order import CachedOrder
from ktui.tui.lists.matching import Matcher
from ktui.tui.lists.offline_traffic import find_interrupted_topics
from ktui.tui.lists.ordering import LIMIT, KeyOrder
from ktui.tui.lists.partition_name import named_partition
from ktui.tui.lists.query import CONFIG
from ktui.tui.lists.selection import TopicSelector
from ktui.tui.lists.topic_order import OrderedTopics, sort_topics
from ktui.tui.subject import Kind, Subject, subject_of
from ktui.tui.text.formats import number
from ktui.tui.text.sanitise import safe
from ktui.tui.text.traffic_changes import leading_changes
from ktui.tui.text.verdict import NO_TOPICS
from ktui.tui.views.detailed_table import DetailedTableView
from ktui.tui.views.groups.topic_consumers import ConsumerIndex, ConsumerIndexer
from ktui.tui.views.help_page import HEALTH, HelpPage
from ktui.tui.views.last_writes import LastWriteReader
from ktui.tui.views.messages import Navigate, SwitchList
from ktui.tui.views.overview.traffic import recent_activity_changes
from ktui.tui.views.tabbed_view import TAB_STEPS
from ktui.tui.views.topics import by_prefix, rows
from ktui.tui.views.topics.byte_changes import ByteChanges
from ktui.tui.views.topics.columns import (
    LAST_WRITE_COLUMN,
    TABLE,
    TopicColumnWidths,
    TopicRowContext,
    TopicSortFacts,
)
from ktui.tui.views.topics.config_filter import ConfigFilterReader
from ktui.tui.views.topics.details import TopicDetailContext, topic_lines
from ktui.tui.views.topics.newest_records import NewestRecords
from ktui.tui.views.topics.rate_ranks import RateRanks
from ktui.tui.views.topics.spark_room import fitting_spark_width, keeping_optional_columns
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import RowModel
from ktui.widgets.text.cells import ColumnSpec, Line, TextRun, Tone

_RATE_COLUMNS: Final = (RATE, BYTES, "day")
BUSIEST: Final = "busiest"
STOPPED: Final = "stopped"
ACTIVITY_FILTERS: Final = {
    STOPPED: "stopped in the last 24 hours",
    "started": "became active in the last 15 minutes",
}
"""The title text for each location aspect that lists only topics whose activity changed recently."""


class TopicsView(DetailedTableView):
    """The Topics screen, which lists topics with their health, throughput, size and consumers."""

    ABOUT = HelpPage(
        "Topics with their health, throughput, size and consumer groups.",
        (*TABLE.legend("health", RATE, "rf", "readers", "kept"), *HEALTH),
        (
            ("open", "show topic details"),
            ("show-records", "tail the topic's records"),
            ("chart", "chart the topic's throughput"),
            ("next-tab", "sum the topics by prefix"),
            ("mark", "mark several topics to change them together"),
            ("filter", "filter by name, or by config:retention.ms=-1"),
        ),
    )
    KEYS: ClassVar[Mapping[str, str]] = {
        "open": "open", "filter": "filter", "show-records": "tail", "create": "new", "delete": "delete",
        "chart": "chart",
        "next-tab": "by prefix",
    }  # fmt: skip
    COLUMNS = rows.COLUMNS
    SORTS = TABLE.sort_keys(initial=RATE)
    GREATEST_FIRST = TABLE.greatest_first
    CAN_MARK = True
    _ROWS = Kind.TOPIC
    _SEARCHED = "topic names"
    _FILTERS_OWN_ROWS = True
    _HAS_PRIORITY_ORDER = True
    _HAS_PROBLEM_TOGGLE = True
    _DETAILS_IGNORE_FILTER = True

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self._hides_internal = True
        """Whether internal topics are hidden. They are still shown while filtering by name or for problems."""
        self._hidden_count = 0
        self._listed_topics = TopicMap()
        """The topics that pass the filters, including those beyond the limit of a sorted list."""
        self._problems_only = False
        self._has_seen_traffic = False
        """Whether the first rates, which take two samples, arrived before the user started to navigate."""
        self._late_rates = 0
        """The number of times that a busy topic's first rate has forced a re-sort."""
        self._activity_filter: str | None = None
        """The key in `ACTIVITY_FILTERS` that limits the list, or None to list all topics."""
        self._configs = ConfigFilterReader(state, self, self.update_view)
        self._prefix = ""
        """The prefix that was opened from the totals, which limits the list."""
        self._totals: Line = ()
        self._consumers = ConsumerIndexer()
        self._last_writes = LastWriteReader(state, self, self.update_view)
        self._newest = NewestRecords(state, self, self._refresh_details)
        self._selector: TopicSelector | None = None
        self._selector_key: Hashable = None
        self._topic_matcher = self._matcher()
        self._order: CachedOrder[OrderedTopics] = CachedOrder(state.monotonic)
        self._rate_ranks = RateRanks()
        self._byte_changes = ByteChanges()
        self._ordered_by = (state.rates, state.snapshot.sizes.by_topic)
        """The rates and sizes at the time of the last sort."""

    def build(self) -> Steps[RowModel]:
        """Incrementally filter and sort the topics, and return the table model."""
        return self._build_rows(is_complete=False)

    def exported_rows(self) -> Steps[RowModel]:
        return (
            self._build_rows(is_complete=True) if self.table.model.count == LIMIT else super().exported_rows()
        )

    def _build_rows(self, *, is_complete: bool) -> Steps[RowModel]:
        """Build a model of the topics that pass the filters. Unless `is_complete`, a sorted one is limited."""
        snapshot = self.state.snapshot
        self._configs.follow(is_needed=self._query.uses(CONFIG))
        if not self._has_user_sort:
            self._use_default_sort()
        readers = yield from self._consumers.update(
            self.state.groups, self.state.problems, self.state.connectors
        )
        if self._activity_filter:
            index = yield from self._activity_change_index()
        else:
            index = yield from self._sorted_topic_index(readers, is_complete=is_complete)
        self._totals = yield from self._filtered_totals()
        rates = self.state.rate_renderer(self.spark_width, self._shared_scale_topics)
        context = TopicRowContext.from_snapshot(snapshot, self.state.problems)
        column = None if self._activity_filter else self.sort[0]
        if self._shows_bytes:
            history = yield from self._byte_changes.in_bytes(self.state.rates)
            rates = rates.drawing_bytes(history, self._shared_scale_topics())
        if column in _RATE_COLUMNS and self._has_user_sort:
            rates = replace(rates, ordered_by=self._ordered_by[0])
        elif column == "size":
            context = replace(context, sizes=self._ordered_by[1])
        context = replace(
            context,
            rates=rates,
            readers=readers,
            written=self._last_writes.last_writes,
            mutes_risks=is_outage(snapshot),
            shows_changes=True,
        )
        return rows.TopicRows(index, context)

    @property
    def _shows_bytes(self) -> bool:
        """Return whether the sparklines and their marks show bytes."""
        return draws_bytes(self.sort[0], self.state.rates)

    def _filtered_totals(self) -> Steps[Line]:
        """Incrementally sum the listed topics for the title, if the user has narrowed the list."""
        is_narrowed = self._prefix or self._problems_only or not self.name_filter.is_empty
        if not (is_narrowed and self._has_tabs) or self._activity_filter:
            return ()
        return (yield from by_prefix.totals_title(self._listed_topics, self.state.snapshot, self.state.rates))

    @property
    def _has_tabs(self) -> bool:
        """Return whether this is the Topics screen, rather than another screen's topic picker."""
        return self._location is not None and self._location.screen == ScreenName.TOPICS

    def tabs_note(self) -> Line:
        return by_prefix.list_tabs(ScreenName.TOPICS) if self._has_tabs else ()

    def default_sort_column(self, topics: TopicMap) -> str:
        """Return the column to sort by until the user chooses one."""
        return rows.default_sort_column(topics)

    @property
    def _default_column(self) -> str:
        return self.default_sort_column(self.state.snapshot.topics)

    def show_model(self, model: RowModel) -> None:
        self._fit_columns()  # Column widths depend on the contents.
        self.table.sort = self.effective_sort
        super().show_model(model)
        self._poll_last_writes()

    def tick(self) -> None:
        """Refresh the view once per second, and poll the last writes and newest records if they are due."""
        built_at = self._built_at
        super().tick()
        if self._built_at == built_at and not self.state.rates.is_like(self._built_from[0]):
            self._refresh_details()
        self._poll_last_writes()
        self._configs.follow(is_needed=self._query.uses(CONFIG))
        if self._update_preview_topic():
            self._newest.keep_fresh()

    def wanted_groups(self) -> GroupInterest:
        """Request each group once, after the topics have loaded. The background rotation keeps it up to date."""
        groups = self.state.groups
        return unread_groups(groups) if self.state.snapshot.is_loaded and not groups.faults else NO_INTEREST

    def _shows_same_rates(self, before: RatesSnapshot) -> bool:
        """Ignore earlier traffic until the sparklines scroll. `tick` moves the chart in the details."""
        if "day" in self.table.shown_columns and has_traffic_left_window(before, self.state.rates):
            return False
        rates = self.state.rates
        width = self.spark_width
        cell_s = span_s(rates, width) / width
        has_scrolled = (
            bool(rates.topics.slots or rates.shows_past) and rates.at // cell_s != before.at // cell_s
        )
        if self._shows_bytes and rates.topics.slots and rates.byte_series is not before.byte_series:
            return False
        return not has_scrolled and rates.is_like_within(before, 1)

    def _update_preview_topic(self) -> bool:
        """Point the record preview at the selected topic, and return whether the preview is shown.

        Internal topics are not read, and unhealthy topics show their partitions instead.
        """
        topic = self.state.snapshot.topics.get(self.current_topic() or "")
        is_shown = self.detail_panel.display and self.state.player is None
        is_read = is_shown and topic is not None and not (topic.belongs_to_kafka or topic.health.unhealthy)
        self._newest.choose(topic if is_read else None)
        return is_read

    def _poll_last_writes(self) -> None:
        """Poll the last writes of the visible topics, or only of the selected topic if that column does not fit.

        A list that is sorted by last write needs those of all its topics.
        """
        selected = self.current_topic()
        if self.sort[0] == LAST_WRITE_COLUMN and self._activity_filter is None:
            self._last_writes.poll_all(self._listed_topics)
        elif LAST_WRITE_COLUMN in self.table.shown_columns:
            self._last_writes.poll(self.visible_topics())
        elif selected is not None and self.detail_panel.display:
            self._last_writes.poll((selected,))

    @property
    def has_time_dependent_rows(self) -> bool:
        """Return whether the rows depend on the current time, as they do when listing recent activity changes."""
        return self._activity_filter is not None

    def details(self) -> Steps[Sequence[Line]]:
        """Return the lines of the details pane for the selected topic."""
        yield from ()
        snapshot = self.state.snapshot
        name = self.current_topic()
        topic = None if name is None else snapshot.topics.get(name)
        if topic is None:
            return ()
        state = self.state
        context = TopicDetailContext(
            states=BrokerStates.from_snapshot(snapshot),
            readers=(yield from self._consumers.update(state.groups, state.problems, state.connectors)),
            groups=state.groups,
            rates=state.rate_renderer(self.spark_width, lambda: [topic.name]),
            zone=state.times.shown_zone,
            glyphs=state.glyphs,
            written=self._last_writes.last_writes,
            connectors=state.connectors,
            sizes=snapshot.sizes,
            newest=self._newest.lines if self._update_preview_topic() else None,
        )
        return topic_lines(topic, context, self.size.width, self.detail_height)

    def _shared_scale_topics(self) -> Collection[str]:
        """Return the topics that determine the shared sparkline scale.

        These are the visible topics plus the busiest listed ones, so that the scale does not change while scrolling.
        """
        names = {*self.visible_topics(), *self.state.rates.busiest(SHARED_SCALE_TOPICS)}
        if self._activity_filter is not None:
            return names
        return [name for name in names if self._listed_topics.get(name) is not None]

    def _activity_change_index(self) -> Steps[rows.TopicIndex]:
        """Return the topics that recently became active or went idle, newest change first."""
        yield from ()
        topics = self.state.snapshot.topics
        matches = self._matcher().matches_topic
        changes = recent_activity_changes(self.state.rates, self._activity_filter, self.state.now())
        if self._activity_filter == STOPPED:
            changes = sorted(
                [*changes, *find_interrupted_topics(topics, self.state.rates)], key=lambda entry: -entry.at
            )
        names = [topic.name for change in changes if (topic := topics.get(change.topic)) and matches(topic)]
        return OrderedTopics(KeyOrder(list(dict.fromkeys(names))), topics)

    def _sorted_topic_index(self, consumers: ConsumerIndex, *, is_complete: bool) -> Steps[rows.TopicIndex]:
        """Incrementally select the topics that pass the filters, and sort them by the current column."""
        snapshot = self.state.snapshot
        topics = snapshot.topics
        selector = self._topic_selector()
        if selector is not None:
            topics = yield from selector.select(topics)
        self._hidden_count = len(snapshot.topics) - len(topics) if self._is_hiding_internal else 0
        self._listed_topics = topics
        column, is_descending = self.sort
        if column == "name":
            return rows.TopicsByName(topics, is_reversed=is_descending)

        rates = self.state.rates
        sizes = snapshot.sizes
        written = self._last_writes.last_writes
        self._rate_ranks.put_first(self._changes_first(rates))
        facts = TopicSortFacts(
            sizes,
            rates,
            written=written,
            consumers=consumers,
            rate_rank=self._rate_ranks.rank,
            is_worst_first=not self._has_user_sort,
            stalls=lasting_stalls(snapshot),
        )
        declared = TABLE.sort(column)
        key = declared.key_with(facts)
        if is_complete:
            return (yield from sort_topics(topics, key, is_reversed=is_descending, limit=None))

        def sort() -> Steps[OrderedTopics]:
            """Sort the topics, and remember the rates and sizes that the order is based on."""
            self._ordered_by = (rates, sizes.by_topic)
            self._rate_ranks.prune(rates)
            self._rate_ranks.keep_places(None if self._has_user_sort else rates)
            return sort_topics(topics, key, is_reversed=is_descending)

        cache_key = self._order_key(column, rates)
        if column in _RATE_COLUMNS and self._has_rate_jumped():
            self._order.expire()
        return (yield from self._order.order(cache_key, topics, declared.revision(facts), sort))

    def _order_key(self, column: str, rates: RatesSnapshot) -> Hashable:
        """Return a value that changes when the topics must be sorted again at once."""
        # Values that have just become known take their place at once, instead of waiting for the next re-sort.
        known = {
            BYTES: rates.record_sizes,
            "day": rates.record_sizes,
            LAST_WRITE_COLUMN: self._last_writes.last_writes.at_ms,
        }
        self._has_seen_traffic |= self.is_untouched and bool(rates.topics.slots)
        if column == RATE and self.is_untouched and self._has_late_rate():
            self._late_rates += 1
        has_rates = (rates.revision > 0, self._has_seen_traffic, self._late_rates)
        health = self.state.snapshot.topics.health
        return (
            self.sort,
            None if self._has_user_sort else (health.offline, health.under_min_isr),
            self._has_user_sort,
            self._selector_key,
            has_rates,
            len(known.get(column, ())),
        )

    def _changes_first(self, rates: RatesSnapshot) -> Changes:
        """Return the changes that affect the order, which they do only until the user chooses one."""
        return {} if self._has_user_sort else leading_changes(rates, self.state.snapshot.topics)

    def _has_late_rate(self) -> bool:
        """Return whether one of the busiest topics, visible or not, had no rate at the last sort."""
        before = self._ordered_by[0].with_lower_bounds
        return any(before.per_s(name) is None for name in self.state.rates.busiest(CACHED_BUSIEST))

    def _has_rate_jumped(self) -> bool:
        """Return whether a visible topic's rate has changed so much since the last sort that it looks misplaced."""
        before = self._ordered_by[0].with_lower_bounds
        now = self.state.rates.with_lower_bounds
        return self._changes_first(before).keys() != self._changes_first(now).keys() or not all(
            isclose(before.per_s(name) or 0.0, now.per_s(name) or 0.0, rel_tol=0.3, abs_tol=2.0)
            for name in self.visible_topics()
        )

    def show_location(self, place: Location) -> None:
        """Show the screen with the activity filter or the busiest-first order that `place` asks for."""
        self._activity_filter = place.aspect if place.aspect in ACTIVITY_FILTERS else None
        self._prefix = by_prefix.opened_prefix(place)
        if place.aspect == BUSIEST:
            self.sort = (RATE, False)
            self._has_user_sort = True
        super().show_location(place)

    def start_over(self) -> None:
        """Select the first row after `:busiest`, so that the next key applies to the busiest topic."""
        if self._location is not None and self._location.aspect == BUSIEST:
            self.table.move_to_index(0)
            self.table.stay_on_top()

    def set_sort(self, column: str, is_descending: bool) -> None:
        """Change the sort order, and clear the activity filter so that all topics are listed."""
        self._activity_filter = None
        super().set_sort(column, is_descending)

    @property
    def effective_sort(self) -> tuple[str, bool] | None:
        """Return the sort column and whether the order is descending, or None while activity changes are listed."""
        return super().effective_sort if self._activity_filter is None else None

    def sort_progress(self) -> tuple[int, int]:
        model = self.table.model
        index = model.index if isinstance(model, rows.TopicRows) else None
        return index.known if isinstance(index, OrderedTopics) else (0, 0)

    def _is_mark_valid(self, marked: Hashable) -> bool:
        """Return whether a marked topic still exists in the cluster."""
        return self.state.newest.topics.get(str(marked)) is not None

    def sort_note(self) -> Line:
        """Return the note that describes the current sort order."""
        if self._activity_filter is not None:
            return ()
        if self._has_user_sort or self.sort[0] != RATE:
            return super().sort_note()
        usual = "changed first" if self._changes_first(self.state.rates) else "busiest first"
        order = "worst first" if self._lists_worst_first else usual
        return (TextRun(self._past_note() + order, Tone.MUTED),) if self.state.rates.revision else ()

    @property
    def _lists_worst_first(self) -> bool:
        snapshot = self.state.snapshot
        is_default = not (self._has_user_sort or self._activity_filter) and self.sort[0] == RATE
        return is_default and bool(snapshot.topics.health.unhealthy or lasting_stalls(snapshot))

    def _past_note(self) -> str:
        """Say where the sparklines' past comes from, for as long as they show it and no totals need the room."""
        past = self.state.rates.past
        if self._totals or past is None or self.state.rates.at > past.end_ms / 1000 + SHOWN_S:
            return ""
        if past_start(past) < inf:
            return "past by record time   "
        return (
            f"{self.state.key('chart')} reads the past   "
            if past.progress == 1 and self.state.rates.topics.slots
            else ""
        )

    def columns(self, spark_width: int) -> Sequence[ColumnSpec]:
        widths = TopicColumnWidths.from_snapshot(self.state.snapshot)
        specs = rows.columns(spark_width, widths, shows_bytes=self._shows_bytes)
        drawn = self.state.rates.in_bytes if self._shows_bytes else self.state.rates
        sorted_by = RATE if self._shows_bytes else self.sort[0]
        return keeping_optional_columns(
            with_span(specs, drawn, spark_width), self.available_width, widths, sorted_by
        )

    def _spark_width_at(self, width: int) -> int:
        widths = TopicColumnWidths.from_snapshot(self.state.snapshot)
        return fitting_spark_width(width, widths, self.sort[0], shows_bytes=self._shows_bytes)

    def _matcher(self) -> Matcher:
        matcher = super()._matcher()
        matcher.configs = self._configs.configs
        return matcher

    def filter_note(self) -> Line:
        gap = self._configs.gap_text()
        return (*super().filter_note(), *((TextRun(gap, Tone.WARN),) if gap else ()))

    def _topic_selector(self) -> TopicSelector | None:
        """Return the cached selector for the current filters, or None if no filter is active."""
        self._topic_matcher = self._matcher()  # The selector outlives the cluster state that it was made for.
        stalls = lasting_stalls(self.state.snapshot) if self._problems_only else None
        cache_key = (
            self._topic_matcher.cache_key,
            self._is_hiding_internal,
            self._problems_only,
            stalls,
            self._prefix,
        )
        if cache_key != self._selector_key:
            self._selector_key = cache_key
            lists_all = self.name_filter.is_empty and not (
                self._is_hiding_internal or self._problems_only or self._prefix
            )
            self._selector = None if lists_all else TopicSelector(self._build_predicate())
        return self._selector

    @property
    def _is_hiding_internal(self) -> bool:
        """Return whether internal topics are currently left out of the list."""
        return (
            self._hides_internal and self.name_filter.is_empty and not (self._problems_only or self._prefix)
        )

    def _build_predicate(self) -> Callable[[Topic], bool]:
        """Return a function that tests whether a topic passes the name, internal and problems-only filters."""
        is_compound = self._query.is_compound
        matches = self.name_filter.matches
        hides_internal = self._is_hiding_internal
        problems_only = self._problems_only
        stalls = lasting_stalls(self.state.snapshot)
        prefix = self._prefix

        def passes_filters(topic: Topic) -> bool:
            """Return whether the topic passes all the active filters."""
            if (hides_internal and not rows.is_listed(topic)) or (
                prefix and not topic.name.startswith(prefix)
            ):
                return False
            if problems_only and not (has_problem(topic, stalls) or topic.is_deleting):
                return False
            return self._topic_matcher.matches_topic(topic) if is_compound else matches(topic.name)

        return passes_filters

    def title(self) -> Line:
        topics = self.state.snapshot.topics
        name = TextRun("Topics", Tone.TITLE)
        if not self.state.snapshot.is_loaded:
            return (name, TextRun("  not loaded", Tone.MUTED))
        shown = self.table.model.count
        if self._activity_filter is not None:
            activity = TextRun(
                f"  {number(shown)} {ACTIVITY_FILTERS[self._activity_filter]}, newest first", Tone.ACCENT
            )
            is_partial = (past := self.state.rates.past) is not None and past.missing
            return (name, activity, *((TextRun("  not all were read", Tone.MUTED),) if is_partial else ()))
        runs = [*rows.title(shown, len(topics))]
        if shown == LIMIT and self.sort[0] != "name":
            text = f"  the first {number(LIMIT)} of {number(len(topics))} in this order"
            runs = [name, TextRun(text, Tone.MUTED)]
        if self._problems_only:
            runs.append(TextRun("  problems only", Tone.ACCENT))
        elif self._hidden_count and shown != LIMIT:
            text = f"({self.state.key('internal')} to show)"
            hidden = TextRun(f"   {number(self._hidden_count)} internal hidden {text}", Tone.MUTED)
            runs = [*rows.title(shown, None), hidden]
        return (*by_prefix.prefix_title(self._prefix), *runs[1:], *self._totals)

    def empty_text(self, model: RowModel) -> str:
        if self._query.uses(CONFIG) and self._configs.configs is None:
            return self._configs.missing_text()
        if (
            self.state.snapshot.knows_topics
            and self._activity_filter is not None
            and self.name_filter.is_empty
        ):
            return f"No topic {ACTIVITY_FILTERS[self._activity_filter]}."
        if self.state.snapshot.knows_topics and self._problems_only and self.name_filter.is_empty:
            return "No topics have problems."
        if self.state.snapshot.knows_topics and not self.state.snapshot.topics:
            return NO_TOPICS
        if named := named_partition(self.name_filter.text, self.state.snapshot.topics):
            name = safe(f"{named[0]}-{named[1]}")
            return f"{name} is a partition. Type :{name} to show it."
        return super().empty_text(model)

    def priority_keys(self) -> Mapping[str, str]:
        """Return the key bar's labels. With a Schema Registry, the schema takes the place of the chart."""
        if self.state.settings.schema_registry is None:
            return self.KEYS
        return dict(("show-schema", "schema") if key[0] == "chart" else key for key in self.KEYS.items())

    def offered_commands(self) -> frozenset[str]:
        offered = super().offered_commands() | {
            "internal",
            "only-problems",
            *(TAB_STEPS if self._has_tabs else ()),
        }
        return offered if self.table.cursor_key is None else offered | {"open"}

    def run_command(self, name: str) -> None:
        match name:
            case "internal":
                self._hides_internal = not self._hides_internal
                self.rebuild_from_start()
            case "only-problems":
                self._problems_only = not self._problems_only
                self.rebuild_from_start()
            case _ if name in TAB_STEPS:
                place = by_prefix.prefix_location(ScreenName.PREFIXES, self._prefix)
                self.post_message(SwitchList(place, is_tab=True))
            case _:
                super().run_command(name)

    @on(BigTable.Highlighted)
    @on(BigTable.MarkToggled)
    def _hold_order(self) -> None:
        """Delay re-sorting while the user moves the cursor or marks rows."""
        self._order.hold()

    @on(BigTable.Selected)
    def _open(self, event: BigTable.Selected) -> None:
        """Open the page of the selected topic."""
        event.stop()
        self.post_message(Navigate(Location(ScreenName.TOPIC, str(event.key))))

    def _row_subject(self, key: Hashable) -> Subject:
        return subject_of(Kind.TOPIC, key)

    def current_selection(self) -> Selection:
        """Return the marked topics that still exist, or the topic under the cursor if there are none."""
        topics = self.state.newest.topics
        marked = sorted(
            key for key in self.effective_marks if isinstance(key, str) and topics.get(key) is not None
        )
        return Selection(topics=tuple(marked), is_marked=True) if marked else super().current_selection()

    def visible_topics(self) -> Collection[str]:
        """Return the names of the topics in the visible rows."""
        return set(self.sparkline_topics())

    def sparkline_topics(self) -> Collection[str]:
        model = self.table.model
        if not isinstance(model, rows.TopicRows):
            return ()
        return [model.index.name_at(row) for row in self.table.visible_rows]
