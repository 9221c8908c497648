"""Joins arguments into a `ktui` command that can be pasted into a shell, whatever the names in it."""

import shlex
from collections.abc import Sequence


class Positional(str):
    """A name that is a positional argument of a command, and must not be read as an option."""

    __slots__ = ()


def join_ktui_args(words: Sequence[str]) -> str:
    """Return a shell-quoted `ktui` command.

    If a `Positional` starts with a dash, the positional arguments move to the end, after `--`. They are the
    words from the first `Positional` up to the next option.
    """
    if any(isinstance(word, Positional) and word.startswith("-") for word in words):
        start = end = next(index for index, word in enumerate(words) if isinstance(word, Positional))
        while end < len(words) and (isinstance(words[end], Positional) or not words[end].startswith("-")):
            end += 1
        words = [*words[:start], *words[end:], "--", *words[start:end]]
    return shlex.join(["ktui", *words])
