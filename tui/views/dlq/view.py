"""The screen that shows a topic's dead letters."""

from collections.abc import Hashable, Mapping, Sequence
from typing import ClassVar, Final

from textual import on

from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.formats import counted
from ktui.adapters.common.masking import Masks
from ktui.adapters.common.steps import Steps
from ktui.adapters.dlq.causes import (
    CauseCount,
    CauseCounter,
    CauseReport,
    DeadLetterSummary,
    detect_dead_letter_writer,
)
from ktui.adapters.dlq.dead_letter import RecordId
from ktui.adapters.dlq.names import has_dead_letter_name
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.actions.selection import Selection
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.name_filter import NameFilter
from ktui.tui.resources.dlq import SCREEN, SelectedDeadLetters
from ktui.tui.subject import NO_SUBJECT, Kind, Subject
from ktui.tui.text.dlq import cause_text
from ktui.tui.text.sanitise import safe
from ktui.tui.views.detailed_table import DetailedTableView
from ktui.tui.views.dlq import rows
from ktui.tui.views.dlq.comparison import DeadLetterDecoder, DeadLetterPair, pair_lines, read_pair
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.messages import Navigate
from ktui.tui.views.periodic_reader import PeriodicReader
from ktui.tui.views.records.tail.read_options import create_decoder
from ktui.tui.views.topics.page.dead_letter_note import find_dead_letter_connector
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import EMPTY_MODEL, Row, RowModel, TupleModel
from ktui.widgets.text.cells import ColumnSpec, Line, TextRun, Tone
lazy from ktui.adapters.live.connect import LiveCluster

PERIOD_S: Final = 3.0
PAIR_PERIOD_S: Final = 60.0
_SCAN_STEP_S: Final = 0.5
_DURATION_FACTOR: Final = 10.0


class DeadLettersView(DetailedTableView):
    """A table of a dead-letter topic's failure causes, or of the dead letters with one cause.

    The detail panel compares the selected dead letter with its original record.
    """

    ABOUT = HelpPage(
        "Dead letters grouped by cause, and their send-back status.",
        (*rows.CAUSES.legend("cause"), *rows.DEAD_LETTERS.legend()),
        (
            ("open", "list a cause's dead letters, or open one in full"),
            ("send-back", "send back the selected cause or dead letter"),
        ),
    )
    KEYS: ClassVar[Mapping[str, str]] = {"open": "open", "send-back": "send back"}
    COLUMNS = rows.cause_columns(None)
    KEEPS_DETAILS = True
    CAN_MARK = True

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self._counter = CauseCounter("", ())
        self._cause_id: str | None = None
        """The ID of the cause whose dead letters are listed, or None while the causes are listed."""
        self._previous_cause_id: str | None = None
        self._is_confirmed = False
        """Whether the topic is known to contain dead letters. An ordinary topic is not scanned in full."""
        self._cause_reader: PeriodicReader[tuple[str, CauseReport | None]] = PeriodicReader(
            state, self, self._handle_result, self._count_causes, period_s=PERIOD_S, rests=_DURATION_FACTOR
        )
        self._requested_record: tuple[str, RecordId] | None = None
        self._pair_reader: PeriodicReader[tuple[object, DeadLetterPair | None]] = PeriodicReader(
            state, self, self._handle_result, self._read_pair, period_s=PAIR_PERIOD_S
        )
        # A schema that arrives later is used on the next tick.
        self._decoder = create_decoder(state.settings, lambda: None)
        self._masks = Masks(state.settings.mask_rules)

    def show_location(self, place: Location) -> None:
        """Show the causes for the location's topic, or the dead letters of the cause named by its `aspect`."""
        topic = str(place.subject)
        is_new = topic != self._topic
        if is_new:
            self._counter = CauseCounter(topic, self._masks.rules)
            self._is_confirmed = False
            self._cause_reader.value = self._cause_reader.error = None
            self._cause_reader.invalidate()
        if is_new or place.aspect != self._cause_id:
            self._previous_cause_id = None if is_new else self._cause_id
            self._cause_id = place.aspect
            self.name_filter = NameFilter()
            self.marks = frozenset()
            self.arranger.sort = None
            # A send-back takes whole causes, or one dead letter.
            self.table.can_mark = self._cause_id is None
            self.table.show(EMPTY_MODEL)
        super().show_location(place)

    # Reading

    @property
    def _topic(self) -> str:
        return self._counter.topic

    @property
    def _loaded_causes(self) -> CauseReport | None:
        """Return the causes counted so far, or None if none have been loaded for the current topic."""
        topic, causes = self._cause_reader.value or ("", None)
        return causes if topic == self._topic else None

    async def _count_causes(self, cluster: LiveCluster) -> tuple[str, CauseReport | None]:
        """Continue counting dead letters by cause, and return the topic with the counts.

        The counts are None if the topic is not a dead-letter topic.
        """
        counter = self._counter
        executor = cluster.operator
        topic = counter.topic
        is_dead_letter_topic = (
            self._is_confirmed
            or has_dead_letter_name(topic)
            or find_dead_letter_connector(self.state.connectors, topic)
        )
        if not is_dead_letter_topic and await detect_dead_letter_writer(executor.admin, topic) is None:
            return topic, None
        cluster_id = (await executor.admin.identity()).cluster_id
        return topic, await counter.step(
            executor.admin, executor.state_directory, cluster_id, within_s=_SCAN_STEP_S
        )

    async def _read_pair(self, cluster: LiveCluster) -> tuple[object, DeadLetterPair | None]:
        """Fetch the requested dead letter and its original record, and return them with the key of the request."""
        requested = self._requested_record
        return requested, requested and await read_pair(cluster.operator.admin, *requested)

    def _handle_result(self) -> None:
        """Refresh the view after a read, and continue the scan immediately if records remain."""
        causes = self._loaded_causes
        self._is_confirmed = causes is not None
        if causes is not None and causes.unread and self._cause_reader.error is None:
            self._cause_reader.invalidate()
        if self.is_shown:
            self.update_view()

    def update_view(self) -> None:
        """Continue counting causes if that is due, and refresh the view."""
        if self.is_shown:
            self._cause_reader.refresh_if_due()
        super().update_view()

    # Selection

    def _selected_cause(self) -> CauseCount | None:
        """Return the cause whose dead letters are listed, or else the cause under the cursor, or None."""
        cause_id = self._cause_id or self.table.cursor_key
        causes = () if self._loaded_causes is None else self._loaded_causes.causes
        return next((entry for entry in causes if entry.cause.id == cause_id), None)

    def _selected_dead_letter(self) -> DeadLetterSummary | None:
        """Return the dead letter under the cursor or, in the list of causes, the selected cause's newest one."""
        cause = self._selected_cause()
        key = self.table.cursor_key
        dead_letters = () if cause is None else cause.newest
        return next(
            (dead_letter for dead_letter in dead_letters if self._cause_id is None or dead_letter.id == key),
            None,
        )

    # Rendering

    def columns(self, spark_width: int) -> Sequence[ColumnSpec]:
        return (
            rows.cause_columns(self._loaded_causes) if self._cause_id is None else rows.DEAD_LETTERS.specs()
        )

    def build(self) -> Steps[RowModel]:
        """Build the filtered rows for the causes, or for the open cause's dead letters, incrementally."""
        causes = self._loaded_causes
        cause = self._selected_cause()
        times = self.state.times
        now = self.state.now()
        matches = self._matches_name
        table_rows: list[Row] = []
        if causes is not None and self._cause_id is None:
            for entry in causes.causes:
                if matches(_search_text(entry)):
                    table_rows.append(rows.cause_row(entry, times, now))
                yield
        elif causes is not None and cause is not None:
            decoder = self._create_decoder()
            for dead_letter in cause.newest:
                key = (
                    ""
                    if dead_letter.key is None
                    else decoder.decode(
                        dead_letter.key, cause.cause.topic, RecordPart.KEY, dead_letter.origin_headers
                    )
                )
                if matches(key):
                    table_rows.append(
                        rows.dead_letter_row(dead_letter, key, causes.sent, times, now, causes.sent_to)
                    )
                yield
        return TupleModel(table_rows)

    def show_model(self, model: RowModel) -> None:
        """Display new rows. After returning to the list of causes, select the cause that was open."""
        self._fit_columns()
        super().show_model(model)
        if self._previous_cause_id is not None and self.table.move_to_key(self._previous_cause_id):
            self._previous_cause_id = None

    def _create_decoder(self) -> DeadLetterDecoder:
        """Return a decoder for the keys and values in the current dead-letter topic."""
        return DeadLetterDecoder(self._decoder, self._masks, self._topic)

    def details(self) -> Steps[Sequence[Line]]:
        """Build the comparison of the selected dead letter with its original, fetching both if necessary."""
        yield from ()
        dead_letter = self._selected_dead_letter()
        if dead_letter is None:
            return ()
        if self._requested_record != (self._topic, dead_letter.id):
            self._requested_record = (self._topic, dead_letter.id)
            self._pair_reader.error = None
            self._pair_reader.invalidate()
        self._pair_reader.refresh_if_due()
        loaded_key, pair = self._pair_reader.value or (None, None)
        if loaded_key != self._requested_record:
            error = self._pair_reader.error
            return (
                (
                    TextRun("Reading the record…", Tone.MUTED)
                    if error is None
                    else TextRun(safe(str(error)), Tone.WARN),
                ),
            )
        if pair is None:
            return ((TextRun("This dead letter is no longer in the topic.", Tone.WARN),),)
        return pair_lines(pair, self._create_decoder(), self.state.times, self.size.width, self.detail_height)

    def title(self) -> Line:
        causes = self._loaded_causes
        cause = self._selected_cause()
        name = TextRun(safe(self._topic), Tone.TITLE)
        if causes is None:
            return name, TextRun("  dead letters", Tone.MUTED)
        if self._cause_id is None or cause is None:
            return name, TextRun(f"  {rows.summary(causes)}", Tone.MUTED)
        prefix = f"the newest {len(cause.newest):,} of " if len(cause.newest) < cause.count else ""
        return name, TextRun(
            f"  {prefix}{counted(cause.count, 'dead letter')} with cause {self._cause_id}", Tone.MUTED
        )

    def empty_text(self, model: RowModel) -> str:
        if self._loaded_causes is None and self._cause_reader.error is not None:
            return f"Cannot read {safe(self._topic)}: {safe(str(self._cause_reader.error))}"
        if self._cause_reader.value is None or self._cause_reader.value[0] != self._topic:
            return "Reading dead letters…"
        if self._loaded_causes is None:
            return f"The newest records in {safe(self._topic)} are not dead letters: they have no failure headers."
        if not self.name_filter.is_empty:
            return self.name_filter.no_match_message
        return "No dead letters." if self._loaded_causes.is_complete else "No dead letters were read."

    def faults(self) -> Sequence[ReadFailure]:
        """Return the cluster's read failures, plus failures to read the dead-letter topic."""
        where = f"topic {self._topic}"
        reasons = () if self._loaded_causes is None else self._loaded_causes.faults
        scan_failures = (
            ReadFailure("dead letters", where, reason.text, self.state.now(), kind=reason.kind)
            for reason in reasons
        )
        return (*super().faults(), *scan_failures, *self._cause_reader.faults("dead letters", where))

    # Commands

    def offered_commands(self) -> frozenset[str]:
        """Return the table commands, plus open and send back if a dead letter is selected."""
        offered = super().offered_commands()
        return offered if self._selected_dead_letter() is None else offered | {"open", "send-back"}

    def location_for_command(self, command: str) -> Location | None:
        """Return the location of the selected dead letter's record for `show-records`, or None in any other case."""
        dead_letter = None if self._cause_id is None else self._selected_dead_letter()
        if dead_letter is None or command != "show-records":
            return super().location_for_command(command)
        return Location(
            ScreenName.TAIL, self._topic, f"partition={dead_letter.id[0]}", start=f"+{dead_letter.id[1]}"
        )

    def _row_subject(self, key: Hashable) -> Subject:
        subject = NO_SUBJECT.within(Kind.TOPIC, self._topic)
        causes = () if self._loaded_causes is None else self._loaded_causes.causes
        if (entry := next((each for each in causes if each.cause.id == key), None)) is None:
            return subject
        return subject.within(Kind.TOPIC, entry.cause.topic).searched_by(_search_text(entry))

    @property
    def _row_kind(self) -> Kind | None:
        return Kind.CLUSTER if self._cause_id is None else None

    def resource_for(self, key: Hashable) -> SelectedDeadLetters | None:
        """Return the dead letters of the cause with this ID."""
        causes = () if self._loaded_causes is None else self._loaded_causes.causes
        cause = next((entry for entry in causes if entry.cause.id == key), None)
        return None if cause is None else self._dead_letters(cause, None)

    def _dead_letters(self, cause: CauseCount, only: tuple[int, int] | None) -> SelectedDeadLetters:
        """Return a cause's dead letters, or only the one at a partition and offset.

        If the headers name no source topic, the connector's only topic is suggested as the target.
        """
        connector = (
            None if cause.cause.topic else find_dead_letter_connector(self.state.connectors, self._topic)
        )
        to = "" if connector is None else connector.only_topic or ""
        return SelectedDeadLetters(self._topic, cause.cause.id, only, to)

    def current_selection(self) -> Selection:
        """Return the selected cause or dead letter as the selection."""
        cause = self._selected_cause()
        dead_letter = self._selected_dead_letter()
        if cause is None or dead_letter is None:
            return Selection()
        return Selection(
            resource=self._dead_letters(cause, None if self._cause_id is None else dead_letter.id[:2])
        )

    @on(BigTable.Selected)
    def _open(self, event: BigTable.Selected) -> None:
        """Navigate to the selected cause's dead letters, or to the selected dead letter's record."""
        event.stop()
        self.post_message(
            Navigate(
                Location(SCREEN, self._topic, str(event.key))
                if self._cause_id is None
                else self.location_for_command("show-records") or Location(ScreenName.TAIL, self._topic)
            )
        )


def _search_text(entry: CauseCount) -> str:
    return f"{entry.cause.topic or ''} {cause_text(entry.cause)} {entry.cause.id}"
