"""New files in the current directory, and what became of them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from pathlib import Path

from ktui.tui.text.sanitise import safe


def write_new(stem: str, contents: Mapping[str, Iterable[str]], what: str = "") -> str:
    """One file for each ending; one that is there already is left alone, and nothing more is written.

    `what` stands before their names in the sentence.
    """
    written: list[str] = []
    for ending, parts in contents.items():
        path = Path(f"{stem}.{ending}")
        try:
            with path.open("x", encoding="utf-8") as file:
                file.writelines(parts)
        except OSError as error:
            return f"Cannot write {safe(str(path))}: {safe(error.strerror or str(error))}."
        written.append(path.name)
    return f"Written to {safe(str(Path.cwd()))}: {what}{' and '.join(written)}"
