"""The view of the Topics screen."""

from __future__ import annotations

from collections.abc import Callable, Collection, Hashable, Mapping, Sequence
from dataclasses import replace
from itertools import takewhile
from typing import ClassVar, Final

from textual import on

from ktui.adapters.cluster.health import PartitionClass
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.tui.actions.page_stack import Place, ScreenName
from ktui.tui.actions.selected import Selection
from ktui.tui.cells.partition_cells import BrokerStates
from ktui.tui.cells.rates import BUSIEST_LOOKED_AT, RATE, RateLook
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.cut_off import cut_off
from ktui.tui.lists.kept_order import KeptOrder
from ktui.tui.lists.ordering import LIMIT, KeyOrder
from ktui.tui.lists.selection import TopicsKept
from ktui.tui.lists.slices import Steps
from ktui.tui.lists.topic_order import OrderedTopics, ordered
from ktui.tui.text.formats import number
from ktui.tui.text.verdict import NO_TOPICS
from ktui.tui.views.detailed_table import DetailedTableView
from ktui.tui.views.help_page import HEALTH, HelpPage
from ktui.tui.views.messages import Go
from ktui.tui.views.overview.traffic import changes_of_late
from ktui.tui.views.topics import rows
from ktui.tui.views.topics.details import Surroundings, topic_lines
from ktui.tui.views.topics.last_writes import LastWriteReader
from ktui.tui.views.topics.newest import NewestRecords
from ktui.tui.views.topics.readers import ReaderBook
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import RowModel
from ktui.widgets.text.cells import ColumnSpec, Line, Run, Tone

CHANGES: Final = frozenset({"add-partitions", "edit-config", "elect", "move"})
"""The commands that change the selected topics."""
BUSIEST: Final = "busiest"
STOPPED: Final = "stopped"
OF_LATE: Final = {
    STOPPED: "went idle in the last five minutes",
    "began": "became active in the last five minutes",
}
"""The title text for each location aspect that lists only topics whose activity changed recently."""


class TopicsView(DetailedTableView):
    """The Topics screen, which lists topics with their health, throughput, size and consumers."""

    ABOUT = HelpPage(
        "Topics with their health, throughput, size and consumer groups.",
        (
            ("HEALTH", "the worst partition state and how many are in it"),
            ("MSG/S", "messages per second; = toggles a shared sparkline scale"),
            ("RF", "replication factor; ▲ warns of a single replica"),
            ("GROUPS", "consumer groups, worst first; no standalone consumers"),
            ("RETENTION", "retention time; compact keeps each key's latest record"),
            ("BYTES/S", "est. means estimated from the growth of the leaders' logs"),
            ("SIZE", "total size of the leader replicas"),
            ("GROWTH/DAY", "bytes written per day at the current rate"),
            ("LAST WRITE", "latest record timestamp (Kafka 3.0 and later)"),
            *HEALTH,
        ),
        (
            ("open", "show topic details"),
            ("tail-here", "tail its records"),
            ("chart", "chart its throughput"),
            ("mark", "mark several topics to change them together"),
            ("filter", "filter by name"),
        ),
    )
    KEYS: ClassVar[Mapping[str, str]] = {
        "filter": "filter", "tail-here": "tail", "mark": "mark", "edit-config": "edit", "create": "new",
        "delete": "delete", "open": "open", "sort": "sort", "schema-here": "schema",
    }  # fmt: skip
    COLUMNS = rows.COLUMNS
    SORTS = rows.SORTS
    GREATEST_FIRST = rows.GREATEST_FIRST
    CAN_MARK = True

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self._hides_internal = True
        """Whether internal topics are hidden. They are still shown while filtering by name or for problems."""
        self._hidden = 0
        self._troubled_only = False
        self._has_own_order = False
        """Whether the user has chosen a sort order."""
        self._of_late: str | None = None
        """The key in `ACTIVITY_FILTERS` that limits the list, or None to list all topics."""
        self._readers = ReaderBook()
        self._written = LastWriteReader(state, self, self.update_view)
        self._newest = NewestRecords(state, self, self._tell)
        self._kept: TopicsKept | None = None
        self._kept_for: Hashable = None
        self._order: KeptOrder[OrderedTopics] = KeptOrder(state.monotonic)
        self._ordered_by = (state.rates, state.snapshot.sizes.by_topic)
        """The rates and sizes at the time of the last sort."""

    def build(self) -> Steps[RowModel]:
        """Incrementally filter and sort the topics, and return the table model."""
        snapshot = self.state.snapshot
        if not self._has_own_order:
            self.sort = (self.first_order(snapshot.topics), False)
        index = yield from self._changed() if self._of_late else self._all()
        rates = self.state.rate_look(self.spark_width, self._sharing_a_scale)
        look = rows.TopicLook.at(snapshot, self.state.problems)
        column = None if self._of_late else self.sort[0]
        if column == RATE and self._has_own_order:
            rates = replace(rates, ordered_by=self._ordered_by[0])
        elif column == "size":
            look = replace(look, sizes=self._ordered_by[1])
        readers = yield from self._readers.look(self.state.groups, self.state.problems, self.state.connectors)
        look = replace(look, rates=rates, marks=self.marks, readers=readers, written=self._written.told)
        return rows.TopicRows(index, look)

    def first_order(self, topics: TopicMap) -> str:
        """Return the column to sort by until the user chooses one."""
        return rows.first_order(topics)

    def show_model(self, model: RowModel) -> None:
        self._fit_columns()  # Column widths depend on the contents.
        if self._of_late is None:
            self.table.sort = self.shown_sort
        super().show_model(model)
        self._ask_for_last_writes()

    def tick(self) -> None:
        """Refresh the view once per second, and poll the last writes and newest records if they are due."""
        super().tick()
        self._ask_for_last_writes()
        if self._choose_newest():
            self._newest.keep_fresh()

    def _choose_newest(self) -> bool:
        """Point the record preview at the selected topic, and return whether the preview is shown.

        Internal topics are not read, and unhealthy topics show their partitions instead.
        """
        topic = self.state.snapshot.topics.get(self.topic_here() or "")
        is_shown = self.detail_panel.display and self.state.player is None
        is_read = is_shown and topic is not None and not (topic.is_internal or topic.health.troubled)
        self._newest.choose(topic if is_read else None)
        return is_read

    def _ask_for_last_writes(self) -> None:
        """Poll the last writes of the visible topics, or only of the selected topic if that column does not fit."""
        here = self.topic_here()
        if rows.WRITTEN in self.table.shown_columns:
            self._written.look(self.looked_at())
        elif here is not None and self.detail_panel.display:
            self._written.look((here,))

    @property
    def rows_tell_time(self) -> bool:
        """Return whether the rows depend on the current time, as they do when listing recent activity changes."""
        return self._of_late is not None

    def details(self) -> Steps[Sequence[Line]]:
        """Return the lines of the details pane for the selected topic."""
        yield from ()
        snapshot, name = self.state.snapshot, self.topic_here()
        topic = None if name is None else snapshot.topics.get(name)
        if topic is None:
            return ()
        state = self.state
        around = Surroundings(
            BrokerStates.in_snapshot(snapshot),
            (yield from self._readers.look(state.groups, state.problems, state.connectors)),
            state.groups,
            RateLook(state.rates),
            state.times.shown_zone,
            state.glyphs,
            self._written.told,
            state.connectors,
            snapshot.sizes,
            self._newest.lines if self._choose_newest() else None,
        )
        return topic_lines(topic, around, self.size.width, self.detail_height)

    def _sharing_a_scale(self) -> Collection[str]:
        """Return the topics that determine the shared sparkline scale.

        These are the visible topics plus the busiest ones, so that the scale does not change while scrolling.
        """
        return {*self.looked_at(), *self.state.rates.busiest(BUSIEST_LOOKED_AT)}

    def _changed(self) -> Steps[rows.TopicIndex]:
        """Return the topics that recently became active or went idle, newest change first."""
        yield from ()
        topics, matches = self.state.snapshot.topics, self.name_filter.matches
        changes = changes_of_late(self.state.rates, self._of_late, self.state.now())
        if self._of_late == STOPPED:
            changes = sorted([*changes, *cut_off(topics, self.state.rates)], key=lambda each: -each.at)
        names = [name for change in changes if topics.get(name := change.topic) is not None and matches(name)]
        return OrderedTopics(KeyOrder(list(dict.fromkeys(names))), topics)

    def _all(self) -> Steps[rows.TopicIndex]:
        """Incrementally select the topics that pass the filters, and sort them by the current column."""
        snapshot = self.state.snapshot
        topics = snapshot.topics
        condition = self._condition()
        if condition is not None:
            topics = yield from condition.select(topics)
        self._hidden = len(snapshot.topics) - len(topics) if self._is_without_internal else 0
        column, is_descending = self.sort
        if column == "name":
            return rows.TopicsByName(topics, is_reversed=is_descending)

        def sort() -> Steps[OrderedTopics]:
            """Sort the topics, and remember the rates and sizes that the order is based on."""
            self._ordered_by = (self.state.rates, snapshot.sizes.by_topic)
            key = rows.sort_key(column, snapshot.sizes.by_topic, self.state.rates)
            return ordered(topics, key, is_reversed=is_descending)

        data = {"size": snapshot.sizes.revision, RATE: self.state.rates.revision}.get(column, 0)
        wish = (self.sort, self._kept_for, self.state.rates.revision > 0)
        return (yield from self._order.order(wish, topics, data, sort))

    def show_place(self, place: Place) -> None:
        """Show the screen with the activity filter or the busiest-first order that `place` asks for."""
        self._of_late = place.aspect if place.aspect in OF_LATE else None
        if place.aspect == BUSIEST:
            self.sort, self._has_own_order = (RATE, False), True
        super().show_place(place)
        if self._of_late is not None:
            self.table.sort = None

    def set_sort(self, column: str, is_descending: bool) -> None:
        """Change the sort order, and clear the activity filter so that all topics are listed."""
        self._of_late, self._has_own_order = None, True
        super().set_sort(column, is_descending)

    def sort_remark(self) -> Line:
        """Return the note that describes the current sort order."""
        if self._of_late is not None:
            return ()
        if self._has_own_order or self.sort[0] != RATE:
            return super().sort_remark()
        return (Run("busiest first", Tone.MUTED),) if self.state.rates.revision else ()

    def columns(self, spark_width: int) -> Sequence[ColumnSpec]:
        return rows.columns(spark_width, rows.Held.by(self.state.snapshot))

    def _condition(self) -> TopicsKept | None:
        """Return the cached selector for the current filters, or None if no filter is active."""
        wish = (self.name_filter.text, self._is_without_internal, self._troubled_only)
        if wish != self._kept_for:
            self._kept_for = wish
            self._kept = None if wish == ("", False, False) else TopicsKept(self._holds())
        return self._kept

    @property
    def _is_without_internal(self) -> bool:
        """Return whether internal topics are currently left out of the list."""
        return self._hides_internal and self.name_filter.is_empty and not self._troubled_only

    def _holds(self) -> Callable[[Topic], bool]:
        """Return a function that tests whether a topic passes the name, internal and problems-only filters."""
        matches = self.name_filter.matches
        hides_internal, troubled_only = self._is_without_internal, self._troubled_only
        fine = PartitionClass.OK

        def holds(topic: Topic) -> bool:
            """Return whether the topic passes all the active filters."""
            if hides_internal and not rows.is_listed(topic):
                return False
            if troubled_only and topic.health.worst is fine and not topic.is_deleting:
                return False
            return matches(topic.name)

        return holds

    def title(self) -> Line:
        topics = self.state.snapshot.topics
        name = Run("Topics", Tone.TITLE)
        if not self.state.snapshot.is_loaded:
            return (name, Run("  not loaded", Tone.MUTED))
        shown = self.table.model.count
        if self._of_late is not None:
            late = Run(f"  {number(shown)} {OF_LATE[self._of_late]}, newest first", Tone.ACCENT)
            return (name, late)
        runs = [*rows.title(shown, len(topics))]
        if shown == LIMIT and self.sort[0] != "name":
            words = f"  the first {number(LIMIT)} of {number(len(topics))} in this order"
            runs = [name, Run(words, Tone.MUTED)]
        if self._troubled_only:
            runs.append(Run("  problems only", Tone.ACCENT))
        elif self._hidden and shown != LIMIT:
            words = f"({self.state.key('internal')} to show)"
            hidden = Run(f"   {number(self._hidden)} internal hidden {words}", Tone.MUTED)
            runs = [*rows.title(shown, None), hidden]
        return tuple(runs)

    def empty_text(self, model: RowModel) -> str:
        if self.state.snapshot.knows_topics and self._of_late is not None and self.name_filter.is_empty:
            return f"No topic {OF_LATE[self._of_late]}."
        if self.state.snapshot.knows_topics and self._troubled_only and self.name_filter.is_empty:
            return "No topics have problems."
        if self.state.snapshot.knows_topics and not self.state.snapshot.topics:
            return NO_TOPICS
        return super().empty_text(model)

    def first_keys(self) -> Mapping[str, str]:
        """Return the key bar's labels, with the schema command moved forward if a Schema Registry is configured."""
        if self.state.settings.schema_registry is None or "schema-here" not in self.KEYS:
            return self.KEYS
        up_to_delete = takewhile(lambda entry: entry[0] != "open", self.KEYS.items())
        return {**dict(up_to_delete), "schema-here": "schema", "command": "go", **self.KEYS}

    def offers(self) -> frozenset[str]:
        """Return the names of the available commands, including those for the topic under the cursor."""
        offered = super().offers() | {"internal", "problems-only"}
        if self.table.cursor_key is not None:
            offered |= {"open", "describe", "schema-here", "create-like", "delete", *CHANGES}
        return frozenset(offered)

    def run_command(self, name: str) -> None:
        match name:
            case "internal":
                self._hides_internal = not self._hides_internal
                self.rebuild_from_start()
            case "problems-only":
                self._troubled_only = not self._troubled_only
                self.rebuild_from_start()
            case "describe":
                self.post_message(Go(Place(ScreenName.TOPIC, self.topic_here(), "configuration")))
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
        self.post_message(Go(Place(ScreenName.TOPIC, str(event.key))))

    def topic_here(self) -> str | None:
        """Return the name of the topic under the cursor, or None if there is no row."""
        key = self.table.cursor_key
        return key if isinstance(key, str) else None

    def chosen(self) -> Selection:
        """Return the marked topics that still exist, or the topic under the cursor if there are none."""
        topics = self.state.newest.topics
        marked = sorted(
            key for key in self.shown_marks if isinstance(key, str) and topics.get(key) is not None
        )
        return Selection(topics=tuple(marked), is_marked=True) if marked else super().chosen()

    def looked_at(self) -> Collection[str]:
        """Return the names of the topics in the visible rows."""
        model = self.table.model
        if not isinstance(model, rows.TopicRows):
            return ()
        return {model.index.name_at(row) for row in self.table.visible_rows}
