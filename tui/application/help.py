"""Opens the help page, and runs the action that the user chooses there."""

import threading
from inspect import isawaitable
from typing import Any

from textual.app import App

from ktui.tui.actions.permissions import documented_changes
from ktui.tui.application.bindings import palette_entry
from ktui.tui.application.dispatch import CommandDispatcher
from ktui.tui.views.help.actions import other_actions, screen_actions
from ktui.tui.views.help.menu import ActionMenu
from ktui.tui.views.help.view import HelpScreen, help_lines
from ktui.tui.views.view import View


def open_help(app: App[Any], dispatch: CommandDispatcher, view: View, screen: str) -> None:
    """Show the actions of a view, with its legend and the full reference one key further."""
    state = view.state
    offered = dispatch.offered()
    keymap = dispatch.keymap
    unlock = {"lock": "unlock"} if state.settings.lock.is_locked else {}
    actions = screen_actions(view.ABOUT, {**view.priority_keys(), **unlock}, offered, keymap)
    labels = view.shown_keys()
    actions = [each._replace(label=labels.get(each.command.name, each.label)) for each in actions]
    others = other_actions(actions, offered, keymap)
    # These are made now, so that a change is refused if the selection moves while the page covers it.
    callbacks = {
        each.command.name: palette_entry(dispatch, each.command).callback for each in (*actions, *others)
    }

    def reference() -> HelpScreen:
        is_replay = state.player is not None
        return HelpScreen(
            help_lines(offered, keymap, state.newest_rates, is_replay=is_replay, page=view.ABOUT), screen
        )

    async def run(name: str | None) -> None:
        if name is not None and isawaitable(result := callbacks[name]()):
            await result

    app.push_screen(
        ActionMenu(screen, view.ABOUT.answers, actions, others, reference, view.help_notes()), run
    )
    # The reference lists the permissions of all operations, which take a fifth of a second to import.
    app.call_after_refresh(threading.Thread(target=documented_changes, name="ktui-load", daemon=True).start)
