"""The view of the Mirror screen."""

from collections.abc import Hashable, Iterator, Mapping, Sequence
from typing import ClassVar, Final

lazy from textual.widget import Widget

from ktui.adapters.common.formats import counted
from ktui.adapters.common.steps import Steps, StepTimer
from ktui.adapters.mirror.model import MirroredTopic
from ktui.tui.actions.page_stack import Location
from ktui.tui.console.state import ConsoleState
from ktui.tui.subject import NO_SUBJECT, Kind, Ref, Subject, subject_of
from ktui.tui.text import mirror as words
from ktui.tui.text.formats import age
from ktui.tui.text.sanitise import safe
from ktui.tui.views.detailed_table import DetailedTableView, heading
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.mirror import rows
from ktui.tui.views.mirror.monitor import MirrorMonitor, PeerReport
from ktui.tui.views.periodic_reader import PeriodicReader
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.tables.rows import RowModel, TupleModel
from ktui.widgets.text.cells import ColumnSpec, Line, TextRun, Tone
lazy from ktui.adapters.live.connect import LiveCluster

PERIOD_S: Final = 10.0
RESTS: Final = 5.0
"""A check reads the offsets of every mirrored partition and group, so it waits this many times its own duration."""
_MAX_NOTES: Final = 2
_SCROLLBAR_WIDTH: Final = 1


class MirrorView(DetailedTableView):
    """The MirrorMaker flows between this cluster and another profile. It checks only while it is visible."""

    ABOUT = HelpPage(
        "MirrorMaker's lag, and which groups can fail over.",
        rows.TABLE.legend(),
        (("refresh", "check again now"),),
    )
    KEYS: ClassVar[Mapping[str, str]] = {"refresh": "check again", "filter": "filter"}
    COLUMNS = rows.TABLE.specs()
    HAS_FILTER = False
    KEEPS_DETAILS = True
    _ROWS = Kind.MIRRORED

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self._monitor = MirrorMonitor(None, may_connect=state.settings.can_switch)
        self._refreshes = state.refreshes
        self._entries: Mapping[Hashable, rows.Entry] = {}
        self._built: tuple[PeerReport | None, RowModel] = None, TupleModel([])
        self._summary = LinesPanel(classes="round")
        self.reader: PeriodicReader[PeerReport] = PeriodicReader(
            state, self, self.update_view, self._check, period_s=PERIOD_S, rests=RESTS
        )

    def content(self) -> Sequence[Widget]:
        return (self._summary, *super().content())

    def columns(self, spark_width: int) -> Sequence[ColumnSpec]:
        return rows.TABLE.specs(0 if self._result is None else len(self._result.report.flows))

    def show_model(self, model: RowModel) -> None:
        """Display new rows with the columns for their number of flows."""
        if (columns := tuple(self.table_columns())) != self.table.columns:
            self.table.set_columns(columns)
        super().show_model(model)

    async def _check(self, cluster: LiveCluster) -> PeerReport:
        """Run the check. Runs on the feed's thread."""
        return await self._monitor.check(cluster)

    @property
    def _result(self) -> PeerReport | None:
        """Return the last result, unless a later check has failed."""
        return None if self.reader.error else self.reader.value

    def show_location(self, place: Location) -> None:
        """Check again, against the profile that the location names."""
        requested = None if place.subject is None else str(place.subject)
        if requested != self._monitor.requested:
            self._monitor = MirrorMonitor(requested, may_connect=self.state.settings.can_switch)
            self.reader.cancel()
            self.reader.value = self.reader.error = None
        self.reader.invalidate()
        super().show_location(place)

    def update_view(self) -> None:
        """Run the check if it is due, and refresh the view."""
        if self._refreshes != self.state.refreshes:
            self._refreshes = self.state.refreshes
            self._monitor.allow_login()
        if self.is_shown and self.state.player is None and self.state.newest.is_loaded:
            self.reader.refresh_if_due()
        result = self._result
        self._summary.show(() if result is None else tuple(self._summary_lines(result)))
        super().update_view()

    def _summary_lines(self, result: PeerReport) -> Iterator[Line]:
        flows = result.report.flows
        not_checked = result.report.not_checked
        width = self.size.width - _SCROLLBAR_WIDTH
        for flow in flows:
            yield from rows.wrapped(words.describe_flow(flow), words.flow_tone(flow), width)
            for failure in words.describe_failures(flow)[:1]:  # The line above has their number.
                yield from rows.wrapped(failure, Tone.BAD, width)
        if not all(flow.has_source for flow in flows):
            can_choose = result.peer is None and self.state.settings.can_switch
            advice = " :mirror PROFILE names the source." if can_choose else ""
            yield from rows.wrapped(words.TARGET_ONLY + advice, Tone.MUTED, width)
        for note in not_checked[:_MAX_NOTES]:
            yield from rows.wrapped(f"Could not check {note}.", Tone.WARN, width)
        if rest := len(not_checked[_MAX_NOTES:]):
            yield (TextRun(f"ktui mirror status lists {counted(rest, 'more failed check')}.", Tone.WARN),)

    def build(self) -> Steps[RowModel]:
        """Incrementally build a row for each topic and group."""
        if (result := self._result) is not self._built[0]:
            entries = [] if result is None else rows.entries(result.report)
            built = []
            pace = StepTimer()
            for entry in entries:
                built.append(rows.entry_row(entry))
                if pace.is_over():
                    yield
                    pace.restart()
            self._entries = {entry.key: entry for entry in entries}
            self._built = result, TupleModel(built)
        return self._built[1]

    def details(self) -> Steps[Sequence[Line]]:
        yield from ()
        entry = self._entries.get(self.table.cursor_key)
        width = self.size.width - _SCROLLBAR_WIDTH
        if entry is None:
            return ()
        return (
            heading((TextRun(safe(entry.item.name), Tone.TITLE),), width),
            *rows.detail_lines(entry, width),
        )

    def title(self) -> Line:
        result = self._result
        age_s = self.reader.age_s() or 0.0
        peer = f"  with {safe(result.peer)}" if result and result.peer else ""
        checked = f"  checked {age(age_s)} ago" if result and age_s >= 2 * PERIOD_S else ""
        return (TextRun("Mirror", Tone.TITLE), TextRun(peer + checked, Tone.MUTED))

    def empty_text(self, model: RowModel) -> str:
        if self.state.player is not None:
            return "Not available in a replay. This screen needs a live cluster."
        if self.reader.error is not None:
            return f"Cannot check the flows: {safe(str(self.reader.error)).rstrip('.')}."
        if (result := self._result) is None:
            if self.state.newest.is_loaded:
                return "Checking…"
            return "Not connected yet. If this cluster is down, open :mirror on its standby."
        if result.report.flows:
            return super().empty_text(model) if model.count else "No topic is mirrored yet."
        if result.peer is not None:
            return f"No MirrorMaker flow between this cluster and {safe(result.peer)} was found."
        advice = " :mirror PROFILE names the other cluster." if self.state.settings.can_switch else ""
        return f"No MirrorMaker flow into this cluster was found.{advice}"

    def _row_subject(self, key: Hashable) -> Subject:
        if (entry := self._entries.get(key)) is None:
            return NO_SUBJECT
        item = entry.item
        topics = (item.name, item.target_name) if isinstance(item, MirroredTopic) else item.topics
        related = (
            subject_of(Kind(entry.kind), item.name),
            *(subject_of(Kind.TOPIC, name) for name in topics),
        )
        return Subject(Ref(Kind.MIRRORED, item.name), related=lambda: related)
