"""The screen that shows which nodes are safe to stop and which is next in a rolling restart."""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import replace
from typing import ClassVar, Final

from textual import on
from textual.widget import Widget

from ktui.adapters.brokers.safe_to_stop.judge import node_ids
from ktui.adapters.brokers.safe_to_stop.model import ReasonKind, StopVerdict
from ktui.adapters.brokers.safe_to_stop.observation import node_statuses, unexplained_problems
from ktui.adapters.brokers.safe_to_stop.rolling_restart import RestartAdvice, RestartStage, RollingRestart
from ktui.adapters.cluster.model import ClusterSnapshot, ReadFailure
from ktui.adapters.common.steps import Steps
from ktui.adapters.problems.model import Problem
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.actions.selection import Selection
from ktui.tui.console.state import ConsoleState
from ktui.tui.resources.brokers import SelectedBroker
from ktui.tui.subject import Kind, Subject, subject_of
from ktui.tui.text.sanitise import safe
from ktui.tui.views.brokers.safe_to_stop import details, rows
from ktui.tui.views.brokers.safe_to_stop.poller import StopPollResult, StopVerdictPoller
from ktui.tui.views.brokers.safe_to_stop.restart_advice import rolling_restart_lines
from ktui.tui.views.detailed_table import DetailedTableView
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.messages import Navigate, ShowNotification
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import RowModel, TupleModel
from ktui.widgets.text.cells import Line, TextRun, Tone

TRACKING_INTERVAL_S: Final = 1.0
"""The interval at which the rolling restart is updated while another screen is shown."""
_BROKER_CHANGES: Final = frozenset({"elect", "reassign", "edit-config"})


class SafeToStopView(DetailedTableView):
    """A table that shows whether each broker and controller is safe to stop, and tracks a rolling restart.

    Once the view has been opened, it keeps tracking the restart while other screens are shown.
    """

    ABOUT = HelpPage(
        "Check whether a node is safe to stop, and follow a rolling restart.",
        rows.TABLE.legend(),
        (
            ("mark", "mark several nodes to check them together"),
            ("snooze", "skip a node, or queue it for another restart"),
            ("notify", "ring the bell when the next node is safe to stop"),
        ),
    )
    KEYS: ClassVar[Mapping[str, str]] = {
        "elect": "elect leaders",
        "reassign": "add replica",
        "notify": "notify",
        "snooze": "skip",
        "mark": "mark",
        "open": "partitions",
    }
    COLUMNS = rows.TABLE.specs()
    HAS_FILTER = False
    CAN_MARK = True
    KEEPS_DETAILS = True
    _ROWS = Kind.BROKER

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self._restart = RollingRestart()
        self._displayed_restart = self._restart
        """The restart state that the rows were built from. Rows lag slightly, and the advice must agree with them."""
        self._restart_panel = LinesPanel(classes="round")
        self._should_ring = False
        """Whether to ring the bell when the next node is safe to stop."""
        self._has_waited = False
        self._node_to_select: int | None = None
        self._poller = StopVerdictPoller(state, self, self._handle_result)

    def content(self) -> Sequence[Widget]:
        """Return the table, the restart advice and the details. The advice is high up so that no notification
        covers it.
        """
        return (self.table, self._restart_panel, self.detail_panel)

    def on_mount(self) -> None:
        self.set_interval(TRACKING_INTERVAL_S, self._track_in_background)

    # Tracking the rolling restart

    def _handle_result(self) -> None:
        """Advance the rolling restart with the latest verdicts, and refresh the view if it is visible."""
        result = self._poller.value
        if result is not None:
            self._advance_restart(result.snapshot, result)
        if self.is_shown:
            super().update_view()
            self._show_restart_advice()

    def _track_in_background(self) -> None:
        """Keep tracking the rolling restart while another screen is shown.

        The snapshot shows which nodes stop and return. The brokers are polled only if the bell is enabled,
        because determining the next safe node requires their confirmation.
        """
        if self._should_ring:
            self._poller.refresh_if_due()
        elif not self.is_shown:
            self._advance_restart(self.state.newest, None)

    def _advance_restart(self, snapshot: ClusterSnapshot, result: StopPollResult | None) -> None:
        """Update the rolling restart from the nodes' current state, and ring the bell, if enabled, when a wait ends."""
        if not snapshot.is_loaded:
            return
        confirmed = result.verdicts.each if result is not None and result.is_sure else None
        nodes = list(node_statuses(snapshot, confirmed, None if result is None else result.leaders_away))
        restarting = {turn.node.id for turn in self._restart.waits_for}
        restarting |= {node.id for node in nodes if not node.is_up}
        problems = (
            problem
            for problem in self.state.problems.counted_problems
            if not _is_earlier_group_problem(problem, self._restart.began_at)
        )
        blocking = set(unexplained_problems(problems, snapshot, restarting))
        self._restart = self._restart.advance(nodes, blocking, self.state.now())
        if self._restart.advice is RestartAdvice.WAIT:
            self._has_waited = True
        elif self._has_waited and self._restart.advice in (RestartAdvice.STOP, RestartAdvice.DONE):
            self._has_waited = False
            if self._should_ring:
                self.app.bell()

    # Rendering

    def show_location(self, place: Location) -> None:
        """Restart the checks and select the location's node, or mark the nodes and racks that it names."""
        subject = place.subject
        if isinstance(subject, str):
            nodes, unknown = parse_node_names(subject, self.state.newest)
            if unknown:
                self.post_message(
                    ShowNotification(f"No broker, controller or rack is named {safe(unknown[0])}.")
                )
                nodes = set()
            self.marks = frozenset(nodes)
            self._node_to_select = min(nodes, default=None)
        else:
            self._node_to_select = subject
        self._restart = replace(self._restart, selected=self._node_to_select)
        self._poller.reset()
        self._poller.set_marked_nodes(self._marked_nodes)
        super().show_location(place)

    def update_view(self) -> None:
        """Poll the verdicts if they are due, and refresh the table and the restart advice."""
        if self.is_shown:
            self._poller.refresh_if_due()
        super().update_view()
        self._show_restart_advice()

    def _show_restart_advice(self) -> None:
        """Display the progress of the rolling restart and the advice on its next step."""
        keys = {name: self.state.key(name) for name in ("snooze", "problems")}
        if not self.state.settings.is_for_visitor:
            keys["elect"] = self.state.key("elect")
        problems = self.state.problems.by_key
        result = self._poller.value
        next_turn = self._displayed_restart.next
        verdict = (
            None
            if result is None or next_turn is None
            else result.verdicts.each.verdict_for(next_turn.node.id)
        )
        has_outage = verdict is not None and verdict.outages and not verdict.has_avoidable_blocks
        impact = rows.summarize_stop_impact(verdict) if verdict is not None and has_outage else ""
        lines = rolling_restart_lines(
            self._displayed_restart, problems, keys, self.state.now(), self.size.width, impact
        )
        self._restart_panel.show(lines if self._displayed_restart.turns else ())

    def build(self) -> Steps[RowModel]:
        """Build a row for each node from the latest verdicts."""
        yield from ()
        result = self._poller.value
        self._displayed_restart = self._restart
        if result is None:
            return TupleModel(())
        return TupleModel(rows.rows(result, self._restart, self.state.now(), self.marks))

    def show_model(self, model: RowModel) -> None:
        """Display new rows and the matching restart advice, and select the requested node once it is listed."""
        super().show_model(model)
        self._show_restart_advice()
        if self._node_to_select is not None and model.index_of(self._node_to_select) is not None:
            self.table.move_to_key(self._node_to_select)
            self._node_to_select = None

    def details(self) -> Steps[Sequence[Line]]:
        """Build the explanation and the affected partitions for the marked nodes, or else for the selected node."""
        yield from ()
        result = self._poller.value
        selected = self._selected_verdict
        width = self.size.width
        if result is None or selected is None:
            return ()
        together = result.verdicts.together
        restart = self._displayed_restart
        if together is not None and result.verdicts.marks == self._marked_nodes:
            is_held = restart.should_hold(self._marked_nodes)
            label = rows.verdict_label(together, is_sure=result.is_sure_together, is_held=is_held)
            verdict = together
            lines = tuple(details.combined_verdict_lines(together, label, result, width))
        else:
            label = rows.verdict_label(
                selected, is_sure=result.is_sure, is_held=restart.should_hold({selected.id})
            )
            verdict = selected
            lines = tuple(
                details.node_verdict_lines(selected, label, result, self.state.key("reassign"), width)
            )
        return (
            *lines,
            *details.affected_partition_lines(
                verdict, result.snapshot, width, self.detail_height - len(lines)
            ),
        )

    @property
    def _selected_verdict(self) -> StopVerdict | None:
        """Return the verdict for the node under the cursor, or None if there is none."""
        key = self.table.cursor_key
        result = self._poller.value
        return result.verdicts.each.verdict_for(key) if result is not None and isinstance(key, int) else None

    @property
    def _marked_nodes(self) -> frozenset[int]:
        """Return the IDs of the marked nodes."""
        return frozenset(mark for mark in self.marks if isinstance(mark, int))

    def title(self) -> Line:
        return (TextRun("Safe to stop?", Tone.TITLE),)

    def status_notes(self) -> Sequence[Line]:
        """Return the title-line notes, including a reminder if the bell is enabled."""
        bell_note = (
            (TextRun("bell rings when the next node is safe to stop", Tone.ACCENT),)
            if self._should_ring
            else ()
        )
        return tuple(note for note in (bell_note, *super().status_notes()) if note)

    def faults(self) -> Sequence[ReadFailure]:
        """Return the cluster's read failures, plus any failure of the safe-to-stop check."""
        return (*super().faults(), *self._poller.faults())

    def empty_text(self, model: RowModel) -> str:
        error = self._poller.error
        return "Checking…" if error is None else f"Cannot query the cluster: {safe(str(error)).rstrip('.')}."

    def _is_mark_valid(self, marked: Hashable) -> bool:
        """Return whether a marked node still exists. Marks are kept until the first verdicts arrive."""
        result = self._poller.value
        return result is None or any(verdict.id == marked for verdict in result.verdicts.each.verdicts)

    @property
    def effective_marks(self) -> frozenset[Hashable]:
        """Return all marks, because a node that the filter hides is still checked together with the others."""
        return self.marks

    def _end_used_marks(self) -> None:
        """Keep the marks after a change, because here they only select the nodes to check together."""

    def set_marks(self, marks: frozenset[Hashable]) -> None:
        """Set the marked nodes, and have them checked together."""
        super().set_marks(marks)
        self._poller.set_marked_nodes(self._marked_nodes)

    # Commands

    def offered_commands(self) -> frozenset[str]:
        """Return the table and node commands, plus leader election or reassignment if either would help."""
        offered = super().offered_commands() | {"notify"}
        if self.marks:  # They select the nodes to check together, so a change would ignore them.
            offered -= _BROKER_CHANGES
        if self._selected_verdict is not None:
            offered |= {"open", "snooze"}
        if self._broker_awaiting_election is not None:
            offered |= {"elect"}
        elif self._unreplicated_topics:
            offered |= {"reassign"}
        return offered

    def why_unavailable(self, command: str) -> str | None:
        if self.marks and command in _BROKER_CHANGES:
            return f"Changes here apply to one broker. Press {self.state.key('unmark')} to clear the marks."
        return super().why_unavailable(command)

    @property
    def _broker_awaiting_election(self) -> int | None:
        """Return the ID of a restarted broker that has not regained leadership, regardless of the cursor, or None."""
        return next((turn.node.id for turn in self._restart.in_stages(RestartStage.LEADERS_AWAY)), None)

    @property
    def _unreplicated_topics(self) -> tuple[str, ...]:
        """Return the topics whose only replica is on the selected broker, if that broker is otherwise safe to stop."""
        verdict = self._selected_verdict
        outages = () if verdict is None or verdict.has_avoidable_blocks else verdict.outages
        return tuple(
            topic for reason in outages if reason.kind is ReasonKind.OFFLINE for topic, _ in reason.by_topic
        )

    def selection_for_command(self, command: str) -> Selection:
        """Return the broker awaiting election for `elect`, unreplicated topics for `reassign`, or the selection."""
        if command == "elect" and self._broker_awaiting_election is not None:
            return Selection(resource=SelectedBroker(self._broker_awaiting_election))
        return (
            Selection(topics=self._unreplicated_topics)
            if command == "reassign" and self._unreplicated_topics
            else self.current_selection()
        )

    def _row_subject(self, key: Hashable) -> Subject:
        is_broker = isinstance(key, int) and self.state.newest.broker(key) is not None
        return subject_of(Kind.BROKER, key if is_broker else None)

    def priority_keys(self) -> Mapping[str, str]:
        """Return the key bar's labels, with an election or more replicas only if that is the next step."""
        awaits_election = self._broker_awaiting_election is not None
        is_due = {
            "elect": awaits_election,
            "reassign": bool(self._unreplicated_topics) and not awaits_election,
        }
        return {name: label for name, label in self.KEYS.items() if is_due.get(name, True)}

    def shown_keys(self) -> Mapping[str, str]:
        labels = dict(super().shown_keys())
        if (broker := self._broker_awaiting_election) not in (None, self.table.cursor_key):
            labels["elect"] = f"elect for broker {broker}"
        if self._unreplicated_topics:
            labels["reassign"] = self.KEYS["reassign"]
        return labels

    def run_command(self, name: str) -> None:
        """Toggle the bell, skip or requeue the selected node, or delegate any other command."""
        key = self.table.cursor_key
        if name == "notify":
            self._should_ring = not self._should_ring
            self.update_view()
        elif name == "snooze" and isinstance(key, int) and key in self._restart.turns:
            self._restart = self._restart.toggle_excluded(key, self.state.now())
            self.update_view()
        else:
            super().run_command(name)

    @on(BigTable.Selected)
    def _open(self, event: BigTable.Selected) -> None:
        """Navigate to the selected broker's partitions, or to the quorum screen for a dedicated controller."""
        event.stop()
        if isinstance(event.key, int):
            is_broker = self.state.newest.broker(event.key) is not None
            location = Location(ScreenName.BROKER, event.key) if is_broker else Location(ScreenName.QUORUM)
            self.post_message(Navigate(location))


def _is_earlier_group_problem(problem: Problem, timestamp: float) -> bool:
    """Return whether a problem concerns a consumer group and began before `timestamp`.

    A group may be detected as stuck minutes after it stopped, so a later restart must not be blamed for it.
    """
    return problem.subject.group is not None and problem.since is not None and problem.since < timestamp


def parse_node_names(text: str, snapshot: ClusterSnapshot) -> tuple[set[int], list[str]]:
    """Resolve node IDs and rack names, such as `1 3` or `r2`. Return the node IDs and the unrecognised words."""
    names = {str(node): {node} for node in node_ids(snapshot)}
    racks: dict[str, set[int]] = {}
    for broker in snapshot.brokers:
        if broker.rack:
            racks.setdefault(broker.rack, set()).add(broker.id)
    names = racks | names
    words = [text] if text in names else text.replace(",", " ").split()
    nodes = {node for word in words for node in names.get(word, ())}
    return nodes, [word for word in words if word not in names]
