"""What is typed after `:`: parsed, checked and completed."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import islice
from typing import Final

from ktui import old_names_of
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.frozen import frozen
from ktui.tui.actions.command_kinds import NOTHING, NotUnderstood
from ktui.tui.actions.commands import BY_WORD, Command
from ktui.tui.actions.kinds import KINDS

COMPLETIONS: Final = 40
_SUGGESTIONS: Final = 2


@frozen
class ParsedCommand:
    """A command with what follows it."""

    command: Command
    argument: str = ""


def parse(text: str, snapshot: ClusterSnapshot | None = None) -> ParsedCommand:
    """NotUnderstood when there is no such command, or an argument is missing or too much.

    A word that is no command may name something in the `snapshot`, and then leads there.
    """
    word, _, rest = text.strip().partition(" ")
    argument = rest.strip()
    command = BY_WORD.get(word.lower())
    if command is None and snapshot is not None:
        found = (kind.for_name(snapshot, word, argument) for kind in KINDS if kind.for_name)
        if first := next(filter(None, found), None):
            return parse(f"{first} {text}")
    if command is None or (argument and command.argument is NOTHING):
        command, argument = _resolve(word, argument)
    if fault := _fault(command, argument):
        raise NotUnderstood(f":{command.words[0]} {fault}.")
    return ParsedCommand(command, argument)


def _resolve(word: str, argument: str) -> tuple[Command, str]:
    """Find the command for a synonym or an abbreviation. Raises NotUnderstood with suggestions."""
    from ktui.tui.actions.search import by_synonym, search

    if argument and (command := by_synonym(f"{word} {argument}")):
        return command, ""
    if command := BY_WORD.get(word.lower()):
        return command, argument
    shortenable = (known for known, each in BY_WORD.items() if not each.lifts_safeguard)
    near = [known for known in shortenable if word and known.startswith(word.lower())]
    if len({BY_WORD[known].name for known in near}) == 1:
        return BY_WORD[near[0]], argument
    if command := by_synonym(word):
        return command, argument
    if near:
        raise NotUnderstood(f"{word!r} is ambiguous: it matches {', '.join(near)}. Press tab to complete it.")
    similar = " or ".join(each.command.spoken for each in search(f"{word} {argument}")[:_SUGGESTIONS])
    advice = f"Did you mean {similar}?" if similar else "Press ctrl+p to search all commands."
    raise NotUnderstood(f"Unknown command {word!r}. {advice}")


def _fault(command: Command, argument: str) -> str:
    """What is wrong with the argument; without one the command may apply to the selection."""
    expected = command.argument
    if not argument:
        return f"requires {expected.needed}" if expected.needed and not command.is_local else ""
    if expected is NOTHING:
        return "does not accept an argument"
    try:
        expected.read(argument)
    except ValueError:
        return f"requires {expected.needed}"
    return ""


def completions(
    text: str, snapshot: ClusterSnapshot, *, may_change: bool, is_replay: bool = False
) -> list[str]:
    """Whole texts that complete what is typed."""
    word, space, rest = text.lstrip().partition(" ")
    if not space:
        return _complete_word(word, list(_offered(may_change, is_replay)))
    command = BY_WORD.get(word)
    names = None if command is None else _themes if command.name == "theme" else command.argument.names
    if names is None:
        return []
    return [f"{word} {end}" for end in islice(names(snapshot, rest.lstrip()), COMPLETIONS)]


def _complete_word(start: str, offered: list[tuple[str, ...]]) -> list[str]:
    """Return the commands that have a word with this start. If there are none, search synonyms and descriptions."""
    from ktui.tui.actions.search import Match, search

    if found := [words[0] for words in offered if any(word.startswith(start) for word in words)]:
        return found
    similar = (each.command.words for each in search(start) if each.match >= Match.DESCRIPTION)
    return [words[0] for words in similar if words in offered]


def _offered(may_change: bool, is_replay: bool) -> Iterable[tuple[str, ...]]:
    commands = (c for c in dict.fromkeys(BY_WORD.values()) if c.in_replay in (None, is_replay))
    return (c.words for c in commands if may_change or not c.changes_cluster)


def _themes(snapshot: ClusterSnapshot, start: str) -> Iterator[str]:
    from textual.theme import BUILTIN_THEMES

    from ktui.tui.look.themes import OWN_THEMES

    del snapshot
    return (name for name in (*OWN_THEMES, *BUILTIN_THEMES) if name.startswith(start))


__getattr__ = old_names_of(__name__)
