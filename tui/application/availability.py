"""The rules for whether a command can run and why not, shared by keys, the palette and the command line."""

from collections.abc import Iterable, Mapping
from typing import Final, Protocol

from ktui.tui.actions.commands import COMMANDS, Command, how_to_run
from ktui.tui.actions.page_stack import Location, PageStack
from ktui.tui.actions.resource_types import NOT_IN_DEMO, SAMPLE_COMMANDS
from ktui.tui.actions.screens import BY_NAME as SCREENS
from ktui.tui.console.state import ConsoleState
from ktui.tui.screen_names import ScreenName
from ktui.tui.tty import terminal
from ktui.tui.views.choices import PICKABLE
from ktui.tui.views.view import View

READ_ONLY: Final = "This console is read-only."


class HasView(Protocol):
    """A page container that exposes the current view."""

    @property
    def view(self) -> View: ...


class ConsoleContext(Protocol):
    """The console state, navigation history and current view that determine which commands are available."""

    @property
    def state(self) -> ConsoleState: ...
    @property
    def page_stack(self) -> PageStack: ...
    @property
    def pages(self) -> HasView: ...


def target_location(shown: ConsoleContext, command: Command) -> Location | None:
    """Return the location that the command opens from the current view, or None."""
    return None if command.destination is None else command.destination(shown.pages.view)


def available_commands(shown: ConsoleContext, among: Iterable[Command] = COMMANDS) -> frozenset[str]:
    """Return the names of the commands that can run in the current context."""
    offers = shown.pages.view.all_commands()
    return frozenset(
        command.name
        for command in among
        if disabled_reason(shown, command) is None and _applies(shown, command, offers)
    )


def unavailable_reason(shown: ConsoleContext, command: Command) -> str | None:
    """Return the reason that the command cannot run in the current context, or None if it can."""
    reason = disabled_reason(shown, command)
    if reason or _applies(shown, command, shown.pages.view.all_commands()):
        return reason
    return not_available_message(shown, command)


def is_key_active(shown: ConsoleContext, command: Command) -> bool:
    """Return whether the command's key is active: it runs the command or explains why that is not allowed."""
    is_here = _applies(shown, command, shown.pages.view.all_commands())
    return is_here and _unsupported_reason(shown, command) is None


def disabled_reason(shown: ConsoleContext, command: Command) -> str | None:
    """Return the reason that the command cannot run on any screen, even with an argument, or None if it can."""
    return _unsupported_reason(shown, command) or _forbidden_reason(shown, command)


def _unsupported_reason(shown: ConsoleContext, command: Command) -> str | None:
    """Return the reason that this kind of console (live, replay or web) cannot run the command, or None if it can."""
    settings = shown.state.settings
    is_replay = shown.state.player is not None
    if is_replay and command.needs_cluster and not _works_in_demo(shown, command):
        return (
            NOT_IN_DEMO
            if settings.is_demo
            else "Not available in a replay. This command needs a live cluster."
        )
    if (
        is_replay
        and command.name in SCREENS
        and not SCREENS[command.name].is_recorded(shown.state.cluster_state)
    ):
        return "This recording has no data for that screen."
    if command.name == "earlier" and terminal.is_served():
        return "Recordings are not available in the web view."
    if command.name == "read-log" and terminal.is_served():
        return "The web view reads the metadata log only if ktui serve was started with --live-log."
    if not is_replay and command.in_replay:
        return f"{command.display_name} works only in a replay."
    if command.name == "lock" and settings.is_read_only:
        return READ_ONLY
    if command.name == "clusters" and not settings.can_switch:
        return "This console cannot switch clusters."
    if command.name == "export" and terminal.is_served():
        return "Export is not available in the web view."
    if (command.uses_files or command.name == "suspend") and terminal.is_served():
        return f"{command.display_name} is not available in the web view."
    return None


def _works_in_demo(shown: ConsoleContext, command: Command) -> bool:
    """Return whether this is the demo, and it has samples for the command and for the screen that it would open."""
    if not shown.state.settings.is_demo or command.name not in SAMPLE_COMMANDS:
        return False
    place = target_location(shown, command) if command.in_demo else None
    return place is None or SCREENS[place.screen].in_demo


def _forbidden_reason(shown: ConsoleContext, command: Command) -> str | None:
    """Return the reason that a change is blocked by read-only mode, the lock or stale data, or else None."""
    settings = shown.state.settings
    if command.needs_leaders and shown.state.snapshot.authentication_fault is not None:
        return "ktui cannot authenticate, so the current leaders are unknown."
    if not command.changes_cluster or settings.may_change or _works_in_demo(shown, command):
        return None
    locked = f"Changes are locked. Press {shown.state.key('lock')} to unlock them."
    reason = READ_ONLY if settings.is_read_only else locked
    # Users who type `:config` often only want to look.
    return f"{reason} To view configs, type :describe." if command.accepts_marked_configs else reason


def _applies(shown: ConsoleContext, command: Command, offers: frozenset[str]) -> bool:
    """Return whether the command applies to the current view and selection."""
    if command.name in PICKABLE and command.name in shown.pages.view.commands_with_choice():
        return True
    return not (
        (command.is_local and command.name not in offers)
        or (command.needs_topic and shown.pages.view.current_topic() is None)
        or (command.destination is not None and not _changes_location(shown, command))
    )


def not_available_message(shown: ConsoleContext, command: Command) -> str:
    """Return a message that says the command is not available here and where to find it."""
    if (reason := shown.pages.view.why_unavailable(command.name)) is not None:
        return reason
    message = f"{command.display_name} is not available here."
    where = command.where
    if where is None:
        return message
    if where.screen == shown.page_stack.here.screen:
        return f"{message} {where.first_step} first." if where.first_step else message
    step = f" and {where.first_step[0].lower()}{where.first_step[1:]}" if where.first_step else ""
    return f"{message} Go to {SCREENS[where.screen].command.display_name}{step}."


def usage_instructions(command: Command, keymap: Mapping[str, str]) -> str:
    """Return a message that explains how to run the command on the screen that offers it."""
    how = how_to_run(command, keymap)
    action = f"{'type' if how == command.display_name else 'press'} {how} to {command.help}."
    if command.where is not None and command.where.first_step:
        return f"{command.where.first_step}, then {action}"
    return f"{action[0].upper()}{action[1:]}"


def _changes_location(shown: ConsoleContext, command: Command) -> bool:
    """Return whether the command would navigate away from the current location.

    The target can be another screen, another sort order of a list, a tab of a topic, or another subject on a
    screen with a picker.
    """
    place = target_location(shown, command)
    here = shown.page_stack.here
    is_choosing = here.subject is None and SCREENS[here.screen].choice
    if place is not None and (is_choosing or (command.name in SCREENS and SCREENS[command.name].choice)):
        return place != here
    if place is None:
        return False
    is_topic_tab = place.screen == ScreenName.TOPIC and place.aspect is not None
    is_narrower = place.screen == ScreenName.PROBLEMS and place != here
    return command.starts_over or is_topic_tab or is_narrower or place.screen != here.screen
