"""The view of the Records screen."""

import asyncio
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from typing import ClassVar

from textual import on
from textual.message import Message
from textual.timer import Timer
from textual.widget import Widget
from textual.worker import Worker

from ktui.adapters.common.data_formats import (
    AUTO_FORMATS,
    RecordFormats,
)
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.parsing.timestamps import iso_utc
from ktui.adapters.records.account import GapKind
from ktui.adapters.records.filters.filter import MATCH_ALL, Filter
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.queries.field_syntax import parse_fields
from ktui.adapters.records.record import Record
from ktui.adapters.records.search.topics import is_multi_topic
from ktui.adapters.records.tail_snapshot import StopReason, TailSnapshot, TailState
from ktui.adapters.records.tail_spec import AUTO_PARTITIONER, TailSpec
from ktui.adapters.records.tail_start import EARLIEST, Since, Start, StartOffsets, parse_start
from ktui.adapters.records.visitors import key_refusal, searches_keys
from ktui.tui.actions.command import CommandError
from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.selection import Selection
from ktui.tui.console.state import ConsoleState
from ktui.tui.resources.records import SelectedRecord
from ktui.tui.screen_names import ScreenName
from ktui.tui.subject import NO_SUBJECT, Kind, Subject
from ktui.tui.text.sanitise import safe
from ktui.tui.views.draw_throttle import DrawThrottle
from ktui.tui.views.keys import RECORD_FILTER_KEY_HINTS
from ktui.tui.views.messages import Navigate, ShowNotification
from ktui.tui.views.pin_changed import PinChanged
from ktui.tui.views.records.tail import lines as tail_lines
from ktui.tui.views.records.tail import search_lines
from ktui.tui.views.records.tail.filter_stack import FilterStack, key_filter
from ktui.tui.views.records.tail.formats import FORMAT_COMMANDS, format_labels, with_format
from ktui.tui.views.records.tail.queries import QueryRun, counting_by, query_labels
from ktui.tui.views.records.tail.read_options import (
    create_decoder,
    default_start,
    parse_rate_limit,
    scale_rate_limit,
    with_filter,
)
from ktui.tui.views.records.tail.record_list import RecordList
from ktui.tui.views.records.tail.record_text import (
    MAX_COPY_BYTES,
    RecordDisplayOptions,
    sanitise_for_clipboard,
    value_to_copy,
)
from ktui.tui.views.records.tail.record_view import RecordCommand, RecordScreen
from ktui.tui.views.records.tail.run import (
    EMPTY_WINDOW,
    HIDDEN_TIMEOUT_S,
    TailRun,
    can_restart_cheaply,
    resume_position,
)
from ktui.tui.views.records.tail.schema_links import schema_location
from ktui.tui.views.records.tail.similar_topics import similar_topic_lines
from ktui.tui.views.records.tail.split_pane import ListAndRecord
from ktui.tui.views.records.tail.tails import ConsoleTails
from ktui.tui.views.records.tail.trace_form import open_trace_form
from ktui.tui.views.view import View
from ktui.widgets.bars.status_line import StatusLine
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.lines.segments import StatusSegment
from ktui.widgets.lines.tail_lines import TailLines
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import cell_width
lazy from ktui.tui.exports.new_files import last_export
lazy from ktui.tui.views.records.tail.export_matches import export_matches


class TailView(View):
    """The Records screen, which tails or searches one or more topics."""

    ABOUT = tail_lines.ABOUT
    FILTER_HINTS = RECORD_FILTER_KEY_HINTS
    BORROWED_KEYS: ClassVar[Mapping[str, str]] = {"scale": "only-key", "mark": "follow"}
    KEYS: ClassVar[Mapping[str, str]] = {
        "filter": "search", "from": "from", "follow": "follow", "open": "open", "watch-tail": "pin",
        "show-schema": "schema", "tail": "topics", "produce": "produce", "cmd": "cmd", "count": "count",
        "remove-filter": "remove filter", "trace": "trace", "all-partitions": "all/key's partition",
        "export": "export", "copy": "copy",
    }  # fmt: skip

    class Arrived(Message):
        """A message from the feed's thread that a newer tail snapshot is available."""

        def __init__(self, run: TailRun) -> None:
            super().__init__()
            self.run = run

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self.decoder = create_decoder(state.settings, self._schema_loaded, AUTO_FORMATS)
        self._formats: dict[str, RecordFormats] = {}
        """The formats that the user chose, by topic."""
        self._panes = ListAndRecord()
        self.lines = self._panes.lines
        self._list = RecordList(self._panes, self.decoder, state)
        self._counts = StatusLine(classes="counts")
        self._footnotes = LinesPanel(wrap=True, classes="footnote")
        self._pacing = DrawThrottle(self, self._draw, state.monotonic)
        self._topic = ""
        self._tails = ConsoleTails(state, self, self._note_stop)
        self._tail: TailSnapshot | None = None
        self._filters = FilterStack()
        self._filter_draft = ""
        """The filter that was last rejected or removed, which the filter bar offers for editing."""
        self._has_chosen_start = False
        self._linked_start = ""
        self._played_to = 0.0
        self._suspended: dict[Location, tuple[TailSpec, FilterStack, bool]] = {}
        """The tails that gave way to the records of a count's row, and that going back restores."""
        self._export_worker: Worker[None] | None = None
        self._is_export_cancelled = False
        self._start_location = Location("")
        """The location that the tail was started from.

        `_is_changed_since` is set if the filter was changed or the tail was stopped after that.
        """
        self._is_changed_since = False
        self._filter_error = ""
        self._is_typing = False
        """True until a filter is submitted. Half a filter is often invalid, which needs no explanation yet."""
        self._command_record: Record | None = None
        """The record that a command from the record page acts on. It may be a neighbour that is not in the list."""
        self._stop_timer: Timer | None = None
        self._restarts_when_shown = False
        self._awaits_cluster = False
        self.away: str | None = None
        """The message that explains why the tail was stopped in the background, or None if it was not."""

    @property
    def _run(self) -> TailRun | None:
        return self._tails.current

    def content(self) -> Sequence[Widget]:
        self._footnotes.display = False
        return (self._panes, self._footnotes, self._counts)

    def focus_content(self) -> None:
        self.lines.focus()

    # Starting and stopping the tail

    def show_location(self, place: Location) -> None:
        """Show the screen, and start a new tail if `place` differs from the last location.

        A tail that was stopped in the background is restarted if it was only following the newest records.
        """
        if self._stop_timer is not None:
            self._stop_timer.stop()
            self._stop_timer = None
        if place.subject is not None and place != self._start_location:
            self._switch_location(place)
        elif self._restarts_when_shown and self._run and can_restart_cheaply(self._run.spec):
            self._start_tail(self._run.spec)
        self._panes.fit(self.app.size)
        super().show_location(place)
        self._pacing.draw_now()

    def close(self) -> None:
        """Schedule the tail to stop, so that a quick look at a topic does not leave a consumer behind."""
        if self._run is not None and not self._tails.is_shared:
            self._stop_timer = self.set_timer(HIDDEN_TIMEOUT_S, self._stop_if_hidden)

    def _note_stop(self) -> None:
        """Say how to resume a tail that the user stopped from another screen. Its records stay."""
        self.away = f"Stopped. {self._resume_hint}"

    @property
    def _resume_hint(self) -> str:
        action = "search again" if is_multi_topic(self._topic) else "resume"
        return f"Press {self.state.key('follow')} to {action}."

    def on_unmount(self) -> None:
        for run in self._tails.runs:
            run.stop()

    def _stop_if_hidden(self) -> None:
        """Stop the tail if it is still out of sight, and store a message that says how to resume it."""
        self._stop_timer = None
        if self._run is not None and not (self.is_shown or self._tails.is_shared or self._run.is_stopped):
            self._run.stop()
            self.away = f"Stopped after one minute in the background. {self._resume_hint}"
            self._restarts_when_shown = self.lines.is_following

    def _switch_location(self, location: Location) -> None:
        """Open a location, or restore the tail from which the user went to a count and then to its records."""
        self._suspended = {place: tail for place, tail in self._suspended.items() if place in self.places}
        if (suspended := self._suspended.pop(location, None)) is not None:
            self._show_tail(location, *suspended)
            self._is_changed_since = True
            return
        if location.tail is not None and self._run is not None:
            self._suspended[self._start_location] = self._run.spec, self._filters, self._has_chosen_start
        self._open_location(location)

    def _open_location(self, location: Location) -> None:
        """Clear the list and start a tail with the topics, filter and start position in `location`."""
        topic = str(location.subject)
        spec = location.tail
        if spec is None:
            record_filter = self._parse_filter(location.aspect or "", topic) or MATCH_ALL
            start = (
                self._parse_start(location.start) if location.start else default_start(record_filter, topic)
            )
            spec = TailSpec(topic, start, record_filter, formats=self._formats.get(topic, AUTO_FORMATS))
        self._show_tail(location, spec, FilterStack().add(spec.filter), bool(location.start))

    def _show_tail(self, location: Location, spec: TailSpec, filters: FilterStack, has_start: bool) -> None:
        self._topic = spec.topic
        self._filters = filters
        self._has_chosen_start = has_start
        self._start_location = location
        self._is_changed_since = False
        self._filter_draft = ""
        self._linked_start = location.start
        self.decoder.formats = spec.formats
        self._list.reset(is_search=is_multi_topic(spec.topic))
        self.lines.stands_on_first = bool(location.start) and location.tail is None
        self._start_tail(spec)

    def _parse_start(self, text: str) -> Start:
        """Parse a start position relative to the current time. Raises `ValueError` if it is invalid."""
        return parse_start(text, round(self.state.now() * 1000), self.state.times.shown_zone)

    def _start_tail(self, spec: TailSpec, *, is_restart: bool = False) -> None:
        """Replace the screen's tail with one for `spec`. A pinned tail continues, unless this restarts it."""
        self.away = None
        self._restarts_when_shown = False
        self._tail = self._list.revision = self._list.in_full = None
        self._awaits_cluster = self.state.snapshot.is_unanswered
        self.lines.empty_text = "Reading…"
        self._tails.open(spec, self._create_run, is_restart=is_restart)
        self.state.tail = self._tails
        self._update_footer()
        if self._tails.is_pinned:
            self.post_message(PinChanged())

    def _create_run(self, spec: TailSpec) -> TailRun:
        return QueryRun(self.state, spec, lambda run: self.post_message(self.Arrived(run)))

    def _change_tail(self, spec: TailSpec) -> None:
        """Apply a new spec to the screen's tail, or to a copy of it if it is pinned."""
        if self._tails.is_shared:
            self._list.reset(is_search=is_multi_topic(self._topic))
            self._start_tail(spec)
        elif self._run is not None:
            self._run.update_spec(spec)

    def _parse_filter(self, text: str, topic: str = "") -> Filter | None:
        """Parse a filter expression. If it is invalid, store the error message for display and return None."""
        self._is_typing = False
        try:
            record_filter = parse_filter(text, round(self.state.now() * 1000), self.state.times.shown_zone)
        except ValueError as error:
            self._filter_error = str(error)
            return None
        refusal = key_refusal(self.decoder.masks, topic or self._topic)
        self._filter_error = refusal if refusal and searches_keys(record_filter) else ""
        return None if self._filter_error else record_filter

    # Drawing

    @on(Arrived)
    def _schedule_redraw(self, event: Arrived) -> None:
        """Schedule a redraw for a new snapshot of the current tail, unless the view is hidden or paused."""
        event.stop()
        if event.run is self._run and self.is_shown and not self.state.is_paused:
            self._pacing.request_draw()

    def _schema_loaded(self) -> None:
        """Discard the formatted lines and schedule a redraw, because a new schema may change how records look."""
        self._list.formatter = self._list.revision = self._list.in_full = None
        if self.is_shown:
            self._pacing.request_draw()

    def _draw(self) -> bool:
        """Draw the newest snapshot, and return whether more than a screenful of records has arrived."""
        run = self._run
        snapshot = run.take() if run is not None else None
        if snapshot is not None:
            self._tail = snapshot
            if run is not None and run.is_reading:  # A new filter can restart the tail.
                self.away = None
                self._restarts_when_shown = False
            if snapshot.filter_revision != self._list.revision:
                self._list.in_full = None
            self._list.show(snapshot)
        super().update_view()
        self._update_footer()
        has_ended = snapshot is not None and snapshot.state is TailState.ENDED
        # Otherwise `tick` updates the pane.
        if has_ended or not (self.lines.is_following and self._list.in_full):
            self._list.update_record_pane()
        return self.lines.is_racing

    def _update_footer(self) -> None:
        """Update the record counts, the formats and the status notes below the list."""
        snapshot = self._tail
        run = self._run
        key = self.state.key("from")
        formats = format_labels(EMPTY_WINDOW if snapshot is None else snapshot.window, self.decoder)
        if self.state.player is not None:
            formats = (*formats, TextRun("  sample data", Tone.MUTED))
        width = self.available_width - cell_width(formats)
        counts = () if snapshot is None else tail_lines.counts_line(snapshot, width=width, key=key)
        self._counts.show((*counts, StatusSegment(formats, grow_right=True)))
        lines = tail_lines.footnote_lines(snapshot, self.away or (run.failure if run is not None else None))
        lines = (*search_lines.search_status_lines(snapshot, self.state.key("stop-search")), *lines)
        is_empty = snapshot is None or not snapshot.counts.seen
        similar = similar_topic_lines(run.spec.topic, self.state.snapshot) if run and is_empty else ()
        lines = (*lines, *similar)
        if self._filter_error and not self._is_typing:
            lines = ((TextRun(f"Filter not applied: {safe(self._filter_error)}", Tone.BAD),),)
        if self._footnotes.display != bool(lines):
            self._footnotes.display = bool(lines)
        if lines != self._footnotes.lines:
            self._footnotes.styles.max_height = "50%" if similar else None
            self._footnotes.show(lines)

    def update_view(self) -> None:
        """Redraw the view unless it is paused, and retry the tail if it failed to start."""
        if self.state.is_paused:
            super().update_view()
            return
        self._follow_playback()
        run = self._run
        if run is not None and run.failure is not None and self._tail is None:
            self._start_tail(run.spec, is_restart=True)
        if self._list.is_outdated:
            self._list.formatter = None
        self._pacing.draw_now()

    def on_resize(self) -> None:
        self._panes.fit(self.app.size)
        if self.is_shown:
            self.update_view()
            self._list.update_record_pane()

    def tick(self) -> None:
        """Refresh the title and the record pane once per second. The list is redrawn only if outdated, as after
        midnight.
        """
        self._follow_playback()
        self._retry_once_connected()
        if self._list.is_outdated:
            self.update_view()
        else:
            super().update_view()
        if self._list.is_pane_outdated:
            # Not on every tick, or the changing age would redraw an idle screen.
            self._list.update_record_pane()

    def _retry_once_connected(self) -> None:
        """Restart a tail that could not look up its topics while the cluster was unreachable."""
        cluster = self.state.snapshot
        tail = self._tail
        if tail is not None and any(topic.places for topic in (tail, *tail.topics)):
            return
        if cluster.is_unanswered or (self._has_failed and not cluster.brokers_loaded):
            self._awaits_cluster = True
        elif self._awaits_cluster and self._has_failed and self._run and not self._run.is_stopped:
            self._start_tail(self._run.spec, is_restart=True)

    def _follow_playback(self) -> None:
        """Read again after the demo has gone back in time, because the list would show its future."""
        if self.state.player is not None and self._run is not None:
            before = self._played_to
            self._played_to = self.state.player.playing.at
            if self._played_to < before:
                for run in self._tails.runs:
                    run.update_spec(run.spec.beginning_at(run.spec.start))

    # Title, commands and selection

    def title(self) -> Line:
        masked = any(self.decoder.is_masked(self.current_topic() or "", part) for part in RecordPart)
        title = tail_lines.title(self._topic, self._tail, self._filters.label, is_masked=masked)
        if self._run is not None:
            title = (title[0], *query_labels(self._run.spec.query), *title[1:])
        return (*title, *search_lines.search_scope_title(self._tail))

    def status_notes(self) -> Sequence[Line]:
        """Return the note next to the title: that the filter is invalid, or else the tail's state."""
        if self._filter_error:
            return ((TextRun("invalid filter", Tone.BAD),),)
        note = tail_lines.state_note(
            self._tail,
            is_following=self.lines.is_following,
            newer=self.lines.newer,
            key=self.state.key("follow"),
        )
        if self.away is None and self._tail is not None and self._tail.state is TailState.ENDED:
            note = (TextRun(f"{self.state.key('refresh')} to restart  ", Tone.MUTED), *note)
        return (note,)

    def priority_keys(self) -> Mapping[str, str]:
        """Return the key bar's labels, with `produce` labelled "resend" while a record is selected, and
        `watch-tail` labelled with its current effect.
        """
        keys = dict(self.KEYS)
        if self._selected_record() is not None:
            keys["produce"] = "resend"
        keys["watch-tail"] = self._tails.pin_label
        return keys

    def offered_commands(self) -> frozenset[str]:
        """Return the names of the commands that apply to the tail's state and the selected record."""
        offered = {
            "follow",
            "filter",
            "from",
            "rate-limit",
            "export",
            "count",
            "fields",
            "latest-per-key",
            *FORMAT_COMMANDS,
        }
        if self._filters.filters:
            offered.add("remove-filter")
        if self.lines.cursor is not None:
            offered |= {"open", "copy", "trace", "resend", "only-key"}
        if self._is_exporting or (self._tail is not None and self._tail.state is not TailState.ENDED):
            offered.add("stop-search")
        if self.location_for_command("show-schema") is not None:
            offered.add("show-schema")
        if self._tail is not None and self._tail.spec.filter.exact_key is not None:
            offered.add("all-partitions")
        return (super().offered_commands() - {"show-schema"}) | offered

    def why_unavailable(self, command: str) -> str | None:
        if command in ("open", "copy") and self.lines.cursor is None:
            return "The list has no records."
        if command in ("watch-tail", "stop-search") and self._run is not None:
            return "The tail has ended, so there is nothing to pin or stop."
        return super().why_unavailable(command)

    def run_command(self, name: str) -> None:
        match name:
            case "follow":
                self._toggle_following()
            case "remove-filter" if self._filters.filters:
                *kept, removed = self._filters.filters
                self._filter_error = ""
                self._apply_filters(FilterStack(tuple(kept)), draft="" if kept else removed.text)
            case "only-key" if (record := self._selected_record()) is not None:
                only_key = self._parse_filter(key_filter(record, self.decoder))
                self._apply_filters(self._filters.add(only_key or MATCH_ALL))
            case "latest-per-key" if self._run is not None:
                self._toggle_latest_per_key(self._run.spec)
            case "stop-search" if self._is_exporting:
                self._is_export_cancelled = True
                self.workers.cancel_group(self, "export")
            case "stop-search" if self._run is not None:
                self._tails.stop_current()
                self._is_changed_since = True
            case "trace" if (selected := self.current_selection().resource_as(SelectedRecord)) is not None:
                self._list.stop_following(self._tail)
                open_trace_form(self, self.state, self.decoder, selected.record)
            case "begin" if self._is_changed_since:
                self._open_location(self._start_location)
            case "begin" if self._has_failed:
                self._restart()
            case "refresh" if self.away is not None:
                self._toggle_following()
            case "refresh" if self._has_failed or (self._tail and self._tail.state is TailState.ENDED):
                self._restart()
            case "all-partitions" if self._run is not None and self._tail is not None:
                partitioner = None if self._tail.spec.partitioner else AUTO_PARTITIONER
                self._change_tail(replace(self._run.spec, partitioner=partitioner))
            case "export":
                self.export_table(self._topic, "json")
            case _:
                super().run_command(name)

    @property
    def _has_failed(self) -> bool:
        """Return whether the tail, or any topic of a search, has ended because of an error or a deletion."""
        topics = () if self._tail is None else (self._tail, *self._tail.topics)
        return any(topic.stopped in (StopReason.FAILED, StopReason.DELETED) for topic in topics)

    def _restart(self) -> None:
        """Read again from the start position, with the current filters."""
        if self._run is None or self._tail is None:
            return
        spec = self._run.spec
        if isinstance(spec.start, StartOffsets) and self._tail.account.of_kind(GapKind.TOPIC_DELETED):
            spec = replace(spec, start=EARLIEST)  # The offsets belong to the deleted topic.
        self._list.reset(is_search=is_multi_topic(self._topic))
        self._start_tail(spec, is_restart=True)
        self.lines.follow()
        super().update_view()

    def _toggle_latest_per_key(self, spec: TailSpec) -> None:
        is_on = not spec.query.latest_per_key
        if is_on and (refusal := key_refusal(self.decoder.masks, spec.topic)):
            raise CommandError(refusal)
        if not self._has_chosen_start:
            spec = replace(spec, start=EARLIEST if is_on else default_start(spec.filter, spec.topic))
        self._is_changed_since = True
        self._list.reset(is_search=is_multi_topic(self._topic))
        self._start_tail(replace(spec, query=replace(spec.query, latest_per_key=is_on)))

    def run_with_argument(self, name: str, argument: str) -> str:
        """Open a count or change the columns, the start, a format or the rate limit, and return a confirmation.

        Raises `CommandError` if no topic is open or the argument is invalid.
        """
        if self._run is None:
            raise CommandError("No topic is open.")
        if name in FORMAT_COMMANDS:
            return self._set_format(self._run.spec, FORMAT_COMMANDS[name], argument)
        if name == "fields":
            return self._set_fields(argument)
        if name == "count":
            # The last few records, with which a tail opens, would make a misleading count.
            spec = counting_by(self._run.spec, argument)
            spec = spec if self._has_chosen_start else replace(spec, start=EARLIEST)
            self.post_message(Navigate(Location(ScreenName.RECORD_COUNTS, self._topic, tail=spec)))
            return f"Counting from {spec.start}."
        if name == "from":
            try:
                start = self._parse_start(argument)
            except ValueError as error:
                raise CommandError(str(error)) from None
            self.lines.follow()
            self.away = None
            self._has_chosen_start = True
            # A time of day would mean other records to a visitor in another zone, or tomorrow.
            self._linked_start = iso_utc(start.at_ms) if isinstance(start, Since) else argument
            self._change_tail(self._run.spec.beginning_at(start))
            return f"Reading from {start}."
        return self._set_rate_limit(parse_rate_limit(argument))

    def _set_fields(self, text: str) -> str:
        """Choose and remember the topic's columns, or restore the automatic ones, and return a confirmation."""
        try:
            names = ",".join(field.name for field in parse_fields(text)) if text else ""
        except ValueError as error:
            raise CommandError(f"Cannot show these fields: {error}.") from None
        self.state.memory.note_fields(self._topic, names)
        self._pacing.draw_now()
        return "Columns chosen. Type :fields alone to undo." if names else "The columns are automatic."

    def argument_completions(self, command: str, typed: str) -> Sequence[str]:
        return self._list.complete_fields(typed) if command == "fields" else ()

    def _set_format(self, spec: TailSpec, part: RecordPart, name: str) -> str:
        """Read the topic again with another key or value format, and return a confirmation."""
        formats = self.decoder.formats = self._formats[self._topic] = with_format(spec.formats, part, name)
        self._list.reset(is_search=is_multi_topic(self._topic))
        self._start_tail(replace(spec, formats=formats))
        return f"{part.capitalize()} format: {formats.of(part)}."

    def change_pace(self, factor: float) -> str:
        """Divide the rate limit by `factor`, and return a message with the new limit."""
        current = self._run.spec.bytes_per_s if self._run is not None else None
        if current is None:
            return "No rate limit is set. Type :rate-limit 10 to limit reads to 10 MB/s."
        return self._set_rate_limit(scale_rate_limit(current, factor))

    def _set_rate_limit(self, limit: int | None) -> str:
        """Set the rate limit in bytes per second, or remove it if None, and return a confirmation."""
        self._tails.set_rate_limit(limit)
        return tail_lines.rate_limit_message(limit)

    def _toggle_following(self) -> None:
        """Toggle following new records, or resume a tail that was stopped in the background."""
        snapshot = self._tail
        run = self._run
        if self.away is not None and snapshot is not None and run is not None:
            start = run.spec.start if run.spec.query.latest_per_key else resume_position(snapshot)
            self._start_tail(replace(run.spec, start=start), is_restart=True)
            self.lines.follow()
        elif self.lines.is_following:
            self._list.stop_following(snapshot)
        else:
            self.lines.follow()
        super().update_view()  # Otherwise the title would update one frame after the lines.

    def visible_topics(self) -> Collection[str]:
        """Return the current topic as a set, which is empty if there is none."""
        return {self.current_topic() or ""} - {""}

    def _current_subject(self) -> Subject:
        if not is_multi_topic(self._topic):
            return NO_SUBJECT.within(Kind.TOPIC, self._topic)
        record = self._command_record or self._selected_record()
        return NO_SUBJECT.within(Kind.TOPIC, None if record is None else record.topic)

    def current_selection(self) -> Selection:
        """Return the selected record and its topic, or only the topic if no record is selected."""
        record = self._command_record or self._selected_record()
        if record is not None:
            return Selection((record.topic,), resource=SelectedRecord(record, self.decoder.samples))
        is_read = self._tail is not None and self._tail.state in (TailState.WAITING, TailState.ENDED)
        return replace(super().current_selection(), listed="" if is_read else SelectedRecord.kind)

    def location_for_command(self, command: str) -> Location | None:
        """Return the selected record's schema for `show-schema`."""
        if command == "show-schema":
            return schema_location(self._selected_record(), self.decoder)
        return super().location_for_command(command)

    # The filter is validated while it is typed, and applied when it is submitted.

    @property
    def filter_text(self) -> str:
        return self._filters.combined.text

    def linked_location(self, place: Location) -> Location:
        if place.screen != ScreenName.TAIL or not self._topic:
            return place
        return Location(ScreenName.TAIL, self._topic, self._filters.linked_text or None, self._linked_start)

    def filter_prompt(self) -> str:
        return self._filter_draft or self.filter_text

    def preview_filter(self, text: str) -> None:
        """Validate a filter while it is being typed and show any error, without applying it."""
        is_explained = bool(self._filter_error) and not self._is_typing
        self._parse_filter(text)
        self._is_typing = not is_explained
        self._update_footer()
        self.show_title()

    def check_filter(self, text: str) -> bool:
        is_valid = self._parse_filter(text) is not None
        self._update_footer()
        self.show_title()
        return is_valid

    def set_filter(self, text: str) -> None:
        """Replace all filters with one, if it is valid. Clearing first discards only a rejected filter."""
        is_dismissal = not text and bool(self._filter_error)
        record_filter = self._parse_filter(text)
        self._apply_filters(
            self._filters if record_filter is None or is_dismissal else FilterStack().add(record_filter)
        )

    def submit_filter(self, text: str) -> None:
        """Replace the filters if the text is new and valid. Invalid text is kept for editing."""
        record_filter = self._parse_filter(text)
        if record_filter is None or text == self.filter_text:
            self._apply_filters(self._filters, draft=text)
        else:
            self._apply_filters(FilterStack().add(record_filter))

    def cancel_filter(self) -> None:
        self._filter_error = ""
        self._apply_filters(self._filters)

    def retain_filter(self, text: str) -> None:
        self.submit_filter(text)

    def _apply_filters(self, filters: FilterStack, draft: str = "") -> None:
        self._filter_draft = draft
        if filters.label != self._filters.label and self._run is not None:
            self._filters = filters
            self._is_changed_since = True
            spec = self._run.spec
            wanted = filters.combined
            self._change_tail(
                with_filter(spec, wanted) if spec.query.is_plain else replace(spec, filter=wanted)
            )
        self._update_footer()
        super().update_view()

    # Records

    def _selected_record(self) -> Record | None:
        return self._list.selected_record

    @on(TailLines.Moved)
    def _cursor_moved(self, event: TailLines.Moved) -> None:
        """Update the title and the record pane after the cursor has moved."""
        event.stop()
        if not self.lines.is_following:
            self._list.freeze_columns()
        super().update_view()
        self._list.update_record_pane()

    @on(TailLines.Opened)
    def _open_record(self, event: TailLines.Opened) -> None:
        """Stop following and open the selected record's page."""
        event.stop()
        record = self._selected_record()
        run = self._run
        if record is not None and run is not None:
            self._list.stop_following(self._tail)
            self.app.push_screen(
                RecordScreen(self.state, self.decoder, run, record, self._tail), self._record_page_closed
            )

    async def _record_page_closed(self, command: RecordCommand | None) -> None:
        """Run the command that closed the record page, if any, with the same guards as in the list."""
        if command is not None:
            self._command_record = command.record
            try:
                await self.app.run_action(f"run('{command.name}')")
            finally:
                self._command_record = None

    def clipboard_text(self) -> str | None:
        """Return the selected record's value for the clipboard, or None if there is none or it is too large."""
        record = self._selected_record()
        if record is not None and record.size <= MAX_COPY_BYTES:
            return sanitise_for_clipboard(
                value_to_copy(record, RecordDisplayOptions(self.decoder, self.state.times))
            )
        if record is not None:
            self.post_message(
                ShowNotification(tail_lines.too_large_to_copy(self.state.settings.is_for_visitor))
            )
        return None

    @property
    def _is_exporting(self) -> bool:
        return self._export_worker is not None and not self._export_worker.is_finished

    def export_table(self, name: str, file_format: str) -> bool:
        """Start exporting all matches as CSV or JSON Lines. Raises `CommandError` during another export."""
        if self._run is None or self._tail is None:
            return False
        if self._is_exporting:
            raise CommandError(f"An export is running. Press {self.state.key('stop-search')} to cancel it.")
        export = self._export(self._run.spec, self._tail, as_csv=file_format == "csv")
        self._export_worker = self.run_worker(export, group="export", exit_on_error=False)
        return True

    async def _export(self, spec: TailSpec, snapshot: TailSnapshot, *, as_csv: bool) -> None:
        if reminder := last_export().reminder():
            self.notify(safe(reminder), severity="warning", markup=False)
        self.post_message(
            ShowNotification(f"Exporting all matches. Press {self.state.key('stop-search')} to cancel.")
        )
        self._is_export_cancelled = False
        try:
            self.post_message(
                ShowNotification(await export_matches(self.state, spec, snapshot, as_csv=as_csv))
            )
        except asyncio.CancelledError:
            if self._is_export_cancelled:  # The user needs no reminder of that.
                last_export().forget()
            raise
