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
    ("REPLICAS", "assigned brokers: 2✕ is down, 3! is up but out of sync"),
    ("ISR", "in-sync replicas / assigned replicas"),
    ("MIN", "min.insync.replicas: below it, acks=all writes fail"),
)
HEALTH: Final = (
    ("offline", "no leader: reads and writes fail"),
    ("under min ISR", "reads work, but writes with acks=all fail"),
    ("at min ISR", "acks=all writes will fail if one more replica is lost"),
)
