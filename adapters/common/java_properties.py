"""Parses Java .properties files the way `java.util.Properties.load` does."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import field
from pathlib import Path
from typing import Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.text_files import (
    UTF_8_BOM,
    decode_text_file,
    is_utf_16,
    read_bytes,
    typographic_quote_message,
)
from ktui.frozen import frozen

_MAX_FILE_BYTES: Final = 1 << 20
_TRIM_CHARACTERS: Final = "".join(map(chr, range(33)))
_WHITESPACE: Final = " \t\f"
_LINE_END: Final = re.compile(r"\r\n|\r|\n")
_KEY: Final = re.compile(r"(?:[^\\=: \t\f]|\\.)*")
_SEPARATOR: Final = re.compile(r"[ \t\f]*(?:[=:][ \t\f]*)?")
_ESCAPE: Final = re.compile(r"\\(u(?P<code>[0-9a-fA-F]{4})|(?P<bad>u)|(?P<character>.))", re.DOTALL)
_ESCAPED_CHARACTERS: Final = {"t": "\t", "n": "\n", "r": "\r", "f": "\f"}


def java_trim(text: str) -> str:
    """Strip spaces and control characters from both ends, as Java's clients do. No-break spaces are kept."""
    return text.strip(_TRIM_CHARACTERS)


@frozen
class PropertyEntry:
    """A property's value and its line number."""

    value: str
    line: int
    """The 1-based number of the line on which the entry begins."""
    path: str | None = None
    """The file that the value was read from, if the property named a file."""
    name: str = field(default="", kw_only=True, compare=False, repr=False)
    """The name under which the user set the property, if it was translated to Java's."""


def normalize_key(key: str) -> str:
    """Lowercase a property name, and strip the invisible characters that come with text copied from a web page
    or file.
    """
    return key.strip("\ufeff\u200b\xa0").lower()


def normalize_value(entry: PropertyEntry, where: str) -> str:
    """Return an entry's trimmed value. Raises ConfigError, prefixed with `where`, if it is in typographic quotes."""
    value = java_trim(entry.value)
    if value and typographic_quote_message(value[0]) and typographic_quote_message(value[-1]):
        raise ConfigError(f"{where}: {typographic_quote_message(value[0], 'leave both out')}")
    return value


def read_properties(path: str | Path) -> Mapping[str, PropertyEntry]:
    """Read a properties file and return its entries by key. If a key is repeated, the last entry wins.

    Java reads ISO-8859-1, but UTF-8 is tried first because non-ASCII passwords are more often saved that way
    today. Raises ConfigError if the file cannot be read or parsed.
    """
    return read_properties_variants(path)[0]


def read_properties_variants(
    path: str | Path,
) -> tuple[Mapping[str, PropertyEntry], Mapping[str, PropertyEntry] | None]:
    """Return a file's entries as `read_properties` decodes them, and as Java does (ISO-8859-1).

    The second item is None if the two are the same.
    """
    data = read_bytes(path, largest=_MAX_FILE_BYTES)
    text = decode_text_file(data, str(path), otherwise="latin-1")
    entries = parse_properties(text, str(path))
    if data.isascii() or is_utf_16(data):
        return entries, None
    as_java = parse_properties(data.removeprefix(UTF_8_BOM).decode("latin-1"), str(path))
    return entries, as_java if as_java != entries else None


def parse_properties(text: str, what: str) -> Mapping[str, PropertyEntry]:
    """Parse properties text and return its entries by key. `what` names the source in error messages."""
    entries: dict[str, PropertyEntry] = {}
    for number, line in _logical_lines(text):
        match = _KEY.match(line)
        raw_key = match.group() if match else ""
        separator = _SEPARATOR.match(line, len(raw_key))
        raw_value = line[separator.end() if separator else len(raw_key) :]
        key = _unescape(raw_key, what, number)
        entries.pop(key, None)  # Keep file order, for callers that treat two spellings as one key.
        entries[key] = PropertyEntry(_unescape(raw_value, what, number), number)
    return entries


def _logical_lines(text: str) -> Iterator[tuple[int, str]]:
    """Yield each logical line with its first line number, joining continuations and skipping comments and blank
    lines.
    """
    parts: list[str] = []
    first_number = 0
    for number, physical_line in enumerate(_LINE_END.split(text), start=1):
        line = physical_line.lstrip(_WHITESPACE)
        if not parts:
            if not line or line[0] in "#!":
                continue
            first_number = number
        is_continued = (len(line) - len(line.rstrip("\\"))) % 2 == 1
        parts.append(line[:-1] if is_continued else line)
        if not is_continued:
            yield first_number, "".join(parts)
            parts = []
    if parts:
        yield first_number, "".join(parts)


def _unescape(text: str, what: str, line: int) -> str:
    """Resolve the backslash escapes in a key or value. Raises ConfigError for a malformed Unicode escape."""

    def replacement(match: re.Match[str]) -> str:
        if match["bad"]:
            raise ConfigError(f"{what}: line {line}: \\u must be followed by four hexadecimal digits")
        if match["code"]:
            return chr(int(match["code"], 16))
        return _ESCAPED_CHARACTERS.get(match["character"], match["character"])

    return _ESCAPE.sub(replacement, text)
