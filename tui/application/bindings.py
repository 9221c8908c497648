"""Key bindings and palette entries, generated from the command registry."""

from collections.abc import Iterator

from textual.app import SystemCommand
from textual.binding import Binding, BindingType

from ktui.tui.actions.commands import COMMANDS, Command, how_to_run
from ktui.tui.application.dispatch import CommandDispatcher
from ktui.tui.themes.palettes import OWN_THEMES


def bindings() -> list[BindingType]:
    """Return a binding for every command, plus ctrl+c.

    Each binding's ID is the command's name, so that users can rebind it.
    """
    command_bindings: list[BindingType] = [_create_binding(command) for command in COMMANDS]
    return [*command_bindings, Binding("ctrl+c", "interrupt", "Quit", show=False, id="interrupt")]


def _create_binding(command: Command) -> Binding:
    """Create the hidden Textual binding that runs a command."""
    action = f"run('{command.name}')"
    # Textual's keymap only changes existing bindings, so a command without a key gets one that nobody can press.
    keys = command.keys or f"unbound-{command.name}"
    return Binding(keys, action, command.title, show=False, id=command.name, priority=command.comes_first)


def palette_entries(dispatch: CommandDispatcher) -> Iterator[SystemCommand]:
    """Yield palette entries for the currently available commands and for ktui's themes.

    The entry of a command that needs an argument opens the command bar with the command filled in.
    """
    offered = dispatch.offered()
    for command in COMMANDS:
        if command.name in offered:
            yield palette_entry(dispatch, command)
    for name in OWN_THEMES:
        yield SystemCommand(f"theme {name}", "switch to this theme", dispatch.make_theme_callback(name))


def palette_entry(dispatch: CommandDispatcher, command: Command, *, is_offered: bool = True) -> SystemCommand:
    """Build the palette entry for a command.

    If the command is not offered here, the entry explains why or leads to the command's screen.
    """
    key = how_to_run(command, dispatch.keymap)
    shortcuts = ", ".join(dict.fromkeys((key, command.display_name)))
    title = f"{command.title}  ({shortcuts})"
    if not is_offered:
        return SystemCommand(
            title, f"{command.help} ({dispatch.availability(command)})", dispatch.make_guide_callback(command)
        )
    if command.argument.is_required and not command.keys:
        title = f"{command.title} {command.argument.value}  ({shortcuts})"
        return SystemCommand(title, command.help, dispatch.make_prompt_callback(f"{command.name} "))
    return SystemCommand(title, command.help, dispatch.make_run_callback(command.name))
