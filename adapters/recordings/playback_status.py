"""The position, speed and state of a replay."""

from ktui.frozen import frozen


@frozen
class PlaybackStatus:
    """The position, speed and state of a replay. Times are in seconds since the epoch."""

    at: float
    begins_at: float
    ends_at: float
    speed: float = 1.0
    is_running: bool = True
    is_searching: bool = False
    is_at_end: bool = False
