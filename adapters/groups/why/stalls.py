"""Detects stalled partitions, and whether their member is busy with other partitions. Does no I/O.

Because clocks can differ, ktui must also observe an unusually long pause itself. If a member has stopped on all its
partitions, ktui reports the partition that the member consumed last. If a member has never committed, it counts as
stuck only if records have arrived since the partition was assigned to it.
"""

from collections.abc import Iterable, Sequence
from functools import lru_cache
from itertools import pairwise
from typing import Final

from ktui.adapters.groups.health import FAR_BEHIND_S
from ktui.adapters.groups.model import NORMAL_TIME_LAG_S
from ktui.adapters.groups.off_by_one import MIN_OFF_BY_ONE_PARTITIONS, was_at_end
from ktui.adapters.groups.stall_policy import ALERTS, DIAGNOSIS
from ktui.adapters.groups.why.churn import flapping_members
from ktui.adapters.groups.why.facts import GroupFacts, PartitionFacts
from ktui.adapters.groups.why.last_commit import has_outlasted_members
from ktui.adapters.groups.why.throughput import BEHIND_S, time_lag_s

MAX_OBSERVATION_S: Final = 30.0
"""The longest time to wait for a commit, even if the group commits less often."""
LONG_PAUSE_S: Final = 6.0
"""The shortest pause between commits that counts as long. Clients commit every 5 s by default."""
_LONG_PAUSE_FACTOR: Final = 1.5
"""The multiple of the usual commit interval from which a pause counts as long."""
_SMALL_BACKLOG_COMMITS: Final = 2
"""A lag of up to this many usual commits may be only the traffic since the last one."""
_SAME_COMMIT_S: Final = 1.0
"""Commits within this time count as one commit."""


def is_stalled(part: PartitionFacts, now: float) -> bool:
    """Return whether the partition has exceeded its stall timeout and was observed long enough to miss a commit."""
    # A share group's acknowledgements are not logged, so nothing says how long its jobs take.
    pause_s = _long_pause_s(part) if part.reported_lag is None else MAX_OBSERVATION_S
    return exceeds_stall_timeout(part, now) and part.watched_s >= min(MAX_OBSERVATION_S, pause_s)


def exceeds_stall_timeout(part: PartitionFacts, now: float) -> bool:
    """Return whether the partition has exceeded its stall timeout, going by commit times alone."""
    since = part.stalled_since(now)
    return since is not None and now - since >= part.stall_timeout_s


def has_paused(part: PartitionFacts, now: float) -> bool:
    """Return whether the partition has gone without a commit for longer than usual, which is not yet a stall."""
    since = part.moved_at if part.is_dated_ahead(now) else part.stalled_since(now)
    return since is not None and now - since > _long_pause_s(part)


def _long_pause_s(part: PartitionFacts) -> float:
    """Return the time without a commit that is unusually long for this partition."""
    usual_s = part.usual_pause_s if part.is_pause_known else None
    return max(LONG_PAUSE_S, _LONG_PAUSE_FACTOR * (usual_s or 0))


def last_member_left_at(facts: GroupFacts) -> float | None:
    """Return when the last member left, or None if the group has members or none are known."""
    last = facts.rosters[-1] if len(facts.rosters) > 1 else None
    return None if last is None or last.members else last.at


def uses_manual_assignment(facts: GroupFacts) -> bool:
    """Return whether a consumer commits for the group without joining it, and so assigns partitions manually."""
    if facts.commits_without_members:
        return True
    gone_at = last_member_left_at(facts)
    if gone_at is None:
        return False
    since = gone_at + _SAME_COMMIT_S
    # A consumer can get stuck after one commit on a partition, while it keeps reading the others.
    return any(_has_read_since(part, since) for part in facts.partitions) and any(
        part.moves and part.moved_at > since and part.stalled_since(facts.now) is not None
        for part in facts.partitions
    )


def _has_read_since(part: PartitionFacts, since: float) -> bool:
    """Return whether the offset has advanced from one commit to the next. A single commit may be an offset reset."""
    offsets = [move.offset for move in part.moves if move.at > since]
    return len(offsets) > 1 and offsets[-1] > offsets[-2]


def partitions_by_member(facts: GroupFacts) -> Iterable[list[PartitionFacts]]:
    """Return one list of partitions for each member. If assignments are unknown, unowned partitions form one
    more list.
    """
    by_owner: dict[str, list[PartitionFacts]] = {}
    has_assignments = all(member.assigned is not None for member in facts.members)
    for part in facts.partitions:
        if part.owner is not None or not has_assignments:
            by_owner.setdefault("" if part.owner is None else part.owner.id, []).append(part)
    return by_owner.values()


def is_busy_elsewhere(parts: Sequence[PartitionFacts], stalled: Sequence[PartitionFacts], now: float) -> bool:
    """Return whether the member of the `stalled` partitions is working through lag in another one.

    Such a member processes its partitions one after the other and lags on all of them. Lag that has built up since the
    last commit only awaits the next one.
    """
    return not _unexplained_stalls(parts, stalled, now)


def may_only_seem_busy(parts: Sequence[PartitionFacts], now: float) -> bool:
    """Return whether the backlog that excuses a member's paused partitions may be gone after its next commit.

    Records with old timestamps look like a backlog until ktui has seen some of them arrive.
    """
    paused = [part for part in parts if has_paused(part, now)]
    if not paused or not is_busy_elsewhere(parts, paused, now):
        return False
    busy = _busy_partitions(parts, paused, now)
    return all(part.lag <= _SMALL_BACKLOG_COMMITS * part.usual_step for part in busy)


def _busy_partitions(
    parts: Sequence[PartitionFacts], stalled: Sequence[PartitionFacts], now: float
) -> list[PartitionFacts]:
    """Return the member's other partitions whose backlog may explain why the `stalled` ones wait."""
    return [part for part in _advanced_since_stall(parts, stalled, now) if _has_backlog(part, now)]


def _unexplained_stalls(
    parts: Sequence[PartitionFacts], stalled: Sequence[PartitionFacts], now: float
) -> Sequence[PartitionFacts]:
    """Return the `stalled` partitions that have waited for longer than the member's other work explains."""
    busy = _busy_partitions(parts, stalled, now) if stalled else []
    if not busy:
        return stalled
    if any(_has_just_resumed(part, now) for part in busy):  # Most of the wait was the consumer's outage.
        return ()
    lag_s = max(_backlog_s(part, now) for part in busy)
    return [part for part in stalled if lag_s < _explanatory_lag_s(part, now)]


def _explanatory_lag_s(part: PartitionFacts, now: float) -> float:
    """Return the time lag that another partition needs in order to explain this one's stall.

    A few seconds of lag or one late commit cannot explain a wait of minutes. The problem list ignores other
    partitions, so its verdict yields to a member that works on records that are about as old as the wait.
    """
    waited_s = _waited_s(part, now)
    if part.is_listed_as_stuck:
        return max(NORMAL_TIME_LAG_S, min(waited_s, FAR_BEHIND_S) / 2)
    return NORMAL_TIME_LAG_S if waited_s >= ALERTS.min_timeout_s else 0.0


def _has_just_resumed(part: PartitionFacts, now: float) -> bool:
    """Return whether the partition's commits have recently resumed after a gap that is unusually long for it."""
    # `usual_pause_s` would not do, because it grows with an outage that ktui has observed.
    usual_s = DIAGNOSIS.logged_pause_s([move.at for move in part.moves], part.seen_from)
    long_gap_s = max(NORMAL_TIME_LAG_S, _LONG_PAUSE_FACTOR * (usual_s or 0))
    return any(
        now - after.at < ALERTS.min_timeout_s and after.at - before.at >= long_gap_s
        for before, after in pairwise(part.moves)
    )


def _has_backlog(part: PartitionFacts, now: float) -> bool:
    return has_paused(part, now) or _backlog_s(part, now) >= BEHIND_S


def _backlog_s(part: PartitionFacts, now: float) -> float:
    """Return the time lag, excluding the time since the last commit unless the next one is overdue."""
    return time_lag_s(part, now) - (0.0 if has_paused(part, now) else now - part.moved_at)


def _waited_s(part: PartitionFacts, now: float) -> float:
    """Return the length of a stall. If its start is unknown, the time lag counts too."""
    stalled_s = now - (part.stalled_since(now) or now)
    return stalled_s if part.moves else max(stalled_s, time_lag_s(part, now))


def is_off_by_one(facts: GroupFacts) -> bool:
    """Return whether the group seems to commit the offset of its last processed record instead of the next one."""
    short = 0
    for part in facts.partitions:
        if part.committed is None or not part.end:
            continue
        if part.committed == part.end:
            return False
        record = part.unread
        if record is not None and record.at is not None and part.moves and _is_on_last_record(part):
            if was_at_end(part.moved_at, record.at):
                return False
            short += 1
    return short >= MIN_OFF_BY_ONE_PARTITIONS


def rests_off_by_one(facts: GroupFacts) -> bool:
    """Return whether the evidence of off-by-one commits is strong enough to advise changing the consumer.

    Between two commits, a healthy group can also be one record short everywhere. So each offset must have been
    committed after its record was written, and the next commit must be overdue.
    """
    resting = sum(
        _is_on_last_record(part)
        and _unread_since(part) <= part.moved_at <= facts.now - NORMAL_TIME_LAG_S
        and (has_paused(part, facts.now) or exceeds_stall_timeout(part, facts.now))
        for part in facts.partitions
    )
    return resting >= MIN_OFF_BY_ONE_PARTITIONS and is_off_by_one(facts)


def _is_on_last_record(part: PartitionFacts) -> bool:
    """Return whether the committed offset points at the partition's last record."""
    return part.lag == 1 and part.unread is not None and part.unread.offset == part.committed


@lru_cache(maxsize=1)
def stuck_partitions(facts: GroupFacts) -> dict[PartitionFacts, tuple[PartitionFacts, ...]]:
    """Map each partition on which a member is stuck to the member's other partitions that wait behind it.

    If a member has stalled entirely, the partition that it was last working on is blamed.
    """
    if facts.moving_since is not None or flapping_members(facts.rosters, facts.now):
        return {}
    if not facts.members:
        return _stuck_without_members(facts) if facts.is_empty else {}
    found: dict[PartitionFacts, tuple[PartitionFacts, ...]] = {}
    off_by_one = is_off_by_one(facts)
    for parts in partitions_by_member(facts):
        unread = (part for part in parts if not (off_by_one and _is_on_last_record(part)))
        overdue = [part for part in unread if is_stalled(part, facts.now)]
        if not overdue or _awaits_first_commit(facts, parts, overdue):
            continue
        if stalled := _unexplained_stalls(parts, overdue, facts.now):
            blamed = (
                stalled
                if _advanced_since_stall(parts, stalled, facts.now)
                else _last_active_partitions(parts, stalled)
            )
            waiting = tuple(set(stalled) - set(blamed))
            found |= dict.fromkeys(blamed, waiting)
    return found


def _awaits_first_commit(
    facts: GroupFacts, parts: Sequence[PartitionFacts], stalled: Sequence[PartitionFacts]
) -> bool:
    """Return whether the member of these partitions has restarted too recently to have missed a commit.

    Only its first return during the stall counts, because a poison record can make it crash again and again.
    """
    owner = parts[0].owner
    if owner is None or not facts.rosters:
        return False
    client = facts.rosters[-1].members.get(owner.id)
    since = max(part.stalled_since(facts.now) or facts.now for part in stalled)
    joins = (
        after.at
        for before, after in pairwise(facts.rosters)
        if after.at > since and client in map(after.members.get, after.members.keys() - before.members.keys())
    )
    # The pauses of a quiet partition reflect its traffic, not the commit interval.
    pause_s = min((_long_pause_s(part) for part in parts if part.is_pause_known), default=LONG_PAUSE_S)
    return facts.now - next(joins, 0.0) < pause_s


def _stuck_without_members(facts: GroupFacts) -> dict[PartitionFacts, tuple[PartitionFacts, ...]]:
    """Find the stalls of members that hung or crashed until they left, and of a consumer that never joins."""
    parts = facts.partitions
    now = facts.now
    if uses_manual_assignment(facts):
        stalled = [part for part in parts if is_stalled(part, now)]
        advanced = _advanced_since_stall(parts, stalled, now) if stalled else []
        is_running = any(now - part.moved_at < part.stall_timeout_s for part in advanced)
        return dict.fromkeys(_unexplained_stalls(parts, stalled, now), ()) if is_running else {}
    # Members that went on committing elsewhere after a topic's last commit may have dropped that topic.
    latest = max((part.moved_at for part in parts), default=0.0)
    topics = {part.topic for part in parts if part.moves and latest - part.moved_at < part.stall_timeout_s}
    stalled = [part for part in parts if part.topic in topics and has_outlasted_members(facts, part)]
    if not stalled or is_off_by_one(facts):
        return {}
    blamed = (
        stalled if _advanced_since_stall(parts, stalled, now) else _last_active_partitions(parts, stalled)
    )
    return dict.fromkeys(blamed, tuple(set(stalled) - set(blamed)))


def _last_active_partitions(
    parts: Sequence[PartitionFacts], stalled: Sequence[PartitionFacts]
) -> Sequence[PartitionFacts]:
    """Return the stalled partitions that the member was most likely working on when it stopped.

    These committed last among those with records waiting. If none had any, it is the first to receive a record.
    """
    last_commit_at = max((part.moved_at for part in parts if part.moves), default=0.0)
    pending = [part for part in stalled if _unread_since(part) <= last_commit_at]
    if not pending:
        return [min(stalled, key=_unread_since)]
    latest = max(part.moved_at for part in pending)
    last = [part for part in pending if latest - part.moved_at < _SAME_COMMIT_S]
    return [part for part in last if (part.committed or 0) > (part.start or 0)] or last


def _unread_since(part: PartitionFacts) -> float:
    """Return the timestamp of the partition's first unread record, or 0 if unknown."""
    return 0.0 if part.unread is None or part.unread.at is None else part.unread.at


def _advanced_since_stall(
    parts: Sequence[PartitionFacts], stalled: Sequence[PartitionFacts], now: float
) -> list[PartitionFacts]:
    """Return the member's other partitions that were committed after the stalled ones stopped."""
    since = max(part.stalled_since(now) or now for part in stalled)
    excluded = set(stalled)
    return [part for part in parts if part.moves and part.moved_at > since and part not in excluded]
