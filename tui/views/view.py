"""The base class of all views, which have a title line, content, and messages about data that could not be read.

The navigation history is formatted as breadcrumbs, such as `Groups › reports › lag causes`.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from math import isinf
from typing import ClassVar, Final

from textual.app import ComposeResult
from textual.containers import Vertical
from textual.widget import Widget
from textual.worker import Worker, WorkerState

from ktui.adapters.cluster.model import CUT_OFF_FAULT, LISTED_AS_PROBLEMS, BrokerState, ReadFailure
from ktui.adapters.groups.snapshot import NO_INTEREST, GroupInterest
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.problems.model import Problem
from ktui.tui.actions.command import CommandError
from ktui.tui.actions.commands import BY_NAME
from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.resource_types import KINDS
from ktui.tui.actions.screens import BY_NAME as SCREENS
from ktui.tui.actions.selection import Resource, Selection
from ktui.tui.console.state import ConsoleState
from ktui.tui.subject import NO_SUBJECT, Kind, Ref, Subject, subject_of
from ktui.tui.text.formats import age
from ktui.tui.text.names import short_name
from ktui.tui.text.read_failures import DEFAULT_FAILURE_LINES, read_failure_lines
from ktui.tui.text.sanitise import safe
from ktui.tui.views import object_keys
from ktui.tui.views.choices import commands_with_choice
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.keys import FILTER_KEY_HINTS, NO_PRIORITY_KEYS, KeyEntry
from ktui.tui.views.messages import Navigate, OffersChanged, SubjectChanged, TaskFailed
from ktui.widgets.bars.status_line import StatusLine
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.lines.segments import StatusSegment
from ktui.widgets.output.ordered_keys import OrderedKeysApp
from ktui.widgets.text.cells import ColumnSpec, Line, TextRun, Tone
from ktui.widgets.text.fitting import cell_width, cut_start

MAX_BREADCRUMBS: Final = 4
"""The maximum number of locations shown. A longer history is cut to its most recent entries."""
MAX_NAME_WIDTH: Final = 30
_RESOURCE_SCREENS: Final = frozenset(kind.page for kind in KINDS)
CONTROLLER_DEPENDENT_READS: Final = frozenset({"reassignments"})
"""The reads that are expected to fail while the cluster has no controller."""


class View(Vertical):
    """The base class for a console screen, with a title line, content and a panel that lists read failures.

    The application queries the view for its selection, its commands and the data that it needs. A view does no
    work while it is hidden.
    """

    ABOUT: ClassVar[HelpPage]
    """The help page for this screen."""
    FILTER_HINTS: ClassVar[tuple[KeyEntry, ...]] = FILTER_KEY_HINTS
    """The hints shown while the user types a filter after `/`."""
    KEYS: ClassVar[Mapping[str, str]] = NO_PRIORITY_KEYS
    """The commands that the key bar lists first, mapped to their labels in this view."""
    BORROWED_KEYS: ClassVar[Mapping[str, str]] = {}
    """Commands that have no effect in this view, mapped to the commands that their keys run instead."""
    FAULTS_SHOWN: ClassVar[int] = DEFAULT_FAILURE_LINES
    """The maximum number of read failures listed below the content."""
    LISTS_UNSUPPORTED: ClassVar[bool] = False
    """Whether the view names the cluster data that the server does not offer. That never changes, so one view does."""
    SHOWS_PROBES: ClassVar[bool] = False
    """Whether the view shows response times or the quorum's offsets, which change with every poll of the nodes."""

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(classes="view")
        self.state = state
        self.title_line = StatusLine(classes="title")
        self.fault_panel = LinesPanel(wrap=True, classes="faults")
        self.is_shown = False
        self.places: Sequence[Location] = ()
        """The navigation history, ending with the current location."""
        self._input_count_when_shown = 0
        self._last_commands: tuple[object, ...] = ()
        self._last_objects: tuple[Ref, ...] = ()
        self._location: Location | None = None

    def compose(self) -> ComposeResult:
        yield self.title_line
        yield from self.content()
        yield self.fault_panel

    def content(self) -> Sequence[Widget]:
        """Return the widgets to place between the title line and the read failures."""
        raise NotImplementedError

    def show_location(self, place: Location) -> None:
        """Make the view visible at the given location, refresh it and focus its content."""
        self._location = place
        self._input_count_when_shown = self._input_count
        self.is_shown = True
        self.display = True
        self.update_view()
        self.focus_content()

    def start_over(self) -> None:
        """Reset whatever could mislead a user who opens the screen by its own key, instead of going back to it."""

    def keep_selection(self) -> None:
        """Note that the user is opening the selected resource, and expects to find it selected afterwards."""

    def close(self) -> None:
        """Note that the user is going back from this view, rather than switching to another screen."""

    def hide(self) -> None:
        self.is_shown = False
        self.display = False

    def focus_content(self) -> None:
        """Move the keyboard focus to the view's main widget."""
        raise NotImplementedError

    def update_view(self) -> None:
        """Refresh the view after a change in the cluster state, the time or the user's selection.

        Posts `OffersChanged` if the available commands have changed.
        """
        self.show_title()
        self.show_faults()
        snapshot = self.state.snapshot
        can_elect = snapshot.authentication_fault is None and not snapshot.is_metadata_frozen
        offers = self.all_commands(), self.priority_keys(), self.shown_keys(), can_elect, self._awaits_broker
        if offers != self._last_commands:
            self._last_commands = offers
            self.post_message(OffersChanged())
        if (objects := self._current_subject().chain) != self._last_objects:
            self._last_objects = objects
            self.post_message(SubjectChanged())

    @property
    def _awaits_broker(self) -> bool:
        """Return whether a broker with replicas must come back before an election can restore its leaders."""
        snapshot = self.state.snapshot
        return any(
            each.id in snapshot.shares
            for each in snapshot.brokers
            if each.state is not BrokerState.UP or each.silent_since
        )

    def tick(self) -> None:
        """Refresh the view. The application calls this once per second."""
        self.update_view()

    @property
    def cluster_state(self) -> ClusterState:
        """Return the cluster state that is being displayed."""
        return self.state.cluster_state

    @property
    def _input_count(self) -> int:
        """Return the number of key presses and clicks that the application has received."""
        return self.app.inputs if isinstance(self.app, OrderedKeysApp) else 0

    @property
    def is_untouched(self) -> bool:
        """Return whether there has been no key press or click since the view was shown.

        A view may move the cursor automatically only while this is true.
        """
        return self._input_count == self._input_count_when_shown

    @property
    def available_width(self) -> int:
        """Return the terminal width in cells, which is known even before the view has been laid out."""
        return self.app.size.width

    def replace_if_paused(self, text: str) -> str:
        """Return `text`, or a pause notice if `text` is a loading message and the console is paused.

        A loading message, such as `Reading…`, ends with an ellipsis. It would be misleading while paused,
        because a paused console sends no requests.
        """
        if self.state.is_paused and text.endswith("…"):
            return f"The console is paused. Press {self.state.key('pause')} to resume."
        return text

    def all_commands(self) -> frozenset[str]:
        """Return the names of the commands of the view, of every table, and of a tail that is out of sight."""
        names = self.offered_commands() | self.table_commands()
        tail = self.state.tail
        return names if tail is None else names | tail.commands()

    # The selected object

    def _current_subject(self) -> Subject:
        """Return what the selected row, or else the screen, stands for. The keys of its type follow from this."""
        return NO_SUBJECT

    def spelled_out_subject(self) -> Subject:
        """Return the subject whose full name the line above the key bar shows."""
        return self._current_subject()

    def filtered_subject(self) -> Subject:
        """Return the subject with only those related objects that pass the filter."""
        return self._current_subject()

    def _key_targets(self, subject: Subject | None = None) -> Mapping[str, Ref]:
        screen = "" if self._location is None else self._location.screen
        return object_keys.key_targets(screen, subject or self._current_subject())

    def shown_keys(self) -> Mapping[str, str]:
        """Return the labels that name a command's target, where that is not the selected row."""
        subject = self._current_subject()
        return object_keys.key_labels(subject, self._key_targets(subject))

    def commands_with_choice(self) -> frozenset[str]:
        """Return the commands that apply to one of the row's topics, which the user may have to pick."""
        subject = self._current_subject()
        return commands_with_choice(subject, self._key_targets(subject))

    def _can_apply(self, command: str, target: Ref) -> bool:
        if command in object_keys.PAGE_COMMANDS and self._is_showing(
            object_keys.destination(command, target)
        ):
            return False
        return object_keys.is_available(command, target, self.state)

    def _is_showing(self, place: Location | None) -> bool:
        return place == self._location

    def show_in_place(self, place: Location) -> bool:
        """Switch to a location that is a tab of this view, and return whether it is one."""
        return False

    # Hooks for `TableScreen`

    def table_commands(self) -> frozenset[str]:
        """Return the names of the sort and mark commands that currently apply."""
        return frozenset()

    def run_table_command(self, name: str, argument: str = "") -> None:
        """Run one of the commands that `table_commands` returns."""

    def sortable_columns(self) -> Sequence[ColumnSpec]:
        """Return the columns that `:sort` accepts."""
        return ()

    def sort_arguments(self) -> Sequence[str]:
        """Return the completions of `:sort`."""
        return ()

    def marked_resources(self) -> tuple[Resource, ...]:
        """Return the marked groups, connectors or other resources that have a type of their own."""
        return ()

    def export_table(self, name: str, file_format: str) -> bool:
        """Start writing the table to a file named after `name`, and return whether there is a table with rows."""
        return False

    def help_notes(self) -> Sequence[str]:
        """Return the paragraphs about sources and limits that the screen itself has only one line for."""
        return ()

    def why_unavailable(self, command: str) -> str | None:
        """Explain why a command does not apply right now, or return None for the general message."""
        return object_keys.why_unavailable(command, self.state, self.current_topic())

    def premature_commands(self) -> frozenset[str]:
        """Return the commands that the key bar should not suggest until a broker is back."""
        return object_keys.AFTER_RECOVERY if self._awaits_broker else frozenset()

    # Hooks for subclasses

    def title(self) -> Line:
        """Return the text at the left of the title line."""
        raise NotImplementedError

    def status_notes(self) -> Sequence[Line]:
        """Return short notes to show at the right of the title line."""
        return ()

    def tabs_note(self) -> Line:
        """Return the tabs to show in the title line, if the title and its notes leave room for them."""
        return ()

    def filter_note(self) -> Line:
        """Return the title-line note that shows the active filter, or the reason why it is invalid."""
        return ()

    def offered_commands(self) -> frozenset[str]:
        """Return the names of the commands that are available. A view adds its own to those of the selected object."""
        return frozenset(
            name for name, target in self._key_targets().items() if self._can_apply(name, target)
        )

    def run_command(self, name: str) -> None:
        """Run one of the commands that this view offers."""
        if (place := self.location_for_command(name)) is not None and not self.show_in_place(place):
            self.post_message(Navigate(place))

    def visible_topics(self) -> Collection[str]:
        """Return the names of the topics that are currently visible in this view."""
        return ()

    def sparkline_topics(self) -> Collection[str]:
        """Return the topics whose sparklines are visible, from top to bottom."""
        return ()

    def wanted_groups(self) -> GroupInterest:
        """Return the consumer group data that must be polled for this view."""
        return NO_INTEREST

    def priority_keys(self) -> Mapping[str, str]:
        """Return the commands that the key bar lists first, mapped to their labels. The default is `KEYS`."""
        return self.KEYS

    def current_topic(self) -> str | None:
        """Return the topic under the cursor or the topic being shown, or None if there is neither."""
        topic = self._current_subject().nearest(Kind.TOPIC)
        return None if topic is None else topic.name

    def select_row_for(self, command: str) -> None:
        """Move the cursor to a row that recommends `command`, if the command does not apply to the selected row."""

    def location_for_command(self, command: str) -> Location | None:
        """Return the location that `command` opens from the selected row, or None to use the command's default."""
        target = self._key_targets().get(command)
        if target is not None and target.kind is Kind.TOPIC:  # A subclass can override `current_topic`.
            target = subject_of(Kind.TOPIC, self.current_topic()).object
        return None if target is None else object_keys.destination(command, target)

    def history_location(self) -> Location | None:
        """Return the location of the selected resource's history, or None if it has no history."""
        target = self._key_targets().get("history")
        if target is None or target.kind is Kind.TOPIC:
            target = subject_of(Kind.TOPIC, self.current_topic()).object
        is_offered = target is not None and self._can_apply("history", target)
        return object_keys.destination("history", target) if target and is_offered else None

    def current_selection(self) -> Selection:
        """Return the selected resources, which a change command would apply to."""
        if (topic := self.current_topic()) is not None:
            return Selection(topics=(topic,))
        return object_keys.selection_of(next(iter(self._current_subject().chain), None))

    def selection_for_command(self, command: str) -> Selection:
        """Return the resources that `command` applies to."""
        shown = self.current_selection()
        target = self._key_targets().get(command)
        return shown if target is None else object_keys.selection_for(command, target, shown)

    def pinned_topics(self) -> Collection[str]:
        """Return the topics marked in this view, whose partition history is kept even while they are not visible."""
        selection = self.current_selection()
        return selection.topics or tuple(selection.partitions) if selection.is_marked else ()

    def clipboard_problem(self) -> Problem | None:
        """Return the selected problem, if any. The copy command takes its details in place of `clipboard_text`."""
        return None

    def clipboard_text(self) -> str | None:
        """Return the text for the copy command, or None if there is nothing to copy."""
        return None

    @property
    def clipboard_name_label(self) -> str:
        return "name"

    def clipboard_name(self) -> str | None:
        """Return the name of the topic, partition or group in the selected row, or None if there is none."""
        return None

    # Filtering

    @property
    def filter_text(self) -> str:
        return ""

    def set_filter(self, text: str) -> None:
        """Apply a filter, so that only matching rows are shown."""

    def filter_completions(self, text: str) -> Sequence[tuple[str, str]]:
        """Return the words that can end a partly typed filter, each with the completed filter."""
        return ()

    def filter_hints(self) -> tuple[KeyEntry, ...]:
        return self.FILTER_HINTS

    def linked_location(self, place: Location) -> Location:
        """Return where a link to this view should lead, given the location at which it was opened."""
        return replace(place, list_filter=self.filter_text)

    def filter_prompt(self) -> str:
        """Return the text that the filter bar opens with."""
        return self.filter_text

    def submit_filter(self, text: str) -> None:
        """Apply the text of the filter bar, which is empty if the user cancelled it."""
        self.set_filter(text)

    def check_filter(self, text: str) -> bool:
        """Return whether the filter bar may close with this text. Otherwise the view shows what is wrong."""
        return True

    def cancel_filter(self) -> None:
        self.submit_filter("")

    def retain_filter(self, text: str) -> None:
        """Keep a partly typed filter when the user leaves the screen."""
        self.set_filter(text)

    def preview_filter(self, text: str) -> None:
        """Apply a filter while the user is still typing it."""
        self.set_filter(text)

    # Screen-specific commands

    def argument_completions(self, command: str, typed: str) -> Sequence[str]:
        """Return the completions of a command's argument that depend on what the view shows."""
        return ()

    def run_with_argument(self, name: str, argument: str) -> str:
        """Run a screen-specific command with a typed argument, and return a message that describes the result.

        Raises `CommandError` if the view does not support the command.
        """
        screen = "Problems" if name == "snooze" else "Records"
        raise CommandError(f"{BY_NAME[name].display_name} works only on the {screen} screen.")

    def change_pace(self, factor: float) -> str | None:
        """Adjust the view's own read rate and return a message, or None if the change applies to the whole console.

        A `factor` above 1 slows reading down.
        """
        return None

    # Shared rendering

    def show_title(self) -> None:
        """Draw the title line: the title, the filter, the breadcrumbs and the notes."""
        title = self.title()
        filtered = self.filter_note()
        # Next to a long title, the filter would be truncated first.
        is_right = cell_width(title) + cell_width(filtered) > 2 * self.available_width // 3
        segments = [StatusSegment(title), StatusSegment(filtered, grow_right=is_right)]
        if filtered and not is_right:
            segments.append(StatusSegment((TextRun("esc to clear", Tone.MUTED),), rank=2))
        segments.append(StatusSegment(breadcrumb_line(self.places), rank=1, grow_right=True))
        segments.append(StatusSegment(self.tabs_note(), rank=3, grow_right=True))
        segments += [StatusSegment(note, grow_right=True) for note in self.status_notes()]
        self.title_line.show(segments)

    def faults(self) -> Sequence[ReadFailure]:
        """Return the read failures to display, except those caused by a problem that is already reported."""
        snapshot = self.state.snapshot
        expected = CONTROLLER_DEPENDENT_READS if snapshot.has_no_controller else frozenset()
        return [
            fault
            for fault in snapshot.faults
            if fault.what not in expected
            and fault.what not in (*LISTED_AS_PROBLEMS, CUT_OFF_FAULT)
            and (self.LISTS_UNSUPPORTED or not fault.is_unsupported)
        ]

    def show_faults(self) -> None:
        """Update the panel below the content with the read failures, or with the connection error if there is one."""
        lines = read_failure_lines(self.faults(), self.state.now(), self.FAULTS_SHOWN)
        snapshot = self.state.snapshot
        is_disconnected = (
            snapshot.is_unanswered or snapshot.reaches_other_cluster or not snapshot.brokers_loaded
        )
        error = self.state.feed.last_error() if is_disconnected else None
        self.fault_panel.set_class(error is not None and not snapshot.brokers_loaded, "-unconnected")
        if error:
            lines = ((TextRun(f"▲ {safe(error)}", Tone.WARN),), (TextRun(self._recovery_hint(), Tone.MUTED),))
        if self.fault_panel.display != bool(lines):
            self.fault_panel.display = bool(lines)
        if lines != self.fault_panel.lines:
            self.fault_panel.show(lines)

    def _recovery_hint(self) -> str:
        """Return a message that explains when the failed connection will be retried or how to recover from it."""
        if self.state.snapshot.reaches_other_cluster and self.state.snapshot.brokers_loaded:
            key = self.state.key("refresh")
            return f"Stale data. Press {key} to switch clusters, unless --expect-cluster-id is set."
        wait_s = self.state.feed.login_wait_s()
        if not wait_s:
            return "Retrying automatically."
        retry_hint = f"Press {self.state.key('refresh')} to retry now."
        if isinf(wait_s):
            return f"Authentication is not retried automatically, to avoid locking the account. {retry_hint}"
        return f"Retrying authentication in {age(wait_s)}. {retry_hint}"

    def on_worker_state_changed(self, event: Worker.StateChanged) -> None:
        """Report the error of a failed worker to the application."""
        if event.state is WorkerState.ERROR and event.worker.error is not None:
            self.post_message(TaskFailed(event.worker.error))


def breadcrumb_line(places: Sequence[Location]) -> Line:
    """Return the breadcrumbs since the last cluster-wide screen, or an empty line on such a screen."""
    places = places[max((index for index, place in enumerate(places) if place.subject is None), default=0) :]
    if len(places) < 2:
        return ()
    labels = [_breadcrumb_label(location) for location in places[-MAX_BREADCRUMBS:]]
    # Avoid `Records › records`.
    if labels[-1].lower() == labels[-2].lower() and places[-1].subject is not None:
        labels[-1] = short_name(str(places[-1].subject), (), MAX_NAME_WIDTH, cut_start)
    return (TextRun(" › ".join(["…", *labels] if len(places) > MAX_BREADCRUMBS else labels), Tone.MUTED),)


def _breadcrumb_label(location: Location) -> str:
    """Return a location's label: the resource name on a resource's own screen, otherwise the screen's name."""
    if location.subject is None:
        return SCREENS[location.screen].label
    if location.screen in _RESOURCE_SCREENS:
        # A bare ID would be unclear.
        prefix = f"{location.screen} " if isinstance(location.subject, int) else ""
        return prefix + short_name(str(location.subject), (), MAX_NAME_WIDTH, cut_start)
    return SCREENS[location.screen].short or location.screen
