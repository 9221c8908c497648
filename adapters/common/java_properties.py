"""Parses Java .properties files the way `java.util.Properties.load` does."""

import re
from collections.abc import Callable, Collection, Mapping
from dataclasses import field
from pathlib import Path
from typing import Final

lazy import javaproperties

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.text_files import (
    UTF_8_BOM,
    decode_text_file,
    read_bytes,
    read_text,
    typographic_quote_message,
)
from ktui.frozen import frozen
lazy from ktui.adapters.common.other_formats import find_other_format

MAX_PROPERTIES_BYTES: Final = 1 << 20
_TRIM_CHARACTERS: Final = "".join(map(chr, range(33)))
_LINE_END: Final = re.compile(r"\r\n?")
_CONTINUED_ENTRY: Final = re.compile(r"^(?![ \t\f]*+[#!])(?>(?>[^\\\n]|\\.)*+\\\n)++.*", re.MULTILINE)
_CONTINUATION: Final = re.compile(r"\\\n[ \t\f]*")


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


def read_properties(
    path: str | Path,
    *,
    known: Collection[str] = (),
    literal: Collection[str] = (),
    advise: Callable[[str], str] = lambda _: "Write each property as KEY=VALUE",
) -> Mapping[str, PropertyEntry]:
    """Read a UTF-8 properties file and return its entries by key. If a key is repeated, the last entry wins.

    Raises ConfigError if the file cannot be read or parsed, or is in another format. `advise` returns what to do
    about a format. One of the lowercase `known` keys shows that the file is what the caller expects. The values
    of the `literal` keys have no escapes.
    """
    text = read_text(path, largest=MAX_PROPERTIES_BYTES)
    entries = parse_properties(_escape_literal_values(text, literal), str(path))
    if any(normalize_key(key) in known for key in entries):
        return entries
    if (found := find_other_format(text, [entry.line for entry in entries.values()])) is not None:
        name, line = found
        raise ConfigError(f"{path}: line {line} looks like {name}, not Java properties. {advise(name)}")
    return entries


def _escape_literal_values(text: str, keys: Collection[str]) -> str:
    """Double the backslashes on the lines of these keys, so that they neither escape nor continue anything."""
    if not keys:
        return text
    line = rf"(?im)^(?<!\\\n)[ \t]*(?:{'|'.join(map(re.escape, keys))})[ \t]*=.*"
    return re.sub(line, lambda found: found[0].replace("\\", "\\\\"), _LINE_END.sub("\n", text))


def read_broker_properties(path: str | Path) -> Mapping[str, PropertyEntry]:
    """Read a broker's own file as the broker does, in ISO-8859-1. Raises ConfigError."""
    data = read_bytes(path, largest=MAX_PROPERTIES_BYTES).removeprefix(UTF_8_BOM)
    return parse_properties(decode_text_file(data, str(path), encoding="latin-1"), str(path))


def parse_properties(text: str, what: str) -> Mapping[str, PropertyEntry]:
    """Parse properties text and return its entries by key. `what` names the source in error messages."""
    entries: dict[str, PropertyEntry] = {}
    line = 1
    try:
        for element in javaproperties.parse(_CONTINUED_ENTRY.sub(_join_lines, _LINE_END.sub("\n", text))):
            if isinstance(element, javaproperties.KeyValue):
                # Keep file order, for callers that treat two spellings as one key.
                entries.pop(element.key, None)
                entries[element.key] = PropertyEntry(element.value, line)
            line += element.source.count("\n")
    except javaproperties.InvalidUEscapeError:
        raise ConfigError(f"{what}: line {line}: \\u must be followed by four hexadecimal digits") from None
    return entries


def _join_lines(entry: re.Match[str]) -> str:
    """Put a continued entry on one line, followed by empty lines that keep the line numbers.

    The time that javaproperties needs grows with the square of an entry's lines, and an inline CA bundle has thousands.
    """
    joined, count = _CONTINUATION.subn("", entry[0])
    return joined + "\n" * count
