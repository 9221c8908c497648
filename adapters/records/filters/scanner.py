"""A scanner for filter text, which reads operators, quoted strings and words from left to right."""

import json
import re
from typing import Final, NamedTuple, NoReturn

from ktui.adapters.common.parsing.json_field_syntax import QUOTED
from ktui.adapters.records.key_values import WINDOW_SUFFIX

_OPERATOR_PATTERN: Final = r"==|=~|!=|!~|<>|<=|>=|\^=|\*=|=|<|>|~"
OPERATOR: Final = re.compile(_OPERATOR_PATTERN)
OPERATOR_FOLLOWS: Final = rf"\s*(?={_OPERATOR_PATTERN})"
_OPERATOR_ALIASES: Final = {"==": "=", "=~": "~", "<>": "!="}
_QUOTED: Final = re.compile(QUOTED)
_WINDOW: Final = re.compile(WINDOW_SUFFIX)
_STRUCT: Final = re.compile(rf"Struct\{{(?:[^{{}}]|\{{[^{{}}]*\}})*\}}(?:{WINDOW_SUFFIX})?(?![^\s)])")
_END_OF_TERM: Final = re.compile(r"\s|\)|&&|\|\||$")
_AFTER_OPERAND: Final = re.compile(r"(?i)(?:and|or)\s|&&|\|\||\)|$")
"""The tokens that may follow an operand. `state = OR and …` has an operand, but `state = and …` does not."""
_MAX_EXCERPT_LENGTH: Final = 40


class Operand(NamedTuple):
    """The text after an operator, as typed, including any quotes."""

    text: str
    is_quoted: bool


class FilterScanner:
    """A cursor over filter text. The methods that read a token skip leading whitespace."""

    def __init__(self, text: str) -> None:
        self.text = text
        self.position = 0
        self.depth = 0
        """The number of open parentheses."""
        self.times: list[tuple[int, int, int]] = []
        """The start and end in the text of each time that has been read, and its value in epoch milliseconds."""

    def skip_whitespace(self) -> None:
        while self.text[self.position : self.position + 1].isspace():
            self.position += 1

    def peek(self, pattern: re.Pattern[str]) -> re.Match[str] | None:
        """Match a pattern at the next token without consuming it."""
        self.skip_whitespace()
        return pattern.match(self.text, self.position)

    def take(self, pattern: re.Pattern[str]) -> re.Match[str] | None:
        """Match a pattern at the next token, and consume it if it matches."""
        match = self.peek(pattern)
        if match is not None:
            self.position = match.end()
        return match

    def is_at_end(self) -> bool:
        """Return whether the scanner is at the end of the text or of the current parenthesized group."""
        self.skip_whitespace()
        return self.position == len(self.text) or (self.depth > 0 and self.text[self.position] == ")")

    def read_operator(self) -> str | None:
        """Consume a comparison operator and return its canonical form, or None if there is none."""
        match = self.take(OPERATOR)
        return None if match is None else _OPERATOR_ALIASES.get(match[0], match[0])

    def read_quoted(self) -> str | None:
        """Consume a quoted string and return it with its quotes, or None if there is none."""
        if self.peek(re.compile("[\"']")) is None:
            return None
        match = self.take(_QUOTED)
        if match is None:
            self.fail("missing closing quote")
        return match[0]

    def read_word(self, *, is_pattern: bool = False) -> str:
        """Consume text up to whitespace, `&&`, `||` or the parenthesis that closes the group.

        A regular expression (`is_pattern`) may contain `&&` and `||`.
        """
        self.skip_whitespace()
        start = self.position
        nesting = 0
        while self.position < len(self.text) and not self.text[self.position].isspace():
            character = self.text[self.position]
            if not is_pattern and self.text.startswith(("&&", "||"), self.position):
                break
            if character == ")" and not nesting and self.depth:
                break
            nesting = max(0, nesting + (character == "(") - (character == ")"))
            self.position += 2 if is_pattern and character == "\\" else 1
        self.position = min(self.position, len(self.text))
        return self.text[start : self.position]

    def read_operand(self, sign: str, *, is_pattern: bool = False) -> Operand:
        """Consume a quoted string, a JSON object or array, or a word. Raises ValueError if there is none."""
        quoted = self.read_quoted()
        if quoted is not None:
            return Operand(quoted, is_quoted=True)
        json_text = None if is_pattern else self.read_json()
        if json_text is not None:
            return Operand(json_text, is_quoted=False)
        start = self.position
        word = self.read_word(is_pattern=is_pattern)
        is_connective = word.lower() in ("and", "or", "not") and self.peek(_AFTER_OPERAND) is None
        if not word or is_connective:
            self.position = start
            self.fail(f'expected a value after {sign}; use "" for an empty string')
        if word[0] in ("=~" if is_pattern else "=<>~!"):
            self.position = start
            self.fail(f"unexpected {word[0]} after {sign}; quote a value that starts with this character")
        return Operand(word, is_quoted=False)

    def read_json(self) -> str | None:
        """Consume a JSON object or array, or a struct, with any window after it. Return its text, or None."""
        if struct := self.take(_STRUCT):
            return struct[0]
        self.skip_whitespace()
        if self.text[self.position : self.position + 1] not in ("{", "["):
            return None
        try:
            _, end = json.JSONDecoder().raw_decode(self.text, self.position)
        except ValueError, RecursionError:
            return None
        if window := _WINDOW.match(self.text, end):
            end = window.end()
        start = self.position
        self.position = end
        return self.text[start:end]

    def check_end(self) -> None:
        """Raise ValueError unless the scanner is at the boundary of a term."""
        is_after_space = self.text[self.position - 1 : self.position].isspace()
        if not is_after_space and _END_OF_TERM.match(self.text, self.position) is None:
            self.fail("unexpected character; quote the text, or add a space before the character")

    def fail(self, what: str) -> NoReturn:
        """Raise ValueError with the message `what` and an excerpt of the remaining text."""
        excerpt = self.text[self.position :].strip()
        if len(excerpt) > _MAX_EXCERPT_LENGTH:
            excerpt = excerpt[: _MAX_EXCERPT_LENGTH - 1] + "…"
        raise ValueError(f"{what} (at {excerpt})" if excerpt else what)
