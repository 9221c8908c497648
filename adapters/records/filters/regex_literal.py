"""Extraction of the literal text that every match of a regular expression contains, for searching before decoding."""

from typing import Final

_SPECIAL: Final = frozenset(".^$*+?{}[]\\|()")
_OPTIONAL: Final = frozenset("*?{")
"""The quantifiers that can make the preceding character optional, which `+` cannot."""
_PLAIN_ESCAPES: Final = frozenset(".^$*+?{}[]\\|()/-_:,;=@#%&~\"' <>!")


def required_literal(pattern: str) -> str:
    """Return the longest text that every match of the pattern must contain, or an empty string.

    The result is conservative: only plain characters outside groups count, and none count if the pattern has
    alternatives or flags.
    """
    if "(?" in pattern or "|" in pattern:
        return ""
    best = ""
    run = ""
    position = 0
    depth = 0
    while position < len(pattern):
        character, width = _literal_at(pattern, position)
        after = pattern[position + width : position + width + 1]
        is_literal = character != "" and not depth
        if is_literal and after not in _OPTIONAL:
            run += character
            best = max(best, run, key=len)
            if after == "+":
                run = ""
        else:
            run = ""
        depth += _depth_change(pattern[position : position + width])
        position += width
    return best


def _depth_change(token: str) -> int:
    """Return 1 for an opening parenthesis, -1 for a closing parenthesis, and 0 otherwise."""
    return 1 if token == "(" else -1 if token == ")" else 0


def _literal_at(pattern: str, position: int) -> tuple[str, int]:
    """Return the literal character at a position, and the width of its token in the pattern.

    The character is an empty string if the token is not a literal.
    """
    character = pattern[position]
    if character == "\\":
        escaped = pattern[position + 1 : position + 2]
        return (escaped if escaped in _PLAIN_ESCAPES else ""), _escape_width(pattern, position)
    if character == "[":
        return "", _class_width(pattern, position)
    if character == "{":
        closing = pattern.find("}", position)
        return "", (closing - position + 1) if closing >= 0 else 1
    return ("" if character in _SPECIAL else character), 1


def _escape_width(pattern: str, position: int) -> int:
    """Return the length of the escape sequence at a position. Numeric and named escapes exceed two characters."""
    kind = pattern[position + 1 : position + 2]
    if kind == "N" and pattern[position + 2 : position + 3] == "{":
        return max(2, pattern.find("}", position) - position + 1)
    if kind in ("x", "u", "U"):
        return 2 + {"x": 2, "u": 4, "U": 8}[kind]
    digits = 0
    while kind.isdigit() and pattern[position + 1 + digits : position + 2 + digits].isdigit() and digits < 3:
        digits += 1
    return max(2, 1 + digits)


def _class_width(pattern: str, position: int) -> int:
    """Return the length of the character class at a position. A `]` directly after `[` or `[^` is a literal."""
    end = position + 1
    if pattern[end : end + 1] == "^":
        end += 1
    if pattern[end : end + 1] == "]":
        end += 1
    while end < len(pattern) and pattern[end] != "]":
        end += 2 if pattern[end] == "\\" else 1
    return end - position + 1
