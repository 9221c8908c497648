"""JSON formatting that preserves the exact text of keys, strings and numbers."""

import json
import re
from collections.abc import Iterator
from typing import Final

MAX_JSON_LENGTH: Final = 256 << 10
"""The maximum length of text that is formatted as JSON. Longer text would block the caller."""
_MAX_INDENT_DEPTH: Final = 200
_INDENT: Final = "  "
_TOKEN: Final = re.compile(r'"(?:[^"\\]|\\.)*"|[{}\[\],:]|[^\s{}\[\],:"]+')
_BRACKETS: Final = {"{": "}", "[": "]"}


def is_json(text: str) -> bool:
    """Return whether text is a JSON object or array that is short enough to format.

    JSON scalars do not count, because they are already readable.
    """
    if text.lstrip(" \t\r\n")[:1] not in _BRACKETS or len(text) > MAX_JSON_LENGTH:
        return False
    try:
        json.loads(text)
    except ValueError, RecursionError:
        return False
    return True


def indent_json(text: str) -> list[str]:
    """Format valid JSON text as indented lines, preserving duplicate keys and the digits of numbers.

    >>> indent_json('{"a":[1,{}],"b":1.0}')
    ['{', '  "a": [', '    1,', '    {}', '  ],', '  "b": 1.0', '}']
    """
    lines: list[str] = []
    current = ""
    depth = 0
    for token, following in _pair_with_next(_TOKEN.findall(text)):
        if token in _BRACKETS:
            if following == _BRACKETS[token]:
                current += token
                continue
            lines.append(current + token)
            depth += 1
            current = _indentation(depth)
        elif token in ("}", "]"):
            if current.endswith(("{", "[")) and current.strip():
                current += token
                continue
            depth -= 1
            if current.strip():
                lines.append(current)
            current = _indentation(depth) + token
        elif token == ",":
            lines.append(current + token)
            current = _indentation(depth)
        else:
            current += ": " if token == ":" else token
    return [*lines, current]


def compact_json(text: str, *, has_blanks: bool) -> str:
    """Format JSON on one line, with a space after each comma and colon if `has_blanks` is set."""
    space = " " * has_blanks
    return "".join(token + space if token in (",", ":") else token for token in _TOKEN.findall(text))


def _pair_with_next(tokens: list[str]) -> Iterator[tuple[str, str]]:
    """Pair each token with the token after it, and the last token with an empty string."""
    return zip(tokens, [*tokens[1:], ""], strict=True)


def _indentation(depth: int) -> str:
    """Return the leading spaces for a nesting depth, up to the maximum depth."""
    return _INDENT * min(depth, _MAX_INDENT_DEPTH)
