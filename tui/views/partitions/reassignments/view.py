"""The view of the Reassignments screen."""

from collections.abc import Hashable, Mapping, Sequence
from typing import ClassVar, Final

from textual import on
from textual.widget import Widget

from ktui.adapters.changes.reassignments.progress import ReassignmentProgress, fetch_reassignment_progress
from ktui.adapters.changes.reassignments.throttle import ThrottleStatus, fetch_throttle_status
from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.common.steps import Steps
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.actions.selection import Selection, group_by_topic
from ktui.tui.console.state import ConsoleState
from ktui.tui.subject import NO_SUBJECT, Kind, Subject, partition_subject
from ktui.tui.text.sanitise import safe
from ktui.tui.views.brokers.balance_banner import BalanceBanner
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.messages import Navigate
from ktui.tui.views.partitions.reassignments import rows
from ktui.tui.views.periodic_reader import PeriodicReader
from ktui.tui.views.table_view import TableView
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import RowModel, TupleModel
from ktui.widgets.text.cells import Line, TextRun, Tone
lazy from ktui.adapters.live.connect import LiveCluster

PERIOD_S: Final = 2.0
_TIMEOUT_S: Final = 10.0
type ReassignmentStatus = tuple[tuple[ReassignmentProgress, ...], ThrottleStatus]
"""The running reassignments and the replication throttles."""


class ReassignmentsView(TableView):
    """The Reassignments screen, which shows running reassignments and lets the user cancel them.

    It polls while it is visible, with at most one request in flight.
    """

    ABOUT = HelpPage(
        "Partition reassignments in progress.",
        rows.TABLE.legend(),
        (
            ("cancel-reassignment", "cancel a reassignment"),
            ("clear-throttle", "remove a leftover replication throttle"),
            ("balance", "balance disks, or resume an unfinished balance"),
        ),
    )
    KEYS: ClassVar[Mapping[str, str]] = {
        "cancel-reassignment": "cancel",
        "clear-throttle": "remove throttle",
        "mark": "mark",
        "open": "topic",
        "reassign": "reassign",
    }
    COLUMNS = rows.TABLE.specs()
    CAN_MARK = True
    _ROWS = Kind.PARTITION
    _SEARCHED = "topic and partition names"

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self._balance = BalanceBanner(state)
        self._copy_rates = rows.CopyRateTracker()
        self._reader: PeriodicReader[ReassignmentStatus] = PeriodicReader(
            state, self, self._handle_poll_result, _fetch_status, period_s=PERIOD_S
        )

    def content(self) -> Sequence[Widget]:
        return (self._balance, self.table)

    def show_location(self, place: Location) -> None:
        """Show the screen and refresh its data immediately."""
        self._reader.invalidate()
        super().show_location(place)

    def update_view(self) -> None:
        self._reader.refresh_if_due()
        self._balance.update_status()
        super().update_view()

    def _handle_poll_result(self) -> None:
        """Update the copy rates after a poll, and redraw if the screen is visible."""
        if self._reassignments is not None and self._reader.error is None:
            self._copy_rates.update(self._reassignments, self.state.monotonic())
        if self.is_shown:
            super().update_view()

    @property
    def _reassignments(self) -> tuple[ReassignmentProgress, ...] | None:
        """Return the running reassignments, or None if they have not been loaded."""
        return None if self._reader.value is None else self._reader.value[0]

    @property
    def _throttles(self) -> ThrottleStatus | None:
        """Return the replication throttles, or None if they have not been loaded."""
        return None if self._reader.value is None else self._reader.value[1]

    def _is_mark_valid(self, marked: Hashable) -> bool:
        """Return whether a marked partition is still being reassigned."""
        return self._reassignments is None or any(
            (move.topic, move.partition) == marked for move in self._reassignments
        )

    def build(self) -> Steps[RowModel]:
        yield from ()
        matches = self._matches_name
        shown = [move for move in self._reassignments or () if matches(move.topic)]
        return TupleModel(rows.reassignment_rows(shown, self._copy_rates, self.marks))

    def title(self) -> Line:
        name = TextRun("Reassignments", Tone.TITLE)
        if self._reassignments is None:
            return (name, TextRun("  not loaded", Tone.MUTED))
        return (name, TextRun(f"  {rows.summary(self._reassignments, self._copy_rates)}", Tone.MUTED))

    def status_notes(self) -> Sequence[Line]:
        """Return the notes next to the title, including the replication throttle if there is one."""
        throttled = () if self._throttles is None else rows.throttle_note(self._throttles)
        return tuple(note for note in (throttled, *super().status_notes()) if note)

    def faults(self) -> Sequence[ReadFailure]:
        """Return the read failures to display, including a failure to list the reassignments."""
        return (*super().faults(), *self._reader.faults("reassignments"))

    def empty_text(self, model: RowModel) -> str:
        if self._reassignments is None:
            error = self._reader.error
            return (
                "Loading…" if error is None else f"Cannot list reassignments: {safe(str(error)).rstrip('.')}."
            )
        return "No reassignments are in progress." if self.name_filter.is_empty else super().empty_text(model)

    def offered_commands(self) -> frozenset[str]:
        """Return the names of the commands that apply to the selected row and the current throttles."""
        offered = super().offered_commands() | {"reassign", "balance"}
        if self._balance.has_balance:
            offered |= {"cancel-balance"}
        if self.table.cursor_key is not None:
            offered |= {"open", "cancel-reassignment"}
        if self._throttles is not None and self._throttles.is_on:
            offered |= {"clear-throttle"}
        return offered

    def current_selection(self) -> Selection:
        """Return the marked partitions, or the partition under the cursor if none is marked."""
        keys = self.effective_marks or (
            {self.table.cursor_key} if self.table.cursor_key is not None else set()
        )
        return Selection(
            partitions=group_by_topic(key for key in keys if isinstance(key, tuple)),
            is_marked=bool(self.effective_marks),
        )

    def _row_subject(self, key: Hashable) -> Subject:
        return partition_subject(key).searched_by(key[0]) if isinstance(key, tuple) else NO_SUBJECT

    @on(BigTable.Selected)
    def _open(self, event: BigTable.Selected) -> None:
        """Open the topic of the selected reassignment."""
        event.stop()
        if isinstance(event.key, tuple):
            self.post_message(Navigate(Location(ScreenName.TOPIC, event.key[0], partition=event.key[1])))


async def _fetch_status(cluster: LiveCluster) -> ReassignmentStatus:
    """Fetch the running reassignments and the replication throttles."""
    admin = cluster.operator.admin
    reassignments = await fetch_reassignment_progress(admin, _TIMEOUT_S)
    return reassignments, await fetch_throttle_status(admin, sorted({move.topic for move in reassignments}))
