"""Decides when the backfill gets a new budget: on the user's request, and once after a slow start."""

from math import inf
from typing import Final

RENEWAL_INTERVAL_MS: Final = 60_000
CALM_MS: Final = 30_000
"""How long the brokers must have been quick, and free of backfill queries, before the automatic retry."""


class BackfillRenewals:
    """The schedule of renewals. Its owner renews the budget only while no broker is down or slow."""

    def __init__(self) -> None:
        self.is_requested = False
        """Whether the user's request is waiting for its turn."""
        self._renewed_ms = -inf
        self._disturbed_ms = -inf
        self._was_slow = False
        self._has_retried = False

    def observe(self, now_ms: int, *, is_disturbed: bool, was_slow: bool) -> None:
        """Note whether the brokers are disturbed now, and whether one is or has been slow."""
        self._was_slow |= was_slow
        if is_disturbed:
            self._disturbed_ms = now_ms

    def wait_ms(self, now_ms: int) -> float:
        """Return the time until the budget may be renewed again."""
        return max(0.0, self._renewed_ms + RENEWAL_INTERVAL_MS - now_ms)

    def is_due(self, now_ms: int) -> bool:
        is_retry_due = self._was_slow and not self._has_retried and now_ms >= self._disturbed_ms + CALM_MS
        return (self.is_requested or is_retry_due) and not self.wait_ms(now_ms)

    def note_renewal(self, now_ms: int) -> None:
        self._has_retried |= not self.is_requested
        self.is_requested = False
        self._renewed_ms = now_ms
