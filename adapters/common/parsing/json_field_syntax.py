r"""Parses the field paths and literals of conditions on JSON values.

path:  .name  ."any name"  ["any name"]  [0]  [-1]  [] or [*] (every element)  ..name (at any depth)
       A leading $ is accepted, as in JSONPath. `.` alone is the whole value.
       names: letters, digits, _ - @ $
literal: a JSON scalar, a string in single quotes, or an unquoted word
"""

import json
import re
from typing import Final

from ktui.adapters.common.parsing.instants import is_impossible_time
from ktui.adapters.common.parsing.json_fields import FieldPath, Literal, PathStep, RecursiveStep, WildcardStep

NAME: Final = r"[\w@$-]+"
QUOTED: Final = r'"(?:[^"\\]|\\.)*"|\'[^\']*\''
_STEP: Final = re.compile(
    rf"""\.\.(?P<deep>{NAME})
      | \.(?P<quoted>{QUOTED})
      | \.(?P<name>{NAME})
      | \.?\[\s*(?:(?P<index>-?\d{{1,9}})|(?P<every>\*?)|(?P<inner>{QUOTED}))\s*\]""",
    re.VERBOSE,
)
_NUMBER: Final = re.compile(r"-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][-+]?\d+)?")
_FRACTION: Final = re.compile(r"-?\.\d+")
_GROUPED_DIGITS: Final = re.compile(r"[-+]?\d[\d.,_']*[,_'][\d.,_']*")
_DATE_PREFIX: Final = re.compile(r"\d{4}-\d\d")
"""The start of an ISO date."""
_RESERVED_CHARACTERS: Final = re.compile(r"[=<>~!^*|,;()\[\]{}\"'“”„\u2018\u2019«»]")
_CONSTANTS: Final[dict[str, Literal]] = {"true": True, "false": False, "null": None}
_EXPECTED: Final = "expected a number, a date such as 2026-01-31, true, false, null or a quoted string"


def parse_field_path(text: str, position: int) -> tuple[FieldPath, int]:
    """Parse the field path that starts at a position, and return it with the position after it.

    Raises ValueError if there is no valid path.
    """
    steps: list[PathStep] = []
    if text.startswith(("$.", "$["), position):
        position += 1
    while text[position : position + 1] in (".", "["):
        match = _STEP.match(text, position)
        if match is None:
            break
        steps.append(_parse_step(match))
        position = match.end()
    if text[position : position + 1] == "." and not steps:
        return FieldPath(()), position + 1
    if text[position : position + 1] in (".", "[") or not steps:
        raise ValueError("expected a field such as .customer or .items[0]; put other text in quotes")
    return FieldPath(tuple(steps)), position


def _parse_step(match: re.Match[str]) -> PathStep:
    """Convert a match of one path segment to a `PathStep`."""
    if match["deep"] is not None:
        return RecursiveStep(match["deep"])
    if match["index"] is not None:
        return int(match["index"])
    if match["every"] is not None:
        return WildcardStep.ELEMENT
    return match["name"] or unquote_json(match["quoted"] or match["inner"])


def parse_bare_literal(word: str, *, is_ordered: bool) -> Literal:
    """Parse an unquoted word as a constant, number or string. Raises ValueError if it is ambiguous.

    `is_ordered` means that the word follows < or >, where the only strings allowed are dates.
    """
    if word == "None":  # Python's null. NONE and none are common enum symbols.
        return None
    if word.lower() in _CONSTANTS:
        return _CONSTANTS[word.lower()]
    if _NUMBER.fullmatch(word):
        number: int | float = json.loads(word)
        return number
    if _FRACTION.fullmatch(word):
        return float(word)
    if _GROUPED_DIGITS.fullmatch(word):
        raise ValueError("write numbers without digit separators, such as 1000 or 0.5")
    if not word or _RESERVED_CHARACTERS.search(word) or (is_ordered and not _DATE_PREFIX.match(word)):
        raise ValueError(_EXPECTED)
    if is_ordered and is_impossible_time(word):
        raise ValueError(f"no such date or time: {word}")
    return word


def unquote_json(quoted: str) -> str:
    """Unquote a string by JSON's rules. If it has an escape that JSON does not define, fall back to `unquote`."""
    if quoted.startswith('"'):
        try:
            return str(json.loads(quoted, strict=False))
        except ValueError:
            pass
    return unquote(quoted)


def unquote(quoted: str) -> str:
    """Remove the quotes around a string. In double quotes, only escaped quotes and backslashes are unescaped."""
    content = quoted[1:-1]
    return re.sub(r'\\(["\\])', r"\1", content) if quoted.startswith('"') else content
