"""Whether a command works here and now, and if not, why: one answer for its key, the palette and its word."""

from __future__ import annotations

from typing import Final, Protocol

from ktui.tui.actions.commands import COMMANDS, Command
from ktui.tui.actions.page_stack import PageStack, Place
from ktui.tui.actions.screens import BY_NAME as SCREENS
from ktui.tui.console.state import ConsoleState
from ktui.tui.tty import terminal
from ktui.tui.views.view import View

READ_ONLY: Final = "This console is read-only."


class HasView(Protocol):
    @property
    def view(self) -> View: ...


class Shown(Protocol):
    """Where the user is in the console."""

    @property
    def state(self) -> ConsoleState: ...
    @property
    def page_stack(self) -> PageStack: ...
    @property
    def pages(self) -> HasView: ...


def leads_to(shown: Shown, command: Command) -> Place | None:
    """Where it leads from here."""
    return None if command.leads is None else command.leads(shown.pages.view)


def offered(shown: Shown) -> frozenset[str]:
    """The commands that work here and now."""
    offers = shown.pages.view.offers()
    return frozenset(
        command.name
        for command in COMMANDS
        if why_never(shown, command) is None and _why_not_here(shown, command, offers) is None
    )


def why_not(shown: Shown, command: Command) -> str | None:
    """None: it works here and now."""
    return why_never(shown, command) or _why_not_here(shown, command, shown.pages.view.offers())


def is_heard(shown: Shown, command: Command) -> bool:
    """Whether its key does something: it works, or is answered with why it may not be."""
    is_here = _why_not_here(shown, command, shown.pages.view.offers()) is None
    return is_here and _why_elsewhere(shown, command) is None


def why_never(shown: Shown, command: Command) -> str | None:
    """Why it does not work on any page, also where its word is followed by what it is about."""
    return _why_elsewhere(shown, command) or _why_forbidden(shown, command)


def _why_elsewhere(shown: Shown, command: Command) -> str | None:
    """Why this console cannot run the command at all."""
    settings, is_replay = shown.state.settings, shown.state.player is not None
    if is_replay and command.needs_cluster:
        return "This is a replay: there is no cluster to ask or to change."
    if is_replay and command.name in SCREENS and not SCREENS[command.name].is_recorded(shown.state.picture):
        return "That is not in this recording."
    if command.name == "earlier" and terminal.is_served():
        return "A page in a browser shows the cluster as it is now."
    if not is_replay and command.in_replay:
        return f"{command.spoken} is for replays; this cluster is live."
    if command.name == "lock" and settings.is_read_only:
        return READ_ONLY
    if command.name == "clusters" and not settings.can_switch:
        return "This console is for this one cluster."
    if command.name == "export" and terminal.is_served():
        return "A page in a browser writes no files."
    return None


def _why_forbidden(shown: Shown, command: Command) -> str | None:
    settings = shown.state.settings
    if not command.changes_cluster or settings.may_change:
        return None
    if settings.is_read_only:
        return READ_ONLY
    return f"Changes are locked; {shown.state.key('lock')} unlocks them."


def _why_not_here(shown: Shown, command: Command, offers: frozenset[str]) -> str | None:
    """Why the command does not apply to what is shown or under the cursor."""
    is_missing = (
        (command.is_local and command.name not in offers)
        or (command.needs_topic and shown.pages.view.topic_here() is None)
        or (command.leads is not None and not _leads_away(shown, command))
    )
    return f"There is nothing here for {command.spoken}." if is_missing else None


def _leads_away(shown: Shown, command: Command) -> bool:
    """To another screen than this one, to another order of a list, or within a screen that has a choice."""
    place, here = leads_to(shown, command), shown.page_stack.here
    is_choosing = here.subject is None and SCREENS[here.screen].choice
    if place is not None and (is_choosing or (command.name in SCREENS and SCREENS[command.name].choice)):
        return place != here
    return place is not None and (command.starts_over or place.screen != here.screen)
