"""The view of the Problems screen, where `tab` cycles through problems, unhealthy topics and unhealthy partitions."""

from collections.abc import Collection, Hashable, Mapping, Sequence
from enum import Enum
from functools import partial
from typing import ClassVar, Final

from textual import on

from ktui.adapters.cluster.partition_states import lasting_stalls, problem_partitions
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.formats import counted
from ktui.adapters.common.parsing.durations import parse_duration_ms
from ktui.adapters.common.steps import Steps
from ktui.adapters.problems.model import Problem, ProblemKind, Severity
from ktui.tui.actions.command import CommandError
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.actions.resource_types import resource_at, troubleshooting_commands
from ktui.tui.actions.selection import Selection, group_by_topic
from ktui.tui.cells.partition_cells import BrokerStates
from ktui.tui.cells.partition_lines import partition_lines
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.impact import NO_IMPACT, ImpactScanner
from ktui.tui.lists.matching import EffectMatcher
from ktui.tui.lists.query import Query
from ktui.tui.lists.relations import Relations
from ktui.tui.lists.selection import TopicSelector
from ktui.tui.problems.all_clear import no_problems_message
from ktui.tui.problems.descriptions import next_step
from ktui.tui.problems.locations import problem_location
from ktui.tui.problems.stopped_groups import stopped_groups_notice
from ktui.tui.problems.subjects import problem_subject
from ktui.tui.problems.verdict import count_problems, format_unknown_areas, snoozed_root_problems
from ktui.tui.resources.brokers import SelectedBroker
from ktui.tui.resources.transactions import SelectedTransaction, blocking_transaction
from ktui.tui.subject import NO_SUBJECT, Kind, Subject, partition_subject, subject_of
from ktui.tui.text.formats import number
from ktui.tui.text.read_failures import MAX_FAILURE_LINES
from ktui.tui.text.sanitise import safe
from ktui.tui.views.detailed_table import DetailedTableView, heading
from ktui.tui.views.groups.topic_consumers import ConsumerIndexer
from ktui.tui.views.help_page import HEALTH, HelpPage
from ktui.tui.views.messages import Navigate, ShowNotification
from ktui.tui.views.partitions.rows import REPLICAS_HELP
from ktui.tui.views.problems import by_topic as topic_problems
from ktui.tui.views.problems import problem_rows
from ktui.tui.views.problems import rows as problems
from ktui.tui.views.problems.affected_clients import KnownClients
from ktui.tui.views.problems.details import (
    detail_lines,
    impacted_broker,
    offers_unclean_election,
    problem_heading,
)
from ktui.tui.views.problems.filtering import FilteredProblemRows, ProblemSearch, effect_lines
from ktui.tui.views.problems.related_events import related_event_lines
from ktui.tui.views.tab_names import tab_names
from ktui.tui.views.tabbed_view import TAB_STEPS
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import RowModel
from ktui.widgets.text.cells import ColumnSpec, Line, TextRun, Tone


class ProblemTableMode(Enum):
    """The table that the Problems screen shows, in the order in which `tab` cycles through them."""

    ALL = "by topic"
    TOPICS = "by partition"
    PARTITIONS = "all problems"


_MODES: Final = tuple(ProblemTableMode)
_MODE_LABELS: Final = dict(zip(_MODES, ("all", "by topic", "by partition"), strict=True))
MAX_SNOOZE_DAYS: Final = 30


class ProblemsView(DetailedTableView):
    """The Problems screen, which lists problems worst first and shows the details of the selected one."""

    ABOUT = HelpPage(
        "Current problems, cluster failures first, with impact and next step.",
        (
            ("✕", "critical: clients are blocked or need intervention"),
            ("▲", "warning: at risk from another failure, or getting worse"),
            ("·", "note: for information only"),
            *HEALTH,
            *REPLICAS_HELP,
        ),
        (
            ("open", "open the affected broker, topic, group or connector"),
            ("next-tab", "list unhealthy partitions, by topic or individually"),
            ("snooze", "snooze until resolved or worse (or :snooze 2h)"),
            ("events", "show the events that led to the problem"),
        ),
    )
    KEYS: ClassVar[Mapping[str, str]] = {
        "open": "open",
        "diagnose": "diagnose",
        "restart-connector": "restart",
        "balance": "balance disks",
        "elect-unclean": "unclean election",
        "abort-transaction": "abort",
        "fence-producer": "fence",
        "next-tab": "by topic, partition",
        "snooze": "snooze",
        "filter": "filter",
        "show-records": "tail",
        "log-levels": "log levels",
        "elect": "elect leaders",
    }
    FAULTS_SHOWN = MAX_FAILURE_LINES
    LISTS_UNSUPPORTED = True
    COLUMNS = problem_rows.columns(80)
    _SEARCHED = "problems and all that they affect"
    _HAS_PROBLEM_TOGGLE = True

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self._mode = ProblemTableMode.ALL
        self._row_matcher = self._matcher()
        self._problem_search = ProblemSearch()
        self._own_filter: tuple[ProblemTableMode, str] | None = None
        """The table and the filter to return to after showing the problems of one topic."""
        self._create_searches(None)
        self._impact_scan: tuple[int | None, ImpactScanner] = (None, ImpactScanner())
        self._name_selector: TopicSelector | None = None
        self._consumers = ConsumerIndexer()

    def columns(self, spark_width: int) -> Sequence[ColumnSpec]:
        if self._mode is ProblemTableMode.ALL:
            model = self.table.model
            if isinstance(model, problem_rows.ProblemListRows):
                return model.columns
            return problem_rows.columns(self.available_width)
        return topic_problems.COLUMNS if self._mode is ProblemTableMode.TOPICS else problems.COLUMNS

    def set_filter(self, text: str) -> None:
        self._name_selector = None
        self._create_searches(self._stalls)
        super().set_filter(text)

    def _create_searches(self, stalls: Stalls | None) -> None:
        """Discard the cached search results, which depend on the filter and on the stalled partitions."""
        self._stalls = stalls
        self._search = problems.UnhealthyPartitionSearch(stalls)
        self._unhealthy_selector = topic_problems.unhealthy_topic_selector(stalls)

    def start_over(self) -> None:
        """Return to the list of all problems, because the other tables omit those that affect no partition."""
        if self._mode is not ProblemTableMode.ALL:
            self._switch_to(ProblemTableMode.ALL)

    def _switch_to(self, mode: ProblemTableMode) -> None:
        self.arranger.sort = None
        self.marks = frozenset()
        self._mode = mode
        self.rebuild_from_start()

    def build(self) -> Steps[RowModel]:
        """Incrementally build the table model for the current mode and filter."""
        state = self.state
        snapshot = self.state.snapshot
        if self._mode is ProblemTableMode.ALL:
            return (yield from self._problem_rows())
        if (stalls := lasting_stalls(snapshot)) != self._stalls:
            self._create_searches(stalls)
        topics = snapshot.topics
        if not self.name_filter.is_empty:  # The lists have a limit, which must not cut off a match.
            before = self._row_matcher
            self._row_matcher = self._matcher()
            if self._name_selector is None or before.cache_key != self._row_matcher.cache_key:
                self._name_selector = TopicSelector(self._may_have_match)
            topics = yield from self._name_selector.select(topics)
        if self._mode is ProblemTableMode.TOPICS:
            unhealthy = yield from self._unhealthy_selector.select(topics)
            index = yield from topic_problems.sort_by_health(unhealthy)
            readers = yield from self._consumers.update(state.groups, state.problems, state.connectors)
            context = topic_problems.TopicProblemContext(self._broker_states, state.rates, readers)
            return topic_problems.TopicProblemRows(index, context)
        rows = yield from self._search.find(topics)
        return problems.PartitionProblemRows(
            rows, problems.PartitionProblemContext(self._broker_states, snapshot.problem_since, state.now())
        )

    def _may_have_match(self, topic: Topic) -> bool:
        matcher = self._row_matcher
        return matcher.matches_topic(topic) or (
            not matcher.query.is_plain and bool(matcher.partitions(topic))
        )

    def _problem_rows(self) -> Steps[RowModel]:
        state = self.state
        every = self.state.problems
        display = (self.available_width, state.times, state.now(), state.hint, state.snoozed_until)
        if self.name_filter.is_empty:
            return problem_rows.ProblemListRows(
                problem_rows.listed_problems(every, self.name_filter), *display
            )
        effects = yield from self._problem_search.find(every.problems, self._effect_matcher())
        rows = FilteredProblemRows([every.by_key[key] for key in effects], *display)
        rows.effects = effects
        return rows

    def _effect_matcher(self) -> EffectMatcher:
        return EffectMatcher(Query(self.name_filter), self.cluster_state)

    def filtered_subject(self) -> Subject:
        subject = self._current_subject()
        return subject._replace(related=partial(self._effect_matcher().effects, subject))

    @property
    def _row_kind(self) -> Kind | None:
        return (Kind.CLUSTER, Kind.TOPIC, Kind.PARTITION)[_MODES.index(self._mode)]

    @property
    def _needs_subjects(self) -> bool:
        return self._mode is not ProblemTableMode.ALL and super()._needs_subjects

    def _explained(self, empty_text: str) -> str:
        hidden = 0 if self.name_filter.is_empty else len(self.state.problems.counted_problems)
        note = f"\nThe filter hides {counted(hidden, 'problem')}." if hidden else ""
        return super()._explained(empty_text) + (note if self._mode is ProblemTableMode.ALL else "")

    def show_location(self, place: Location) -> None:
        """Show the screen. A location's subject is a filter, which lasts only until the user leaves that location."""
        if place.subject is not None and place is not self._location:
            self._own_filter = self._own_filter or (self._mode, self.filter_text)
            self.start_over()
            self.set_filter(str(place.subject))
        elif place.subject is None and self._own_filter is not None:
            mode, text = self._own_filter
            self._own_filter = None
            self._switch_to(mode)
            self.set_filter(text)
        super().show_location(place)

    @property
    def _broker_states(self) -> BrokerStates:
        snapshot = self.state.snapshot
        return BrokerStates.from_snapshot(snapshot)

    def show_model(self, model: RowModel) -> None:
        """Show the rows and switch the columns with them, so that rows never appear under another mode's headings."""
        self.table.can_mark = not isinstance(model, problem_rows.ProblemListRows)
        before = self._displayed_problem
        if before is not None and before.severity is Severity.NOTE:
            self.table.stay_on_top()  # A new problem matters more than the note that it pushes down.
        super().show_model(model)
        after = self._displayed_problem
        if (
            before is not None
            and after is not None
            and before.key != after.key
            and not _are_alike(before, after)
        ):
            # The selected problem is gone, and the user is not working through a series of similar ones.
            for problem in self.state.problems.counted_problems:
                if self.table.move_to_key(problem.key):
                    break
        self.table.set_columns(tuple(self.columns(self.spark_width)))

    @property
    def _displayed_problem(self) -> Problem | None:
        """Return the problem under the cursor as it is displayed, even if the state no longer has it."""
        model = self.table.model
        index = self.table.cursor_index
        return (
            model.problems[index] if isinstance(model, problem_rows.ProblemListRows) and index >= 0 else None
        )

    def details(self) -> Steps[Sequence[Line]]:
        """Return the detail lines: the selected problem's impact and events, or the selected topic's unhealthy
        partitions.
        """
        problem = self._selected_problem
        state = self.state
        width = self.size.width
        if problem is not None:
            impact = NO_IMPACT
            if (broker := impacted_broker(problem)) is not None:
                if self._impact_scan[0] != broker:
                    self._impact_scan = (broker, ImpactScanner(broker))
                impact = yield from self._impact_scan[1].find(state.snapshot.topics)
            readers = yield from self._consumers.update(state.groups, state.problems, state.connectors)
            clients = KnownClients(readers, state.groups, state.connectors)
            body = detail_lines(
                problem=problem,
                problems=state.problems,
                snapshot=state.snapshot,
                damage=impact,
                users=clients,
                key=state.hint,
                width=width,
                times=state.times,
            )
            events = related_event_lines(problem, state.timeline, state.times, state.now(), width)
            model = self.table.model
            effects = model.effects.get(problem.key, ()) if isinstance(model, FilteredProblemRows) else ()
            return (
                *effect_lines(effects, self._effect_matcher(), width - 1, self.detail_height),
                problem_heading(problem, state.snapshot, state.now(), width),
                *body,
                *(((), *events) if events else ()),
            )
        topic = state.snapshot.topics.get(self.current_topic() or "")
        if topic is None:
            return ()
        found = [(topic, index) for index in problem_partitions(topic, self._stalls)]
        count_text = f"  {number(len(found))} of {counted(topic.partition_count, 'partition')}"
        title = heading((TextRun(safe(topic.name), Tone.TITLE), TextRun(count_text, Tone.MUTED)), width)
        return (title, *partition_lines(found, self._broker_states, width, self.detail_height - 1))

    def title(self) -> Line:
        name = TextRun("Problems", Tone.TITLE)
        if not self.state.snapshot.is_loaded:
            return (name, TextRun("  loading…", Tone.MUTED))
        model = self.table.model
        if isinstance(model, problem_rows.ProblemListRows):
            return self._problem_count_title()
        if isinstance(model, problems.PartitionProblemRows) and model.problems.is_full:
            return (name, TextRun(f"  showing only the worst {number(model.count)}", Tone.WARN))
        is_by_topic = isinstance(model, topic_problems.TopicProblemRows)
        noun = "topic" if is_by_topic else "partition"
        if not model.count:
            return (
                TextRun(f"No {'affected' if self.name_filter.is_empty else 'matching'} {noun}s", Tone.TITLE),
            )
        text = counted(model.count, noun)
        unhealthy = self.state.snapshot.topics.health.unhealthy
        if is_by_topic and unhealthy and self.name_filter.is_empty and self._stalls is None:
            text = f"{counted(unhealthy, 'partition')} in {text}"
        return (TextRun(text, Tone.TITLE), TextRun(self._order_note))

    @property
    def _order_note(self) -> str:
        """Return the end of the title that describes the default order, unless the user has sorted the table."""
        return ", worst first" if self.effective_sort is None else ""

    def _problem_count_title(self) -> Line:
        """Format the number of problems for the title, such as `5 problems, worst first`."""
        view = self.state.problems
        count = len(view.counted_problems)
        text = count_problems(view)
        if not count:
            all_clear = "No active problems" if snoozed_root_problems(view) else "No problems found"
            text = stopped_groups_notice(view) or (f"{all_clear} so far" if view.not_known else all_clear)
            if self.state.stale_s is not None:
                text = "Health unknown"
        order = self._order_note if count > 1 else ""
        missing = f"  unknown: {format_unknown_areas(view)}" if view.not_known else ""
        return (TextRun(text, Tone.TITLE), TextRun(order), TextRun(missing, Tone.MUTED))

    def status_notes(self) -> Sequence[Line]:
        """Return the notes next to the title, and the tables that `tab` cycles through."""
        view = self.state.problems
        count = sum(each.explained_by is None for each in view.problems) if view.leading else 0
        labels = _MODE_LABELS | ({ProblemTableMode.ALL: f"all {number(count)}"} if count else {})
        return (*super().status_notes(), tab_names(labels.values(), labels[self._mode]))

    def empty_text(self, model: RowModel) -> str:
        if not self.name_filter.is_empty:
            return super().empty_text(model)
        snapshot = self.state.snapshot
        if (
            self._mode is not ProblemTableMode.ALL
            and self.state.problems.counted_problems
            and snapshot.knows_topics
        ):
            others = counted(len(self.state.problems.counted_problems), "other problem")
            return f"No partitions have problems. Press {self.state.key('problems')} to see {others}."
        return no_problems_message(
            snapshot,
            self.state.problems,
            elect_key=self.state.hint("elect"),
            is_stale=self.state.stale_s is not None,
        )

    def priority_keys(self) -> Mapping[str, str]:
        """Return the key bar's labels. A diagnosis comes first only for a lagging group or a slow broker."""
        problem = self._selected_problem
        if problem is not None and (
            problem.subject.group is not None or problem.kind is ProblemKind.SLOW_BROKER
        ):
            return self.KEYS
        return {name: label for name, label in self.KEYS.items() if name != "diagnose"}

    def offered_commands(self) -> frozenset[str]:
        """Return the names of the available commands, including the suggested next step for the selected problem."""
        offered = super().offered_commands().union(TAB_STEPS)
        if self.table.cursor_key is None:
            return offered
        problem = self._selected_problem
        if problem is None:
            return offered | {"open"}
        suggested = next_step(problem).command
        snooze = {"snooze"} if self.state.player is None else set()
        return (
            (offered - {"elect-unclean"})
            | {"open", *([suggested] if suggested else [])}
            | troubleshooting_commands(self.current_selection().resource)
            | snooze
            | ({"elect-unclean"} if offers_unclean_election(problem, self.state.snapshot) else set())
            | (set() if self._blocking_transaction is None else {"fence-producer"})
        )

    def run_command(self, name: str) -> None:
        if name in TAB_STEPS:
            self._switch_to(_MODES[(_MODES.index(self._mode) + TAB_STEPS[name]) % len(_MODES)])
        elif name == "snooze" and (problem := self._selected_problem) is not None:
            self.state.snooze(problem)
            if not problem.is_snoozed and problem.kind is ProblemKind.UNCLEAN_ELECTION:
                self.post_message(ShowNotification("Dismissed until the next unclean election."))
            elif not problem.is_snoozed:
                self.post_message(
                    ShowNotification(
                        "Snoozed until the problem resolves or worsens. To set a time, use :snooze 2h"
                    )
                )
        else:
            super().run_command(name)

    def run_with_argument(self, name: str, argument: str) -> str:
        """Snooze the selected problem for a typed duration and return a confirmation. Other commands go to the
        base class.
        """
        problem = self._selected_problem
        if name != "snooze" or problem is None:
            return super().run_with_argument(name, argument)
        self.state.snooze(problem, _parse_snooze_duration(argument))
        return f"Snoozed for {safe(argument)}, unless the problem gets worse."

    @on(BigTable.Selected)
    def _open(self, event: BigTable.Selected) -> None:
        """Open the resource that the selected problem is about, or the selected topic."""
        event.stop()
        problem = self._selected_problem
        topic = self.current_topic()
        if problem is not None:
            self.post_message(Navigate(problem_location(problem)))
        elif topic is not None:
            partition = event.key[1] if isinstance(event.key, tuple) else None
            self.post_message(Navigate(Location(ScreenName.TOPIC, topic, partition=partition)))

    @property
    def _selected_problem(self) -> Problem | None:
        """Return the problem under the cursor, or None if the table does not list problems.

        This checks the displayed rows instead of the mode, because the new rows may not be ready after `tab`.
        """
        key: Hashable = self.table.cursor_key
        is_listed = isinstance(self.table.model, problem_rows.ProblemListRows)
        return self.state.problems.by_key.get(str(key)) if is_listed and key is not None else None

    def clipboard_problem(self) -> Problem | None:
        return self._selected_problem

    def current_selection(self) -> Selection:
        """Return the marked topics or partitions, or else the resource that the row under the cursor is about."""
        if marks := self.effective_marks:
            topics = tuple(sorted(key for key in marks if isinstance(key, str)))
            return Selection(
                topics, group_by_topic(key for key in marks if isinstance(key, tuple)), is_marked=True
            )
        problem = self._selected_problem
        location = None if problem is None else problem_location(problem)
        if (
            location is not None
            and location.screen == ScreenName.BROKER
            and isinstance(location.subject, int)
        ):
            return Selection(resource=SelectedBroker(location.subject))
        resource = resource_at(location, self.cluster_state)
        return super().current_selection() if resource is None else Selection(resource=resource)

    def selection_for_command(self, command: str) -> Selection:
        """Return the selection, except that fencing applies to the transaction that blocks the selected group."""
        if command == "fence-producer":
            return Selection(resource=self._blocking_transaction)
        return super().selection_for_command(command)

    @property
    def _blocking_transaction(self) -> SelectedTransaction | None:
        """Return the live transaction that blocks the group of the selected problem, or None if there is none."""
        problem = self._selected_problem
        if problem is None or problem.kind is not ProblemKind.OPEN_TRANSACTION:
            return None
        return blocking_transaction(problem.subject.group or "", self.cluster_state)

    def _row_subject(self, key: Hashable) -> Subject:
        if isinstance(key, tuple):
            return partition_subject(key).searched_by(key[0])
        if self._mode is not ProblemTableMode.ALL and self.state.snapshot.topics.get(str(key)) is not None:
            return subject_of(Kind.TOPIC, key).searched_by(str(key))
        problem = self.state.problems.by_key.get(str(key))
        return NO_SUBJECT if problem is None else problem_subject(problem, Relations(self.cluster_state))

    def visible_topics(self) -> Collection[str]:
        """Return the names of the topics in the visible topic or partition rows."""
        model = self.table.model
        visible = self.table.visible_rows
        if isinstance(model, topic_problems.TopicProblemRows):
            return {model.index.name_at(row) for row in visible}
        if isinstance(model, problems.PartitionProblemRows):
            return {model.problems.at(row)[1].name for row in visible}
        return ()


def _are_alike(one: Problem, other: Problem) -> bool:
    return one.kind is other.kind and one.severity is other.severity


def _parse_snooze_duration(text: str) -> float:
    """Parse a snooze duration into seconds. Raises `CommandError` if it is invalid or out of range."""
    try:
        seconds = parse_duration_ms(text) / 1_000
    except ValueError:
        seconds = 0
    if not 1 <= seconds <= MAX_SNOOZE_DAYS * 86_400:
        raise CommandError(f":snooze requires a duration from 1s to {MAX_SNOOZE_DAYS}d, such as 30m or 2h.")
    return seconds
