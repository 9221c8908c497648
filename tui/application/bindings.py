"""Keys and palette, made from the registry of commands."""

from __future__ import annotations

from collections.abc import Iterator

from textual.app import SystemCommand
from textual.binding import Binding, BindingType

from ktui.tui.actions.commands import COMMANDS, Command, how_to_run
from ktui.tui.application.dispatch import Dispatch
from ktui.tui.look.themes import OWN_THEMES


def bindings() -> list[BindingType]:
    """A binding for every command with a key; its id is the command's name, so that it can be put on another key."""
    made: list[BindingType] = [_binding(command) for command in COMMANDS if command.keys]
    return [*made, Binding("ctrl+c", "interrupt", "Quit", show=False, id="interrupt")]


def _binding(command: Command) -> Binding:
    action = f"run('{command.name}')"
    return Binding(
        command.keys, action, command.title, show=False, id=command.name, priority=command.comes_first
    )


def palette(dispatch: Dispatch) -> Iterator[SystemCommand]:
    """The commands that work here and now; one that needs an argument is typed up to it."""
    offered = dispatch.offered()
    for command in COMMANDS:
        if command.name in offered:
            yield palette_entry(dispatch, command)
    for name in OWN_THEMES:
        yield SystemCommand(f"theme {name}", "switch to this theme", dispatch.wearer(name))


def palette_entry(dispatch: Dispatch, command: Command, *, is_offered: bool = True) -> SystemCommand:
    """Build the entry of a command. If the command is not offered here, the entry says why or leads to its screen."""
    key = how_to_run(command, dispatch.keymap)
    ways = ", ".join(dict.fromkeys((key, command.spoken)))
    title = f"{command.title}  ({ways})"
    if not is_offered:
        return SystemCommand(
            title, f"{command.help} ({dispatch.availability(command)})", dispatch.guide(command)
        )
    if command.argument.is_asked_for and not command.keys:
        title = f"{command.title} {command.argument.value}  ({ways})"
        return SystemCommand(title, command.help, dispatch.typer(f"{command.words[0]} "))
    return SystemCommand(title, command.help, dispatch.starter(command.name))
