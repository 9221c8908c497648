"""The balance that this process is running on each cluster."""

from dataclasses import dataclass
from typing import Final
from weakref import WeakKeyDictionary

from ktui.tui.console.feed import FeedPort


@dataclass
class RunningBalance:
    """The status of a balance. The feed's thread writes it, and each update is a single assignment."""

    activity: str
    """The banner's words for the run, which may also be a batched reassignment."""
    progress: str = "Starting."
    is_cancelled: bool = False
    """Whether the user has cancelled the balance from this console."""


RUNNING: Final[WeakKeyDictionary[FeedPort, RunningBalance]] = WeakKeyDictionary()
"""The balances by feed, which outlives its console while the user watches a replay."""
