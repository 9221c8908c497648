"""The periods by which a console polls less often for what is neither visible nor changing."""

from __future__ import annotations

from typing import Final

REST_AFTER_S: Final = 30.0
"""The time without a change or a failure after which polling slows down."""
REST_PERIOD_S: Final = 3
"""The longest interval to which a poll of every second is slowed."""
