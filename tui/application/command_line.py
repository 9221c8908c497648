"""Parsing, validation and completion for the `:` command line."""

from collections.abc import Collection, Iterable, Iterator
from itertools import islice
from typing import Final

lazy from textual.theme import BUILTIN_THEMES

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.frozen import frozen
from ktui.tui.actions.command import NO_ARGUMENT, CommandError
from ktui.tui.actions.commands import BY_WORD, Command
from ktui.tui.actions.resource_types import KINDS
lazy from ktui.tui.actions.search import Match, find_by_synonym, search
lazy from ktui.tui.themes.palettes import OWN_THEMES

MAX_COMPLETIONS: Final = 40
_MAX_SUGGESTIONS: Final = 2


@frozen
class ParsedCommand:
    """A command from the command line, with its argument."""

    command: Command
    argument: str = ""


def parse(text: str, snapshot: ClusterSnapshot | None = None) -> ParsedCommand:
    """Parse command-line text into a command and its argument.

    A word that is not a command may name a resource in `snapshot`, in which case the command opens that
    resource. Raises CommandError if the command is unknown, or if the argument is missing, invalid or
    unexpected.
    """
    word, _, rest = text.strip().partition(" ")
    argument = rest.strip()
    command = BY_WORD.get(word.lower())
    if command is None and snapshot is not None:
        found = (kind.for_name(snapshot, word, argument) for kind in KINDS if kind.for_name)
        if first := next(filter(None, found), None):
            return parse(f"{first} {text}")
    if command is None or (argument and command.argument is NO_ARGUMENT):
        command, argument = _resolve(word, argument)
    if error := _argument_error(command, argument):
        raise CommandError(f":{command.name} {error}.")
    return ParsedCommand(command, argument)


def _resolve(word: str, argument: str) -> tuple[Command, str]:
    """Return the command and argument for a synonym or an abbreviation.

    Raises CommandError with suggestions if the word is unknown or ambiguous.
    """
    if argument and (command := find_by_synonym(f"{word} {argument}")):
        return command, ""
    if command := BY_WORD.get(word.lower()):
        return command, argument
    shortenable = (known for known, entry in BY_WORD.items() if not entry.lifts_safeguard)
    candidates = [known for known in shortenable if word and known.startswith(word.lower())]
    if len({BY_WORD[known].name for known in candidates}) == 1:
        return BY_WORD[candidates[0]], argument
    if command := find_by_synonym(word):
        return command, argument
    if candidates:
        raise CommandError(
            f"{word!r} is ambiguous: it matches {', '.join(candidates)}. Press tab to complete it."
        )
    similar = " or ".join(
        result.command.display_name for result in search(f"{word} {argument}")[:_MAX_SUGGESTIONS]
    )
    advice = f"Did you mean {similar}?" if similar else "Press ctrl+p to search all commands."
    raise CommandError(f"Unknown command {word!r}. {advice}")


def _argument_error(command: Command, argument: str) -> str:
    """Describe what is wrong with the argument, or return an empty string if it is acceptable.

    A local command may omit its argument, because it can apply to the selection.
    """
    expected = command.argument
    if not argument:
        return f"requires {expected.needed}" if expected.needed and not command.is_local else ""
    if expected is NO_ARGUMENT:
        return "does not accept an argument"
    try:
        expected.read(argument)
    except ValueError:
        return f"requires {expected.needed}"
    return ""


def completions(
    text: str,
    snapshot: ClusterSnapshot,
    *,
    may_change: bool,
    is_replay: bool = False,
    offered: Collection[str] = (),
) -> list[str]:
    """Return the full command lines that complete the typed command or argument."""
    word, space, rest = text.lstrip().partition(" ")
    if not space:
        return _complete_word(word, list(_completable_words(may_change, is_replay, offered)))
    command = BY_WORD.get(word)
    names = (
        None if command is None else _complete_theme if command.name == "theme" else command.argument.names
    )
    if names is None:
        return []
    return [f"{word} {end}" for end in islice(names(snapshot, rest.lstrip()), MAX_COMPLETIONS)]


def _complete_word(start: str, offered: list[tuple[str, ...]]) -> list[str]:
    """Return the commands that have a word with this prefix. If there are none, search synonyms and descriptions."""
    if found := [words[0] for words in offered if any(word.startswith(start) for word in words)]:
        return found
    similar = (result.command.aliases for result in search(start) if result.match >= Match.DESCRIPTION)
    return [words[0] for words in similar if words in offered]


def _completable_words(
    may_change: bool, is_replay: bool, offered: Collection[str]
) -> Iterable[tuple[str, ...]]:
    """Return the words of each command that is allowed in this mode (live or replay, locked or unlocked)."""
    commands = (
        c for c in dict.fromkeys(BY_WORD.values()) if c.in_replay in (None, is_replay) or c.name in offered
    )
    return (
        c.aliases
        for c in commands
        if may_change or not c.changes_cluster or (is_replay and c.name in offered)
    )


def _complete_theme(snapshot: ClusterSnapshot, start: str) -> Iterator[str]:
    """Return the theme names that start with the prefix."""
    del snapshot
    return (name for name in (*OWN_THEMES, *BUILTIN_THEMES) if name.startswith(start))
