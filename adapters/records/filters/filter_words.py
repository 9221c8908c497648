"""The text of a filter, read from left to right: blanks, signs, texts in quotes, and words that end at a blank."""

from __future__ import annotations

import json
import re
from typing import Final, NamedTuple, NoReturn

from ktui.adapters.typed.json_field_text import QUOTED

_SIGN_TEXT: Final = r"==|=~|!=|!~|<>|<=|>=|\^=|\*=|=|<|>|~"
SIGN: Final = re.compile(_SIGN_TEXT)
SIGN_FOLLOWS: Final = rf"\s*(?={_SIGN_TEXT})"
_SAME: Final = {"==": "=", "=~": "~", "<>": "!="}
_QUOTED: Final = re.compile(QUOTED)
_END_OF_TERM: Final = re.compile(r"\s|\)|&&|\|\||$")
_MAY_FOLLOW: Final = re.compile(r"(?i)(?:and|or)\s|&&|\|\||\)|$")
"""Behind a value: `state = OR and …` has one, `state = and …` has none."""
_LONGEST: Final = 40


class Operand(NamedTuple):
    """What stands behind a sign: its text, as it was written."""

    text: str
    is_quoted: bool


class Words:
    """Each method looks behind the blanks that come first."""

    def __init__(self, text: str) -> None:
        self.text = text
        self.position = 0
        self.depth = 0
        """Parentheses that are open."""

    def skip_blanks(self) -> None:
        while self.text[self.position : self.position + 1].isspace():
            self.position += 1

    def sees(self, pattern: re.Pattern[str]) -> re.Match[str] | None:
        self.skip_blanks()
        return pattern.match(self.text, self.position)

    def take(self, pattern: re.Pattern[str]) -> re.Match[str] | None:
        found = self.sees(pattern)
        if found is not None:
            self.position = found.end()
        return found

    def is_over(self) -> bool:
        """Whether nothing more comes, or the end of what stands in parentheses."""
        self.skip_blanks()
        return self.position == len(self.text) or (self.depth > 0 and self.text[self.position] == ")")

    def sign(self) -> str | None:
        """The sign that comes, those that mean the same as one."""
        found = self.take(SIGN)
        return None if found is None else _SAME.get(found[0], found[0])

    def quoted(self) -> str | None:
        """A text in quotes, with them."""
        if self.sees(re.compile("[\"']")) is None:
            return None
        found = self.take(_QUOTED)
        if found is None:
            self.fail("missing closing quote")
        return found[0]

    def word(self, *, is_pattern: bool = False) -> str:
        """Up to a blank, `&&`, `||`, or the parenthesis that closes; a regular expression may hold both signs."""
        self.skip_blanks()
        start, inside = self.position, 0
        while self.position < len(self.text) and not self.text[self.position].isspace():
            character = self.text[self.position]
            if not is_pattern and self.text.startswith(("&&", "||"), self.position):
                break
            if character == ")" and not inside and self.depth:
                break
            inside = max(0, inside + (character == "(") - (character == ")"))
            self.position += 2 if is_pattern and character == "\\" else 1
        self.position = min(self.position, len(self.text))
        return self.text[start : self.position]

    def operand(self, sign: str, *, is_pattern: bool = False) -> Operand:
        """A text in quotes, JSON in braces or brackets, or a word. ValueError where none comes."""
        quoted = self.quoted()
        if quoted is not None:
            return Operand(quoted, is_quoted=True)
        written = None if is_pattern else self._json()
        if written is not None:
            return Operand(written, is_quoted=False)
        start = self.position
        word = self.word(is_pattern=is_pattern)
        is_joint = word.lower() in ("and", "or", "not") and self.sees(_MAY_FOLLOW) is None
        if not word or is_joint:
            self.position = start
            self.fail(f'expected a value after {sign}; use "" for an empty string')
        if word[0] in ("=~" if is_pattern else "=<>~!"):
            self.position = start
            self.fail(f"unexpected {word[0]} after {sign}; quote a value that starts with this character")
        return Operand(word, is_quoted=False)

    def _json(self) -> str | None:
        """An object or an array as it stands, blanks and quotes included."""
        self.skip_blanks()
        if self.text[self.position : self.position + 1] not in ("{", "["):
            return None
        try:
            _, end = json.JSONDecoder().raw_decode(self.text, self.position)
        except (ValueError, RecursionError):
            return None
        start, self.position = self.position, end
        return self.text[start:end]

    def check_end(self) -> None:
        """ValueError where what was read does not end here."""
        is_past_blanks = self.text[self.position - 1 : self.position].isspace()
        if not is_past_blanks and _END_OF_TERM.match(self.text, self.position) is None:
            self.fail("unexpected character; quote the text, or add a space before the character")

    def fail(self, what: str) -> NoReturn:
        where = self.text[self.position :].strip()
        if len(where) > _LONGEST:
            where = where[: _LONGEST - 1] + "…"
        raise ValueError(f"{what} (at {where})" if where else what)
