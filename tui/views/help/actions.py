"""Chooses, orders and searches the actions on the help page."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Final, NamedTuple

from ktui.tui.actions.command import Command, HelpGroup
from ktui.tui.actions.commands import BY_NAME, COMMANDS, how_to_run
from ktui.tui.views.help_page import HelpPage

_EVERYWHERE: Final = ("create", "export", "pause", "refresh", "last-screen", "cmd")
"""The commands of every screen that are worth listing. A search finds the others."""


class Action(NamedTuple):
    """A command as the current screen offers it."""

    command: Command
    key: str
    label: str
    description: str


def screen_actions(
    page: HelpPage, first: Mapping[str, str], offered: Collection[str], keymap: Mapping[str, str]
) -> list[Action]:
    """Return the screen's own actions, most useful first. `first` holds the labels of its key bar."""
    purposes = dict(page.next)
    own = (c.name for c in COMMANDS if c.is_local or c.needs_topic or c.where or c.in_replay)
    names = [name for name in dict.fromkeys((*first, *purposes, *own, *_EVERYWHERE)) if name in offered]
    # Where two commands share a key, the specific one says what the key does here.
    specific = {BY_NAME[name].specializes: name for name in names}
    return [
        _action(BY_NAME[name], keymap, first.get(name), purposes.get(name))
        for name in dict.fromkeys(name if name in first else specific.get(name, name) for name in names)
        if BY_NAME[name].specializes not in first or name in first
    ]


def other_actions(
    listed: Iterable[Action], offered: Collection[str], keymap: Mapping[str, str]
) -> list[Action]:
    """Return the commands that work here but are not listed, the screens last."""
    known = {name for action in listed for name in (action.command.name, action.command.specializes)}
    others = (c for c in COMMANDS if c.name in offered and c.name not in known and c.name != "help")
    return [_action(c, keymap) for c in sorted(others, key=lambda c: c.group is HelpGroup.SCREENS)]


def _action(
    command: Command, keymap: Mapping[str, str], label: str | None = None, purpose: str | None = None
) -> Action:
    return Action(command, how_to_run(command, keymap), label or command.title, purpose or command.help)


def search(actions: Sequence[Action], query: str) -> list[Action]:
    """Return the actions that match every word of the query, with matches in the key or the name first."""
    words = query.casefold().split()

    def rank(action: Action) -> int | None:
        command = action.command
        if action.key == query:
            return 0
        texts = (
            f"{action.label} {command.title} {' '.join(command.aliases)}",
            f"{action.description} {command.help}",
            command.keywords,
        )
        searched = ""
        for number, text in enumerate(texts, 1):
            searched += f" {text.casefold().replace('-', ' ')}"
            if all(f" {word.replace('-', ' ')}" in searched for word in words):
                return number
        return None

    ranked = [(found, action) for action in actions if (found := rank(action)) is not None]
    return [action for _, action in sorted(ranked, key=lambda pair: pair[0])]
