"""The history of one group, including the verdicts that only a commit can end."""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from itertools import chain, islice
from math import inf
from typing import Final

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.problems.unclean import UNATTENDED_RETENTION_S
from ktui.adapters.common.steps import Steps, step_chunks
from ktui.adapters.groups.activity.commit_lag import CommitLag
from ktui.adapters.groups.activity.presence import Presence
from ktui.adapters.groups.activity.progress import REPEATS, Interruptions, Progress
from ktui.adapters.groups.activity.skips import is_purged
from ktui.adapters.groups.activity.unstarted import Unstarted
from ktui.adapters.groups.activity_summary import NO_ACTIVITY, ActivitySummary, Loss
from ktui.adapters.groups.consumed import as_consumed, select_consumed
from ktui.adapters.groups.health import (
    CHURN_STALL_TIMEOUT_S,
    FAR_BEHIND_S,
    MEMBER_RESTART_S,
    RECENT_S,
    is_overdue,
)
from ktui.adapters.groups.model import (
    NORMAL_TIME_LAG_S,
    GroupDetail,
    GroupPartition,
    LagTimeline,
    LastActive,
    Stall,
    append_lag_sample,
)
from ktui.adapters.groups.verdict import GroupProgress, as_stalled, is_stuck, judge, overdue_stall_s

MAX_LASTING_PARTITIONS: Final = 10
"""The number of a group's partitions whose history outlives the cache. One is enough to continue a problem."""
_NEVER_SEEN: Final = Presence()


@dataclass(slots=True)
class GroupRecord:
    """The history of one group."""

    presence: Presence = _NEVER_SEEN
    interruptions: Interruptions = field(default_factory=Interruptions)
    progress: dict[TopicPartition, Progress] = field(default_factory=dict)
    commit_lags: dict[TopicPartition, CommitLag] = field(default_factory=dict)
    """The partitions that are far behind while the group has no members."""
    lags: LagTimeline = ()
    lag_basis: int | None = None
    """A hash of the partitions that the latest of the `lags` covers."""
    lasting: tuple[TopicPartition, ...] = ()
    """The lagging partitions whose history must survive eviction and a restart."""
    behind_since: float | None = None
    """When the group fell behind, according to its commit log."""
    stopped: LastActive | None = None
    """The last activity in the commit log, if the group was never seen with members."""
    created_after: float = -inf
    """The monotonic time of the last complete list without the group."""
    is_slow: bool = False
    """Whether the group was losing ground when its commits last showed its speed."""
    unstarted: Unstarted = field(default_factory=Unstarted)
    loss: Loss | None = None

    def progress_of(self, key: TopicPartition) -> Progress:
        return self.progress.setdefault(key, Progress(self.interruptions))

    def note_loss(self, topic: str, records: int, now: float) -> None:
        """Record that a commit skipped deleted records, unless the members were stopped to reset the offsets."""
        is_reset = self.interruptions.is_empty and now - (self.presence.seen_at or -inf) < MEMBER_RESTART_S
        if not is_reset and not is_purged(topic):
            self.loss = Loss(records + (self.loss.records if self.loss else 0), now)

    def sample_lag(self, detail: GroupDetail, now: float) -> Steps[None]:
        """Add the lag of the partitions that the group reads to the timeline, if it is known."""
        basis = 0
        for chunk in step_chunks((yield from select_consumed(detail))):
            basis += sum([hash((part.topic, part.index)) for part in chunk if part.committed is not None])
            yield
        if (lag := as_consumed(detail).lag) is None:
            return
        if self.lags and self.lag_basis not in (None, basis):
            # A partition's first commit reveals a backlog that was there all along, so the jump is no trend.
            jump = lag - self.lags[-1][1]
            self.lags = tuple((step, max(0, each + jump)) for step, each in self.lags)
        self.lags = append_lag_sample(self.lags, now, lag)
        self.lag_basis = basis

    def follow(self, detail: GroupDetail, clock_offset_s: float) -> Steps[GroupDetail]:
        """Record a group's latest state, and add its history. `clock_offset_s` converts monotonic to wall time."""
        if self.loss and (detail.read_at or 0.0) - self.loss.at >= UNATTENDED_RETENTION_S:
            self.loss = None
        if detail.partitions is None:
            return detail
        parts = yield from select_consumed(detail)
        time_lag_s = as_consumed(detail).behind_s
        if time_lag_s is not None and time_lag_s < FAR_BEHIND_S and not detail.is_behind_at_least:
            self.is_slow = False
        activity = ActivitySummary(needs_members=self.unstarted.needs_members, loss=self.loss)
        if time_lag_s is not None and time_lag_s < NORMAL_TIME_LAG_S and not self.unstarted.waiting:
            self.commit_lags = {}
            self.lasting = ()
            self.interruptions.resumptions = 0
            return replace(
                detail, lag_history=self.lags, activity=NO_ACTIVITY if activity == NO_ACTIVITY else activity
            )
        activity = yield from self._follow_stalls(detail, parts, activity)
        activity = yield from self._follow_speed(parts, activity)
        if (resumed_at := self.interruptions.trend_start + clock_offset_s) > -inf:
            is_recent = (detail.read_at or 0.0) - resumed_at < CHURN_STALL_TIMEOUT_S
            activity = activity._replace(resumed_at=resumed_at, is_settling=is_recent)
        detail = replace(detail, lag_history=self.lags, activity=activity)
        if time_lag_s is None or time_lag_s >= FAR_BEHIND_S:
            verdict = yield from judge(detail)
            if verdict.progress is GroupProgress.LOSING_GROUND:
                self.is_slow = True
            elif (
                activity.stuck
                or verdict.has_stopped
                or (verdict.parts and verdict.progress is GroupProgress.PROGRESSING)
            ):
                self.is_slow = False
        return detail

    def _follow_stalls(
        self, detail: GroupDetail, parts: Sequence[GroupPartition], activity: ActivitySummary
    ) -> Steps[ActivitySummary]:
        """Mark the stalls that no deployment explains, and add them to `activity`."""
        waiting = self.unstarted.waiting
        restarted = set()
        stuck = set()
        overdue_s = 0.0
        pause_s, moves = (
            (yield from self._commit_pattern(parts)) if waiting or self.interruptions.is_empty else (None, {})
        )
        unstarted = tuple(
            self.unstarted.wait_of(key, pause_s) for key in islice(waiting, MAX_LASTING_PARTITIONS)
        )
        for chunk in step_chunks(chain(parts, map(as_stalled, unstarted))):
            for part in chunk:
                key = part.topic, part.index
                if not part.stall or (progress := waiting.get(key) or self.progress.get(key)) is None:
                    continue
                since = progress.stalled_since(part.behind_s)
                if self.interruptions.returns_after(since):
                    restarted.add(key)
                if progress.stuck_since is None and _is_unexplained(
                    part, detail, progress, moves.get(part.topic, ())
                ):
                    progress.stuck_since = progress.sampled_at - part.stall.for_s
                if progress.stuck_since is not None:
                    stuck.add(key)
                if progress.is_inherited:  # Unlike `part.stall`, this ignores who has returned since.
                    whole = Stall(progress.sampled_at - since, progress.pause_s)
                    overdue_s = max(overdue_s, overdue_stall_s(part, whole))
            yield
        return activity._replace(
            restarted=frozenset(restarted), stuck=frozenset(stuck), unstarted=unstarted, overdue_s=overdue_s
        )

    def _commit_pattern(
        self, parts: Sequence[GroupPartition]
    ) -> Steps[tuple[float | None, dict[str, tuple[float, ...]]]]:
        """Return the longest usual pause, and for each topic the latest commits of a partition that keeps up."""
        pause_s: float | None = None
        moves: dict[str, tuple[float, ...]] = {}
        for chunk in step_chunks(parts):
            for part in chunk:
                progress = self.progress.get((part.topic, part.index))
                if progress is None or progress.pause_s is None:
                    continue
                pause_s = max(pause_s or 0.0, progress.pause_s)
                # A consumer with a backlog may work through one partition after another.
                if (
                    len(progress.moves) == REPEATS
                    and part.behind_s is not None
                    and part.behind_s < FAR_BEHIND_S
                ):
                    moves[part.topic] = max(progress.moves, moves.get(part.topic, ()))
            yield
        return pause_s, moves

    def _follow_speed(
        self, parts: Sequence[GroupPartition], activity: ActivitySummary
    ) -> Steps[ActivitySummary]:
        """Add what the commits show about the group's speed to `activity`, and choose the lasting partitions."""
        commit_lags: dict[TopicPartition, CommitLag] = {}
        worst: list[tuple[bool, float, TopicPartition]] = []
        has_committed = False
        for chunk in step_chunks(parts):
            for part in chunk:
                if (progress := self.progress.get(key := (part.topic, part.index))) is None:
                    continue
                has_committed = has_committed or bool(progress.moves)
                if followed := self._commit_lag_after(part):
                    commit_lags[key] = followed
                is_faulty = progress.stuck_since is not None or bool(followed and followed.losses)
                if part.lag != 0 and (
                    is_faulty or self.presence.seen_at is not None or progress.pause_s is not None
                ):
                    worst.append((not is_faulty, progress.stalled_since(part.behind_s), key))
            worst = sorted(worst)[:MAX_LASTING_PARTITIONS]
            yield
        self.commit_lags = commit_lags
        self.lasting = tuple(key for *_, key in worst)
        losing = frozenset(key for key, each in commit_lags.items() if each.is_losing)
        return activity._replace(
            losing_ground=losing, awaits_commit=not (has_committed or losing), was_slow=self.is_slow
        )

    def _commit_lag_after(self, part: GroupPartition) -> CommitLag | None:
        """Return a partition's commit lag. It outlasts the last commit, so that a crash does not end the problem."""
        if self.presence.has_members or (part.stall is not None and part.stall.for_s >= RECENT_S):
            return None
        before = self.commit_lags.get((part.topic, part.index))
        if part.committed is None or part.end is None or part.behind_s is None:
            return before
        if part.behind_s < FAR_BEHIND_S:
            return before if part.is_behind_at_least else None
        return before.after(part.committed, part.end) if before else CommitLag.first(part.committed, part.end)

    def shrink(self) -> None:
        """Release all that a problem does not depend on, so that an evicted group takes little memory."""
        self.progress = {key: self.progress[key] for key in self.lasting if key in self.progress}
        self.commit_lags = {key: self.commit_lags[key] for key in self.lasting if key in self.commit_lags}
        self.lags = self.lags if self.lasting else ()
        self.interruptions.cohort = frozenset()
        self.unstarted = Unstarted(
            waiting=dict(islice(self.unstarted.waiting.items(), MAX_LASTING_PARTITIONS))
        )


def _is_unexplained(
    part: GroupPartition, detail: GroupDetail, progress: Progress, sibling_moves: Sequence[float]
) -> bool:
    """Return whether a consumer has run during a stall: as a member, in a crash loop, or on a sibling partition."""
    if not is_overdue(part):
        return False
    since = progress.stalled_since(part.behind_s)
    has_used_grace = progress.outlasts_restart or progress.interruptions.returns_after(since) > 1
    if has_used_grace and is_stuck(part, detail):
        return True
    if progress.interruptions.keeps_restarting(since):
        return progress.sampled_at - since >= CHURN_STALL_TIMEOUT_S
    has_moved = part.committed is not None and progress.pause_s is not None
    return (
        has_moved
        and bool(sibling_moves)
        and since < min(sibling_moves[0], sibling_moves[-1] - CHURN_STALL_TIMEOUT_S)
    )
