"""A preview of the cluster, drawn with raw escape codes while the console is still loading.

Importing Textual and the screens takes half of startup, so this module does not import Textual. The
preview uses the same layout as the console that replaces it.
"""

import threading
from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.live.state_publisher import ClusterState
from ktui.tui.cells.rates import RateRenderer
from ktui.tui.problems.verdict import health_verdict
from ktui.tui.text.header import HeaderContext, age_line, header_segments
from ktui.tui.tty import terminal
from ktui.tui.tty.charset import Charset
from ktui.tui.tty.size import terminal_size
from ktui.tui.tty.splash import draw
from ktui.tui.views.topics.columns import TABLE, TopicColumnWidths, TopicRowContext
from ktui.tui.views.topics.rows import (
    TopicRows,
    columns,
    default_sort_column,
    initial_topic_index,
    title,
)
from ktui.tui.views.topics.spark_room import fitting_spark_width, keeping_optional_columns
from ktui.widgets.lines.segments import arrange
from ktui.widgets.tables.name_layout import lay_out_names
from ktui.widgets.tables.names import TableNames
from ktui.widgets.tables.table_lines import GUTTER, header_line, row_runs
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.escapes import to_ansi
lazy from ktui.adapters.changes.lock import WriteLock
lazy from ktui.tui.console.settings import ConsoleSettings

MIN_TERMINAL_SIZE: Final = (60, 15)
"""The minimum number of columns and lines that the console needs."""
TOP: Final = 2
"""The number of lines above a view: the header and the tab bar."""
BOTTOM: Final = 1
SCROLLBAR: Final = 1
_TOPICS_WAIT_S: Final = 0.15
"""Enough for a nearby cluster. The topics of any other are drawn when they arrive, while Textual loads."""


class StartupPreview:
    """A renderer that draws the header and topic list once, before Textual has loaded."""

    def __init__(
        self, header_context: HeaderContext, size: tuple[int, int], *, has_topics: bool, has_colours: bool
    ) -> None:
        """Set up the preview. `has_topics` means that the console opens on the topic list, so the list is drawn
        below the header.
        """
        self._header_context = header_context
        self._settings: ConsoleSettings | None = None
        self._columns, self._rows = size
        self._has_topics = has_topics
        self._has_colours = has_colours
        self._is_drawn = threading.Event()

    def take(self, state: ClusterState) -> None:
        """Draw the first cluster state that has both topics and brokers. This runs on the feed's thread."""
        is_complete = state.snapshot.is_loaded and state.snapshot.brokers_loaded
        if is_complete and not self._is_drawn.is_set():
            try:
                draw(self._render_ansi(state))
            finally:
                self._is_drawn.set()

    def recognize_profiles(self, target: ConnectionConfig) -> None:
        """Show the profile that the cluster turns out to belong to, and its safeguards, as the console will."""
        header = self._header_context
        self._settings = ConsoleSettings(
            header.name, lock=WriteLock(is_locked=header.is_locked), target=target
        )

    def _header_for(self, cluster_id: str | None) -> HeaderContext:
        if self._settings is None:
            return self._header_context
        settings = self._settings.for_cluster(cluster_id)
        return replace(
            self._header_context,
            name=settings.shown_name,
            environment=settings.environment,
            color=settings.color,
            is_read_only=settings.is_read_only,
            is_locked=settings.lock.is_locked,
        )

    def wait_for_topics(self) -> None:
        """Wait briefly for the topic list, if there is one. Importing Textual meanwhile would compete for the GIL."""
        if self._has_topics:
            self._is_drawn.wait(_TOPICS_WAIT_S)

    def _render_ansi(self, state: ClusterState) -> str:
        """Render the preview as text with ANSI positioning and color codes."""
        return "".join(
            f"\x1b[{number};1H{to_ansi(line, has_colours=self._has_colours)}\x1b[K"
            for number, line in enumerate(self._preview_lines(state), 1)
        )

    def _preview_lines(self, state: ClusterState) -> Iterator[Line]:
        """Yield the header line and, if enabled, the topic list."""
        snapshot = state.snapshot
        context = replace(
            self._header_for(snapshot.cluster_id),
            verdict=health_verdict(snapshot, state.problems, now=snapshot.taken_at),
            problems=state.problems.problems,
            width=self._columns,
        )
        yield arrange(header_segments(snapshot, context), self._columns)
        if self._has_topics:
            yield ()
            yield from self._topic_lines(state)

    def _topic_lines(self, state: ClusterState) -> Iterator[Line]:
        """Yield the title, the column headers and as many topic rows as fit in the terminal."""
        topics = state.snapshot.topics
        width = self._columns - SCROLLBAR
        held = TopicColumnWidths.from_snapshot(state.snapshot)
        column = default_sort_column(topics)
        spark_width = fitting_spark_width(self._columns, held, column)
        context = replace(
            TopicRowContext.from_snapshot(state.snapshot, state.problems),
            rates=RateRenderer(spark_width=spark_width),
        )
        rows = TopicRows(initial_topic_index(topics), context)
        names = TableNames(rows)
        placed = lay_out_names(
            keeping_optional_columns(columns(spark_width, held), self._columns, held, column),
            width - GUTTER,
            column,
            names,
        )
        yield title(rows.count, len(topics) if rows.count == len(topics) else None)
        yield (header_line(placed, (column, column in TABLE.greatest_first), names),)
        for number in range(min(rows.count, self._rows - TOP - BOTTOM - 2)):
            row = rows.row(number)
            runs = row_runs(row, placed, width, is_selected=not number, names=names)
            yield tuple(TextRun(run.text, row.tone) if run.tone is Tone.NORMAL else run for run in runs)


def create_startup_preview(
    target: ConnectionConfig, name: str, charset: Charset, *, is_locked: bool, has_topics: bool
) -> StartupPreview | None:
    """Create the startup preview for this terminal.

    Return None in a browser, or if the terminal is too small or cannot display Unicode symbols.
    """
    if (size := terminal_size()) is None:
        return None
    is_large_enough = size.columns >= MIN_TERMINAL_SIZE[0] and size.lines >= MIN_TERMINAL_SIZE[1]
    if terminal.is_served() or charset is not Charset.UNICODE or not is_large_enough:
        return None
    context = HeaderContext(
        name,
        target.environment,
        target.color,
        target.is_read_only,
        is_locked,
        age=age_line(0.0, period_s=1.0),
    )
    preview = StartupPreview(context, size, has_topics=has_topics, has_colours=not terminal.has_no_colour())
    if target.guarded_profiles:
        preview.recognize_profiles(target)
    return preview
