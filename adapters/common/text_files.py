"""Reads user-supplied text files: UTF-8 with an optional byte-order mark, and any line endings."""

import codecs
import io
import json
import re
import sys
from pathlib import Path
from typing import Any, Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.formats import format_limit

UTF_8_BOM: Final = codecs.BOM_UTF8
"""The byte-order mark that Notepad and Excel put at the start of UTF-8 files."""
STANDARD_INPUT: Final = "/dev/stdin"
"""The path that the command line passes for `-`."""
_TYPOGRAPHIC_QUOTES: Final = re.compile(r"[\u2018-\u201f«»]")
"""The quotes that word processors insert."""
_MAX_FILE_BYTES: Final = 64 << 20
_DESCRIPTOR_PATHS: Final = ("/dev/fd/", "/dev/stdin", "/proc/")
_ADVICE: Final = "save it as UTF-8"
_COMMENT_OR_STRING: Final = re.compile(
    r"""//[^\n]*|/\*.*?\*/|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'""", re.DOTALL
)
_pipe_contents: Final[dict[Path, bytes]] = {}
"""The data read from pipes such as `-c <(…)`. It is cached because a pipe is empty when it is read again."""


def read_text(path: str | Path, *, largest: int = _MAX_FILE_BYTES) -> str:
    """Read a user's text file and decode it with `decode_text_file`.

    Raises ConfigError that names the file, the cause and the fix.
    """
    return decode_text_file(read_bytes(path, largest=largest), str(path))


def read_pem_text(path: str | Path) -> str:
    """Read a PEM file. Its blocks are ASCII, so the text around them may be in any encoding. Raises ConfigError."""
    return decode_text_file(read_bytes(path), str(path), errors="replace")


def read_bytes(path: str | Path, *, largest: int = _MAX_FILE_BYTES) -> bytes:
    """Read the bytes of a user's file, expanding `~`. Raises ConfigError if it is unreadable or larger than
    `largest`.
    """
    try:
        file = Path(path).expanduser()
        if str(file) == STANDARD_INPUT:  # It can be a socket, which cannot be opened by name.
            data = _pipe_contents[file] = _pipe_contents.get(file) or sys.stdin.buffer.read(largest + 1)
        else:
            with file.open("rb") as stream:
                data = stream.read(largest + 1)
            if file.is_fifo():
                data = _pipe_contents[file] = data or _pipe_contents.get(file, b"")
    except OSError as error:
        raise ConfigError(f"{path} cannot be read: {(error.strerror or str(error)).lower()}") from None
    except ValueError, RuntimeError:
        raise ConfigError(f"{str(path)!r} is not a valid file name") from None
    if len(data) > largest:
        raise ConfigError(f"{path} exceeds the size limit of {format_limit(largest)}")
    return data


def is_read_once(path: Path) -> bool:
    """Return whether a second read would block, as on a named pipe or a terminal. `<(…)` does not block."""
    try:
        path = path.expanduser()
        return path.is_char_device() or (path.is_fifo() and not str(path).startswith(_DESCRIPTOR_PATHS))
    except OSError, RuntimeError:
        return False


def decode_text_file(data: bytes, what: str, *, encoding: str = "utf-8-sig", errors: str = "strict") -> str:
    """Decode a file, dropping a byte-order mark and normalizing line endings to LF.

    Raises ConfigError that names `what` and the line.
    """
    try:
        text = io.TextIOWrapper(io.BytesIO(data), encoding, errors).read()
    except UnicodeDecodeError as error:
        raise encoding_error(error, what) from None
    if (at := text.find("\0")) >= 0:
        line = text.count("\n", 0, at) + 1
        raise ConfigError(f"{what}: line {line}: a NUL byte, as in a binary or UTF-16 file; {_ADVICE}")
    return text


def encoding_error(error: UnicodeDecodeError, what: str) -> ConfigError:
    """Return the error for bytes that are not text, with their line."""
    line = error.object.count(b"\n", 0, error.start) + 1
    return ConfigError(f"{what}: line {line}: invalid UTF-8; {_ADVICE}")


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
    return match and f"{match[0]} is a typographic quote; {advice}"
