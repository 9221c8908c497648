"""The dispatcher that maps command names to their actions."""

import threading
from collections.abc import Awaitable, Callable, Coroutine, Mapping
from dataclasses import replace
from typing import Any, Protocol

from textual.theme import BUILTIN_THEMES

from ktui.adapters.common.running_work import running_work
from ktui.tui.actions.command import CommandError
from ktui.tui.actions.commands import BY_NAME, EXPORT_FORMATS, Command
from ktui.tui.actions.page_stack import Location, PageStack
from ktui.tui.actions.resource_types import resolve_command
from ktui.tui.actions.screens import BY_NAME as SCREENS
from ktui.tui.actions.selection import Selection
from ktui.tui.application.availability import (
    HasView,
    available_commands,
    disabled_reason,
    is_key_active,
    not_available_message,
    target_location,
    unavailable_reason,
    usage_instructions,
)
from ktui.tui.application.command_line import ParsedCommand
from ktui.tui.application.replay_handlers import replay_handlers, request_replay, seek
from ktui.tui.console.feed_calls import run_on_feed
from ktui.tui.console.state import PACE_STEP, ConsoleState
from ktui.tui.lists.partition_name import named_partition
from ktui.tui.resources.page_tabs import page_at
from ktui.tui.screen_names import ScreenName
from ktui.tui.text.formats import size_with_unit
from ktui.tui.themes.palettes import OWN_THEMES
from ktui.tui.tty import terminal
from ktui.tui.tty.unexpected_errors import log_unexpected_error
from ktui.tui.views.pages import load_view_class
from ktui.widgets.bars.command_bar import CommandBar
lazy from ktui.adapters.client.connections.blocking.guard import allow_retry
lazy from ktui.adapters.client.connections.blocking.policy import OUTAGE_ENDED
lazy from ktui.tui.application.picker import pick_location
lazy from ktui.tui.views.problems.chat_text import chat_text

_COPY_AGAIN_S = 5.0


class CommandHost(Protocol):
    """The interface that the command dispatcher requires of the application."""

    @property
    def state(self) -> ConsoleState: ...
    @property
    def page_stack(self) -> PageStack: ...
    @property
    def pages(self) -> HasView: ...
    @property
    def command_bar(self) -> CommandBar: ...
    @property
    def theme(self) -> str: ...

    async def show_place(self, place: Location) -> None:
        """Display the view for a location."""

    def show_all(self) -> None:
        """Redraw the header and the current view."""

    def show_header(self) -> None:
        """Update the header and the tab bar."""

    def show_keys(self) -> None:
        """Update the key bar."""

    def repaint(self) -> None: ...
    def show_help(self) -> None: ...
    def open_filter(self) -> None: ...
    def show_feedback(self, message: str) -> None:
        """Show brief feedback for a command, replacing the previous feedback."""

    def refuse(self, message: str) -> None:
        """Show an error notification that explains why a command did not run."""

    def switch_theme(self, theme: str) -> None: ...
    def copy_to_clipboard(self, text: str) -> None: ...
    def capture_screen(self) -> None: ...
    def leave(self, code: int) -> None:
        """Exit the application with the given code."""

    async def action_quit(self) -> None:
        """Exit at the user's request, after a confirmation if that would interrupt running work."""

    def switch_cluster(self) -> None:
        """Leave for another cluster, after a confirmation if that would interrupt running work."""
        self.leave_for_another()

    def leave_for_another(self) -> None:
        """Exit and signal the caller to switch to another cluster."""

    def action_suspend_process(self) -> None: ...
    def simulate_key(self, key: str) -> None: ...

    def toggle_lock(self) -> None:
        """Lock changes, or open the dialog that unlocks them."""

    def open_change(self, command: Command, chosen: Selection) -> None:
        """Open the dialog for a change to the selection."""

    def start_dialog_worker(self, work: Coroutine[Any, Any, None], group: str) -> None:
        """Run a coroutine that opens dialogs."""


class CommandDispatcher:
    """A dispatcher that runs console commands from keys, the palette and the command line."""

    def __init__(self, host: CommandHost) -> None:
        self._host = host
        self._last_locations: dict[str, Location] = {}
        """The location last shown on each screen that has a picker."""
        self._copied_row: tuple[str | None, float] = None, 0.0
        """The name of the row that was last copied, and when."""
        self._handlers: dict[str, Callable[[], Awaitable[None] | None]] = {
            "open": lambda: host.simulate_key("enter"),
            "back": self._back,
            "last-screen": self._show_last_screen,
            "quit": self._quit,
            "filter": host.open_filter,
            "cmd": lambda: self._open_command_bar(""),
            "help": host.show_help,
            "clusters": host.switch_cluster,
            "repaint": host.repaint,
            "suspend": host.action_suspend_process,
            "pause": self._toggle_pause,
            "utc": self._toggle_utc,
            "refresh": self._refresh,
            "read-configs": self._read_configs,
            "retry-zookeeper": self._retry_zookeeper,
            "slower": lambda: self._change_pace(PACE_STEP),
            "faster": lambda: self._change_pace(1 / PACE_STEP),
            "scale": self._toggle_shared_scale,
            "history": self._show_history,
            "copy": self._copy_selection,
            "snooze": self._snooze_problem,
            "export": self._export,
            **replay_handlers(lambda: host.state),
            "earlier": self._open_recording,
            "lock": host.toggle_lock,
            "theme": lambda: host.switch_theme(next_theme(host.theme)),
        }

    def offered(self) -> frozenset[str]:
        """Return the names of the commands that can run in the current context."""
        return available_commands(self._host)

    @property
    def keymap(self) -> Mapping[str, str]:
        return self._host.state.settings.keymap

    def handles_key(self, name: str) -> bool:
        """Return whether the command's key is active: it runs the command or explains why that is not allowed."""
        return is_key_active(self._host, BY_NAME[name])

    def explain_inactive_key(self, name: str) -> None:
        """Say why the key of a command does nothing here."""
        if (reason := unavailable_reason(self._host, BY_NAME[name])) is not None:
            self._host.show_feedback(reason)

    async def run(self, name: str) -> None:
        """Run a command from its key or the palette, or show why it cannot run."""
        self._host.pages.view.select_row_for(name)
        reason = unavailable_reason(self._host, BY_NAME[name])
        if reason is not None:
            self._host.refuse(reason)
            return
        try:
            await self._execute(name)
        except CommandError as error:
            self._host.refuse(str(error))

    async def _execute(self, name: str) -> None:
        """Carry out a command whose availability was checked: open a change, navigate, call a handler or
        delegate to the view.
        """
        command = BY_NAME[name]
        if command.opens_dialog:
            self._open_change_dialog(command)
        elif name in self._host.pages.view.commands_with_choice():
            self._host.start_dialog_worker(self._pick_and_go(name), name)
        elif (place := target_location(self._host, command) or self._screen_location(name)) is not None:
            if place.subject is not None:
                self._host.pages.view.keep_selection()
            await (self._restart_at if command.starts_over else self.go)(place)
            # A user who opens a whole list does not expect the filter of an earlier task.
            if place.subject is None:
                self._host.pages.view.set_filter("")
        elif name in self._handlers:
            if (waiting := self._handlers[name]()) is not None:
                await waiting
        elif command.argument.is_required:
            self._open_command_bar(f"{command.name} ")
        elif (
            tail := self._host.state.tail
        ) and name in tail.commands() - self._host.pages.view.offered_commands():
            self._host.show_feedback(tail.run_command(name))
            self._host.show_all()
        else:
            view = self._host.pages.view
            (view.run_table_command if name in view.table_commands() else view.run_command)(name)
            self._host.show_keys()

    async def _pick_and_go(self, name: str) -> None:
        if (place := await pick_location(self._host.pages.view, name)) is not None:
            await self.go(place)

    async def _show_history(self) -> None:
        view = self._host.pages.view
        if (place := view.history_location()) is not None and not view.show_in_place(place):
            await self.go(place)

    def _screen_location(self, name: str) -> Location | None:
        """Return the location that a screen's command opens, or None if the name is not a screen.

        A screen with a picker opens the picker. If the picker is already displayed, the screen returns to its
        last subject. One that `resumes` does so from any other screen too.
        """
        if name not in SCREENS:
            return None
        place = Location(name)
        here = self._host.page_stack.here
        returns = here == place or (SCREENS[name].resumes and here.screen != name)
        return self._last_locations.get(name, place) if returns else place

    def make_run_callback(self, name: str) -> Callable[[], Awaitable[None]]:
        """Create a palette callback that later runs the command on the current selection."""
        command = BY_NAME[name]
        uses_selection = command.opens_dialog and (command.is_local or command.needs_topic)
        selection = self._current_selection(command) if uses_selection else None

        async def start() -> None:
            """Run the command, or reject it if the selection has changed since the palette opened."""
            if (
                selection is None
                or (current := self._current_selection(command)) == selection
                or unavailable_reason(self._host, command)
            ):
                await self.run(name)
            elif command.needs_topic and selection.topics and current.topics == selection.topics:
                # A tail's cursor advances by itself.
                self._host.open_change(
                    resolve_command(command, selection.resource, selection.listed), selection
                )
            else:
                self._host.refuse("The selection has changed. Check it and try again.")

        return start

    def availability(self, command: Command) -> str:
        """Return a short phrase that says why a command is unavailable here, or which screen offers it."""
        if (reason := disabled_reason(self._host, command)) is not None:
            return f"{reason[0].lower()}{reason[1:]}".partition(". ")[0].removesuffix(".")
        return "not available here" if command.where is None else f"in {SCREENS[command.where.screen].label}"

    def make_guide_callback(self, command: Command) -> Callable[[], Awaitable[None]]:
        """Create a palette callback that guides the user to a command that is not offered here.

        The callback never runs the command.
        """

        async def show_guidance() -> None:
            """Open the screen that offers the command and show instructions, or explain why the command is
            unavailable.
            """
            host = self._host
            where = command.where
            if reason := disabled_reason(host, command) or (
                where and disabled_reason(host, BY_NAME[where.screen])
            ):
                host.refuse(reason)
            elif where is None:
                host.refuse(not_available_message(host, command))
            else:
                await self.go(Location(where.screen))
                host.show_feedback(usage_instructions(command, self.keymap))

        return show_guidance

    def make_prompt_callback(self, text: str) -> Callable[[], None]:
        """Create a callback that opens the command bar with this text filled in."""
        return lambda: self._open_command_bar(text)

    def make_theme_callback(self, theme: str) -> Callable[[], None]:
        """Create a callback that switches to this theme."""
        return lambda: self._host.switch_theme(theme)

    async def run_typed(self, order: ParsedCommand) -> None:
        """Run a command from the command line with its argument. Raises CommandError if it cannot run."""
        command = order.command
        argument = order.argument
        if command.name == "seek" and self._host.state.player is None:
            command = BY_NAME["earlier"]
        # A word without a target of its own acts on the selection, exactly as its key does.
        is_like_key = command.needs_selection or not (
            command.changes_cluster or command.name in SCREENS or command.argument.is_required
        )
        if is_like_key:
            self._host.pages.view.select_row_for(command.name)
        reason = (unavailable_reason if is_like_key else disabled_reason)(self._host, command)
        if reason is not None:
            raise CommandError(reason)
        match command.name:
            case "quit":
                await self._host.action_quit()
            case name if argument and name in SCREENS and not SCREENS[name].takes_no_subject:
                await self.go(self._typed_location(name, argument))
            case "theme" if argument:
                self._host.switch_theme(resolve_theme(argument))
            case "seek":
                self._host.show_feedback(seek(self._host.state, argument))
            case "earlier":
                await self._open_recording(argument)
            case _ if command.opens_dialog:
                self._open_change_dialog(command, argument)
            case "filter" if argument:
                self._host.pages.view.set_filter(argument)
            case "sort":
                self._host.pages.view.run_table_command("sort", argument)
            case "export":
                self._export(argument.lower())
            case "snooze":
                self._snooze_problem(argument)
            case _ if command.is_local and command.argument.is_required:
                self._host.show_feedback(self._host.pages.view.run_with_argument(command.name, argument))
            case _:
                await self._execute(command.name)
                if argument:
                    self._host.pages.view.set_filter(argument)

    def _typed_location(self, name: str, argument: str) -> Location:
        """Return what a screen's command opens. `orders-3` means a partition, unless a topic has that name."""
        screen = SCREENS[name]
        topics = self._host.state.snapshot.topics
        location = screen.location_for(argument)
        subject = str(location.subject)
        named = None if topics.get(subject) else named_partition(subject, topics)
        if named is None or screen.of_partition is None:
            return location
        return screen.of_partition(replace(location, subject=named[0]), named[1])

    async def _restart_at(self, place: Location) -> None:
        """Display a location and clear the navigation history."""
        self._host.page_stack.start(place)
        await self._host.show_place(place)
        self._host.pages.view.start_over()

    async def go(self, place: Location) -> None:
        """Navigate to a location and keep the current one in the history, unless both are tabs of one page."""
        try:
            load_view_class(place.screen)
            if SCREENS[place.screen].choice:
                load_view_class(place.screen, is_choice=True)
        except ImportError as error:
            # For example, after an upgrade. A crash would interrupt running changes.
            self._host.refuse(log_unexpected_error(error, f"the {SCREENS[place.screen].label} screen"))
            return
        stack = self._host.page_stack
        page = page_at(place)
        if page is not None and page == page_at(stack.here):
            stack.switch_tab(place)
        else:
            stack.go(place)
        await self._show(place)
        if SCREENS[place.screen].starts_fresh:
            self._host.pages.view.run_command("begin")

    async def _show(self, place: Location) -> None:
        """Display a location, and note it as the one that its screen's key returns to."""
        if SCREENS[place.screen].choice and place.subject is not None:
            self._last_locations[place.screen] = place
        await self._host.show_place(place)

    async def leave_deleted_topic(self, name: str) -> None:
        """Remove a deleted topic's screens from the history. If one is displayed, go to Topics or the review."""
        stack = self._host.page_stack
        before = self._host.page_stack.here
        places = [Location(screen.name, name) for screen in SCREENS.values() if screen.shows_one_topic]
        for place in places:
            stack.forget(place)
            if (last := self._last_locations.get(place.screen)) and last.subject == name:
                del self._last_locations[place.screen]
        if Location(before.screen, before.subject) in places:
            if not SCREENS[stack.here.screen].lists_topics:
                stack.start(Location(ScreenName.TOPICS))
            await self._show(stack.here)

    async def _back(self) -> None:
        """Clear the user's filter if there is one, or else return to the previous location, or else clear the marks."""
        view = self._host.pages.view
        here = self._host.page_stack.here
        # A filter that came with a link was not typed by the user, so it is not cleared first.
        is_filter_of_place = view.filter_text == (
            here.subject if here.screen == ScreenName.PROBLEMS else here.start and here.aspect
        )
        if view.filter_text and not is_filter_of_place:
            view.set_filter("")
            self._host.show_keys()
        elif self._host.page_stack.can_go_back:
            await self._go_back()
        elif "unmark" in view.table_commands():
            view.run_table_command("unmark")
        elif terminal.is_served() and (under := SCREENS[here.screen].under) not in ("", here.screen):
            self._host.page_stack.start(Location(under))  # A link has opened this page.
            view.close()
            await self._show(self._host.page_stack.here)

    async def _go_back(self) -> None:
        self._host.pages.view.close()
        await self._show(self._host.page_stack.back())

    async def _show_last_screen(self) -> None:
        """Switch to the screen that was shown before this one, as it was left."""
        if self._host.page_stack.swap():
            await self._show(self._host.page_stack.here)
        else:
            self._host.show_feedback("No other screen has been opened yet.")

    async def _quit(self) -> None:
        """Go back if possible. Otherwise, leave a nested replay or exit the application."""
        if self._host.page_stack.can_go_back:
            await self._go_back()
        elif self._host.state.settings.leads_back:
            self._host.leave_for_another()
        else:
            await self._host.action_quit()

    async def _open_recording(self, time_text: str = "") -> None:
        """Load the cluster's recording at the given time, and exit so that the replay starts."""
        # Changes run on the feed's thread, and continue during a replay. Exports end with this application.
        if any(work.thread is threading.current_thread() for work in running_work()):
            raise CommandError("Cannot open the recording while an export is running. Wait for it to finish.")
        await request_replay(self._host.state, time_text)
        self._host.leave_for_another()

    def _open_command_bar(self, text: str) -> None:
        """Open the command bar with initial text for the user to complete."""
        self._host.command_bar.open(text)
        self._host.show_keys()

    def _toggle_pause(self) -> None:
        """Pause or resume the replay or the live screen updates."""
        if self._host.state.player is not None:
            self._host.state.player.toggle()
            return
        self._host.state.toggle_pause()
        self._host.show_all()

    def _toggle_utc(self) -> None:
        """Switch displayed times between local time and UTC."""
        state = self._host.state
        state.times = state.times.toggled()
        self._host.show_all()
        self._host.show_feedback(f"Times are shown in {state.times.name}.")

    def _toggle_shared_scale(self) -> None:
        """Switch sparklines between a shared scale and individual scales."""
        state = self._host.state
        state.has_common_scale = not state.has_common_scale
        self._host.show_all()
        self._host.show_feedback(
            "All sparklines now share one scale."
            if state.has_common_scale
            else "Each sparkline now has its own scale."
        )

    def _refresh(self) -> None:
        """Retry the connection and refresh all data.

        If the address now reaches a different cluster, switch to that cluster.
        """
        if self._host.state.player is None and self._host.state.newest.reaches_other_cluster:
            self._host.state.feed.submit(lambda cluster: cluster.switch_to_replacement())
        self._host.state.feed.retry_now()
        self._host.state.refresh()
        self._host.pages.view.run_command("refresh")
        backfill = self._host.state.past_traffic.refresh(self._host.state.clock_ms())
        self._host.show_feedback(f"Refreshing. {backfill}" if backfill else "Refreshing.")

    def _read_configs(self) -> None:
        """Read the topic configs once, through a broker if ZooKeeper is out of reach."""
        state = self._host.state

        async def read() -> None:
            if message := await run_on_feed(state.feed, lambda cluster: cluster.read_configs()):
                self._host.show_feedback(message)
            state.refresh()

        self._host.pages.view.run_worker(read(), exit_on_error=False)

    def _retry_zookeeper(self) -> None:
        """Allow the requests that the ZooKeeper guard withheld to be sent again, then refresh."""
        state = self._host.state

        async def end_outage() -> None:
            if await run_on_feed(state.feed, lambda cluster: cluster.retry_zookeeper()):
                self._host.show_feedback(OUTAGE_ENDED)
                state.refresh()

        self._host.show_feedback(allow_retry(state.snapshot.cluster_id))
        state.refresh()
        self._host.pages.view.run_worker(end_outage(), exit_on_error=False)

    def _change_pace(self, factor: float) -> None:
        """Scale the replay speed, the view's own rate or the refresh interval. A factor above 1 slows it down."""
        if self._host.state.player is not None:
            speed = self._host.state.player.scale_speed(1 / factor)
            self._host.show_feedback(f"Replay speed: {speed:g}x.")
            return
        message = self._host.pages.view.change_pace(factor)
        if message is not None:
            self._host.show_feedback(message)
            return
        pace = self._host.state.set_pace(factor)
        self._host.show_feedback(f"Refresh rate: {_format_pace(pace)}.")

    def _copy_selection(self) -> None:
        """Copy the view's selected text to the clipboard and confirm it."""
        view = self._host.pages.view
        state = self._host.state
        problem = view.clipboard_problem()
        text = view.clipboard_text() if problem is None else chat_text(problem, state)
        name = view.clipboard_name()
        previous, at = self._copied_row
        self._copied_row = name, state.monotonic()
        if name is not None and name == previous and state.monotonic() - at < _COPY_AGAIN_S:
            text = name
            name = None
            self._copied_row = (None, 0.0)
        if text:
            self._host.copy_to_clipboard(text)
            hint = f"  (press {state.key('copy')} again for only the {view.clipboard_name_label})"
            self._host.show_feedback(copy_confirmation(text) + (hint if name and name != text else ""))

    def _snooze_problem(self, duration: str = "") -> None:
        """Snooze the selected problem for a duration, or toggle its snooze if no duration is given.

        Everything is redrawn because the header and tabs use the same problem list. Raises CommandError if
        snoozing is unavailable.
        """
        if (reason := unavailable_reason(self._host, BY_NAME["snooze"])) is not None:
            raise CommandError(reason)
        if duration:
            self._host.show_feedback(self._host.pages.view.run_with_argument("snooze", duration))
        else:
            self._host.pages.view.run_command("snooze")
        self._host.show_all()

    def _export(self, file_format: str = "") -> None:
        """Save the table or a screenshot in one of the `EXPORT_FORMATS`. Raises CommandError if that is impossible.

        Without a format, run the view's own export if it has one, or else save a screenshot and the table as CSV.
        """
        view = self._host.pages.view
        screen = self._host.page_stack.here.screen
        if file_format not in ("", *EXPORT_FORMATS):
            raise CommandError(f"Unknown format {file_format!r}. Choose from: {', '.join(EXPORT_FORMATS)}.")
        if file_format == "screenshot":
            self._host.capture_screen()
        elif file_format:
            if not view.export_table(screen, file_format):
                key = self._host.state.key("export")
                raise CommandError(
                    f"This screen has no table rows to export. Press {key} to save what it shows."
                )
        elif "export" in view.offered_commands():
            view.run_command("export")
        else:
            self._host.capture_screen()
            view.export_table(screen, "csv")

    def _open_change_dialog(self, command: Command, argument: str = "") -> None:
        """Open the dialog for a change to the resource named in the argument, or else to the selection."""
        selection = command.argument.about(argument) if argument else self._current_selection(command)
        if selection == Selection() and command.argument.needed:
            raise CommandError(f"{command.display_name} requires {command.argument.needed}.")
        self._host.open_change(resolve_command(command, selection.resource, selection.listed), selection)

    def _current_selection(self, command: Command) -> Selection:
        """Return the selection in the current view that the command applies to."""
        view = self._host.pages.view
        if command.needs_topic and (topic := view.current_topic()) is not None:
            chosen = view.current_selection()
            is_topic_command = (
                resolve_command(command, chosen.resource, chosen.listed) is command
                and not command.specializes
            )
            return Selection(topics=(topic,)) if is_topic_command else self._with_marks(command, chosen)
        if not command.is_local:
            return Selection()
        return self._with_marks(command, view.selection_for_command(command.name))

    def _with_marks(self, command: Command, selection: Selection) -> Selection:
        """Return the selection with the view's marked resources in place of the one under the cursor."""
        marked = self._host.pages.view.marked_resources()
        if selection.resource is None and (selection.topics or selection.partitions):  # The key is a topic's.
            return selection
        if not marked or resolve_command(command, marked[0]).makes_new:
            return selection
        return replace(selection, resource=marked[0], marked=marked, is_marked=True)


def copy_confirmation(text: str) -> str:
    """Return the message that confirms a copy to the clipboard.

    Multi-line text is summarized by size, because its first line may be just a bracket.
    """
    if (lines := len(text.splitlines())) > 1:
        return f"Copied {lines:,} lines, {size_with_unit(len(text.encode(errors='replace')))}."
    shown = text.replace("\t", "  ")
    return f"Copied: {shown[:50]}{'…' if len(shown) > 50 else ''}"


def next_theme(worn: str) -> str:
    """Return the ktui theme that follows the current theme `worn`, wrapping around at the end."""
    names = list(OWN_THEMES)
    return names[(names.index(worn) + 1) % len(names)] if worn in names else names[0]


def resolve_theme(text: str) -> str:
    """Return the theme that matches a full name or a unique substring. Raises CommandError if there is none."""
    wanted = text.lower()
    for names in (OWN_THEMES, BUILTIN_THEMES):
        found = [name for name in names if wanted in name]
        if wanted in names or len(found) == 1:
            return wanted if wanted in names else found[0]
    raise CommandError(f"Unknown theme {text!r}. Choose from: {', '.join((*OWN_THEMES, *BUILTIN_THEMES))}.")


def _format_pace(pace: float) -> str:
    """Format a refresh interval multiplier as `normal`, `2x slower` or `2x faster`."""
    return "normal" if pace == 1 else f"{pace:g}x slower" if pace > 1 else f"{1 / pace:g}x faster"
