"""Recognizes files that are mistaken for Java properties, as which almost any text parses."""

import re
from collections.abc import Iterable
from typing import Final

PEM: Final = "a PEM file"
JAAS: Final = "a JAAS file"
_FORMATS: Final = (
    (PEM, r"-----BEGIN "),
    (JAAS, r"[\w.]++\s*+\{"),
    ("JSON", r"\{"),
    ("XML", r"<"),
    ("TOML or INI", r"""\[|["'][\w.-]++["'] *+="""),
    ("YAML", r"""[\w-]++:$|- |---$|["']?[\w.-]++["']?: ++(?:["'[]|[|>][-+]?$)"""),
    (
        "TOML with a quoted value",
        r"""[\w.-]++ *+= *+["'](?:\d++|true|false)["']$|connector\.class *+= *+["']""",
    ),
    ("an environment file", r"(?:export )?[A-Z]++_[A-Z_]++="),
    ("plain text", r"[^\s.=:\\]++(?!\s*+[=:])(?:\s|$)"),
)
"""Each format's name, and the start of a typical line."""
_NESTED_YAML: Final = re.compile(r"( *+)[\w.-]++: *+\n\1 ++[^\s#]")
"""Matches a key above an indented line. A dotted key with only a colon could otherwise be an empty property."""


def find_other_format(text: str, entry_lines: Iterable[int]) -> tuple[str, int] | None:
    """Return the name of the format that the text is in and the line that shows it, or None for properties.

    Only the lines on which entries begin count, because a continued value can hold JSON or SQL.
    """
    lines = text.split("\n")
    starts = {number: lines[number - 1].strip() for number in sorted(entry_lines)}
    for name, pattern in _FORMATS:
        for number, line in starts.items():
            if re.match(pattern, line):
                return name, number
    for number in starts:
        if _NESTED_YAML.match("\n".join(lines[number - 1 : number + 1])):
            return "YAML", number
    return None
