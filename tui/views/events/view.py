"""The screen that lists cluster events grouped by cause, and exports them to files."""

import asyncio
from collections.abc import Hashable, Iterator, Mapping, Sequence
from functools import partial
from itertools import chain
from typing import ClassVar, Final

from textual import on
from textual.widget import Widget

from ktui.adapters.common.formats import counted
from ktui.adapters.common.steps import Steps
from ktui.adapters.events.entries import TimelineEntry
from ktui.adapters.events.milestones import Milestone
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.console.recordings import is_recorded
from ktui.tui.console.state import ConsoleState
from ktui.tui.exports.event_json import coverage_line, entry_line
from ktui.tui.exports.new_files import write_new_files
from ktui.tui.lists.matching import EffectMatcher
from ktui.tui.lists.name_filter import NameFilter
from ktui.tui.subject import NO_SUBJECT, Kind, Subject
from ktui.tui.text.events import summarize_event_group, time_mark
from ktui.tui.text.past_events import describe_coverage
from ktui.tui.text.times import TimeFormatter
from ktui.tui.text.traffic_changes import notable_changes
from ktui.tui.views.detailed_table import SPACER_HEIGHT, DetailedTableView
from ktui.tui.views.events import rows as events
from ktui.tui.views.events.details import entry_lines, event_group_lines
from ktui.tui.views.events.elsewhere import changes_elsewhere
from ktui.tui.views.events.past_note import READ_LOG, can_read_log, past_line, past_notes, replay_pointer
from ktui.tui.views.events.rows import FilteredEventGroups
from ktui.tui.views.events.subjects import entry_subject, group_subject
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.messages import Navigate, ShowNotification
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.tables.big_table import HEADER_HEIGHT, BigTable
from ktui.widgets.tables.rows import RowModel
from ktui.widgets.text.cells import ColumnSpec, Line, TextRun, Tone

_RESERVED_ROWS: Final = 9
"""The height of the title, an empty table and the other hints."""
_MIN_DETAIL_HEIGHT: Final = 5
"""The height of a group's heading, three of its events and the count of the rest."""
_TITLE_AND_MARGIN: Final = 2
"""The height of the title and the blank line above the hints."""


class EventsView(DetailedTableView):
    """A table of cluster events, newest first, in groups that can be expanded, filtered and exported."""

    ABOUT = HelpPage(
        "Cluster events, newest first, grouped by cause.",
        (
            ("▸", "an event group: one cause and its effects, collapsed"),
            ("≈", "detected by polling, so the event may have been earlier"),
            (">", "a hint: the change came at some time after this one"),
            ("ongoing", "not resolved yet; resolved events show their duration"),
            ("dropped", "the oldest events, discarded to limit memory use"),
            (":earlier", "replays what ktui watch --record DIR has recorded"),
        ),
        (
            ("open", "expand a group, or open the event's subject"),
            ("filter", "filter by name or event type"),
            ("export", "export to files"),
            (READ_LOG, "read the exact history from the metadata log"),
        ),
    )
    KEYS: ClassVar[Mapping[str, str]] = {"open": "open", "filter": "filter", "export": "export"}
    COLUMNS = events.COLUMNS
    KEEPS_DETAILS = True
    _ROWS = Kind.CLUSTER
    _SEARCHED = "events and their topics, partitions and brokers"
    _FILTERS_OWN_ROWS = True

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self.table = BigTable(self.COLUMNS, follow_top=True)
        self._expanded: set[int] = set()
        self._broker: int | None = None
        self._search = events.EventGroupFilter(NameFilter())
        self._is_recorded = False
        self._has_outcomes = True
        self._hint_panel = LinesPanel(wrap=True, classes="footnote")

    def content(self) -> Sequence[Widget]:
        return (*super().content(), self._hint_panel)

    def columns(self, spark_width: int) -> Sequence[ColumnSpec]:
        return self.COLUMNS if self._has_outcomes else events.COLUMNS_WITHOUT_OUTCOME

    def help_notes(self) -> Sequence[str]:
        return tuple(past_notes(self.state))

    def show_location(self, place: Location) -> None:
        """Show all events, or only those of the broker named by the location."""
        broker = place.subject if isinstance(place.subject, int) else None
        if broker != self._broker:
            self._broker = broker
            self._search = events.EventGroupFilter(self.name_filter, broker)
        self._is_recorded = self.state.player is None and is_recorded(self.state.settings.name)
        self.state.past_events.request_hint()
        super().show_location(place)

    def show_model(self, model: RowModel) -> None:
        super().show_model(model)
        if isinstance(model, events.EventRows) and model.has_outcomes != self._has_outcomes:
            self._has_outcomes = model.has_outcomes
            self._fit_columns()
        self._show_hints()

    def tick(self) -> None:
        super().tick()
        self._show_hints()

    def _show_hints(self) -> None:
        """Point to what the list lacks. It always says what is known about the time before the console opened."""
        state = self.state
        free = self.size.height - _RESERVED_ROWS
        listed = self.table.model.count
        rows = (free - listed) // 2 if listed else free  # The other half is for the details.
        width = self.size.width
        replay = [replay_pointer()] if self._is_recorded else []
        # Current changes matter more than the details, which give up a line for the past if needed.
        height = self._hint_height() - len(replay)
        current = changes_elsewhere(state, rows, width, height) if self._broker is None else []
        past = past_line(state, width)
        lines = [*current, *([past] if past else []), *replay]
        if self._hint_panel.display != bool(lines):
            self._hint_panel.display = bool(lines)
        self._hint_panel.show(lines)

    def _hint_height(self) -> int:
        """Return the number of lines that the hints can take without displacing the selected group's events."""
        height = self.size.height
        listed = self.table.model.count
        if not listed:
            return height
        rows = HEADER_HEIGHT + listed
        share = self.TABLE_SHARE * height
        table = rows + SPACER_HEIGHT if rows <= share else int(share)
        return height - table - _MIN_DETAIL_HEIGHT - _TITLE_AND_MARGIN

    def set_filter(self, text: str) -> None:
        self._search = events.EventGroupFilter(NameFilter(text), self._broker)
        super().set_filter(text)

    def build(self) -> Steps[RowModel]:
        """Filter the timeline incrementally and build its row model."""
        state = self.state
        self._search.use_state(state.cluster_state)
        groups = yield from self._search.select(state.timeline_with_past, self._expanded, state.times)
        return events.EventRows(
            groups, events.EventTimeFormat(state.times, state.now()), state.snapshot.topics
        )

    def details(self) -> Steps[Sequence[Line]]:
        """Build the list of events in the selected group, or the untruncated text of a single event."""
        model = self.table.model
        index = self.table.cursor_index
        if not isinstance(model, events.EventRows) or not 0 <= index < model.count:
            return ()
        group, entry_index = model.event_at(index)
        time_format = events.EventTimeFormat(self.state.times, self.state.now())
        if entry_index is not None or (group.size and not events.is_expandable(group)):
            return entry_lines(group.entry(entry_index or 0), time_format, self.size.width)
        if group.id in self._expanded:
            return ()
        listed = None if self.name_filter.is_empty else (yield from self._search.matching_entries(group))
        return event_group_lines(group, time_format, self.size.width, self.detail_height, listed)

    @property
    def _keeps_details(self) -> bool:
        """Give a long list the whole height while the cursor is in an expanded group, whose events are rows."""
        model = self.table.model
        index = self.table.cursor_index
        if not isinstance(model, events.EventRows) or not 0 <= index < model.count:
            return self.KEEPS_DETAILS
        return self.KEEPS_DETAILS and model.event_at(index)[0].id not in self._expanded

    @on(BigTable.Highlighted)
    def _fit_details(self) -> None:
        if self._expanded:
            self._update_layout()

    def title(self) -> Line:
        suffix = "" if self._broker is None else f" for broker {self._broker}"
        title = events.title_line(self.state.timeline_with_past, self.state.times, self.state.now(), suffix)
        if self._broker is None and (
            changes := notable_changes(self.state.rates, self.state.snapshot.topics)
        ):
            return *title, TextRun(f"  +{counted(len(changes), 'traffic change')}", Tone.ACCENT)
        return title

    def empty_text(self, model: RowModel) -> str:
        since = self.state.timeline.since
        if since is None:
            return "Nothing has been loaded yet."
        if not self.name_filter.is_empty:
            return super().empty_text(model)
        brokers = (broker for broker in self.state.snapshot.brokers if self._broker in (None, broker.id))
        if starts := [
            (broker.registered_at, broker.id) for broker in brokers if broker.registered_at is not None
        ]:
            at, last = max(starts)
            short = self.state.times.short
            now = self.state.now()
            if at < since:
                return (
                    f"No events since {short(since, now)}. "
                    f"Most recent broker start: broker {last} ({short(at, now)})."
                )
        suffix = "" if self._broker is None else f" for broker {self._broker}"
        # After a seek, a replay's timeline starts about half an hour before the target time.
        when = "the console started" if self.state.player is None else self.state.times.clock(since)
        return f"No events{suffix} since {when}."

    def offered_commands(self) -> frozenset[str]:
        offered = super().offered_commands() | {"export"}
        if can_read_log(self.state):
            offered |= {READ_LOG}
        return offered | {"open"} if self.table.cursor_key is not None else offered

    def why_unavailable(self, command: str) -> str | None:
        if command == READ_LOG:
            return self.state.past_events.why_no_log(self.state.snapshot)
        return super().why_unavailable(command)

    def clipboard_text(self) -> str | None:
        """Return the selected event group as its line in the exported text, or the values of a single event."""
        model = self.table.model
        if isinstance(model, events.EventRows) and self.table.cursor_key is not None:
            group, entry_index = model.event_at(self.table.cursor_index)
            if entry_index is None:
                return next(export_summary_lines(FilteredEventGroups((group,)), self.state.times)).lstrip()
        return super().clipboard_text()

    def run_command(self, name: str) -> None:
        """Handle `export` and `read-log`, which both work in the background, and delegate other commands."""
        if name == "export":
            self.run_worker(self._export(), group="export", exit_on_error=False)
        elif name == READ_LOG:
            self.state.past_events.request_log()
            self._show_hints()
        else:
            super().run_command(name)

    @on(BigTable.Selected)
    def _open(self, event: BigTable.Selected) -> None:
        """Expand or collapse the selected group, or navigate to the resource of a single event."""
        event.stop()
        model = self.table.model
        if not isinstance(model, events.EventRows):
            return
        group, entry_index = model.event_at(event.index)
        if entry_index is None and events.is_expandable(group):
            self._expanded ^= {group.id}
            self.rebuild_from_start()
            return
        location = _event_location(group.entry(entry_index or 0))
        if location is not None:
            self.post_message(Navigate(location))

    def _row_subject(self, key: Hashable) -> Subject:
        model = self.table.model
        if not isinstance(model, events.EventRows) or (index := model.index_of(key)) is None:
            return NO_SUBJECT
        group, entry_index = model.event_at(index)
        if not group.size or (entry_index is None and events.is_expandable(group)):
            return group_subject(group)
        return entry_subject(group.entry(entry_index or 0))

    async def _export(self) -> None:
        """Export the listed events to the current directory, and report the result in a notification."""
        model = self.table.model
        if isinstance(model, events.EventRows):
            message = await asyncio.to_thread(_write_export_files, model.chosen, self.state)
            self.post_message(ShowNotification(message))

    def _matcher(self) -> EffectMatcher:
        return EffectMatcher(self._query, self.cluster_state)

    def filtered_subject(self) -> Subject:
        subject = self._current_subject()
        return subject._replace(related=partial(self._matcher().effects, subject))


def _event_location(entry: TimelineEntry) -> Location | None:
    """Return the location of an event's connector, topic or broker, or None if it has none."""
    if entry.connector is not None:
        return Location(ScreenName.CONNECTOR, entry.connector)
    if entry.topic is not None:
        return Location(ScreenName.TOPIC, entry.topic, partition=entry.partition)
    return None if entry.broker is None else Location(ScreenName.BROKER, entry.broker)


def _write_export_files(groups: events.FilteredEventGroups, state: ConsoleState) -> str:
    """Write event groups to a text file and a JSON Lines file, and return a message about the result.

    This runs in a thread, because a long history is slow to write.
    """
    stem = f"ktui-events-{state.times.to_datetime(state.now()):%Y%m%d-%H%M%S}"
    contents = {"txt": export_summary_lines(groups, state.times), "jsonl": export_json_lines(groups)}
    if (past := state.past_events.past) is not None:
        contents["txt"] = chain([describe_coverage(past, state.times.full)], contents["txt"])
        contents["jsonl"] = chain([coverage_line(past)], contents["jsonl"])
    return write_new_files(
        stem, {extension: (f"{line}\n" for line in lines) for extension, lines in contents.items()}
    )


def export_summary_lines(chosen: FilteredEventGroups, times: TimeFormatter) -> Iterator[str]:
    """Yield one line of text for each event group, with its start time and summary."""
    for group in chosen.groups:
        yield f"{time_mark(group)}{times.full(group.started_at)}  {summarize_event_group(group)}"


def export_json_lines(chosen: FilteredEventGroups) -> Iterator[str]:
    """Yield one JSON line for each event, as `ktui events --json` prints it. Each group's cause comes first."""
    for group in chosen.groups:
        if isinstance(group, Milestone) and group.origin_id in chosen.positions:
            continue  # Its events are also part of that group.
        for index in range(group.size):
            yield entry_line(group.entry(index))
