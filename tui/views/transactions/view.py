"""The view of the Transactions screen."""

from collections import Counter
from collections.abc import Hashable, Mapping, Sequence
from functools import partial
from typing import ClassVar, Final

from textual import on

from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.common.formats import counted
from ktui.adapters.common.steps import Steps, step_chunks
from ktui.adapters.transactions.model import TRANSACTIONS, PartitionTransaction, TransactionsSnapshot
from ktui.adapters.transactions.verdict import MOST_SERIOUS_FIRST, TransactionStatus
from ktui.tui.actions.commands import BY_NAME, how_to_run
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.actions.selection import Selection
from ktui.tui.console.state import ConsoleState
from ktui.tui.resources.transactions import SelectedTransaction
from ktui.tui.subject import NO_SUBJECT, Kind, Subject, partition_subject, subject_of
from ktui.tui.text.formats import number
from ktui.tui.text.sanitise import safe
from ktui.tui.views.detailed_table import DetailedTableView, heading
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.messages import Navigate
from ktui.tui.views.periodic_reader import PeriodicReader
from ktui.tui.views.transactions import rows
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import Row, RowModel, TupleModel
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import wrap_line

PERIOD_S: Final = 10.0
_REST_FACTOR: Final = 20.0
"""On a large cluster, the pause between scans is at least this many times as long as a scan."""
_INDENT: Final = TextRun("   ")


def _key_or_command(keymap: Mapping[str, str], command: str) -> str:
    return how_to_run(BY_NAME[command], keymap)


class TransactionsView(DetailedTableView):
    """The screen that lists the open transactions of all partitions. It scans more often while it is visible."""

    ABOUT = HelpPage(
        "Open transactions on all partitions, most serious first.",
        rows.TABLE.legend("verdict", "held"),
        (
            ("open", "open the topic"),
            ("abort-transaction", "abort the selected hanging transaction"),
            ("fence-producer", "abort the selected live transaction and fence its producer"),
        ),
    )
    KEYS: ClassVar[Mapping[str, str]] = {
        "abort-transaction": "abort",
        "fence-producer": "fence",
        "open": "topic",
    }
    COLUMNS = rows.TABLE.specs()
    KEEPS_DETAILS = True
    _ROWS = Kind.PARTITION
    _SEARCHED = "partitions, verdicts, transactional IDs and groups"

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        # The result arrives with the cluster state, which adds the waiting groups and updates the problems.
        self._scanner: PeriodicReader[TransactionsSnapshot] = PeriodicReader(
            state, self, self.update_view, lambda cluster: cluster.transactions.scan(),
            period_s=PERIOD_S, rests=_REST_FACTOR,
        )  # fmt: skip
        self._listed: Mapping[Hashable, PartitionTransaction] = {}
        self._wanted_partition: str | None = None
        """The partition to put the cursor on once its row is listed."""

    @property
    def _scan(self) -> TransactionsSnapshot:
        return self.state.cluster_state.transactions

    @property
    def _selected(self) -> PartitionTransaction | None:
        return self._listed.get(self.table.cursor_key)

    def show_location(self, place: Location) -> None:
        """Show the view with a fresh scan, and select the partition that the location names."""
        self._wanted_partition = None if place.subject is None else str(place.subject)
        self._scanner.invalidate()
        super().show_location(place)

    def update_view(self) -> None:
        """Scan again if a scan is due, and refresh the view."""
        if self.is_shown and self.state.player is None and self.state.newest.is_loaded:
            self._scanner.refresh_if_due()
        super().update_view()

    def build(self) -> Steps[RowModel]:
        """Incrementally build a row for each transaction that matches the filter."""
        listed: dict[Hashable, PartitionTransaction] = {}
        built: list[Row] = []
        now = self.state.now()
        for chunk in step_chunks(self._scan.transactions):
            matching = [t for t in chunk if self._matches_name(rows.search_text(t))]
            listed |= {rows.row_key(transaction): transaction for transaction in matching}
            built += (rows.transaction_row(transaction, now) for transaction in matching)
            yield
        self._listed = listed
        return TupleModel(built)

    def show_model(self, model: RowModel) -> None:
        super().show_model(model)
        wanted = self._wanted_partition
        self._wanted_partition = None
        if wanted is not None:
            self.table.move_to_key(
                next((key for key, t in self._listed.items() if t.partition_name == wanted), None)
            )

    def details(self) -> Steps[Sequence[Line]]:
        """Return the evidence, the impact and the next step for the selected transaction."""
        yield from ()
        if (transaction := self._selected) is None:
            return ()
        width = self.size.width
        lines = rows.detail_lines(
            transaction, partial(_key_or_command, self.state.settings.keymap), self.state.now()
        )
        return (
            heading((TextRun(safe(transaction.partition_name), Tone.TITLE),), width),
            *(
                (_INDENT, *piece)
                for line in lines
                for piece in wrap_line(line, width - len(_INDENT.text) - 1)
            ),
        )

    def title(self) -> Line:
        """Return the title with the number of transactions for each verdict."""
        listed = self._scan.transactions
        # A producer has one transaction at a time, which has a row for each of its partitions.
        distinct = {
            (each.status, each.partition_name if each.producer_id is None else each.producer_id)
            for each in listed
        }
        counts = Counter(status for status, _ in distinct)
        partitions = len({each.partition_name for each in listed})
        scope = f"  on {counted(partitions, 'partition')}" if len(distinct) < len(listed) else ""
        runs = (
            TextRun(f"  {number(counts[status])} {status}", rows.TONES[status])
            for status in MOST_SERIOUS_FIRST
            if counts[status]
        )
        return (TextRun("Transactions", Tone.TITLE), *runs, TextRun(scope, Tone.MUTED))

    def faults(self) -> Sequence[ReadFailure]:
        """Return the cluster's read failures, plus the partitions that the scan could not read."""
        return (*super().faults(), *self._scan.faults, *self._scanner.faults(TRANSACTIONS))

    def empty_text(self, model: RowModel) -> str:
        if self.state.player is not None:
            return "Recordings do not include open transactions."
        if not self._scan.is_exhaustive:
            error = self._scanner.error
            return (
                "Scanning all partitions…"
                if error is None
                else f"Cannot scan the partitions: {safe(str(error))}"
            )
        if self._scan.transactions:
            return super().empty_text(model)
        if self._scan.faults or self.state.snapshot.hides_topics:
            return "No open transactions on the partitions that could be checked."
        return "No open transactions."

    def offered_commands(self) -> frozenset[str]:
        """Return the names of the available commands, including the remedy for the selected transaction."""
        if (transaction := self._selected) is None:
            return super().offered_commands()
        remedies = {
            TransactionStatus.HANGING: ("abort-transaction",),
            TransactionStatus.LIVE: ("fence-producer",),
        }
        return super().offered_commands() | {"open", *remedies.get(transaction.status, ())}

    def _row_subject(self, key: Hashable) -> Subject:
        if (transaction := self._listed.get(key)) is None:
            return NO_SUBJECT
        subject = partition_subject((transaction.topic, transaction.partition))
        return subject._replace(
            related=lambda: (subject_of(Kind.GROUP, name) for name in transaction.groups or ()),
            text=(rows.search_text(transaction),),
        )

    def selection_for_command(self, command: str) -> Selection:
        """Return the selected transaction for its own commands, and its topic for all others."""
        transaction = self._selected
        if transaction is None or command not in ("abort-transaction", "fence-producer"):
            return super().selection_for_command(command)
        return Selection(resource=SelectedTransaction.from_scan(transaction))

    @on(BigTable.Selected)
    def _open(self, event: BigTable.Selected) -> None:
        """Open the topic of the selected transaction."""
        event.stop()
        if (topic := self.current_topic()) is not None:
            self.post_message(Navigate(Location(ScreenName.TOPIC, topic)))
