"""The screen that lists consumer groups and their lag."""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import replace
from typing import ClassVar

from textual import on

from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.common.steps import Steps, sorted_in_steps
from ktui.adapters.groups.model import GroupListing
from ktui.adapters.groups.snapshot import EMPTY_GROUPS, GroupInterest, GroupsSnapshot
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.cells.group_attention import attention_rank, problem_tones
from ktui.tui.cells.group_cells import group_state
from ktui.tui.cells.lag_cells import LATE, is_behind, lag_cell
from ktui.tui.cells.offline_lag import (
    offline_in,
)
from ktui.tui.cells.row_filter import displayed_states
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.cached_order import RESORT_S
from ktui.tui.lists.query import STATE
from ktui.tui.lists.relations import PROBLEM
from ktui.tui.resources.groups import SelectedGroup
from ktui.tui.subject import Kind, Subject, subject_of
from ktui.tui.text.formats import number
from ktui.tui.text.internal_topics import no_groups_hint, no_groups_reason
from ktui.tui.text.unsupported import GROUPS_UNSUPPORTED
from ktui.tui.views.detailed_table import DetailedTableView
from ktui.tui.views.groups import rows
from ktui.tui.views.groups.details import GroupDetailOptions, group_lines
from ktui.tui.views.groups.notes import retention_lookup
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.messages import Navigate, VisibleRowsChanged
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import RowModel
from ktui.widgets.text.cells import ColumnSpec, Line, TextRun, Tone


class GroupListView(DetailedTableView):
    """A table of consumer groups and their lag, with the selected group's partitions below it.

    The view requests details mainly for its visible rows.
    """

    ABOUT = HelpPage(
        "Consumer groups and their lag.",
        rows.TABLE.legend(),
        (
            ("open", "show the group's partitions and members"),
            ("diagnose", "find out why the group is lagging"),
            ("reset-offsets", "reset the group's offsets"),
            ("describe", "show the group's configs"),
            ("delete", "delete the group, or all marked groups"),
        ),
    )
    KEYS: ClassVar[Mapping[str, str]] = {
        "open": "open",
        "diagnose": "diagnose",
        "reset-offsets": "reset offsets",
        "filter": "filter",
        "sort": "sort",
        "delete": "delete",
        "mark": "mark",
    }
    COLUMNS = rows.COLUMNS
    SORTS = rows.TABLE.sort_keys(initial="behind")
    _HAS_PRIORITY_ORDER = True
    GREATEST_FIRST = rows.TABLE.greatest_first
    SPARKS = rows.SPARKS
    CAN_MARK = True
    _ROWS = Kind.GROUP
    _SEARCHED = "group names"
    _FILTERS_OWN_ROWS = True

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self._cache_key: Hashable = None
        self._ordered_at = 0.0
        self._cached_rows: rows.GroupRows = rows.GroupRows((), EMPTY_GROUPS)
        self._lag_width = 0
        """The width of the longest lag shown so far. Long names must not cut off its digits."""

    def columns(self, spark_width: int) -> Sequence[ColumnSpec]:
        return tuple(
            replace(column, width=max(column.width, self._lag_width), min_width=self._lag_width)
            if column.key == "lag" and self._lag_width > column.narrowest_width
            else column
            for column in rows.TABLE.specs(spark_width)
        )

    def _fit_lag_column(self, model: rows.GroupRows) -> None:
        details = self.state.groups.details
        lags = (lag_cell(details.get(model.groups[row].name)).text for row in self.table.visible_rows)
        if (width := max(map(len, lags), default=0)) > self._lag_width:
            self._lag_width = width
            self._fit_columns()

    def build(self) -> Steps[RowModel]:
        """Build the row model incrementally, reusing the previous order while it is still valid."""
        snapshot = self.state.groups
        column, is_reversed = self.sort
        now = self.state.monotonic()
        # A numeric order is kept for a while so that rows do not jump, unless more groups have been loaded.
        is_numeric = column in self.GREATEST_FIRST
        loaded_count = (
            sum(detail.behind_s is not None for detail in snapshot.details.values()) if is_numeric else 0
        )
        if self._query.is_compound:
            self._query.check_names(snapshot.by_name)
        passing = (yield from self._qualified_groups()) if self._query.is_compound else None
        matches = self.name_filter.matches if passing is None else passing.__contains__
        cache_key = (
            id(snapshot.listed),
            self.sort,
            self._has_user_sort,
            self.name_filter.text,
            loaded_count,
            passing,
        )
        is_expired = is_numeric and now - self._ordered_at >= RESORT_S
        if cache_key != self._cache_key or is_expired:
            groups = yield from rows.filter_and_sort_groups(
                snapshot, matches, column, is_reversed=is_reversed
            )
            if not self._has_user_sort:
                groups = yield from self._problems_first(groups)
            if self.sort == (self.SORTS[0], False) and self.state.snapshot.topics.health.offline:
                groups = yield from self._blocked_first(groups)
            self._cached_rows = rows.GroupRows(groups, snapshot)
            self._cache_key = cache_key
            self._ordered_at = now
        return self._cached_rows.over(
            snapshot, self.spark_width, self.state.snapshot.topics, self.state.problems
        )

    def sort_note(self) -> Line:
        if self._chosen_sort is not None:
            return super().sort_note()
        return (TextRun("problems first, then running groups", Tone.MUTED),)

    def _problems_first(self, groups: Sequence[GroupListing]) -> Steps[Sequence[GroupListing]]:
        """Reorder groups by the attention that they need. By time lag alone, abandoned ones would come first."""
        details = self.state.groups.details
        tones = problem_tones(self.state.problems)
        return sorted_in_steps(
            groups, lambda group: attention_rank(details.get(group.name), tones.get(group.name), group.state)
        )

    def _blocked_first(self, groups: Sequence[GroupListing]) -> Steps[Sequence[GroupListing]]:
        """Put the groups that read an offline partition first. Their unknown time lag would put them last."""
        details = self.state.groups.details
        topics = self.state.snapshot.topics
        blocked = list[GroupListing]()
        others = list[GroupListing]()
        for group in groups:
            (blocked if offline_in(details.get(group.name), topics) else others).append(group)
            yield
        return blocked + others

    def _qualified_groups(self) -> Steps[frozenset[str]]:
        """Incrementally find the groups that pass a filter with qualifiers."""
        matcher = self._matcher()
        groups = self.state.groups
        found = []
        for group in groups.listed:
            subject = self._row_subject(group.name).searched_by(group.name)
            if matcher.query.uses(STATE):
                subject = subject._replace(states=(*_group_states(group, groups), *matcher.states(subject)))
            if matcher.matches(subject):
                found.append(group.name)
            yield
        return frozenset(found)

    def show_model(self, model: RowModel) -> None:
        """Display new rows, and fit the lag column to them."""
        super().show_model(model)
        if isinstance(self.table.model, rows.GroupRows):
            self._fit_lag_column(self.table.model)
        self.post_message(VisibleRowsChanged())

    def details(self) -> Steps[Sequence[Line]]:
        """Build the detail lines for the selected group."""
        yield from ()
        detail = self.state.groups.details.get(str(self.table.cursor_key))
        if detail is None:
            return ()
        settings = self.state.settings
        group = self.state.groups.by_name.get(detail.name)
        glyphs = self.state.glyphs
        keymap = settings.keymap if self.state.player is None else None
        options = GroupDetailOptions(
            self.state.times,
            retention_lookup(self.state.snapshot.topics, self.state.snapshot.sizes),
            keymap,
            glyphs,
            None if group is None else group.type,
        )
        offline = offline_in(detail, self.state.snapshot.topics)
        return group_lines(detail, options, self.size.width, self.detail_height, offline)

    def title(self) -> Line:
        name = TextRun("Groups", Tone.TITLE)
        snapshot = self.state.groups
        if not snapshot.listed and not snapshot.is_listed:
            return (name, TextRun("  not loaded yet", Tone.MUTED))
        shown = f"  {number(self.table.listed_rows.count)} of {number(len(snapshot.listed))}"
        more = () if snapshot.is_listed else (TextRun("  loading…", Tone.MUTED),)
        return (name, TextRun(shown, Tone.MUTED), *more)

    def empty_text(self, model: RowModel) -> str:
        snapshot = self.state.groups
        if not snapshot.is_listed and self.state.player is not None:
            return "The recording has no groups at this point."
        if not snapshot.is_listed:
            return "Loading consumer groups…"
        if not self.name_filter.is_empty:
            return super().empty_text(model)
        if snapshot.is_unsupported:
            return GROUPS_UNSUPPORTED
        if snapshot.stale_coordinators:
            return "No groups found, but some brokers have not reported their groups."
        if no_groups_reason(self.state.snapshot) is not None:
            return no_groups_hint(self.state.key("problems"))
        return "No consumer groups exist, or you are not authorized to describe any."

    def faults(self) -> Sequence[ReadFailure]:
        """Return the cluster's read failures, plus failures to read consumer groups."""
        groups = self.state.groups
        return (*super().faults(), *(() if groups.is_unsupported else groups.faults))

    def wanted_groups(self) -> GroupInterest:
        """Return the groups to poll: the visible ones, plus those with unknown time lag in a short list sorted
        by lag.
        """
        model = self.table.model
        if not isinstance(model, rows.GroupRows):
            return GroupInterest(has_list=True)
        names = {model.groups[row].name for row in self.table.visible_rows}
        if self.sort[0] in self.GREATEST_FIRST and model.count <= rows.MAX_PREFETCHED_GROUPS:
            details = self.state.groups.details
            names |= {
                group.name
                for group in model.groups
                if group.name not in details or details[group.name].behind_s is None
            }
        return GroupInterest(has_list=True, groups=frozenset(names))

    def offered_commands(self) -> frozenset[str]:
        return super().offered_commands() | (set() if self.table.cursor_key is None else {"open"})

    def _row_subject(self, key: Hashable) -> Subject:
        return subject_of(Kind.GROUP, key)

    def resource_for(self, key: Hashable) -> SelectedGroup | None:
        """Return the group with this name."""
        return SelectedGroup(str(key))

    @on(BigTable.Selected)
    def _open(self, event: BigTable.Selected) -> None:
        """Navigate to the selected group."""
        event.stop()
        self.post_message(Navigate(Location(ScreenName.GROUP, str(event.key))))


def _group_states(group: GroupListing, groups: GroupsSnapshot) -> tuple[str, ...]:
    """Return the state that the list shows for a group, and the one that Kafka reports."""
    if groups.is_stale(group):
        return ("unknown", PROBLEM)
    detail = groups.details.get(group.name)
    lagging = (LATE,) if detail is not None and is_behind(detail) else ()
    return (
        *displayed_states(rows.group_status_cell(group, detail)),
        group_state(group, detail) or "",
        *lagging,
    )
