"""The view of the upgrade screen."""

import sys
from collections.abc import Hashable, Mapping, Sequence
from functools import partial
from typing import ClassVar, Final

from textual import on
lazy from textual.widget import Widget

from ktui.adapters.changes.shell import format_ktui_command
from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.steps import Steps
from ktui.adapters.upgrades.check import UpgradeCheck
from ktui.adapters.upgrades.findings import UpgradeReport
from ktui.adapters.upgrades.levels import NEWEST, parse_release
from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.selection import Selection
from ktui.tui.console.state import ConsoleState
from ktui.tui.resources.cluster import SelectedRelease
from ktui.tui.text.formats import age
from ktui.tui.text.sanitise import safe
from ktui.tui.text.upgrade import describe_cluster_state, describe_readiness
from ktui.tui.views.detailed_table import DetailedTableView
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.messages import ShowNotification
from ktui.tui.views.periodic_reader import PeriodicReader
from ktui.tui.views.upgrades import rows
from ktui.widgets.forms.confirm import Notice
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import RowModel, TupleModel
from ktui.widgets.text.cells import Line, TextRun, Tone, plain
lazy from ktui.adapters.live.connect import LiveCluster

PERIOD_S: Final = 30.0
RESTS: Final = 20.0
"""The check reads every topic's configs, so it waits at least this many times its own duration."""
_READINESS_TONES: Final = {True: Tone.GOOD, False: Tone.BAD, None: Tone.WARN}


class UpgradeView(DetailedTableView):
    """The route to a Kafka release with the findings for each step. It checks only while it is visible."""

    ABOUT = HelpPage(
        "Check if the cluster is ready to migrate to KRaft or to upgrade.",
        (
            ("STEP", "the step, or the step before which to resolve a finding"),
            ("blocker", "the step would fail or cause damage"),
            ("unknown", "a check could not run, so it has not passed"),
            ("manual", "ktui cannot see this, so check it yourself"),
        ),
        (
            ("open", "show the plan that finalizes, or the whole text"),
            ("copy", "copy the selected finding's fix"),
            ("refresh", "check again now"),
        ),
    )
    KEYS: ClassVar[Mapping[str, str]] = {"copy": "copy fix", "refresh": "check again"}
    COLUMNS = rows.COLUMNS
    HAS_FILTER = False
    KEEPS_DETAILS = True

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self._target = NEWEST
        self._progress = ""
        self._entries: Mapping[Hashable, rows.Entry] = {}
        self._summary = LinesPanel(classes="round")
        self.reader: PeriodicReader[UpgradeReport] = PeriodicReader(
            state, self, self.update_view, self._check, period_s=PERIOD_S, rests=RESTS
        )

    def content(self) -> Sequence[Widget]:
        return (self._summary, *super().content())

    async def _check(self, cluster: LiveCluster) -> UpgradeReport:
        """Run the check. Runs on the feed's thread."""
        check = UpgradeCheck(
            cluster.target, cluster.pool, cluster.controllers, cluster.zookeeper_session, self._set_progress
        )
        format_command = partial(format_ktui_command, target=cluster.target)
        return await check.run(cluster.publisher.snapshot(), self._target, format_command)

    def _set_progress(self, message: str) -> None:
        self._progress = message

    @property
    def _report(self) -> UpgradeReport | None:
        """Return the last report, unless it is for another target or a later check has failed."""
        report = self.reader.value
        return (
            report if report is not None and report.target == self._target and not self.reader.error else None
        )

    def show_location(self, place: Location) -> None:
        """Check again, for the release that the location names or else the newest known one."""
        try:
            self._target = NEWEST if place.subject is None else parse_release(str(place.subject))
        except ConfigError as error:
            self.post_message(ShowNotification(safe(str(error))))
        self.reader.invalidate()
        super().show_location(place)

    def update_view(self) -> None:
        """Run the check if it is due, and refresh the view."""
        if self.is_shown and self.state.newest.is_loaded:
            self.reader.refresh_if_due()
        report = self._report
        self._summary.show(() if report is None else self._summary_lines(report))
        super().update_view()

    def _summary_lines(self, report: UpgradeReport) -> tuple[Line, ...]:
        return (
            (TextRun(safe(describe_cluster_state(report.facts)), Tone.MUTED),),
            (TextRun(describe_readiness(report), _READINESS_TONES[report.is_ready]),),
        )

    def build(self) -> Steps[RowModel]:
        """Build a row for each step and finding."""
        report = self._report
        entries = {}
        built = []
        for entry in () if report is None else rows.entries(report):
            entries[entry.key] = entry
            built.append(rows.entry_row(entry))
            yield
        self._entries = entries
        return TupleModel(built)

    def details(self) -> Steps[Sequence[Line]]:
        yield from ()
        entry = self._entries.get(self.table.cursor_key)
        return (
            () if entry is None else rows.detail_lines(entry, self.detail_panel.size.width or self.size.width)
        )

    def offered_commands(self) -> frozenset[str]:
        entry = self._entries.get(self.table.cursor_key)
        own = () if entry is None else ("open", "raise-features") if entry.command else ("open",)
        return super().offered_commands().union(own)

    def priority_keys(self) -> Mapping[str, str]:
        return {"open": "show plan" if "raise-features" in self.offered_commands() else "open", **self.KEYS}

    def current_selection(self) -> Selection:
        return Selection(resource=SelectedRelease(str(self._target)))

    @on(BigTable.Selected)
    async def _open(self, event: BigTable.Selected) -> None:
        """Open the plan of the step that finalizes the upgrade, or the whole text of any other row."""
        event.stop()
        entry = self._entries.get(event.key)
        if entry is not None and entry.command:
            await self.app.run_action("run('raise-features')")
        elif entry is not None:
            title = "Upgrade" if entry.number is None else f"Step {entry.number}"
            details = rows.detail_lines(entry, sys.maxsize)  # The dialog wraps the lines itself.
            self.app.push_screen(Notice(title, plain(details[0]), details[1:]))

    def clipboard_text(self) -> str | None:
        """Return the selected finding's fix, or the selected step's command or text."""
        entry = self._entries.get(self.table.cursor_key)
        if entry is None:
            return None
        return entry.finding.fix if entry.finding else entry.command or entry.text

    def title(self) -> Line:
        title = TextRun(f"Upgrade to Kafka {self._target}", Tone.TITLE)
        age_s = self.reader.age_s()
        if self._report is None or age_s is None or age_s < 2 * PERIOD_S:
            return (title,)
        return (title, TextRun(f"  checked {age(age_s)} ago", Tone.MUTED))

    def faults(self) -> Sequence[ReadFailure]:
        return (*super().faults(), *self.reader.faults("upgrade check"))

    def empty_text(self, model: RowModel) -> str:
        if self.reader.error is not None:
            return f"Cannot check the cluster: {safe(str(self.reader.error)).rstrip('.')}."
        if self._report is None:
            return f"Checking… {self._progress}".rstrip()
        return "No steps remain." if self.name_filter.is_empty else super().empty_text(model)
