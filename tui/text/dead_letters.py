"""Causes of dead letters in words."""

from __future__ import annotations

from typing import Final

from ktui.adapters.dead_letters.letter import Cause
from ktui.adapters.dead_letters.names import is_named_so
from ktui.tui.text.sanitise import safe

NOT_TOLD: Final = "no header says why"


def exception_name(cause: Cause) -> str:
    """Without its package."""
    return safe((cause.exception or "").rpartition(".")[2])


def cause_text(cause: Cause) -> str:
    """`DataException: no customer #`"""
    return ": ".join(filter(None, (exception_name(cause), safe(cause.message or "")))) or NOT_TOLD


def topic_words(topic: str, writer: str | None) -> str | None:
    """How a topic is known to hold dead letters; None for an ordinary one. `writer`: by its newest records."""
    if writer is not None:
        return f"dead letters, written by {writer}"
    return "dead letters, by its name" if is_named_so(topic) else None
