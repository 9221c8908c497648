"""The view of the topic review screen."""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import replace
from math import inf
from typing import ClassVar, Final

from textual import on

from ktui.adapters.changes.shell import format_ktui_command
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.common.formats import counted
from ktui.adapters.common.parsing.durations import parse_duration_ms
from ktui.adapters.common.steps import Steps, StepTimer
from ktui.adapters.topics.review.model import DEFAULT_IDLE_MS, Finding, FindingKind, TopicReview
from ktui.adapters.topics.review.reviewer import TopicReviewer
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.actions.selection import Selection
from ktui.tui.console.state import ConsoleState
from ktui.tui.subject import NO_SUBJECT, Kind, Subject, subject_of
from ktui.tui.text.formats import age, duration_ms, number
from ktui.tui.text.sanitise import safe
from ktui.tui.text.topic_review import describe_totals, explain
from ktui.tui.views.detailed_table import DetailedTableView, heading
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.messages import Navigate, ShowNotification
from ktui.tui.views.periodic_reader import PeriodicReader
from ktui.tui.views.topics.review import rows
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import Row, RowModel, TupleModel
from ktui.widgets.text.cells import Line, TextRun, Tone
lazy from ktui.adapters.live.connect import LiveCluster

_SCROLLBAR_WIDTH: Final = 1
_MIN_IDLE_MS: Final = 1_000
_MIN_SHOWN_AGE_S: Final = 60.0


class ReviewView(DetailedTableView):
    """The findings of a topic review, largest first. It scans when it is first opened, and then only on request."""

    ABOUT = HelpPage(
        "Unused topics, topics that do not shrink, and skewed partitions.",
        rows.TABLE.legend(),
        (
            ("open", "open the topic"),
            ("mark", "mark several topics to change them together"),
            ("edit-config", "change the retention or another config"),
            ("delete", "delete the topic"),
            ("copy", "copy the finding's command"),
            ("refresh", "review again"),
        ),
    )
    KEYS: ClassVar[Mapping[str, str]] = {
        "open": "topic", "mark": "mark", "edit-config": "edit", "delete": "delete", "refresh": "rescan",
        "copy": "copy fix", "filter": "filter",
    }  # fmt: skip
    FAULTS_SHOWN = 3
    COLUMNS = rows.TABLE.specs()
    HAS_FILTER = False
    CAN_MARK = True
    KEEPS_DETAILS = True
    TABLE_SHARE = 0.5
    _ROWS = Kind.TOPIC

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self.reader: PeriodicReader[TopicReview] = PeriodicReader(
            state, self, self.update_view, self._review, period_s=inf, retries=False
        )
        self._idle_ms = DEFAULT_IDLE_MS
        self._target = ConnectionConfig()
        self._progress: str | None = None
        """The current step, or None while no review is running."""
        self._listed: Mapping[Hashable, Finding] = {}
        self._totals = ""
        self._model: RowModel = TupleModel([])
        self._model_key: object = None

    async def _review(self, cluster: LiveCluster) -> TopicReview:
        """Review all topics. Runs on the feed's thread."""
        self._target = cluster.target
        self._set_progress("selecting topics")
        try:
            snapshot = cluster.publisher.snapshot()
            reviewer = TopicReviewer(
                cluster.target, cluster.pool, snapshot, idle_ms=self._idle_ms, progress=self._set_progress
            )
            return await reviewer.run(self.reader.value)
        finally:
            self._progress = None

    def _set_progress(self, text: str) -> None:
        self._progress = text

    @property
    def _selected(self) -> Finding | None:
        return self._listed.get(self.table.cursor_key)

    def show_location(self, place: Location) -> None:
        """Show the last review, unless the location names another idle time."""
        try:
            idle_ms = self._idle_ms if place.subject is None else parse_duration_ms(str(place.subject))
        except ValueError as error:
            self.post_message(ShowNotification(f"Invalid idle time: {error}."))
        else:
            if (idle_ms := max(idle_ms, _MIN_IDLE_MS)) != self._idle_ms:
                self._idle_ms = idle_ms
                self.reader.invalidate()
        super().show_location(place)

    def update_view(self) -> None:
        """Start a review if one was requested, and refresh the view."""
        if self.is_shown and self.state.player is None and self.state.newest.is_loaded:
            self.reader.refresh_if_due()
        super().update_view()

    def build(self) -> Steps[RowModel]:
        """Incrementally build a row for each finding whose topic still exists, followed by the unchecked topics."""
        review = self.reader.value
        topics = self.state.snapshot.topics
        if review is None or (key := (review, len(topics))) == self._model_key:
            return self._model
        listed: dict[Hashable, Finding] = {}
        built: list[Row] = []
        pace = StepTimer()
        for finding in (*review.findings, *review.unknown):
            if (topic := topics.get(finding.topic)) is not None and not review.predates(topic):
                listed[rows.row_key(finding)] = finding
                built.append(rows.finding_row(finding, explain(finding, review)))
            if pace.is_over():
                yield
                pace.restart()
        findings = tuple(finding for finding in listed.values() if finding.kind is not FindingKind.UNKNOWN)
        self._totals = describe_totals(review, findings)
        self._listed = listed
        self._model = TupleModel(built)
        self._model_key = key
        return self._model

    def details(self) -> Steps[Sequence[Line]]:
        """Return the evidence and the fix of the selected finding."""
        yield from ()
        finding = self._selected
        review = self.reader.value
        width = self.size.width - _SCROLLBAR_WIDTH
        if finding is None or review is None:
            return ()
        explanation = explain(finding, review)
        command = format_ktui_command(explanation.command, self._target) if explanation.command else None
        title = heading((TextRun(safe(finding.topic), Tone.TITLE),), width)
        return (title, *rows.detail_lines(explanation, command, width))

    def clipboard_text(self) -> str | None:
        """Return the selected finding's command, or its fix if it has no command."""
        finding = self._selected
        review = self.reader.value
        if finding is None or review is None:
            return None
        explanation = explain(finding, review)
        return (
            format_ktui_command(explanation.command, self._target) if explanation.command else explanation.fix
        )

    def title(self) -> Line:
        """Return the title with the totals of the last review, or with the progress of the next."""
        title = TextRun("Review", Tone.TITLE)
        review = self.reader.value
        if review is None or not self._totals:
            return (title,)
        if (progress := self._progress) is not None:
            return (title, TextRun(f"  {progress}", Tone.ACCENT))
        unknown = f"  {number(len(review.unknown))} unknown" if review.unknown else "  incomplete"
        return (
            title,
            TextRun(f"  {self._totals}", Tone.MUTED),
            TextRun("" if review.is_complete else unknown, Tone.WARN),
        )

    def status_notes(self) -> Sequence[Line]:
        """Return the title-line notes, including the review's age and any idle time other than the default."""
        age_s = self.reader.age_s() or 0.0
        review = self.reader.value
        notes = [f"{age(age_s)} ago"] if age_s >= _MIN_SHOWN_AGE_S else []
        if review is not None and review.idle_ms != DEFAULT_IDLE_MS:
            notes.append(f"idle: {duration_ms(review.idle_ms)}")
        return (*super().status_notes(), *((TextRun(note, Tone.MUTED),) for note in notes))

    def faults(self) -> Sequence[ReadFailure]:
        """Return what the last review could not read, or else the cluster's read failures."""
        review = self.reader.value
        own = [] if review is None else [fault for fault in review.faults if not fault.is_unsupported]
        shared = [fault for fault in super().faults() if not own or fault.kind is FailureKind.NOT_REFRESHED]
        return (*own, *shared, *self.reader.faults("review"))

    def empty_text(self, model: RowModel) -> str:
        review = self.reader.value
        if self.state.player is not None:
            return "Recordings do not include a topic review."
        if review is None and self.reader.error is not None:
            return f"Cannot review the topics: {safe(str(self.reader.error)).rstrip('.')}."
        if review is None:
            return f"Reviewing topics, {self._progress or 'reading the cluster metadata'}…"
        if model.count or self.state.snapshot.sees_no_topic:
            return super().empty_text(model)
        if not review.is_complete:
            return "No findings, but the review is incomplete."
        return f"No findings in {counted(review.topic_count, 'topic')}."

    def offered_commands(self) -> frozenset[str]:
        return super().offered_commands() | (set() if self.table.cursor_key is None else {"open"})

    def _row_subject(self, key: Hashable) -> Subject:
        finding = self._listed.get(key)
        return NO_SUBJECT if finding is None else subject_of(Kind.TOPIC, finding.topic)

    def current_selection(self) -> Selection:
        """Return the topics of the marked findings, or else the topic under the cursor."""
        marks = self.effective_marks
        marked = (
            dict.fromkeys(finding.topic for key, finding in self._listed.items() if key in marks)
            if marks
            else {}
        )
        return Selection(topics=tuple(marked), is_marked=True) if marked else super().current_selection()

    def selection_for_command(self, command: str) -> Selection:
        """Return the selection. The config form starts at the config that the fix changes, or at the retention."""
        selection = self.current_selection()
        finding = self._selected
        review = self.reader.value
        if command != "edit-config" or finding is None or review is None:
            return selection
        key = "retention.ms" if selection.is_marked else explain(finding, review).config_key
        return replace(selection, setting=key)

    @on(BigTable.Selected)
    def _open(self, event: BigTable.Selected) -> None:
        """Open the topic of the selected finding, at the partition that it names."""
        event.stop()
        if (finding := self._selected) is not None:
            self.post_message(
                Navigate(Location(ScreenName.TOPIC, finding.topic, partition=finding.partition))
            )
