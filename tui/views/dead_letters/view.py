"""The screen that shows a topic's dead letters."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, ClassVar, Final

from textual import on

from ktui.adapters.cluster.model import Fault
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.masking import Masks
from ktui.adapters.dead_letters.causes import CauseCount, CauseCounter, Causes, Listed, writer_of
from ktui.adapters.dead_letters.letter import LetterId
from ktui.adapters.dead_letters.names import is_named_so
from ktui.tui.actions.page_stack import Place, ScreenName
from ktui.tui.actions.selected import Selection
from ktui.tui.console.state import ConsoleState
from ktui.tui.kinds.dead_letters import SCREEN, LettersHere
from ktui.tui.lists.name_filter import NameFilter
from ktui.tui.lists.slices import Steps
from ktui.tui.text.dead_letters import cause_text
from ktui.tui.text.formats import counted
from ktui.tui.text.sanitise import safe
from ktui.tui.views.dead_letters import rows
from ktui.tui.views.dead_letters.beside import LetterTexts, Pair, pair_lines, read_pair
from ktui.tui.views.detailed_table import DetailedTableView
from ktui.tui.views.fresh_reader import FreshReader
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.messages import Go
from ktui.tui.views.tail.reading import decoder_of
from ktui.tui.views.topic.dead_letter_note import connector_of
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import EMPTY_MODEL, Row, RowModel, TupleModel
from ktui.widgets.text.cells import ColumnSpec, Line, Run, Tone

if TYPE_CHECKING:
    from ktui.adapters.live.connect import Cluster

PERIOD_S: Final = 3.0
PAIR_S: Final = 60.0
_STEP_S: Final = 0.5
_RESTS: Final = 10.0


class DeadLettersView(DetailedTableView):
    """A table of a dead-letter topic's failure causes, or of the dead letters with one cause.

    The detail panel compares the selected dead letter with its original record.
    """

    ABOUT = HelpPage(
        "Why these records failed, and which have not been sent back yet.",
        (
            ("CAUSE", "root exception and message; # replaces numbers and IDs"),
            ("PENDING", "dead letters not yet sent back from this machine"),
            ("SOURCE", "the topic where they failed, and the default target"),
            ("FIRST LAST", "record timestamps (Kafka Connect keeps the original one)"),
            ("failed again", "was sent back once and failed again"),
            ("failed 3 times", "was sent back twice and will not be sent again"),
        ),
        (
            ("open", "list a cause's dead letters, or open one in full"),
            ("send-back", "send back the selected cause or dead letter"),
        ),
    )
    KEYS: ClassVar[Mapping[str, str]] = {"open": "open", "send-back": "send back"}
    COLUMNS = rows.cause_columns(None)
    KEEPS_DETAILS = True

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self._counter = CauseCounter("")
        self._cause: str | None = None
        """The ID of the cause whose dead letters are listed, or None while the causes are listed."""
        self._came_from: str | None = None
        self._is_confirmed = False
        """Whether the topic is known to contain dead letters. An ordinary topic is not scanned in full."""
        self._causes: FreshReader[tuple[str, Causes | None]] = FreshReader(
            state, self, self._took, self._count, period_s=PERIOD_S, rests=_RESTS
        )
        self._wanted: tuple[str, LetterId] | None = None
        self._pair: FreshReader[tuple[object, Pair | None]] = FreshReader(
            state, self, self._took, self._read_pair, period_s=PAIR_S
        )
        self._decoder = decoder_of(
            state.settings, lambda: None
        )  # A schema that arrives later is used on the next tick.
        self._masks = Masks(state.settings.mask_rules)

    def show_place(self, place: Place) -> None:
        """Show the causes for the location's topic, or the dead letters of the cause named by its `aspect`."""
        topic = str(place.subject)
        is_new = topic != self._topic
        if is_new:
            self._counter, self._is_confirmed = CauseCounter(topic), False
            self._causes.value = self._causes.error = None
            self._causes.make_stale()
        if is_new or place.aspect != self._cause:
            self._came_from, self._cause = None if is_new else self._cause, place.aspect
            self.name_filter = NameFilter()
            self.table.show(EMPTY_MODEL)
        super().show_place(place)

    # Reading

    @property
    def _topic(self) -> str:
        return self._counter.topic

    @property
    def _known(self) -> Causes | None:
        """Return the causes counted so far, or None if none have been loaded for the current topic."""
        topic, causes = self._causes.value or ("", None)
        return causes if topic == self._topic else None

    async def _count(self, cluster: Cluster) -> tuple[str, Causes | None]:
        """Continue counting dead letters by cause, and return the topic with the counts.

        The counts are None if the topic is not a dead-letter topic.
        """
        counter, operator = self._counter, cluster.operator
        topic = counter.topic
        is_told = self._is_confirmed or is_named_so(topic) or connector_of(self.state.connectors, topic)
        if not is_told and await writer_of(operator.admin, topic) is None:
            return topic, None
        cluster_id = (await operator.admin.identity()).cluster_id
        return topic, await counter.step(operator.admin, operator.state_folder, cluster_id, within_s=_STEP_S)

    async def _read_pair(self, cluster: Cluster) -> tuple[object, Pair | None]:
        """Fetch the requested dead letter and its original record, and return them with the key of the request."""
        wanted = self._wanted
        return wanted, wanted and await read_pair(cluster.operator.admin, *wanted)

    def _took(self) -> None:
        """Refresh the view after a read, and continue the scan immediately if records remain."""
        known = self._known
        self._is_confirmed = known is not None
        if known is not None and known.unread and self._causes.error is None:
            self._causes.make_stale()
        if self.is_shown:
            self.update_view()

    def update_view(self) -> None:
        """Continue counting causes if that is due, and refresh the view."""
        if self.is_shown:
            self._causes.keep_fresh()
        super().update_view()

    # Selection

    def _cause_here(self) -> CauseCount | None:
        """Return the cause whose dead letters are listed, or else the cause under the cursor, or None."""
        wanted = self._cause or self.table.cursor_key
        causes = () if self._known is None else self._known.causes
        return next((each for each in causes if each.cause.id == wanted), None)

    def _letter_here(self) -> Listed | None:
        """Return the dead letter under the cursor or, in the list of causes, the selected cause's newest one."""
        cause, key = self._cause_here(), self.table.cursor_key
        letters = () if cause is None else cause.newest
        return next((each for each in letters if self._cause is None or each.id == key), None)

    # Rendering

    def columns(self, spark_width: int) -> Sequence[ColumnSpec]:
        return rows.cause_columns(self._known) if self._cause is None else rows.LETTER_COLUMNS

    def build(self) -> Steps[RowModel]:
        """Build the filtered rows for the causes, or for the open cause's dead letters, incrementally."""
        known, cause = self._known, self._cause_here()
        times, now, matches = self.state.times, self.state.now(), self.name_filter.matches
        made: list[Row] = []
        if known is not None and self._cause is None:
            for each in known.causes:
                if matches(f"{each.cause.topic or ''} {cause_text(each.cause)} {each.cause.id}"):
                    made.append(rows.cause_row(each, times, now))
                yield
        elif known is not None and cause is not None:
            texts = self._texts()
            for letter in cause.newest:
                key = (
                    ""
                    if letter.key is None
                    else texts.of(letter.key, cause.cause.topic, RecordPart.KEY, letter.origin_headers)
                )
                if matches(key):
                    made.append(rows.letter_row(letter, key, known.sent, times, now, known.sent_to))
                yield
        return TupleModel(made)

    def show_model(self, model: RowModel) -> None:
        """Display new rows. After returning to the list of causes, select the cause that was open."""
        self._fit_columns()
        super().show_model(model)
        if self._came_from is not None and self.table.move_to_key(self._came_from):
            self._came_from = None

    def _texts(self) -> LetterTexts:
        """Return a decoder for the keys and values in the current dead-letter topic."""
        return LetterTexts(self._decoder, self._masks, self._topic)

    def details(self) -> Steps[Sequence[Line]]:
        """Build the comparison of the selected dead letter with its original, fetching both if necessary."""
        yield from ()
        letter = self._letter_here()
        if letter is None:
            return ()
        if self._wanted != (self._topic, letter.id):
            self._wanted, self._pair.error = (self._topic, letter.id), None
            self._pair.make_stale()
        self._pair.keep_fresh()
        read_for, pair = self._pair.value or (None, None)
        if read_for != self._wanted:
            error = self._pair.error
            return (
                (
                    Run("Reading the record…", Tone.MUTED)
                    if error is None
                    else Run(safe(str(error)), Tone.WARN),
                ),
            )
        if pair is None:
            return ((Run("This dead letter is no longer in the topic.", Tone.WARN),),)
        return pair_lines(pair, self._texts(), self.state.times, self.size.width, self.detail_height)

    def title(self) -> Line:
        known, cause = self._known, self._cause_here()
        name = Run(safe(self._topic), Tone.TITLE)
        if known is None:
            return name, Run("  dead letters", Tone.MUTED)
        if self._cause is None or cause is None:
            return name, Run(f"  {rows.summary(known)}", Tone.MUTED)
        some = f"the newest {len(cause.newest):,} of " if len(cause.newest) < cause.count else ""
        return name, Run(
            f"  {some}{counted(cause.count, 'dead letter')} with cause {self._cause}", Tone.MUTED
        )

    def empty_text(self, model: RowModel) -> str:
        if self._known is None and self._causes.error is not None:
            return f"Cannot read {safe(self._topic)}: {safe(str(self._causes.error))}"
        if self._causes.value is None or self._causes.value[0] != self._topic:
            return "Reading dead letters…"
        if self._known is None:
            return f"The newest records in {safe(self._topic)} are not dead letters: they have no failure headers."
        if not self.name_filter.is_empty:
            return self.name_filter.nothing_text
        return "No dead letters." if self._known.is_complete else "No dead letters were read."

    def faults(self) -> Sequence[Fault]:
        """Return the cluster's read failures, plus failures to read the dead-letter topic."""
        where = f"topic {self._topic}"
        unread = () if self._known is None else self._known.faults
        own = (Fault("dead letters", where, reason, self.state.now()) for reason in unread)
        return (*super().faults(), *own, *self._causes.faults("dead letters", where))

    # Commands

    def offers(self) -> frozenset[str]:
        """Return the table commands except history, plus open and send back if a dead letter is selected."""
        offered = super().offers() - {"history"}
        return offered if self._letter_here() is None else offered | {"open", "send-back"}

    def leads(self, command: str) -> Place | None:
        """Return the location of the selected dead letter's record for `tail-here`, or None in any other case."""
        letter = None if self._cause is None else self._letter_here()
        if letter is None or command != "tail-here":
            return None
        return Place(ScreenName.TAIL, self._topic, f"partition={letter.id[0]}", start=f"+{letter.id[1]}")

    def topic_here(self) -> str | None:
        return self._topic

    def chosen(self) -> Selection:
        """Return the selected cause or dead letter as the selection.

        If the headers name no source topic, the connector's only topic is suggested as the target.
        """
        cause, letter = self._cause_here(), self._letter_here()
        if cause is None or letter is None:
            return Selection()
        connector = None if cause.cause.topic else connector_of(self.state.connectors, self._topic)
        only = None if self._cause is None else letter.id[:2]
        to = "" if connector is None else connector.only_topic or ""
        return Selection(thing=LettersHere(self._topic, cause.cause.id, only, to))

    @on(BigTable.Selected)
    def _open(self, event: BigTable.Selected) -> None:
        """Navigate to the selected cause's dead letters, or to the selected dead letter's record."""
        event.stop()
        self.post_message(
            Go(
                Place(SCREEN, self._topic, str(event.key))
                if self._cause is None
                else self.leads("tail-here") or Place(ScreenName.TAIL, self._topic)
            )
        )
