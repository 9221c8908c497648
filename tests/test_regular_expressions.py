"""Patterns must match the same on every supported Python."""

from __future__ import annotations

import re
from importlib import import_module
from pathlib import Path
from re import _parser

from ktui.adapters.metadata_log.decoding import change_runs

ROOT = Path(__file__).parents[1]
POSSESSIVE_GROUP = re.compile(r"\)(?:[*+?]|\{[^}]+\})\+")


def has_unsafe_repeat(node: object) -> bool:
    """Return whether a parsed pattern possessively repeats more than one character, outside an atomic group."""
    if not isinstance(node, _parser.SubPattern | tuple | list):
        return False
    if isinstance(node, tuple) and node[0] is _parser.POSSESSIVE_REPEAT:
        body = node[1][2]
        safe = (_parser.ATOMIC_GROUP, _parser.LITERAL, _parser.NOT_LITERAL, _parser.IN, _parser.ANY)
        if len(body) > 1 or body[0][0] not in safe:
            return True
    return any(map(has_unsafe_repeat, node))


def test_groups_with_a_possessive_quantifier_are_atomic() -> None:
    """Before Python 3.11.5, `(?:ab)*+` keeps a failed last repetition, which unmasked secrets. `(?>ab)*+` does not.

    Debian 12 has Python 3.11.2. See https://github.com/python/cpython/issues/106052.
    """
    assert [has_unsafe_repeat(_parser.parse(text)) for text in ("x|((?:ab)*+)", "(?>ab)*+")] == [True, False]
    for path in (
        path for package in ("adapters", "tui", "widgets") for path in (ROOT / package).rglob("*.py")
    ):
        if POSSESSIVE_GROUP.search(path.read_text(encoding="utf-8")):
            module = import_module("ktui." + ".".join(path.relative_to(ROOT).with_suffix("").parts))
            patterns = [each for each in vars(module).values() if isinstance(each, re.Pattern)]
            if module is change_runs:
                patterns += change_runs._compile_patterns((b"ab", b"cd"))
            assert patterns, f"{path} must compile its pattern at module level"
            assert [
                each for each in patterns if has_unsafe_repeat(_parser.parse(each.pattern, each.flags))
            ] == []
