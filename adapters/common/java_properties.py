"""Java's .properties files, as `java.util.Properties.load` reads them."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.text_files import UTF_8_MARK, is_utf_16, quote_complaint, read_data, text_of
from ktui.frozen import frozen

_LARGEST: Final = 1 << 20
_TRIMMED: Final = "".join(map(chr, range(33)))
_BLANKS: Final = " \t\f"
_LINE_END: Final = re.compile(r"\r\n|\r|\n")
_KEY: Final = re.compile(r"(?:[^\\=: \t\f]|\\.)*")
_SEPARATOR: Final = re.compile(r"[ \t\f]*(?:[=:][ \t\f]*)?")
_ESCAPE: Final = re.compile(r"\\(u(?P<code>[0-9a-fA-F]{4})|(?P<bad>u)|(?P<character>.))", re.DOTALL)
_LETTERS: Final = {"t": "\t", "n": "\n", "r": "\r", "f": "\f"}


def trimmed(text: str) -> str:
    """Without what Java's clients take off at both ends of a value: a no-break space stays."""
    return text.strip(_TRIMMED)


@frozen
class PropertyEntry:
    """One value and where it stands."""

    value: str
    line: int
    """From 1; of the line that the entry begins on."""


def plain_key(key: str) -> str:
    """In small letters, as all names are, without the blanks and marks that come with a text from a page or a file."""
    return key.strip("\ufeff\u200b\xa0").lower()


def plain_value(entry: PropertyEntry, where: str) -> str:
    """The trimmed value. ConfigError, which begins with `where`, for one in quotes of a word processor."""
    value = trimmed(entry.value)
    if value and quote_complaint(value[0]) and quote_complaint(value[-1]):
        raise ConfigError(f"{where}: {quote_complaint(value[0], 'leave both out')}")
    return value


def read_properties(path: str | Path) -> Mapping[str, PropertyEntry]:
    """Entries by key; the last of several wins. Raises ConfigError when the file cannot be read or parsed.

    Java reads ISO-8859-1; UTF-8 is tried first, since a password beyond ASCII is more often written in that today.
    """
    return read_both_ways(path)[0]


def read_both_ways(
    path: str | Path,
) -> tuple[Mapping[str, PropertyEntry], Mapping[str, PropertyEntry] | None]:
    """As `read_properties`, and as Java reads the file; None: that is the same."""
    data = read_data(path, largest=_LARGEST)
    text = text_of(data, str(path), otherwise="latin-1")
    entries = parse_properties(text, str(path))
    if data.isascii() or is_utf_16(data):
        return entries, None
    as_java = parse_properties(data.removeprefix(UTF_8_MARK).decode("latin-1"), str(path))
    return entries, as_java if as_java != entries else None


def parse_properties(text: str, what: str) -> Mapping[str, PropertyEntry]:
    """The same from text; `what` names it in messages."""
    entries: dict[str, PropertyEntry] = {}
    for number, line in _logical_lines(text):
        match = _KEY.match(line)
        raw_key = match.group() if match else ""
        separator = _SEPARATOR.match(line, len(raw_key))
        raw_value = line[separator.end() if separator else len(raw_key) :]
        key = _unescaped(raw_key, what, number)
        entries.pop(key, None)  # in the order of the file, for whoever takes two spellings for one key
        entries[key] = PropertyEntry(_unescaped(raw_value, what, number), number)
    return entries


def _logical_lines(text: str) -> Iterator[tuple[int, str]]:
    """Comments and blank lines left out, continued lines joined; the number is that of the first line."""
    begun: list[str] = []
    first = 0
    for number, natural in enumerate(_LINE_END.split(text), start=1):
        line = natural.lstrip(_BLANKS)
        if not begun:
            if not line or line[0] in "#!":
                continue
            first = number
        is_continued = (len(line) - len(line.rstrip("\\"))) % 2 == 1
        begun.append(line[:-1] if is_continued else line)
        if not is_continued:
            yield first, "".join(begun)
            begun = []
    if begun:
        yield first, "".join(begun)


def _unescaped(text: str, what: str, line: int) -> str:
    def replacement(match: re.Match[str]) -> str:
        if match["bad"]:
            raise ConfigError(f"{what}: line {line}: \\u must be followed by four hexadecimal digits")
        if match["code"]:
            return chr(int(match["code"], 16))
        return _LETTERS.get(match["character"], match["character"])

    return _ESCAPE.sub(replacement, text)
