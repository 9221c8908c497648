"""Texts as editors, spreadsheets and PowerShell save them, for tests of whoever reads them."""

from __future__ import annotations

import codecs
import random
from collections.abc import Callable
from pathlib import Path

from ktui.adapters.common.errors import AdapterError

MARKED = ("utf-8", "utf-8-sig", "utf-16")
"""Encodings that tell by themselves which one they are."""
UNMARKED = ("utf-16-le", "utf-16-be", "latin-1")


def as_saved(text: str, chance: random.Random, encodings: tuple[str, ...] = MARKED) -> bytes:
    """In one of the encodings, with the line ends of one system."""
    lines = text.replace("\n", chance.choice(("\n", "\r\n", "\r")))
    if "utf-16" in encodings and chance.random() < 0.1:
        return codecs.BOM_UTF16_BE + lines.encode("utf-16-be")
    return lines.encode(chance.choice(encodings))


def check_saved(
    read: Callable[[Path], object],
    expected: object,
    texts: Callable[[random.Random], str],
    file: Path,
    *,
    times: int = 150,
) -> None:
    """Whichever of `texts` it holds, however saved: `expected` is read, or a message names file and remedy."""
    chance = random.Random(file.name)
    for _ in range(times):
        text = texts(chance)
        write_anew(file, as_saved(text, chance))
        assert read(file) == expected, text
        data = as_saved(text, chance, UNMARKED)
        write_anew(file, data)
        found = read_or_told(read, file)
        if isinstance(found, AdapterError):
            assert str(file) in str(found), found
            assert "save it as UTF-8" in str(found), found
        else:
            assert found == expected, data


def write_anew(file: Path, data: bytes) -> None:
    """Linux waits for the disk when a file is overwritten, but not for a new one."""
    file.unlink(missing_ok=True)
    file.write_bytes(data)


def read_or_told(read: Callable[[Path], object], file: Path) -> object:
    """What is read, or the error that says why not."""
    try:
        return read(file)
    except AdapterError as error:
        return error
