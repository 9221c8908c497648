"""The view of the Overview screen."""

from collections.abc import Collection, Mapping, Sequence
from typing import ClassVar, Final

from textual import on
from textual.widget import Widget

from ktui.adapters.cluster.model import DiskSizes, ReadFailure
from ktui.adapters.common.steps import Steps
from ktui.adapters.groups.snapshot import GroupInterest
from ktui.adapters.problems.model import Problem, ProblemKind
from ktui.adapters.rates.busiest import BusyTopic, busiest_topics, unmeasured_topics
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.actions.resource_types import resource_at, troubleshooting_commands
from ktui.tui.actions.selection import Selection
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.impact import NO_IMPACT, ImpactScanner, PartitionImpact
from ktui.tui.lists.ordering import NameAndBytes, largest_topics
from ktui.tui.lists.rebuild import IncrementalRebuilder
from ktui.tui.lists.steady_order import SteadyOrder
from ktui.tui.problems.descriptions import next_step
from ktui.tui.problems.locations import problem_location
from ktui.tui.resources.partitions import offline_commands
from ktui.tui.subject import NO_SUBJECT, Kind, Ref, Subject, subject_of
from ktui.tui.text.read_failures import group_by_cause, is_silence, is_zookeeper_outage
from ktui.tui.text.sanitise import safe
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.messages import Navigate
from ktui.tui.views.overview.copying import selected_problem, selected_text
from ktui.tui.views.overview.facts import OverviewFacts, RowLink, is_internal
from ktui.tui.views.overview.group_panel import groups_to_poll
from ktui.tui.views.overview.health_panel import MAX_OTHER_PROBLEMS
from ktui.tui.views.overview.layout import lay_out_panels
from ktui.tui.views.overview.traffic import message_rate_history
from ktui.tui.views.view import View
from ktui.widgets.charts.area_chart import Points
from ktui.widgets.panels.board import PanelBoard
from ktui.widgets.text.cells import Line, plain

_PAGES: Final = (ScreenName.TOPIC, ScreenName.BROKER, ScreenName.GROUP, ScreenName.CONNECTOR)
DEFAULT_LIMIT: Final = 5
MAX_LISTED_TOPICS: Final = 15
"""The number of busiest and largest topics to find."""


def find_largest_topics(sizes: DiskSizes, limit: int = DEFAULT_LIMIT) -> Steps[tuple[NameAndBytes, ...]]:
    """Return the names and sizes in bytes of the largest topics, largest first. Empty topics are omitted."""
    return (yield from largest_topics(sizes.by_topic.items(), limit))


class OverviewView(View):
    """The Overview screen, a dashboard of cluster health, throughput, consumer lag and recent events."""

    ABOUT = HelpPage(
        "Cluster health, throughput, consumer lag and recent events.",
        (
            ("Top panel", "the most urgent problem, its impact and the next step"),
            ("+26 internal", "messages per second on Kafka's own topics"),
            ("░ past", "traffic before ktui started, estimated from timestamps"),
            ("⢀⢄⢔░", "estimated or partly measured traffic; · is no data"),
            ("? ≥ ≈ est.", "unknown, at least, approximate time, estimated"),
            ("Bright blue", "a sparkline that changed, or the newest part of a curve"),
            ("Brokers", "● up, ▲ failing, ▼ shutting down, ✕ down, ◆ controller"),
            ("Changed", "topics whose traffic changed; msg/s is a 1-minute mean"),
            ("Groups", "groups with problems first, with their lag and time lag"),
            ("Metadata log", "needs ClusterAction, which allows impersonating users"),
        ),
        (
            ("open", "open the selected item"),
            ("next-tab", "go to the next panel"),
            ("problems", "show all problems"),
            ("events", "show events and their causes"),
        ),
    )

    KEYS: ClassVar[Mapping[str, str]] = {
        "open": "open",
        "next-tab": "next panel",
        "create": "new topic",
        "chart": "chart",
        "elect": "elect leaders",
        "show-schema": "schemas",
    }

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        # In a replay, ← and → move through time instead of between panels.
        self._board = PanelBoard(moves_sideways=state.player is None)
        self._search = ImpactScanner()
        self._damage: PartitionImpact = NO_IMPACT
        self._largest: Sequence[NameAndBytes] = ()
        self._sizes_revision = -1
        self._busiest: tuple[BusyTopic, ...] = ()
        self._order = SteadyOrder()
        self._curve: Points = ()
        self._shown_problems = state.problems
        self._rebuild: IncrementalRebuilder[None] = IncrementalRebuilder(
            self, self._compute_panel_data, self._show_panels
        )

    def content(self) -> Sequence[Widget]:
        return (self._board,)

    def on_mount(self) -> None:
        self.title_line.display = False

    def on_resize(self) -> None:
        self.call_after_refresh(self._show_panels, None)

    def show_title(self) -> None:
        """Do nothing, because each panel has its own title."""

    def faults(self) -> Sequence[ReadFailure]:
        """Return the read failures, except those of a node whose outage the panels already show."""
        problems = self.state.problems
        down = problems.of(ProblemKind.BROKER_MISSING, ProblemKind.BROKER_NOT_RESPONDING)
        brokers = {problem.subject.broker for problem in down} - {None}
        faults = [fault for fault in super().faults() if fault.broker not in brokers]
        if brokers:
            faults = [fault for fault in faults if fault.broker is not None or not is_silence(fault)]
        groups = group_by_cause(faults)
        if problems.of(ProblemKind.ZOOKEEPER_UNREACHABLE):
            groups = [group for group in groups if not any(map(is_zookeeper_outage, group))]
        return [fault for group in groups for fault in group]

    def focus_content(self) -> None:
        self._board.focus()

    def update_view(self) -> None:
        super().update_view()
        self._rebuild.request()
        if self._shown_problems is not self.state.problems:  # The header does not wait for the rebuild.
            self._show_panels(None)

    def _compute_panel_data(self) -> Steps[None]:
        """Incrementally recompute the affected partitions, the largest and busiest topics, and the rate history."""
        snapshot = self.state.snapshot
        rates = self.state.rates
        self._damage = yield from self._search.find(snapshot.topics)
        if snapshot.sizes.revision != self._sizes_revision:
            self._largest = yield from find_largest_topics(snapshot.sizes, MAX_LISTED_TOPICS)
            self._sizes_revision = snapshot.sizes.revision
        busiest = yield from busiest_topics(rates, MAX_LISTED_TOPICS)
        unmeasured = yield from unmeasured_topics(rates, MAX_LISTED_TOPICS)
        by_name = {busy.name: busy for busy in (*busiest, *unmeasured)}
        usual = {busy.name: busy.before for busy in unmeasured}
        levels = {
            name: busy.per_s or usual.get(name) or 0.0
            for name, busy in by_name.items()
            if not is_internal(snapshot.topics, name)
        }
        self._busiest = tuple([by_name[name] for name in self._order.arrange(levels)])
        self._curve = message_rate_history(rates, self._curve)

    def _show_panels(self, _: None) -> None:
        """Lay out and draw the panels, unless the board has no size yet."""
        size = self._board.size
        self._shown_problems = self.state.problems
        if size.width and size.height:
            self._board.show(lay_out_panels(self._collect_facts(), size, terminal_lines=self.app.size.height))

    def _collect_facts(self) -> OverviewFacts:
        """Collect the console state and the derived values that the panels are built from."""
        state = self.state
        return OverviewFacts(
            snapshot=state.snapshot,
            now=state.now(),
            times=state.times,
            damage=self._damage,
            rates=state.rates,
            curve=self._curve,
            busiest=self._busiest,
            largest=self._largest,
            groups=state.groups,
            timeline=state.timeline,
            earlier=state.past_events.facts,
            is_past_unknown=state.past_events.is_unknown,
            problems=state.problems,
            is_replay=state.player is not None,
            is_for_visitor=state.settings.is_for_visitor,
            keymap=state.settings.keymap,
            glyphs=state.glyphs,
            has_common_scale=state.has_common_scale,
            is_stale=state.stale_s is not None,
        )

    @on(PanelBoard.Opened)
    def _open(self, event: PanelBoard.Opened) -> None:
        """Navigate to the location that the opened row links to."""
        event.stop()
        if isinstance(event.key, RowLink):
            self.post_message(Navigate(event.key.place))

    @on(PanelBoard.Moved)
    def _selection_moved(self, event: PanelBoard.Moved) -> None:
        """Refresh the key hints, which depend on the selected row."""
        event.stop()
        super().update_view()

    @property
    def _selected_location(self) -> Location | None:
        """Return the location that the selected row links to, or None if it has no link."""
        selected = self._board.selected
        return selected.place if isinstance(selected, RowLink) else None

    def _suggested_commands(self) -> Mapping[str, RowLink]:
        """Map each command that is suggested next to a problem to the first row that suggests it."""
        next_steps = {
            (problem_location(problem), next_step(problem).command)
            for problem in self.state.problems.counted_problems[: MAX_OTHER_PROBLEMS + 1]
        }
        locations = {location for location, _ in next_steps}
        rows = [row for row in self._board.keys if isinstance(row, RowLink) and row.place in locations]
        return {
            name: row
            for row in reversed(rows)
            for name in troubleshooting_commands(resource_at(row.place, self.cluster_state))
            if (row.place, name) in next_steps
        }

    def select_row_for(self, command: str) -> None:
        """Select the problem row that suggests `command`, unless the command already applies to the selection."""
        row = self._suggested_commands().get(command)
        if row is not None and command not in troubleshooting_commands(self.current_selection().resource):
            self._board.select(row)

    def location_for_command(self, command: str) -> Location | None:
        """Return the location that `command` opens from the selected row, or None to use the default."""
        if command == "show-schema":
            return Location(ScreenName.SCHEMAS)
        if command == "diagnose" and (row := self._suggested_commands().get(command)) is not None:
            return Location(ScreenName.WHY, row.place.subject)
        return super().location_for_command(command)

    def _key_targets(self, subject: Subject | None = None) -> Mapping[str, Ref]:
        """Return the row's keys, except those that the health panel offers, which work from every row."""
        targets = dict(super()._key_targets(subject))
        targets.pop("elect-unclean", None)
        is_group = "diagnose" in targets and targets["diagnose"].kind is Kind.GROUP
        if not is_group and (row := self._suggested_commands().get("diagnose")) is not None:
            targets["diagnose"] = Ref(Kind.GROUP, str(row.place.subject))
        return targets

    def _current_subject(self) -> Subject:
        place = self._selected_location
        return (
            subject_of(Kind(place.screen), place.subject) if place and place.screen in _PAGES else NO_SUBJECT
        )

    def spelled_out_subject(self) -> Subject:
        """Return no subject while the health panel's title is selected and already has the whole name."""
        subject = self._current_subject()
        placed = self._board.placed
        if subject.chain and self._board.selected == placed[0].panel.key:
            return NO_SUBJECT if safe(subject.chain[0].name) in plain(placed[0].panel.title) else subject
        return subject

    def current_selection(self) -> Selection:
        """Return the selected group or connector, which troubleshooting commands act on."""
        return Selection(resource=resource_at(self._selected_location, self.cluster_state))

    def visible_topics(self) -> Sequence[str]:
        """Return the names of the busiest topics, which the overview displays."""
        return [busy.name for busy in self._busiest]

    def sparkline_topics(self) -> Collection[str]:
        # The panels without sparklines set `row` on their links to topics.
        places = (link.place for link in self._board.keys if isinstance(link, RowLink) and link.row is None)
        return [str(place.subject) for place in places if place.screen is ScreenName.TOPIC]

    def wanted_groups(self) -> GroupInterest:
        """Return the group data to poll for the Consumer groups panel."""
        return groups_to_poll(self.state.groups)

    def title(self) -> Line:
        return ()

    def offered_commands(self) -> frozenset[str]:
        offered = super().offered_commands() - {"show-schema"}
        return offered.union(
            ("open", "next-tab", "previous-tab", "copy"),
            ("show-schema",) if self.state.settings.schema_registry else (),
            ("balance",) if any(self.state.problems.of(ProblemKind.DISK_FULL)) else (),
            offline_commands(self.state.snapshot),
            self._suggested_commands(),
            troubleshooting_commands(self.current_selection().resource),
        )

    def run_command(self, name: str) -> None:
        if name in ("next-tab", "previous-tab"):
            self._board.action_next_panel(1 if name == "next-tab" else -1)
        else:
            super().run_command(name)

    def clipboard_problem(self) -> Problem | None:
        return selected_problem(self.state.problems, self._board.placed, self._board.selected)

    def clipboard_text(self) -> str:
        """Return the selected row or panel, uncut."""
        return selected_text(self._collect_facts(), self._board.placed, self._board.selected)
