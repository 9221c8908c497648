"""The screen that diagnoses a consumer group's lag."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, ClassVar, Final, NamedTuple

from textual import on

from ktui.adapters.acls.model import exact
from ktui.adapters.cluster.model import Fault
from ktui.adapters.common.masking import Masks
from ktui.adapters.groups.causes.facts import GroupFacts
from ktui.adapters.groups.causes.finding import Finding, LagCause
from ktui.adapters.groups.causes.inspection import Inspection
from ktui.adapters.groups.causes.rules import judge
from ktui.adapters.groups.causes.unsettled import is_unsettled, with_watched
from ktui.adapters.groups.model import GroupDetail
from ktui.tui.actions.page_stack import Place, ScreenName
from ktui.tui.actions.selected import Selection
from ktui.tui.console.state import ConsoleState
from ktui.tui.kinds.groups import GroupHere
from ktui.tui.lists.slices import Steps
from ktui.tui.text.formats import age
from ktui.tui.text.sanitise import safe
from ktui.tui.views.causes import rows
from ktui.tui.views.causes.words import all_is_well, began_at, so_far, without_masked_keys
from ktui.tui.views.detailed_table import DetailedTableView
from ktui.tui.views.fresh_reader import FreshReader
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.messages import Go
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import RowModel, TupleModel
from ktui.widgets.text.cells import Line, Run, Tone

if TYPE_CHECKING:
    from ktui.adapters.live.connect import Cluster

PERIOD_S: Final = 2.0
ANSWER_S: Final = 5.0
OLD_S: Final = 10.0
"""The age after which a diagnosis from an earlier visit is no longer shown."""
_KEY_BYTES: Final = 20


class Judged(NamedTuple):
    """The result of inspecting a group once: the facts, the findings and whether they are still inconclusive."""

    facts: GroupFacts
    found: tuple[Finding, ...]
    is_unsettled: bool


class CausesView(DetailedTableView):
    """A table of the causes of one consumer group's lag, with the evidence for the selected cause below it.

    The group is inspected repeatedly while the view is visible.
    """

    ABOUT = HelpPage(
        "Why this consumer group is lagging, and since when.",
        (
            ("SINCE", "when the cause began, based on the group's commits"),
            ("observing", "there is not enough data for a diagnosis yet"),
        ),
        (
            ("open", "open the related record, topic or events"),
            ("history", "show the group's history"),
            ("reset-offsets", "reset the group's offsets"),
        ),
    )
    KEYS: ClassVar[Mapping[str, str]] = {
        "open": "open",
        "history": "history",
        "reset-offsets": "reset offsets",
    }
    COLUMNS = rows.COLUMNS
    HAS_FILTER = False

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self._group = ""
        self._inspection: Inspection | None = None
        self._masks = Masks(state.settings.mask_rules)
        self._unknown_since = self._took_at = 0.0
        self._stuck: dict[str, tuple[Finding, int | None]] = {}
        """The last stuck-record finding for each group, with the offset that was committed at the time."""
        self._reader: FreshReader[Judged] = FreshReader(
            state, self, self._took, self._look, period_s=PERIOD_S
        )

    def show_place(self, place: Place) -> None:
        """Show the diagnosis for the location's group, discarding a result that is out of date."""
        if str(place.subject) != self._group:
            self._group, self._inspection, self._reader.error = str(place.subject), None, None
            self._unknown_since = self.state.now()
            self._reader.make_stale()
        if self.state.monotonic() - self._took_at > OLD_S:
            self._reader.value = None
        super().show_place(place)

    async def _look(self, cluster: Cluster) -> Judged:
        """Poll the group once and diagnose its lag in a worker thread."""
        if self._inspection is None or self._inspection.group != self._group:
            snapshot = cluster.pictures.snapshot
            self._inspection = Inspection(cluster.pool, snapshot, self._group, timeout_s=ANSWER_S)
        facts = await self._inspection.look()
        return await asyncio.to_thread(self._judged, facts, self.state.groups.details.get(facts.name))

    def _judged(self, facts: GroupFacts, watched: GroupDetail | None) -> Judged:
        """Diagnose the lag from the inspected facts and the group poller's data, hiding masked record keys.

        This is slow for a group with thousands of partitions.
        """
        facts = with_watched(facts, watched)
        return Judged(facts, without_masked_keys(judge(facts), self._masks), is_unsettled(facts))

    def _took(self) -> None:
        """Remember the record that the group is stuck on, forget it once the offset moves, and refresh the view."""
        self._took_at = self.state.monotonic()
        stuck = next((one for one in self._found if one.cause is LagCause.STUCK_RECORD), None)
        if stuck is not None:
            self._stuck[self._group] = stuck, self._committed(stuck)
        elif self._seen is not None and self._group in self._stuck:
            found, committed = self._stuck[self._group]
            if self._committed(found) not in (committed, None):
                del self._stuck[self._group]
        if self.is_shown:
            super().update_view()

    def update_view(self) -> None:
        """Inspect the group again if that is due, and refresh the view."""
        if self.is_shown:
            self._reader.keep_fresh()
        super().update_view()

    @property
    def _seen(self) -> Judged | None:
        """Return the latest diagnosis, or None if there is none for the current group yet."""
        seen = self._reader.value
        return seen if seen is not None and seen.facts.name == self._group else None

    @property
    def _found(self) -> tuple[Finding, ...]:
        return () if self._seen is None else self._seen.found

    def _committed(self, found: Finding) -> int | None:
        """Return the group's committed offset for a finding's partition, or None if it is unknown."""
        parts = () if self._seen is None else self._seen.facts.parts
        place = (found.topic, found.partition)
        return next((part.committed for part in parts if (part.topic, part.index) == place), None)

    @property
    def _stopped_at(self) -> Finding | None:
        """Return the stuck-record finding from before the group's members were stopped, or None.

        Members must be stopped to skip a record, so the finding is kept until the committed offset moves.
        """
        if self._group not in self._stuck or self._seen is None or self._seen.facts.members:
            return None
        found, committed = self._stuck[self._group]
        return found if self._committed(found) == committed else None

    @property
    def _selected(self) -> Finding | None:
        return next((one for one in self._found if rows.key_of(one) == self.table.cursor_key), None)

    def build(self) -> Steps[RowModel]:
        """Build a row for each finding."""
        yield from ()
        return TupleModel(rows.rows(self._found, self.state.times, self.state.now()))

    def details(self) -> Steps[Sequence[Line]]:
        """Build the evidence and advice lines for the selected finding."""
        yield from ()
        selected, seen = self._selected, self._seen
        if selected is None or seen is None:
            return ()
        return tuple(rows.details(selected, seen.facts.now, self.size.width))

    def title(self) -> Line:
        name = Run(f"Why is {safe(exact(self._group))} lagging?", Tone.TITLE)
        # Prefer the start time from the problem list, so that all screens agree.
        began = self.state.problems.group_since(self._group)
        if began is None and self._seen is not None:
            began = began_at(self._seen.facts, self._found)
        if began is None:
            return (name,)
        return (name, Run(f"  since {self.state.times.short(began, self.state.now())}", Tone.MUTED))

    def remarks(self) -> Sequence[Line]:
        """Return a note about how to skip the record at which the group was stopped, or about the observation time."""
        seen, stopped = self._seen, self._stopped_at
        if stopped is not None:
            at = "" if stopped.offset is None else f" @ {stopped.offset:,}"
            where = f"stopped at {safe(str(stopped.topic))}-{stopped.partition}{at}"
            return ((Run(f"{where}: press {self.state.key('reset-offsets')} to skip it", Tone.WARN),),)
        if seen is None or not seen.is_unsettled:
            return ()
        return ((Run(f"observing for {age(seen.facts.watched_s)}…", Tone.MUTED),),)

    def faults(self) -> Sequence[Fault]:
        """Return the cluster's read failures, plus a failed inspection and each fact that could not be read."""
        unknown = {} if self._seen is None else self._seen.facts.unknown
        told = [Fault(f"{what} unknown", "", reason, self._unknown_since) for what, reason in unknown.items()]
        return (*super().faults(), *self._reader.faults("causes", f"group {self._group}"), *told)

    def empty_text(self, model: RowModel) -> str:
        if self._seen is None:
            error = self._reader.error
            return (
                "Inspecting the group…" if error is None else f"Cannot inspect the group: {safe(str(error))}."
            )
        return (so_far if self._seen.is_unsettled else all_is_well)(self._seen.facts)

    def offers(self) -> frozenset[str]:
        on_cause = {"open"} if self.table.cursor_key is not None else set()
        return super().offers() | {"reset-offsets"} | on_cause

    def first_keys(self) -> Mapping[str, str]:
        """Return the priority keys, labelling the offset reset "skip record" if the group is stuck on a record."""
        group = self.chosen().one(GroupHere)
        return (
            {**self.KEYS, "reset-offsets": "skip record"} if group is not None and group.record else self.KEYS
        )

    def chosen(self) -> Selection:
        """Return the group as the selection, with the topic, partition and stuck record of the current finding."""
        found = self._stopped_at or self._selected
        if found is None or found.topic is None:
            return Selection(thing=GroupHere(self._group))
        partitions = {} if found.partition is None else {found.topic: (found.partition,)}
        is_stuck = found.cause is LagCause.STUCK_RECORD
        group = GroupHere(self._group, _record_of(found) if is_stuck else "")
        return Selection((found.topic,), partitions, thing=group)

    def history_here(self) -> Place | None:
        """Return the location of the group's history."""
        return Place(ScreenName.GROUP_HISTORY, self._group)

    def topic_here(self) -> str | None:
        """Return the topic of the selected finding, if it has one."""
        return None if self._selected is None else self._selected.topic

    def leads(self, command: str) -> Place | None:
        """Return the location of the selected finding's record for `tail-here`, or None in any other case."""
        place = None if self._selected is None else rows.leads_to(self._selected, self._group)
        return place if command == "tail-here" and place and place.screen == ScreenName.TAIL else None

    @on(BigTable.Selected)
    def _open(self, event: BigTable.Selected) -> None:
        """Navigate to the record, topic, group or events that the selected finding refers to."""
        event.stop()
        if self._selected is not None:
            self.post_message(Go(rows.leads_to(self._selected, self._group)))


def _record_of(found: Finding) -> str:
    """Format the record of a finding, such as `payments-2 @ 55, key c40`."""
    at = "" if found.offset is None else f" @ {found.offset:,}"
    key = "" if found.key is None else f", key {found.key[:_KEY_BYTES].decode('utf-8', 'backslashreplace')}"
    return f"{found.topic}-{found.partition}{at}{key}"
