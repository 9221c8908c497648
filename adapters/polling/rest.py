"""The periods by which a console polls less often for what is neither visible nor changing."""

from __future__ import annotations

from typing import Final

REST_AFTER_S: Final = 30.0
"""The time without a change or a failure after which polling slows down."""
REST_PERIOD_S: Final = 3
"""The longest interval to which a poll of every second is slowed."""
SHARED_RESPONSE_S: Final = 0.1
"""How long a liveness poll waits for another poller's response that would make its own request redundant.

The wait counts towards the request's timeout, so that a hung broker is noticed no later.
"""
