"""The limit on how far ktui may be behind the metadata log while it calls the log live."""

import time
from typing import Final

MAX_LAG_S: Final = 5.0
"""How long a high watermark counts as current. On a slow link, one response can take much longer."""


def is_recent(requested_at: float) -> bool:
    """Return whether the high watermark that was requested at this monotonic time is still current."""
    return time.monotonic() - requested_at < MAX_LAG_S
