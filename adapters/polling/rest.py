"""The rest of a console, during which it polls less often for what is neither visible nor changing.

A rest begins after `REST_AFTER_S` without a key press, a change of the metadata or a failed request. Any of these
ends it for all pollers at once (`PollState.end_rest`).
"""

from __future__ import annotations

import time
from math import inf
from typing import Final

REST_AFTER_S: Final = 30.0
REST_PERIOD_S: Final = 3
"""The longest interval to which a poll of every second is slowed."""
SHARED_RESPONSE_S: Final = 0.1
"""How long a liveness poll waits for another poller's response that would make its own request redundant.

The wait counts towards the request's timeout, so that a hung broker is noticed no later.
"""
_HINT_LIFETIME_S: Final = 2.0


class ChangeHint:
    """A sign that KRaft metadata may have changed, taken from the quorum's high watermark at no further cost.

    An idle controller appends no-op records at a steady rate, so any other record shows as uneven growth. The growth
    is uneven again in the next poll, by which time a broker that was behind has the change. A single record can hide
    behind a late no-op, so the hint only brings a poll forward.
    """

    def __init__(self) -> None:
        self._high_watermark = self._growth = 0
        self._observed_at = -inf

    @property
    def is_available(self) -> bool:
        """Return whether the quorum is being polled, which takes KRaft and the permission to describe it."""
        return time.monotonic() - self._observed_at < _HINT_LIFETIME_S

    def observe(self, high_watermark: int) -> bool:
        """Record the high watermark of a poll, and return whether the metadata may have changed."""
        growth = high_watermark - self._high_watermark
        is_uneven = growth != self._growth
        self._high_watermark = high_watermark
        self._growth = growth
        self._observed_at = time.monotonic()
        return is_uneven
