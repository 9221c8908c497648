"""Keys and palette, made from the registry of commands."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from textual.app import SystemCommand
from textual.binding import Binding, BindingType

from ktui.tui.actions.commands import COMMANDS, Command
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
        if command.name not in offered:
            continue
        if command.argument.is_asked_for and not command.keys:
            wanted = command.argument.value.strip("[]")
            start: Callable[[], object] = dispatch.typer(f"{command.words[0]} ")
            yield SystemCommand(f"{command.title} {wanted}  (:{command.words[0]})", command.help, start)
        elif command.keys or command.words:
            how = command.key_text if command.keys else f":{command.words[0]}"
            yield SystemCommand(f"{command.title}  ({how})", command.help, dispatch.starter(command.name))
    for name in OWN_THEMES:
        yield SystemCommand(f"theme {name}", "the colours of the console", dispatch.wearer(name))
