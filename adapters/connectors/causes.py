"""Extracts the root cause from a Java stack trace."""

from __future__ import annotations

import re
from typing import Final

_CAUSED_BY: Final = "Caused by: "
_CLASS: Final = re.compile(r"(?:[a-z_][\w]*\.)+([A-Z][\w$]*)(?::\s*|$)")


def cause_of(trace: str | None) -> str | None:
    """Return the innermost exception message of a Java stack trace as one line, or None for an empty trace.

    If no exception has a message, the class name is returned. A one-word message, such as a path or host, is
    combined with an enclosing message because it means little alone.
    """
    lines = (trace or "").strip().splitlines()
    causes = [line.strip().removeprefix(_CAUSED_BY) for line in lines if line.startswith(_CAUSED_BY)]
    told = [*lines[:1], *causes]
    parts = [_parts(line) for line in told]
    for place, (name, words) in reversed(list(enumerate(parts))):
        if not words:
            continue
        around = next((said for _, said in reversed(parts[:place]) if " " in said), None)
        if " " not in words and around is not None:
            words = around if words in around else f"{around.rstrip(':. ')}: {words}"
        return f"{words} ({name})" if name else words
    return parts[-1][0] if parts else None


def _parts(line: str) -> tuple[str, str]:
    """Split a trace line into the last of its leading exception classes, without the package, and the message."""
    name = ""
    while found := _CLASS.match(line):
        name, line = found[1], line[found.end() :]
    return name, line.strip()
