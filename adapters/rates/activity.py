"""When a topic started or stopped receiving records. `change_rule.py` decides whether it did."""

from typing import Final, NamedTuple

MAX_CHANGES: Final = 100


class ActivityChange(NamedTuple):
    """The start or end of traffic on a topic."""

    topic: str
    at: float
    """The time of the first traffic (start) or last traffic (end), in seconds since the epoch."""
    before: float
    """The topic's message rate before the change."""
