"""Drives the console's forms and dialogs by keyboard."""

from collections.abc import Callable

from tests.support.programs.terminal import Terminal

PATIENCE_S = 30.0


def has(*parts: str) -> Callable[[list[str]], bool]:
    return lambda lines: all(any(part in line for line in lines) for part in parts)


def submit_form(terminal: Terminal, form: str, *keys: str) -> None:
    """Fill in a form with these keys, starting at its first field, and request the plan."""
    terminal.wait_for(form, PATIENCE_S)
    for key in keys:
        terminal.press(key)
    terminal.press("ctrl+s")


def confirm_plan(terminal: Terminal, plan: str, typed: str, end: str) -> None:
    """Wait for the plan, type the confirmation, and wait for the dialog to close."""
    # The screen behind the dialog may contain the same text. The hint appears only with the plan.
    hints = ("ctrl+y copies the command", "^y copy command")
    terminal.wait_for(lambda lines: any(has(plan, hint)(lines) for hint in hints), PATIENCE_S)
    terminal.type(typed)
    terminal.wait_for(f"> {typed}", PATIENCE_S)
    terminal.press("enter")
    terminal.wait_for(end, PATIENCE_S)
    terminal.wait_gone("╭", PATIENCE_S)


def go(terminal: Terminal, words: str, until: str | Callable[[list[str]], bool]) -> None:
    """Enter a command, and wait for its screen."""
    terminal.wait_gone("╭", PATIENCE_S)
    terminal.press(":")
    terminal.wait_for(lambda lines: lines[-2].startswith(":"), PATIENCE_S)
    terminal.type(words)
    terminal.press("enter")
    terminal.wait_for(until, PATIENCE_S)
