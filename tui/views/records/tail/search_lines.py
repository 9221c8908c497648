"""Formats the results of a search across several topics."""

from dataclasses import dataclass
from typing import Final

from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_snapshot import TailSnapshot, TailState
from ktui.tui.lists.search_messages import (
    SINCE_WIDTH,
    describe_search_estimate,
    describe_search_scope,
    describe_topic_matches,
    format_time_delta,
)
from ktui.tui.text.names import short_name
from ktui.tui.text.sanitise import safe
from ktui.tui.views.records.tail.lines import TIME_WIDTH, TailLineFormatter
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import cut_start, fit

_TOPIC: Final = "TOPIC"
_OFFSET_MIN_WIDTH: Final = 110
"""The line width from which the partition and offset are shown. The record pane always shows them."""


@dataclass
class SearchLineFormatter(TailLineFormatter):
    """A line formatter for multi-topic searches, which adds the topic and the time since the previous record."""

    topic_width: int = len(_TOPIC)
    topics: tuple[str, ...] = ()
    """The topics that have matches."""

    @property
    def layout(self) -> tuple[object, ...]:
        return (*super().layout, self.topic_width, self.topics)

    def widen_topic_column(self, view: TailSnapshot) -> None:
        """Widen the topic column to fit the topics that have matches, up to a quarter of the line."""
        self.topics = tuple(topic.spec.topic for topic in view.topics if topic.counts.matched)
        longest = max(map(len, self.topics), default=0)
        self.topic_width = max(self.topic_width, min(longest, self.width // 4))

    @property
    def _value_column_start(self) -> int:
        return len(self._leading_titles)

    @property
    def _leading_titles(self) -> str:
        titles = f"{'TIME':<{TIME_WIDTH}}  {'DELTA':>{SINCE_WIDTH}}  {_TOPIC:<{self.topic_width}}  "
        return f"{titles}{self._partition_and_offset('P', 'OFFSET')}{'KEY':<{self.key_width}}  "

    def heading(self) -> Line:
        return (TextRun(self._leading_titles + (self.columns.heading() or "VALUE"), Tone.MUTED),)

    def line(self, record: Record, before: Record | None = None) -> Line:
        """Format a record as one line, including its topic and the time since the record `before` it."""
        since = "" if before is None else format_time_delta(before.timestamp, record.timestamp)
        if since.startswith("-"):  # While following, records are listed in arrival order.
            since = "earlier"
        topic = short_name(record.topic, self.topics, self.topic_width, cut_start)
        return (
            TextRun(f"{self.format_time(record):<{TIME_WIDTH}}  {since:>{SINCE_WIDTH}}  ", Tone.MUTED),
            TextRun(f"{fit(topic, self.topic_width)}  "),
            TextRun(self._partition_and_offset(str(record.partition), f"{record.offset:,}"), Tone.MUTED),
            self._key_cell(record),
            TextRun("  "),
            *self._value_cell(record),
        )

    def _partition_and_offset(self, partition: str, offset: str) -> str:
        """Format the partition and offset columns, or return an empty string if the line is too narrow."""
        if self.width < _OFFSET_MIN_WIDTH:
            return ""
        return f"{partition:<{self.partition_width}}  {offset:>{self.offset_width}}  "


def search_scope_title(view: TailSnapshot | None) -> Line:
    """Format the scope of a multi-topic search for the title, as in `12 of 144 partitions in 12 topics`."""
    return (TextRun(describe_search_scope(view), Tone.MUTED),) if view is not None and view.topics else ()


def search_status_lines(view: TailSnapshot | None, stop_key: str) -> tuple[Line, ...]:
    """Return lines with the estimate for a long search, or with the topics that matched once it has finished."""
    if view is None:
        return ()
    if not view.spec.filter.matches_all and (estimate_text := describe_search_estimate(view)) is not None:
        return (
            (
                TextRun(
                    f"{estimate_text[0].upper()}{estimate_text[1:]}. Press {stop_key} to stop.", Tone.ACCENT
                ),
            ),
        )
    is_finished = all(
        topic.is_read_through or topic.stopped is not None or topic.state is TailState.WAITING
        for topic in view.topics
    )
    matches_text = describe_topic_matches(view) if is_finished else None
    if matches_text is None:
        return ()
    is_everywhere = all(topic.counts.matched for topic in view.topics)
    return ((TextRun(safe(matches_text), Tone.GOOD if is_everywhere else Tone.WARN),),)
