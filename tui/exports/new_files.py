"""Writing export files to the current directory without overwriting existing ones."""

from __future__ import annotations

import os
from collections.abc import Iterable, Mapping
from pathlib import Path

from ktui.tui.text.sanitise import safe


def open_private(path: str, flags: int) -> int:
    """Open a file that only its owner can read, because exports can hold records, configs and ACLs.

    Pass this function to `open` as its `opener`.
    """
    return os.open(path, flags, 0o600)


def write_new_files(stem: str, contents: Mapping[str, Iterable[str]], what: str = "") -> str:
    """Write one file per extension in `contents`, and return a message with the file names or the error.

    An existing file is never overwritten, and writing stops at the first error. `what` precedes the file names
    in the message.
    """
    written: list[str] = []
    for extension, parts in contents.items():
        path = Path(f"{stem}.{extension}")
        try:
            with open(path, "x", encoding="utf-8", opener=open_private) as file:
                file.writelines(parts)
        except OSError as error:
            return f"Cannot write {safe(str(path))}: {safe(error.strerror or str(error))}."
        written.append(path.name)
    return f"Written to {safe(str(Path.cwd()))}: {what}{' and '.join(written)}"
