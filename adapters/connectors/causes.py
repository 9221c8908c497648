"""Extracts the root cause from a Java stack trace."""

import re
from typing import Final

_CAUSED_BY: Final = "Caused by: "
_CLASS: Final = re.compile(r"(?:[a-z_][\w]*\.)+([A-Z][\w$]*)(?::\s*|$)")


def summarize_trace(trace: str | None) -> str | None:
    """Return the innermost exception message of a Java stack trace as one line, or None for an empty trace.

    If no exception has a message, the class name is returned. A one-word message, such as a path or host, is
    combined with an enclosing message because it means little alone.
    """
    lines = (trace or "").strip().splitlines()
    causes = [line.strip().removeprefix(_CAUSED_BY) for line in lines if line.startswith(_CAUSED_BY)]
    exception_lines = [*lines[:1], *causes]
    parts = [_split_exception_line(line) for line in exception_lines]
    for index, (name, message) in reversed(list(enumerate(parts))):
        if not message:
            continue
        outer = next((text for _, text in reversed(parts[:index]) if " " in text), None)
        if " " not in message and outer is not None:
            message = outer if message in outer else f"{outer.rstrip(':. ')}: {message}"
        return f"{message} ({name})" if name else message
    return parts[-1][0] if parts else None


def _split_exception_line(line: str) -> tuple[str, str]:
    """Split a trace line into the last of its leading exception classes, without the package, and the message."""
    name = ""
    while found := _CLASS.match(line):
        name = found[1]
        line = line[found.end() :]
    return name, line.strip()
