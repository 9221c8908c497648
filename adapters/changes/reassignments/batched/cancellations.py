"""Distinguishes the cancellation of some of a run's moves from that of all, with which another operator stops it."""

import math
import time
from collections.abc import Mapping

from ktui.adapters.changes.reassignments.batched.journal import MoveState
from ktui.adapters.changes.reassignments.batched.verdicts import Verdict
from ktui.adapters.client.types import TopicPartition


class CancellationWatch:
    """The moves that someone else seems to have cancelled. Outdated metadata looks the same for a while."""

    def __init__(self, grace_s: float) -> None:
        """`grace_s` is the time that `cancel --all` may take between listing the moves and cancelling them."""
        self._grace_s = grace_s
        self._running_since: dict[TopicPartition, float] = {}
        self.suspected: set[TopicPartition] = set()
        self._are_all = False
        self.must_stop = False

    def note_started(self, keys: list[TopicPartition]) -> None:
        """Record moves that this process has started or found running."""
        self._running_since = dict.fromkeys(keys, time.monotonic()) | self._running_since

    def note_ended(self, key: TopicPartition) -> None:
        """Drop a move that is no longer in flight."""
        self._running_since.pop(key, None)
        self.suspected.discard(key)

    def update(self, verdicts: Mapping[TopicPartition, Verdict]) -> None:
        """Examine the verdicts on all moves in flight."""
        running = [key for key, verdict in verdicts.items() if verdict.state is MoveState.RUNNING]
        self.note_started(running)
        suspected = {key for key, verdict in verdicts.items() if verdict.is_cancelled_by_others}
        if suspected - self.suspected:
            # A move that started just now, after all the cancelled ones, may have been missing from their list.
            since = self._running_since
            listed_at = max(
                time.monotonic() - self._grace_s, *(since.get(key, math.inf) for key in suspected)
            )
            self._are_all = all(since[key] > listed_at for key in running)
        self.suspected = suspected

    def confirm(self, key: TopicPartition, verdict: Verdict) -> Verdict:
        """Return what becomes of a move that was cancelled: it is skipped, unless all were."""
        if not self._are_all:
            return verdict
        # Whoever resumes a run overrules a cancellation that came before.
        self.must_stop |= key in self._running_since
        return Verdict(MoveState.PENDING)
