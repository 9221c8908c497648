"""The tab of a group's page that diagnoses its lag."""

import asyncio
from collections.abc import Hashable, Mapping, Sequence
from dataclasses import replace
from datetime import UTC
from typing import ClassVar, Final, NamedTuple

from textual import on

from ktui.adapters.acls.model import quote_if_padded
from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import AdapterError, FailureKind
from ktui.adapters.common.masking import Masks
from ktui.adapters.common.parsing.timestamps import format_timestamp_ms
from ktui.adapters.common.steps import Steps
from ktui.adapters.groups.model import GroupDetail
from ktui.adapters.groups.why.facts import GroupFacts
from ktui.adapters.groups.why.finding import Finding, LagCause, ThroughputEvidence
from ktui.adapters.groups.why.inconclusive import is_inconclusive, with_known_stalls
from ktui.adapters.groups.why.inspection import GroupInspection
from ktui.adapters.groups.why.rules import diagnose_lag
from ktui.adapters.mirror.inspection import StandbyAwareInspection
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.actions.selection import Selection
from ktui.tui.console.state import ConsoleState
from ktui.tui.problems.descriptions import problem_title
from ktui.tui.resources.groups import SelectedGroup
from ktui.tui.subject import Kind, Subject, partition_subject
from ktui.tui.text.formats import age
from ktui.tui.text.sanitise import safe
from ktui.tui.views.detailed_table import DetailedTableView
from ktui.tui.views.groups.why import rows
from ktui.tui.views.groups.why.explanations import (
    caveats_of,
    lag_start_time,
    no_cause_message,
    pending_diagnosis_message,
    without_masked_keys,
)
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.messages import Navigate
from ktui.tui.views.page_tab import PageTabView
from ktui.tui.views.periodic_reader import PeriodicReader
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import RowModel, TupleModel
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import wrap_line
lazy from ktui.adapters.live.connect import LiveCluster
lazy from ktui.tui.console.demo_records import DemoRecords

PERIOD_S: Final = 2.0
RESPONSE_TIMEOUT_S: Final = 5.0
MAX_DIAGNOSIS_AGE_S: Final = 10.0
"""The age after which a diagnosis from an earlier visit is no longer shown."""
_MAX_KEPT_S: Final = 30.0
"""How long findings are kept without fresh offsets. A coordinator can take minutes to load its groups."""
_INDENT: Final = TextRun("   ")
_MAX_KEY_BYTES: Final = 20


class LagDiagnosis(NamedTuple):
    """The result of inspecting a group once: the facts, the findings and whether they are still inconclusive."""

    facts: GroupFacts
    found: tuple[Finding, ...]
    is_unsettled: bool

    def or_previous(self, previous: LagDiagnosis | None) -> LagDiagnosis:
        """Keep the previous findings while a broker's response is late, because missing offsets disprove nothing."""
        if previous is None or not previous.found or self.found or not self.facts.is_awaited:
            return self
        is_recent = self.facts.now - previous.facts.now < _MAX_KEPT_S
        return previous if is_recent and not self._has_moved_on_from(previous) else self

    def _has_moved_on_from(self, previous: LagDiagnosis) -> bool:
        """Return whether the coordinator reports another state, or a commit on a partition that had a finding."""
        named = {(finding.topic, finding.partition) for finding in previous.found}
        before = {part.key: part.committed for part in previous.facts.partitions if part.key in named}
        return self.facts.state not in (None, previous.facts.state) or any(
            part.committed not in (None, before[part.key])
            for part in self.facts.partitions
            if part.key in before
        )


class CausesView(PageTabView, DetailedTableView):
    """A table of the causes of one consumer group's lag, with the evidence for the selected cause below it.

    The group is inspected repeatedly while the view is visible.
    """

    KEEPS_DETAILS = True
    TABLE_SHARE = 0.4
    ABOUT = HelpPage(
        "Why this consumer group is lagging, and since when.",
        (
            *rows.TABLE.legend(),
            ("observing", "there is not enough data for a diagnosis yet"),
            ("pgdn pgup", "scroll long advice"),
        ),
        (
            ("open", "open the related record, topic, producers or events"),
            ("history", "show the group's history"),
            ("reset-offsets", "reset the group's offsets"),
        ),
    )
    KEYS: ClassVar[Mapping[str, str]] = {
        "open": "open",
        "history": "history",
        "reset-offsets": "reset offsets",
    }
    COLUMNS = rows.TABLE.specs()
    HAS_FILTER = False
    _ROWS = Kind.PARTITION

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self._group = ""
        self._inspection: GroupInspection | None = None
        self._masks = Masks(state.settings.mask_rules)
        self._unknown_since = self._received_at = 0.0
        self._last_stuck: dict[str, tuple[Finding, int | None]] = {}
        """The last stuck-record finding for each group, with the offset that was committed at the time."""
        self._reader: PeriodicReader[LagDiagnosis] = PeriodicReader(
            state, self, self._handle_result, self._inspect_group, period_s=PERIOD_S
        )

    def show_location(self, place: Location) -> None:
        """Show the diagnosis for the location's group, discarding a result that is out of date."""
        if str(place.subject) != self._group:
            self._group = str(place.subject)
            self._inspection = None
            self._reader.error = None
            self._unknown_since = self.state.now()
            self._reader.invalidate()
        if self.state.monotonic() - self._received_at > MAX_DIAGNOSIS_AGE_S:
            self._reader.value = None
        super().show_location(place)

    def hide(self) -> None:
        """Hide the view, and abandon an unfinished first inspection, which reads the group's whole history."""
        super().hide()
        if self._diagnosis is None:
            self._reader.cancel()
            self._inspection = None

    async def _inspect_group(self, cluster: LiveCluster) -> LagDiagnosis:
        """Poll the group once and diagnose its lag in a worker thread."""
        inspection = self._inspection  # `hide` can reset the attribute from the UI thread.
        if inspection is None or inspection.group != self._group:
            snapshot = cluster.publisher.snapshot
            inspection = StandbyAwareInspection(
                cluster.pool, snapshot, self._group, timeout_s=RESPONSE_TIMEOUT_S
            )
            self._inspection = inspection
        facts = await inspection.poll()
        diagnosis = await asyncio.to_thread(self._diagnose, facts, self.state.groups.details.get(facts.name))
        return diagnosis.or_previous(self._diagnosis)

    def _diagnose(self, facts: GroupFacts, detail: GroupDetail | None) -> LagDiagnosis:
        """Diagnose the lag from the inspected facts and the group poller's data, hiding masked record keys.

        This is slow for a group with thousands of partitions.
        """
        facts = with_known_stalls(facts, detail)
        findings = without_masked_keys(diagnose_lag(facts), self._masks)
        # A dead letter with a masked key can be in any topic.
        if self.state.settings.is_for_visitor and any(
            rule.part is RecordPart.KEY for rule in self._masks.rules
        ):
            findings = tuple(map(_without_key_facts, findings))
        return LagDiagnosis(facts, findings, is_inconclusive(facts))

    def _handle_result(self) -> None:
        """Remember the record that the group is stuck on, forget it once the offset moves, and refresh the view."""
        self._received_at = self.state.monotonic()
        stuck = next((finding for finding in self._findings if finding.cause is LagCause.STUCK_RECORD), None)
        if stuck is not None:
            self._last_stuck[self._group] = stuck, self._committed_offset(stuck)
        elif self._diagnosis is not None and self._group in self._last_stuck:
            previous, committed = self._last_stuck[self._group]
            if self._committed_offset(previous) not in (committed, None):
                del self._last_stuck[self._group]
        if self.is_shown:
            super().update_view()

    def update_view(self) -> None:
        """Inspect the group again if that is due, and refresh the view."""
        if self.is_shown and self.state.settings.is_demo:
            self._diagnose_recording()
        elif self.is_shown:
            self._reader.refresh_if_due()
        super().update_view()

    def _diagnose_recording(self) -> None:
        """Diagnose the group from what the demo has recorded, which takes no time for its few partitions."""
        state = self.state
        samples = self.state.records
        assert isinstance(samples, DemoRecords)
        if (group := state.groups.details.get(self._group)) is None:
            self._reader.error = AdapterError("the recording has no such group")
            self._reader.value = None
        else:
            self._reader.value = self._diagnose(samples.lag_facts(group, state.snapshot, state.now()), group)

    @property
    def _diagnosis(self) -> LagDiagnosis | None:
        """Return the latest diagnosis, or None if there is none for the current group yet."""
        diagnosis = self._reader.value
        return diagnosis if diagnosis is not None and diagnosis.facts.name == self._group else None

    @property
    def _findings(self) -> tuple[Finding, ...]:
        return () if self._diagnosis is None else self._diagnosis.found

    def _committed_offset(self, finding: Finding) -> int | None:
        """Return the group's committed offset for a finding's partition, or None if it is unknown."""
        parts = () if self._diagnosis is None else self._diagnosis.facts.partitions
        key = (finding.topic, finding.partition)
        return next((part.committed for part in parts if (part.topic, part.index) == key), None)

    @property
    def _stuck_before_stop(self) -> Finding | None:
        """Return the stuck-record finding from before the group's members were stopped, or None.

        Members must be stopped to skip a record, so the finding is kept until the committed offset moves.
        """
        if self._group not in self._last_stuck or self._diagnosis is None or self._diagnosis.facts.members:
            return None
        finding, committed = self._last_stuck[self._group]
        return finding if self._committed_offset(finding) == committed else None

    @property
    def _selected_finding(self) -> Finding | None:
        return next(
            (finding for finding in self._findings if rows.finding_key(finding) == self.table.cursor_key),
            None,
        )

    def build(self) -> Steps[RowModel]:
        """Build a row for each finding."""
        yield from ()
        return TupleModel(rows.rows(self._findings, self.state.times, self.state.now()))

    def details(self) -> Steps[Sequence[Line]]:
        """Build the evidence and advice lines for the selected finding."""
        yield from ()
        selected = self._selected_finding
        diagnosis = self._diagnosis
        if selected is None or diagnosis is None:
            return ()
        facts = diagnosis.facts
        width = self.size.width
        lines = list(rows.finding_detail_lines(selected, facts.now, width))
        for caveat in caveats_of(facts, has_findings=True):
            wrapped = wrap_line((TextRun(caveat, Tone.MUTED),), width - len(_INDENT.text))
            lines += [(_INDENT, *line) for line in wrapped]
        return tuple(lines)

    def title(self) -> Line:
        name = TextRun(f"Why is {safe(quote_if_padded(self._group))} lagging?", Tone.TITLE)
        # Prefer the start time from the problem list, so that all screens agree.
        began = self.state.problems.group_since(self._group)
        if began is None and self._diagnosis is not None:
            began = lag_start_time(self._diagnosis.facts, self._findings)
        if began is None:
            return (name,)
        return (name, TextRun(f"  since {self.state.times.short(began, self.state.now())}", Tone.MUTED))

    def status_notes(self) -> Sequence[Line]:
        """Return a note about how to skip the record at which the group was stopped, or about the observation time."""
        diagnosis = self._diagnosis
        stopped = self._stuck_before_stop
        if stopped is not None:
            at = "" if stopped.offset is None else f" @ {stopped.offset:,}"
            where = f"stopped at {safe(str(stopped.topic))}-{stopped.partition}{at}"
            return ((TextRun(f"{where}: press {self.state.key('reset-offsets')} to skip it", Tone.WARN),),)
        if diagnosis is None or not diagnosis.is_unsettled:
            return ()
        return ((TextRun(f"observing for {age(diagnosis.facts.watched_s)}…", Tone.MUTED),),)

    def faults(self) -> Sequence[ReadFailure]:
        """Return the cluster's read failures, plus a failed inspection and each fact that could not be read."""
        faults = [*super().faults(), *self._reader.faults("causes", f"group {self._group}")]
        if self._diagnosis is not None:
            for fact, reason in self._diagnosis.facts.unknown.items():
                what = fact if reason.kind is FailureKind.UNSUPPORTED else f"{fact} unknown"
                faults.append(ReadFailure(what, "", reason.text, self._unknown_since, kind=reason.kind))
        return faults

    def empty_text(self, model: RowModel) -> str:
        diagnosis = self._diagnosis
        error = self._reader.error
        if diagnosis is None and error is not None:
            return f"Cannot inspect the group: {safe(str(error)).rstrip('.')}."
        if diagnosis is not None and not diagnosis.is_unsettled:
            return no_cause_message(diagnosis.facts)
        problems = self.state.problems.problems
        known = ", ".join(
            problem_title(problem) for problem in problems if problem.subject.group == self._group
        )
        pending = "Inspecting the group…" if diagnosis is None else pending_diagnosis_message(diagnosis.facts)
        return f"Known so far: {known}. {pending}" if known else pending

    def offered_commands(self) -> frozenset[str]:
        return super().offered_commands() | (set() if self.table.cursor_key is None else {"open"})

    def priority_keys(self) -> Mapping[str, str]:
        """Return the priority keys, labelling the offset reset "skip record" if the group is stuck on a record."""
        group = self.current_selection().resource_as(SelectedGroup)
        return (
            {**self.KEYS, "reset-offsets": "skip record"} if group is not None and group.record else self.KEYS
        )

    def current_selection(self) -> Selection:
        """Return the group as the selection, with the topic, partition and stuck record of the current finding."""
        finding = self._stuck_before_stop or self._selected_finding
        if finding is None or finding.topic is None:
            return Selection(resource=SelectedGroup(self._group))
        partitions = {} if finding.partition is None else {finding.topic: (finding.partition,)}
        is_stuck = finding.cause is LagCause.STUCK_RECORD
        group = SelectedGroup(self._group, _describe_record(finding) if is_stuck else "")
        return Selection((finding.topic,), partitions, resource=group)

    def _row_subject(self, key: Hashable) -> Subject:
        found = ((each.topic, each.partition) for each in self._findings if rows.finding_key(each) == key)
        return partition_subject(next(found, None)).within(Kind.GROUP, self._group)

    def location_for_command(self, command: str) -> Location | None:
        """Return the records that the selected cause points to for `show-records`."""
        if command == "show-records" and (finding := self._selected_finding) is not None:
            location = self._location_of(finding)
            if location is not None and location.screen == ScreenName.TAIL:
                return location
        return super().location_for_command(command)

    @on(BigTable.Selected)
    def _open(self, event: BigTable.Selected) -> None:
        """Navigate to the record, topic, group or events that the selected finding refers to."""
        event.stop()
        if self._selected_finding is not None:
            self.post_message(Navigate(self._location_of(self._selected_finding)))

    def _location_of(self, finding: Finding) -> Location:
        location = rows.finding_location(finding, self._group)
        if self.state.settings.is_demo and location.start and finding.since is not None:
            # The sample records have the recording's times, but offsets of their own.
            return replace(location, start=format_timestamp_ms(round(finding.since * 1000), UTC))
        return location


def _describe_record(finding: Finding) -> str:
    """Format the record of a finding, such as `payments-2 @ 55, key c40`."""
    at = "" if finding.offset is None else f" @ {finding.offset:,}"
    key = (
        ""
        if finding.key is None
        else f", key {finding.key[:_MAX_KEY_BYTES].decode('utf-8', 'backslashreplace')}"
    )
    return f"{finding.topic}-{finding.partition}{at}{key}"


def _without_key_facts(finding: Finding) -> Finding:
    """Remove the key and its share of the records, which would tell a web visitor that masked keys are equal."""
    if isinstance(evidence := finding.evidence, ThroughputEvidence):
        evidence = replace(evidence, key_share=None)
    return replace(finding, key=None, evidence=evidence)
