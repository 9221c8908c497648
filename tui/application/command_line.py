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
    if command is None:
        near = [known for known in BY_WORD if word and known.startswith(word.lower())]
        meant = {BY_WORD[known].name for known in near}
        if len(meant) != 1 and snapshot is not None:
            found = (kind.for_name(snapshot, word, argument) for kind in KINDS if kind.for_name)
            if first := next(filter(None, found), None):
                return parse(f"{first} {text}")
        if len(meant) > 1:
            raise NotUnderstood(f"{word} may be {' or '.join(near)}; tab completes.")
        if not near:
            raise NotUnderstood(f"There is no command {word!r}; tab completes, ? lists them.")
        command = BY_WORD[near[0]]
    if fault := _fault(command, argument):
        raise NotUnderstood(f":{command.words[0]} {fault}.")
    return ParsedCommand(command, argument)


def _fault(command: Command, argument: str) -> str:
    """What is wrong with the argument; without one the command may apply to the selection."""
    expected = command.argument
    if not argument:
        return f"needs {expected.needed}" if expected.needed and not command.is_local else ""
    if expected is NOTHING:
        return "takes nothing after it"
    try:
        expected.read(argument)
    except ValueError:
        return f"needs {expected.needed}"
    return ""


def completions(
    text: str, snapshot: ClusterSnapshot, *, may_change: bool, is_replay: bool = False
) -> list[str]:
    """Whole texts that complete what is typed."""
    word, space, rest = text.lstrip().partition(" ")
    if not space:
        offered = _offered(may_change, is_replay)
        return [words[0] for words in offered if any(w.startswith(word) for w in words)]
    command = BY_WORD.get(word)
    names = None if command is None else _themes if command.name == "theme" else command.argument.names
    if names is None:
        return []
    return [f"{word} {end}" for end in islice(names(snapshot, rest.lstrip()), COMPLETIONS)]


def _offered(may_change: bool, is_replay: bool) -> Iterable[tuple[str, ...]]:
    commands = (c for c in dict.fromkeys(BY_WORD.values()) if c.in_replay in (None, is_replay))
    return (c.words for c in commands if may_change or not c.changes_cluster)


def _themes(snapshot: ClusterSnapshot, start: str) -> Iterator[str]:
    from textual.theme import BUILTIN_THEMES

    from ktui.tui.look.themes import OWN_THEMES

    del snapshot
    return (name for name in (*OWN_THEMES, *BUILTIN_THEMES) if name.startswith(start))


__getattr__ = old_names_of(__name__)
