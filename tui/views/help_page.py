"""The per-screen help text, and legend entries that several screens share."""

from typing import Final

from ktui.frozen import frozen


@frozen
class HelpPage:
    """The help for one screen: its purpose, its legend and its most useful commands."""

    answers: str
    """A sentence that describes the screen's purpose."""
    words: tuple[tuple[str, str], ...] = ()
    """The legend, as pairs of a column title or term and its meaning."""
    next: tuple[tuple[str, str], ...] = ()
    """The suggested commands, as pairs of a command name and its purpose on this screen."""


HEALTH: Final = (
    ("offline", "no leader: reads and writes fail"),
    ("under min ISR", "reads work, but writes with acks=all fail"),
    ("at min ISR", "acks=all writes will fail if one more replica is lost"),
)
