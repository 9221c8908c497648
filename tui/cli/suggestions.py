"""Suggestions for mistyped commands, options and names. Imported only after an error."""

import heapq
from collections.abc import Iterable, Mapping
from difflib import get_close_matches
from itertools import islice
from typing import Final

MAX_NAMES: Final = 200_000
"""The maximum number of names to consider."""
MAX_COMPARED: Final = 50
"""The maximum number of names to compare with difflib, whose cost is quadratic in their length."""
_MAX_LENGTH: Final = 255
_MAX_LENGTH_DIFFERENCE: Final = 4
_NAME_SIMILARITY: Final = 0.75
_COMMAND_SIMILARITY: Final = 0.7

GUARD_OPTIONS: Final = frozenset({
    "--allow-writes", "--allow-remote", "--execute", "--confirm", "--permanent", "--delete", "--retry-zookeeper",
    "--no-transactions", "--resend", "--unclean", "--live-log", "--resume", "--cancel", "--configs-from-brokers",
})  # fmt: skip
"""Options that lift a safeguard. They are never suggested: `--no-writes` looks a lot like `--allow-writes`."""

CHANGE_VERBS: Final = (
    ("create", "register", "set", "add", "new", "grant", "apply"),
    ("delete", "remove", "rm", "del", "drop", "revoke", "unset", "unregister"),
    ("alter", "edit", "set", "update", "modify", "patch"),
    ("send-back", "redrive", "retry", "replay"),
    ("up", "start"),
    ("down", "stop"),
)
"""Words that different tools use for the same change."""


def did_you_mean(suggestions: Iterable[str]) -> str:
    """Return a "Did you mean" question for the suggestions, or an empty string if there are none."""
    quoted = " or ".join(f"'{suggestion}'" for suggestion in suggestions)
    return f"Did you mean {quoted}?" if quoted else ""


def unknown_command_message(typed: str, names: Mapping[str, str], group: str) -> str:
    """Return the error for an unknown command of `group`. `names` maps each accepted name to the documented one."""
    word = typed.lower()
    synonyms = [name for words in CHANGE_VERBS if word in words for name in words if name in names]
    close = synonyms[:1] or get_close_matches(word, names, n=1, cutoff=_COMMAND_SIMILARITY)
    return f"No such command {typed!r}. {did_you_mean(f'{group} {names[name]}' for name in close)}"


def similar_names(typed: str, names: Iterable[str]) -> list[str]:
    """Return up to two topic or group names that resemble `typed`, ignoring case, with bounded work."""
    wanted = typed.lower()
    if len(wanted) > _MAX_LENGTH:
        return []
    pairs = {wanted[at : at + 2] for at in range(len(wanted) - 1)}

    def resemblance(name: str) -> tuple[int, int]:
        """Return a cheap similarity score: the number of shared bigrams, then the closeness in length."""
        return sum(map(name.lower().__contains__, pairs)), -abs(len(name) - len(wanted))

    near = (
        candidate
        for candidate in islice(names, MAX_NAMES)
        if abs(len(candidate) - len(wanted)) <= _MAX_LENGTH_DIFFERENCE
    )
    likely = {name.lower(): name for name in heapq.nlargest(MAX_COMPARED, near, key=resemblance)}
    return [likely[name] for name in get_close_matches(wanted, likely, n=2, cutoff=_NAME_SIMILARITY)]
