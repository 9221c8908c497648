"""Whether what was typed is a moment."""

from __future__ import annotations

from datetime import tzinfo

from ktui.adapters.typed.moments import NotAMoment, read_moment, written


def moment_fault(text: str, now_ms: int, zone: tzinfo | None) -> str:
    """What to type instead; empty when it is one."""
    try:
        read_moment(text, now_ms, zone)
    except NotAMoment as error:
        return error.advice
    return ""


def moment_hint(now_ms: int, zone: tzinfo | None) -> str:
    """Examples, with the zone that is meant where none is typed."""
    name = written(now_ms, zone).rpartition(" ")[2]
    return f"2026-01-31 12:00 ({name}), 12:00 or 2h ago"
