"""The application that lists all clusters, and its help text. It exits with the action to take next."""

import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, ClassVar, Final

from textual import on
from textual.app import ComposeResult
from textual.binding import Binding, BindingType
from textual.message import Message

from ktui.frozen import frozen
from ktui.tui.actions.commands import BY_NAME, key_text
from ktui.tui.application.heartbeat import Heartbeat
from ktui.tui.application.notifications import NotifyingApp
from ktui.tui.clusters.board import ClusterBoard
from ktui.tui.clusters.known import KnownClusters
from ktui.tui.clusters.page import ClusterListData, ScrollPosition, render_page
from ktui.tui.clusters.status_text import HEALTH_SYMBOLS, status_detail, status_line
from ktui.tui.clusters.summary import ClusterHealth, ClusterSummary, worst_first
from ktui.tui.connect.choices import KeepCluster, UseTarget
from ktui.tui.console.settings import ConsoleAppearance
from ktui.tui.console.state_mailbox import UpdateThrottle
from ktui.tui.text.application_rate import split_produce_rate
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import TimeFormatter
from ktui.tui.themes.themed_app import ThemedApp
from ktui.tui.tty import terminal
from ktui.widgets.bars.command_bar import CommandBar
from ktui.widgets.bars.filter_bar import FilterBar
from ktui.widgets.bars.key_bar import KeyBar
from ktui.widgets.forms.confirm import Notice
from ktui.widgets.text.cells import TextRun, Tone, line, plain
from ktui.widgets.text.fitting import fit, text_width
lazy from ktui.tui.connect.form import ConnectForm

_MEANINGS: Final = {
    ClusterHealth.RED: "critical: clients cannot read or write",
    ClusterHealth.AMBER: "warning: at risk from another failure, or getting worse",
    ClusterHealth.SILENT: "not responding, or authentication required",
    ClusterHealth.PARTLY_KNOWN: "no problems found, but some checks were not possible",
    ClusterHealth.HEALTHY: "healthy (2h+ means for at least two hours)",
}
_KEYS: Final = {
    "enter": "open the cluster (:clusters returns to this list)",
    "esc": "clear the filter, or return to the console",
    "n": "create a profile for a new cluster",
    "e": "edit the cluster's profile",
    "x": "hide the cluster until ktui exits (or set all_clusters = false)",
    "o": "open a hidden profile, an address, the sandbox or the demo",
    "/ s": "filter by name, environment or status; sort",
    "r": "refresh all; retry authentication for the selected cluster",
    "y U": "copy the list as text; toggle UTC",
    ":": "open a cluster by name",
}
_UNLIMITED: Final = 1_000
_PAGE_STEP: Final = 10
_CLUSTERS_DRAWN_PER_S: Final = 5
_MAX_REDRAW_INTERVAL_S: Final = 4.0
_QUIT_COMMANDS: Final = ("q", "quit")
_SORT_KEYS: Final[Mapping[str, Callable[[ClusterSummary], Any]]] = {
    "": worst_first,
    "by name": lambda summary: summary.name,
    "busiest first": lambda summary: (
        -((summary.is_responding and split_produce_rate(summary.state.rates).by_applications) or 0.0),
        summary.name,
    ),
}
_HINTS: Final = (
    ("enter", "open"), ("n", "new cluster"), ("e", "edit profile"), ("x", "hide"), ("o", "others"), ("/", "filter"),
    ("s", "sort"), ("r", "refresh"), ("y", "copy as text"), (":", "go"), ("?", "help"), ("q", "quit"),
)  # fmt: skip
_ESSENTIAL_HINTS: Final = ("enter", "n", "o", "/", "r", "?", "q")


@frozen
class OpenConsole:
    """A request to open the console for the named cluster."""

    name: str


@frozen
class EditProfile:
    """A request to open the named profile in an editor."""

    name: str


@frozen
class ChooseOther:
    """A request to choose a cluster that is not in the list."""


type NextAction = OpenConsole | EditProfile | ChooseOther | KeepCluster | UseTarget


@dataclass
class ClusterListState:
    """The selection, filter, sort order and scroll position of the list. They persist while a console is open."""

    times: TimeFormatter = field(default_factory=TimeFormatter)
    chosen: str | None = None
    """The name of the selected cluster, or None to select whichever is first."""
    filter: str = ""
    order: str = ""
    scroll: ScrollPosition = field(default_factory=ScrollPosition)


class _HealthChanged(Message):
    """A message that a cluster's health has changed."""


class ClustersApp(NotifyingApp, ThemedApp[NextAction]):
    """The app that lists all clusters. It exits with the next action, or with None if the user quits."""

    TITLE = "ktui"
    ENABLE_COMMAND_PALETTE = False
    AUTO_FOCUS = None
    CSS = """
    Screen { layout: vertical; background: $background; color: $foreground; }
    Toast { max-width: 70; padding: 0 1; margin-bottom: 1; background: $surface; }
    """
    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("ctrl+c", "interrupt", priority=True),
        Binding("up,k", "move(-1)"),
        Binding("down,j", "move(1)"),
        Binding("pageup", f"move({-_PAGE_STEP})"),
        Binding("pagedown", f"move({_PAGE_STEP})"),
        Binding("home,g", "first"),
        Binding("end,G", f"move({_UNLIMITED})"),
        Binding("enter", "open"),
        Binding("escape", "go_back"),
        Binding("n", "new"),
        Binding("e", "edit"),
        Binding("x", "hide"),
        Binding("o", "others"),
        Binding("slash", "filter"),
        Binding("s", "sort"),
        Binding("r", "ask_again"),
        Binding("y", "copy"),
        Binding("U", "utc"),
        Binding("colon", "go"),
        Binding("question_mark,f1", "help"),
        Binding("q", "leave"),
    ]

    def __init__(
        self,
        known: KnownClusters,
        place: ClusterListState,
        *,
        appearance: ConsoleAppearance | None = None,
        has_way_back: bool = False,
        message: str = "",
    ) -> None:
        """Create the app. `message` is an error message that explains why the previous action failed."""
        super().__init__(appearance or ConsoleAppearance())
        self._known = known
        self._list_state = place
        self._has_way_back = has_way_back
        self._error_message = message
        self._facts = ClusterListData((), (), None, 0.0, place.times, self._console_key)
        self._is_refresh_pending = False
        self._heartbeat: Heartbeat | None = None
        self._board = ClusterBoard()
        self._filter_bar = FilterBar()
        self._command_bar = CommandBar(
            lambda prefix: [name for name in known.by_name if name.startswith(prefix)]
        )
        self._key_bar = KeyBar()

    def compose(self) -> ComposeResult:
        yield from (self._board, self._filter_bar, self._command_bar, self._key_bar)

    def on_mount(self) -> None:
        self._known.on_change = self._request_refresh
        self._heartbeat = Heartbeat(self, UpdateThrottle())
        self._refresh_summaries()
        if self._error_message:
            self.refuse(self._error_message)

    def on_unmount(self) -> None:
        self._known.on_change = lambda: None
        if self._heartbeat is not None:
            self._heartbeat.stop()

    # Rendering

    def _request_refresh(self) -> None:
        """Schedule a refresh of the list, unless one is pending. This is safe to call from any thread."""
        if not self._is_refresh_pending:
            self._is_refresh_pending = True
            self.post_message(_HealthChanged())

    def tick(self) -> None:
        """Refresh the list if that is due. This is called once per second.

        A long list updates its figures less often, but health changes always appear immediately.
        """
        if abs(time.time() - self._facts.now) + 0.5 >= min(
            len(self._facts.everything) / _CLUSTERS_DRAWN_PER_S, _MAX_REDRAW_INTERVAL_S
        ):
            self._refresh_summaries()

    @on(_HealthChanged)
    @on(ClusterBoard.Resized)
    def _refresh_summaries(self) -> None:
        """Collect the current summary of every cluster and redraw the list."""
        self._is_refresh_pending = False
        now = time.time()
        self._facts = replace(self._facts, everything=self._known.summaries(now), now=now)
        self._redraw()

    def _redraw(self) -> None:
        """Filter and sort the summaries, then update the board and the key hints."""
        list_state = self._list_state
        facts = replace(self._facts, times=self._list_state.times)
        shown = sorted(
            (summary for summary in facts.everything if self._matches_filter(summary)),
            key=_SORT_KEYS[list_state.order],
        )
        names = [summary.name for summary in shown]
        selected = list_state.chosen if list_state.chosen in names else next(iter(names), None)
        hidden_count = len(self._known.hidden_profiles)
        notes = (
            list_state.filter and f"/{safe(list_state.filter)}",
            list_state.order,
            hidden_count and f"{hidden_count} hidden",
        )
        self._facts = replace(
            facts, shown=shown, selected=selected, notes=[str(note) for note in notes if note]
        )
        width, height = self._board.size
        if width and height:
            self._board.show(render_page(self._facts, width, height, list_state.scroll), selected)
        has_space = width >= sum(len(key) + len(label) + 3 for key, label in _HINTS)
        self._key_bar.show([hint for hint in _HINTS if has_space or hint[0] in _ESSENTIAL_HINTS])

    def _matches_filter(self, summary: ClusterSummary) -> bool:
        """Return whether every word of the filter occurs in the cluster's name, environment or status."""
        if not self._list_state.filter:
            return True
        text = f"{summary.name} {summary.environment or ''} {self._status_text(summary)}".casefold()
        return all(word in text for word in self._list_state.filter.casefold().split())

    def _status_text(self, summary: ClusterSummary) -> str:
        """Return a cluster's status as plain, untruncated text."""
        return plain(status_line(summary, self._list_state.times, self._facts.now, _UNLIMITED))

    def _console_key(self, command: str) -> str:
        """Return the label of the key that runs `command` in a console."""
        return key_text(BY_NAME[command], self._known.config.keymap)

    # Keys

    def check_action(self, action: str, parameters: tuple[object, ...]) -> bool | None:
        """Disable the list's key bindings while a dialog or an input bar is open."""
        is_busy = len(self.screen_stack) > 1 or self._filter_bar.is_open or self._command_bar.is_open
        return not is_busy or action in ("interrupt", "focus_next", "focus_previous")

    def action_move(self, step: int) -> None:
        """Move the selection by `step` rows, stopping at either end of the list."""
        names = [summary.name for summary in self._facts.shown]
        if self._facts.selected is not None:
            self._list_state.chosen = names[
                min(max(names.index(self._facts.selected) + step, 0), len(names) - 1)
            ]
            self._redraw()

    def action_first(self) -> None:
        """Select the first cluster, and keep the first one selected when the order changes."""
        self._list_state.chosen = None
        self._redraw()

    def on_mouse_scroll_down(self) -> None:
        self.action_move(1)

    def on_mouse_scroll_up(self) -> None:
        self.action_move(-1)

    @on(ClusterBoard.Clicked)
    def _handle_click(self, event: ClusterBoard.Clicked) -> None:
        """Select the clicked cluster, and open it on a double click."""
        self._list_state.chosen = event.cluster
        self._redraw()
        if event.is_double:
            self.action_open()

    def action_open(self) -> None:
        """Open the console for the selected cluster."""
        if self._facts.selected is not None:
            self._open_cluster(self._facts.selected)

    def _open_cluster(self, name: str) -> None:
        """Exit the list with a request to open the named cluster."""
        self._list_state.chosen = name
        self.exit(OpenConsole(name))

    def action_go_back(self) -> None:
        """Clear the filter if there is one. Otherwise return to the previous console, if any."""
        if self._list_state.filter:
            self._list_state.filter = ""
            self._redraw()
        elif self._has_way_back:
            self.exit(KeepCluster())

    def action_new(self) -> None:
        """Show the form that creates a profile for a new cluster."""
        config = self._known.config
        form = ConnectForm(config.path, frozenset(config.profiles), is_profile=True)
        self.push_screen(form, lambda values: self.exit(form.choice) if values is not None else None)

    def action_edit(self) -> None:
        """Exit the list with a request to edit the selected cluster's profile."""
        name = self._facts.selected
        if name in self._known.config.profiles:
            self.exit(EditProfile(str(name)))
        elif name is not None:
            self.refuse(f"{name} has no profile. Press n to create one.")

    def action_hide(self) -> None:
        """Hide the selected cluster until ktui exits."""
        name = self._facts.selected
        if name is not None:
            self._known.hide(name)
            has_profile = name in self._known.config.profiles
            hint = " To hide it permanently, set all_clusters = false in its profile." if has_profile else ""
            self.show_feedback(f"{name} is hidden until ktui exits.{hint}")
            self._refresh_summaries()

    def action_others(self) -> None:
        """Exit the list with a request to choose a cluster that is not listed."""
        self.exit(ChooseOther())

    def action_sort(self) -> None:
        """Switch to the next sort order."""
        orders = list(_SORT_KEYS)
        self._list_state.order = orders[(orders.index(self._list_state.order) + 1) % len(orders)]
        self._redraw()

    def action_ask_again(self) -> None:
        """Refresh all clusters, and retry authentication for the selected one only.

        Many profiles may share an account, which too many failed attempts would lock.
        """
        for name, cluster in self._known.by_name.items():
            cluster.refresh(with_login=name == self._facts.selected)
        self.show_feedback("Refreshing all clusters.")

    def action_copy(self) -> None:
        """Copy the listed clusters and their status to the clipboard as text."""
        facts = self._facts
        name_width = max((text_width(safe(summary.name)) for summary in facts.shown), default=0)
        lines = [
            f"{HEALTH_SYMBOLS[summary.health].text} {fit(safe(summary.name), name_width)}  "
            + ": ".join(filter(None, (self._status_text(summary), status_detail(summary))))
            for summary in facts.shown
        ]
        self.copy_to_clipboard("\n".join((facts.times.full(facts.now), *lines)))
        self.show_feedback("Copied the list.")

    def action_utc(self) -> None:
        """Toggle between local time and UTC."""
        self._list_state.times = self._list_state.times.toggled()
        self._redraw()

    def action_help(self) -> None:
        self.push_screen(clusters_help())

    def action_leave(self) -> None:
        """Quit ktui with exit code 0."""
        self.leave(0)

    def action_interrupt(self) -> None:
        """Quit ktui with the exit code for Ctrl+C."""
        self.leave(terminal.INTERRUPTED_CODE)

    def leave(self, code: int) -> None:
        """Quit with this exit code, and force the process to end if the shutdown takes too long."""
        if not self.is_headless:
            terminal.schedule_forced_exit(code)
        self.exit(None, return_code=code)

    # Text input

    def action_filter(self) -> None:
        """Open the filter bar."""
        self._filter_bar.open(self._list_state.filter)

    @on(FilterBar.FilterChanged)
    def _handle_filter_changed(self, event: FilterBar.FilterChanged) -> None:
        """Apply the filter as it is typed."""
        self._list_state.filter = event.text
        self._redraw()

    @on(FilterBar.FilterClosed)
    def _handle_filter_closed(self, event: FilterBar.FilterClosed) -> None:
        """Keep the filter if it was confirmed, and clear it otherwise."""
        self._list_state.filter = event.bar.text if event.kept else ""
        self._redraw()

    def action_go(self) -> None:
        """Open the command bar, in which a cluster can be opened by name."""
        self._command_bar.open()

    @on(CommandBar.CommandEntered)
    def _handle_command(self, event: CommandBar.CommandEntered) -> None:
        """Open the cluster whose name or unique prefix was entered, or quit on `q` or `quit`."""
        names = self._known.by_name
        found = (
            [event.text] if event.text in names else [name for name in names if name.startswith(event.text)]
        )
        if event.text in _QUIT_COMMANDS and event.text not in names:
            self.leave(0)
        elif len(found) == 1:
            self._open_cluster(found[0])
        elif found:
            self.refuse(f"Did you mean {' or '.join(found[:5])}?")
        else:
            self.refuse(f"No cluster named {event.text} is listed. Press o for other clusters.")


def clusters_help() -> Notice:
    """Build the dialog that explains the list's health symbols and keys."""
    symbols = (
        line(HEALTH_SYMBOLS[health], f"      {description}") for health, description in _MEANINGS.items()
    )
    keys = (line(TextRun(f"{key:<7}", Tone.KEY), description) for key, description in _KEYS.items())
    return Notice("Help", "All clusters, worst first. This list is read-only.", (*symbols, (), *keys))
