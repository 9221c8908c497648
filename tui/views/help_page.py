"""What the help says of a screen: what it answers, what its columns and words mean, and what to press next."""

from __future__ import annotations

from typing import Final

from ktui.frozen import frozen


@frozen
class HelpPage:
    answers: str
    words: tuple[tuple[str, str], ...] = ()
    """A column or word as it stands on the screen, and what it means."""
    next: tuple[tuple[str, str], ...] = ()
    """The name of a command, and what one would press it for."""


REPLICAS: Final = (
    ("REPLICAS", "as assigned: 2✕ is out of sync and not up, 3! lags"),
    ("ISR", "replicas in sync, of all"),
    ("MIN", "min.insync.replicas: with fewer, acks=all is refused"),
)
HEALTH: Final = (
    ("offline", "no leader: can be neither read nor written"),
    ("under min ISR", "can be read; writes with acks=all are refused"),
    ("at min ISR", "works, but the next replica lost stops such writes"),
)
