"""Decides which commands the console may remember after it exits."""

from __future__ import annotations

from ktui.tui.actions.screens import BY_NAME as SCREENS
from ktui.tui.application.command_line import ParsedCommand


def navigation_text(entered: ParsedCommand) -> str | None:
    """Return a command that opens the same screen without any search term, or None if the command is no navigation."""
    screen = SCREENS.get(entered.command.name)
    if screen is None:
        return None
    word = entered.command.aliases[0]
    if not entered.argument or screen.takes_no_subject:
        return word
    subject = screen.location_for(entered.argument).subject
    return word if subject is None else f"{word} {subject}"
