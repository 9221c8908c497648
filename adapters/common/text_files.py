"""Text files as people save them: with or without a byte-order mark, with the line ends of any system."""

from __future__ import annotations

import codecs
import json
import re
from pathlib import Path
from typing import Any, Final

from ktui.adapters.common.errors import ConfigError

UTF_8_MARK: Final = codecs.BOM_UTF8
"""What Notepad and Excel put before a text in UTF-8."""
_TYPOGRAPHIC: Final = re.compile(r"[\u2018-\u201f«»\x84\x91-\x94]")
"""Quotes of word processors; the last five are those of Windows-1252, read as ISO-8859-1."""
_UTF_16_MARKS: Final = (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)
_LARGEST: Final = 64 << 20
_ADVICE: Final = "save it as UTF-8"
_COMMENT_OR_STRING: Final = re.compile(
    r"""//[^\n]*|/\*.*?\*/|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'""", re.DOTALL
)
_poured: Final[dict[Path, bytes]] = {}
"""What came out of pipes, as `-c <(…)` gives one: they are empty when they are read again."""


def read_text(path: str | Path, *, largest: int = _LARGEST, otherwise: str | None = None) -> str:
    """What a user's file holds, as `text_of` reads it. ConfigError names the file, the cause and what to do."""
    return text_of(read_data(path, largest=largest), str(path), otherwise=otherwise)


def read_data(path: str | Path, *, largest: int = _LARGEST) -> bytes:
    """The bytes of a user's file, `~` for the home folder. ConfigError also where there are more than `largest`."""
    try:
        file = Path(path).expanduser()
        with file.open("rb") as stream:
            data = stream.read(largest + 1)
        if file.is_fifo():
            data = _poured[file] = data or _poured.get(file, b"")
    except OSError as error:
        raise ConfigError(f"{path} cannot be read: {(error.strerror or str(error)).lower()}") from None
    except (ValueError, RuntimeError):
        raise ConfigError(f"{str(path)!r} is not a valid file name") from None
    if len(data) > largest:
        raise ConfigError(f"{path} exceeds the size limit of {_size(largest)}")
    return data


def text_of(data: bytes, what: str, *, otherwise: str | None = None) -> str:
    r"""UTF-8, or UTF-16 with a mark, without the mark; each line ends with \n.

    `otherwise` is the encoding of what is neither. ConfigError names `what`, and the line where there is one.
    """
    try:
        text = data.decode("utf-16" if data.startswith(_UTF_16_MARKS) else "utf-8-sig")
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


def without_comments(text: str) -> str:
    """Without `//` and `/* */` outside of quotes. Lines keep their numbers."""
    return _COMMENT_OR_STRING.sub(
        lambda found: " " + "\n" * found[0].count("\n") if found[0].startswith("/") else found[0], text
    )


def commented_json(text: str) -> Any:
    """As Avro's own parser reads a schema. ValueError."""
    return json.loads(without_comments(text))


def quote_complaint(text: str, advice: str = 'replace it with "') -> str | None:
    """What is wrong where a text that should stand in plain quotes has others; None: nothing."""
    found = _TYPOGRAPHIC.search(text)
    if found is None:
        return None
    quote = found[0].encode("latin-1").decode("cp1252") if found[0] < "\xa0" else found[0]
    return f"{quote} is a typographic quote; {advice}"


def is_utf_16(beginning: bytes) -> bool:
    """Whether a text begins so: with a mark, or with a NUL beside each ordinary letter."""
    if beginning.startswith(_UTF_16_MARKS):
        return True
    first = beginning[:64]
    return len(first) > 1 and max(first[::2].count(0), first[1::2].count(0)) * 4 > len(first)


def _size(count: int) -> str:
    return f"{count >> 20} MiB" if count >= 1 << 20 else f"{count >> 10} KiB"
