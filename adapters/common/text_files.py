"""Reads user-supplied text files, with or without a byte-order mark and with any line endings."""

from __future__ import annotations

import codecs
import json
import re
from pathlib import Path
from typing import Any, Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.formats import format_limit

UTF_8_BOM: Final = codecs.BOM_UTF8
"""The byte-order mark that Notepad and Excel put at the start of UTF-8 files."""
_TYPOGRAPHIC_QUOTES: Final = re.compile(r"[\u2018-\u201f«»\x84\x91-\x94]")
"""The quotes that word processors insert. The last five are Windows-1252 quotes decoded as ISO-8859-1."""
_UTF_16_BOMS: Final = (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)
_MAX_FILE_BYTES: Final = 64 << 20
_ADVICE: Final = "save it as UTF-8"
_COMMENT_OR_STRING: Final = re.compile(
    r"""//[^\n]*|/\*.*?\*/|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'""", re.DOTALL
)
_pipe_contents: Final[dict[Path, bytes]] = {}
"""The data read from pipes such as `-c <(…)`. It is cached because a pipe is empty when it is read again."""


def read_text(path: str | Path, *, largest: int = _MAX_FILE_BYTES, otherwise: str | None = None) -> str:
    """Read a user's text file and decode it with `decode_text_file`.

    Raises ConfigError that names the file, the cause and the fix.
    """
    return decode_text_file(read_bytes(path, largest=largest), str(path), otherwise=otherwise)


def read_bytes(path: str | Path, *, largest: int = _MAX_FILE_BYTES) -> bytes:
    """Read the bytes of a user's file, expanding `~`. Raises ConfigError if it is unreadable or larger than
    `largest`.
    """
    try:
        file = Path(path).expanduser()
        with file.open("rb") as stream:
            data = stream.read(largest + 1)
        if file.is_fifo():
            data = _pipe_contents[file] = data or _pipe_contents.get(file, b"")
    except OSError as error:
        raise ConfigError(f"{path} cannot be read: {(error.strerror or str(error)).lower()}") from None
    except (ValueError, RuntimeError):
        raise ConfigError(f"{str(path)!r} is not a valid file name") from None
    if len(data) > largest:
        raise ConfigError(f"{path} exceeds the size limit of {format_limit(largest)}")
    return data


def decode_text_file(data: bytes, what: str, *, otherwise: str | None = None) -> str:
    """Decode UTF-8, or UTF-16 with a byte-order mark, dropping the mark and normalizing line endings to LF.

    `otherwise` is the fallback encoding. Raises ConfigError that names `what`, and the line if it is known.
    """
    try:
        text = data.decode("utf-16" if data.startswith(_UTF_16_BOMS) else "utf-8-sig")
    except UnicodeDecodeError as error:
        if error.encoding.startswith("utf-16"):
            raise ConfigError(f"{what} is corrupt or is not a text file; {_ADVICE}") from None
        if otherwise is None:
            line = data.count(b"\n", 0, error.start) + 1
            raise ConfigError(f"{what}: line {line}: invalid UTF-8; {_ADVICE}") from None
        text = data.decode(otherwise)
    if "\0" in text:
        raise ConfigError(
            f"{what} {'is saved as UTF-16; ' + _ADVICE if is_utf_16(data) else 'is not a text file'}"
        )
    return text.replace("\r\n", "\n").replace("\r", "\n")


def strip_comments(text: str) -> str:
    """Remove `//` and `/* */` comments outside quotes, preserving line numbers."""
    return _COMMENT_OR_STRING.sub(
        lambda match: " " + "\n" * match[0].count("\n") if match[0].startswith("/") else match[0], text
    )


def parse_commented_json(text: str) -> Any:
    """Parse JSON that may contain comments, as Avro's schema parser does. Raises ValueError if it is invalid."""
    return json.loads(strip_comments(text))


def typographic_quote_message(text: str, advice: str = 'replace it with "') -> str | None:
    """Return an error message if the text contains a typographic quote, or else None."""
    match = _TYPOGRAPHIC_QUOTES.search(text)
    if match is None:
        return None
    quote = match[0].encode("latin-1").decode("cp1252") if match[0] < "\xa0" else match[0]
    return f"{quote} is a typographic quote; {advice}"


def is_utf_16(beginning: bytes) -> bool:
    """Return whether the first bytes look like UTF-16: a byte-order mark, or a NUL next to most characters."""
    if beginning.startswith(_UTF_16_BOMS):
        return True
    first = beginning[:64]
    return len(first) > 1 and max(first[::2].count(0), first[1::2].count(0)) * 4 > len(first)
