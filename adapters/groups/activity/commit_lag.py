"""Decides from its commits whether a consumer without membership is too slow.

Its lag alone cannot show that, because the lag of a job that has finished grows too.
"""

from typing import NamedTuple

from ktui.adapters.groups.activity.progress import REPEATS


class CommitLag(NamedTuple):
    """The lag that a partition's commits have left. A commit falls between two samples, so that lag is a range."""

    committed: int
    end: int
    least_lag: int
    most_lag: int
    losses: int = 0
    """The number of recent commits that certainly raised the lag, less those that cut it."""

    @classmethod
    def first(cls, committed: int, end: int) -> CommitLag:
        return cls(committed, end, 0, end - committed)

    @property
    def is_losing(self) -> bool:
        return self.losses >= REPEATS

    def after(self, committed: int, end: int) -> CommitLag:
        """Return the state after a sample. A change too small to be certain adds up until it is."""
        if committed < self.committed:
            return self.first(committed, end)
        if committed <= self.committed + 1:  # An operator who skips a record is no consumer.
            return self._replace(end=end)
        least = self.end - committed
        most = end - committed
        if least > self.most_lag:
            return CommitLag(committed, end, least, most, min(self.losses + 1, 2 * REPEATS))
        if most < self.least_lag:
            return CommitLag(committed, end, least, most, max(self.losses - 1, 0))
        return CommitLag(committed, end, self.least_lag or least, min(self.most_lag, most), self.losses)
