"""Encodes text as editors, spreadsheets and PowerShell save it, for tests of file readers."""

import random
from collections.abc import Callable
from pathlib import Path

from ktui.adapters.common.errors import AdapterError

ACCEPTED = ("utf-8", "utf-8-sig")
OTHERS = ("utf-16", "utf-16-le", "utf-16-be", "latin-1")


def as_saved(text: str, chance: random.Random, encodings: tuple[str, ...] = ACCEPTED) -> bytes:
    """Encode the text with a random encoding and random line endings."""
    lines = text.replace("\n", chance.choice(("\n", "\r\n", "\r")))
    return lines.encode(chance.choice(encodings))


def check_saved(
    read: Callable[[Path], object],
    expected: object,
    texts: Callable[[random.Random], str],
    file: Path,
    *,
    times: int = 150,
) -> None:
    """Check that every text in every encoding reads as `expected`, or fails with the file's name and a fix."""
    chance = random.Random(file.name)
    for _ in range(times):
        text = texts(chance)
        replace_file(file, as_saved(text, chance))
        assert read(file) == expected, text
        data = as_saved(text, chance, OTHERS)
        replace_file(file, data)
        found = read_or_error(read, file)
        if isinstance(found, AdapterError):
            assert str(file) in str(found), found
            assert "save it as UTF-8" in str(found), found
        else:
            assert found == expected, data


def replace_file(file: Path, data: bytes) -> None:
    """Replace the file with a new one. Linux waits for the disk when a file is overwritten."""
    file.unlink(missing_ok=True)
    file.write_bytes(data)


def read_or_error(read: Callable[[Path], object], file: Path) -> object:
    """Return the file's parsed content, or the error that reading it raised."""
    try:
        return read(file)
    except AdapterError as error:
        return error
