"""Detects consumer group problems from data that is already known, without sending requests.

`verdict.py` decides how a group is doing, and this module turns that into problems.
Nothing is reported if a healthy group could look the same, such as one that commits rarely or whose members are
restarting. `ktui group why` knows more, because it reads the group's earlier commits.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from math import inf
from typing import Final, NamedTuple

from ktui.adapters.cluster.health import classify_by_numbers
from ktui.adapters.cluster.model import Broker, ClusterSnapshot
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.problems.brokers import CLUSTER_UNREACHABLE_KEY, DOWN_BROKER_KINDS
from ktui.adapters.cluster.problems.replica_deficits import UNWRITABLE_CLASSES
from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.formats import and_more, first_few
from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.groups.activity.skips import is_purged
from ktui.adapters.groups.availability import Availability
from ktui.adapters.groups.consumed import as_consumed, consumed_partitions, other_partitions
from ktui.adapters.groups.health import (
    FAR_BEHIND_S,
    INACTIVE_S,
    RECENT_S,
    appears_healthy,
    has_age,
    has_members,
    is_far_behind,
    is_recently_active,
    needs_commit_interval,
    stalled_since,
    unread_s,
)
from ktui.adapters.groups.history.offsets_topic import OFFSETS, partition_of
from ktui.adapters.groups.model import GroupDetail, GroupPartition, LagStatus
from ktui.adapters.groups.snapshot import EMPTY_GROUPS, GroupsSnapshot
from ktui.adapters.groups.stall_policy import ALERTS
from ktui.adapters.groups.verdict import GroupProgress, absent_s, is_disposable, is_expected_back, judge
from ktui.adapters.problems.limits import NO_LIMITS
from ktui.adapters.problems.model import (
    Problem,
    ProblemImpact,
    ProblemKind,
    ProblemSubject,
    Severity,
    SuggestedAction,
    problem_key,
)

_MINUTE_S: Final = 60.0
_CAUSE_WINDOW_S: Final = 90.0
"""A broker that went down more than this long after a group stalled is not the cause."""
_MAX_CHECKED_PARTITIONS: Final = 20
"""The maximum number of a group's partitions whose brokers are checked as possible causes."""
_MAX_NAMED_PARTITIONS: Final = 3
_MAX_LOG_WAIT_S: Final = 2 * ALERTS.default_timeout_s
"""The stall after which a group is judged without its commit log."""

type Connectors = Mapping[str, tuple[str, ...]]
"""For each group, the keys of the possible problems of the connector that consumes through it."""


class _Assessment(NamedTuple):
    """The problems of one group, and the partitions that show them."""

    detail: GroupDetail
    problems: tuple[Problem, ...] = ()
    parts: tuple[GroupPartition, ...] = ()
    is_undecided: bool = False
    """Whether a group that must run appears to have stopped, but has not been observed for long enough."""


class _ExplainedAssessment(NamedTuple):
    """A group's assessment, with the broker and connector problems that may have caused it."""

    found: _Assessment
    gone: Sequence[Broker] = ()
    connectors: tuple[str, ...] = ()
    problems: tuple[Problem, ...] = ()
    standalone_since: Mapping[str, float] = {}
    """The keys of the problems that no broker explained when they were first listed, each with that time."""


class GroupProblems:
    """A detector of consumer group problems that re-evaluates a group only when its details change."""

    def __init__(self) -> None:
        self._assessments: dict[str, _ExplainedAssessment] = {}
        self.limits = NO_LIMITS
        self.judged = 0
        """The number of evaluations of groups that did not appear healthy."""
        self.is_known = True
        """Whether no problem can be hidden by missing data. This is also true if groups are not monitored."""
        self._has_seen_all = False
        """Whether every group has been read at some point. A new group is polled within a minute."""
        self._view: GroupsSnapshot | None = None
        self._causes: tuple[list[Broker], Connectors, bool] = ([], {}, False)
        self._problems: list[Problem] = []

    def detect(
        self, view: GroupsSnapshot, snapshot: ClusterSnapshot, connectors: Connectors | None = None
    ) -> list[Problem]:
        """Return the current problems of all groups, linked to their possible causes, and update `is_known`."""
        unavailable = [broker for broker in snapshot.brokers if broker.state in DOWN_BROKER_KINDS]
        keys = connectors or {}
        is_offline = bool(Availability(snapshot).offline)
        if view is self._view and (unavailable, keys, is_offline) == self._causes:
            return self._problems
        self._view = view
        self._causes = (unavailable, keys, is_offline)
        before = self._assessments
        self._assessments = {}
        for name, detail in view.details.items():
            if _can_skip(detail):
                continue
            entry = before.get(name)
            if entry is None or entry.found.detail is not detail:
                self.judged += 1
                must_run = self.limits.must_run(name)
                found = assess_group(detail, entry and entry.found, view.watched_s, must_run=must_run)
                if _awaits_commit_log(detail, view):
                    found = _without_new_stall(found, entry and entry.found)
                entry = _ExplainedAssessment(found, standalone_since=entry.standalone_since if entry else {})
            self._assessments[name] = _update_causes(entry, snapshot, unavailable, keys.get(name, ()))
        self.is_known = view is EMPTY_GROUPS or (self._has_complete_data(view) and not is_offline)
        self._problems = [problem for entry in self._assessments.values() for problem in entry.problems]
        self._problems += (
            _off_by_one_problem(name) for name, detail in view.details.items() if detail.is_off_by_one
        )
        return self._problems

    def _has_complete_data(self, view: GroupsSnapshot) -> bool:
        """Return whether all groups have been read well enough to rule out hidden problems."""
        self._has_seen_all = view.is_listed and (self._has_seen_all or len(view.details) >= len(view.by_name))
        is_incomplete = not self._has_seen_all or bool(
            view.stale_coordinators or view.offline or view.failing_coordinators
        )
        if is_incomplete or any(entry.found.is_undecided for entry in self._assessments.values()):
            return False
        return not any(_may_hide_problem(detail, view) for detail in view.details.values())


def _may_hide_problem(detail: GroupDetail, view: GroupsSnapshot) -> bool:
    """Return whether missing data could hide a problem with the group. A short observation cannot reveal everything."""
    is_unread = detail.is_partial or (detail.partitions is None and detail.reason is not None)
    # Until the time lag is known, the group may be an hour behind.
    is_aged = (
        has_age(detail) or is_far_behind(detail) or (detail.behind_s is not None and view.watched_s is None)
    )
    lacks_age = is_recently_active(detail) and not is_aged and detail.status in (None, LagStatus.OK)
    is_unjudged = lacks_age or (_awaits_commit(detail) if view.watched_s is None else detail.status is None)
    return is_unread or _awaits_commit_log(detail, view) or (is_unjudged and bool(detail.lag))


def _awaits_commit(detail: GroupDetail) -> bool:
    """Return whether a group was just found far behind, so that its next commit may show that it is too slow."""
    activity = detail.activity
    if not activity.awaits_commit or activity.stuck or activity.restarted or not is_far_behind(detail):
        return False
    return (detail.read_at or 0.0) - (detail.steady_since or 0.0) < ALERTS.min_timeout_s


def _awaits_commit_log(detail: GroupDetail, view: GroupsSnapshot) -> bool:
    """Return whether the traffic limit delays the read that tells a stuck group from one that rarely commits."""
    return (
        detail.name in view.pending_logs
        and needs_commit_interval(detail)
        and all(part.stall.for_s < _MAX_LOG_WAIT_S for part in detail.partitions or () if part.stall)
    )


def _without_new_stall(found: _Assessment, before: _Assessment | None) -> _Assessment:
    withheld = {ProblemKind.GROUP_STUCK} - {problem.kind for problem in (before.problems if before else ())}
    return found._replace(problems=tuple(each for each in found.problems if each.kind not in withheld))


def assess_group(
    detail: GroupDetail,
    before: _Assessment | None = None,
    watched_s: float | None = None,
    *,
    must_run: bool = False,
) -> _Assessment:
    """Return the problems of one group, and the partitions that show them.

    `before` is the previous assessment. For `watched_s`, see `GroupsSnapshot`. `must_run` says that the user has
    declared the group to be always running.
    """
    progress, parts, has_stopped = run_steps_sync(judge(detail, watched_s, must_run=must_run))
    found = list(_lost_record_problems(detail, must_run=must_run))
    is_undecided = False
    if has_stopped:
        # One sample cannot tell a dead job from one that works through a backlog without joining.
        is_certain = watched_s is not None or any(
            part.stall and part.stall.for_s >= ALERTS.min_timeout_s for part in parts
        )
        if is_expected_back(detail) or (must_run and is_certain):
            found.append(_no_consumers_problem(detail, parts))
        elif not found:
            found += _stopped_group_notes(detail, parts)
            is_undecided = must_run
    elif progress is GroupProgress.STALLED:
        found += _stall_problems(detail, parts)
    elif progress is GroupProgress.LOSING_GROUND:
        found.append(_lag_problem(detail, parts))
    if not found and not has_stopped:
        found += _overdue_commit_notes(detail)
    if has_members(detail) or (not has_stopped and consumed_partitions(detail)):
        found += _other_topic_notes(detail)
    assessment = _assessments(found, detail, parts or consumed_partitions(detail), before)
    return assessment._replace(is_undecided=is_undecided)


def _assessments(
    problems: Iterable[Problem],
    detail: GroupDetail,
    parts: Sequence[GroupPartition],
    before: _Assessment | None,
) -> _Assessment:
    """Build an assessment in which ongoing problems keep their earliest start time."""
    known = {each.key: each.since for each in (before.problems if before else ()) if each.affects_health}
    dated = (_with_earliest_start(problem, known.get(problem.key)) for problem in problems)
    return _Assessment(detail, tuple(dated), tuple(parts))


def _can_skip(detail: GroupDetail) -> bool:
    """Return whether the group needs no assessment because it appears healthy or has no data."""
    if detail.read_at is None or not detail.partitions or detail.standby_of is not None:
        return True
    activity = detail.activity
    if activity.loss or activity.unstarted or activity.stuck or activity.overdue_s:
        return False
    return appears_healthy(detail) and not detail.lost and (detail.behind_s or 0.0) < FAR_BEHIND_S


def _with_earliest_start(problem: Problem, known: float | None) -> Problem:
    """Return the problem with its start time set to `known`, if that is earlier or it has none."""
    if known is None or (problem.since is not None and problem.since <= known):
        return problem
    return replace(problem, since=known)


# Problem kinds


def _stall_problems(detail: GroupDetail, stalled: Sequence[GroupPartition]) -> Iterator[Problem]:
    """Yield a stuck-group problem and an open-transaction problem for the stalled partitions, as applicable."""
    stuck = [part for part in stalled if part.status is not LagStatus.OPEN_TRANSACTION]
    have_left = detail.last_member_at is not None and not has_members(detail)
    for kind, severity, parts in (
        (ProblemKind.GROUP_STUCK, _severity(stuck), stuck),
        (
            ProblemKind.OPEN_TRANSACTION,
            Severity.AMBER,
            [part for part in stalled if part.status is LagStatus.OPEN_TRANSACTION],
        ),
    ):
        if parts:
            since = stalled_since(detail, parts)
            problem = _build_problem(kind, severity, detail, since, members=0 if have_left else None)
            yield _with_uncommitted(problem, detail, [part for part in parts if part.committed is None])


def _with_uncommitted(problem: Problem, detail: GroupDetail, stuck: Sequence[GroupPartition]) -> Problem:
    """Name the stuck partitions that have no offset, and add their records, which the group's lag omits."""
    if not stuck:
        return problem
    keys = {(part.topic, part.index) for part in stuck}
    parts = [
        part
        for part in detail.partitions or ()
        if part.committed is None and (part.topic, part.index) in keys
    ]
    backlog = sum((part.end or 0) - (part.start or 0) for part in parts if part.end is not None)
    names = first_few([f"{part.topic}-{part.index}" for part in stuck], _MAX_NAMED_PARTITIONS)
    impact = replace(problem.impact, records=(detail.lag or 0) + backlog, growth=None)
    return replace(problem, impact=impact, reason=f"no committed offset for {names}")


def _severity(parts: Sequence[GroupPartition]) -> Severity:
    """Return a warning if every partition may be fully consumed by an off-by-one consumer, and critical otherwise."""
    return Severity.AMBER if all(part.is_off_by_one is None for part in parts) else Severity.RED


def _off_by_one_problem(group: str) -> Problem:
    """Return the note that a group commits one offset too low."""
    return Problem(ProblemKind.GROUP_OFF_BY_ONE, ProblemSubject(group=group), Severity.NOTE)


def _lost_record_problems(detail: GroupDetail, *, must_run: bool) -> Iterator[Problem]:
    """Yield a problem if a group that is in use has skipped deleted records, or will have to."""
    has_committed = detail.last_member_at is None and FAR_BEHIND_S <= (absent_s(detail) or 0.0) < RECENT_S
    is_in_use = (
        must_run
        or has_members(detail)
        or is_expected_back(detail)
        or (has_committed and not is_disposable(detail))
    )
    affected = (
        [part for part in consumed_partitions(detail) if part.lost and not is_purged(part.topic)]
        if is_in_use
        else []
    )
    kind = ProblemKind.GROUP_LOSING_RECORDS
    lost = sum(part.lost or 0 for part in affected)
    if (loss := detail.activity.loss) and not is_disposable(detail):
        yield _build_problem(kind, Severity.RED, detail, loss.at, lost=lost + loss.records)
    elif affected and has_members(detail):
        problem = _build_problem(
            kind, _severity(affected), detail, stalled_since(detail, affected), lost=lost
        )
        causes = (
            problem_key(each, problem.subject) for each in (ProblemKind.GROUP_STUCK, ProblemKind.GROUP_BEHIND)
        )
        yield replace(problem, may_follow_from=tuple(causes))
    elif affected:
        # The loss gets its own alert: it is new harm, and usually comes days after the consumers stopped.
        yield _build_problem(kind, _severity(affected), detail, None, lost=lost)


def _lag_problem(detail: GroupDetail, parts: Sequence[GroupPartition]) -> Problem:
    """Return the warning for a group that is far behind and not catching up."""
    time_lag_s = max(part.behind_s or 0.0 for part in parts)
    since = detail.behind_since or (detail.read_at or 0.0) - time_lag_s
    return _build_problem(ProblemKind.GROUP_BEHIND, Severity.AMBER, detail, since, time_lag_s=time_lag_s)


def _no_consumers_problem(detail: GroupDetail, parts: Sequence[GroupPartition]) -> Problem:
    since = _stopped_since(detail, parts)
    waited_s = max(map(unread_s, parts))
    return _build_problem(
        ProblemKind.GROUP_BEHIND, _severity(parts), detail, since, time_lag_s=waited_s, members=0
    )


def _stopped_group_notes(detail: GroupDetail, parts: Sequence[GroupPartition]) -> Iterator[Problem]:
    """Yield a note for a group that may be a finished job. It has a time lag if it may also be a recent outage."""
    since = _stopped_since(detail, parts)
    waited_s = max(map(unread_s, parts))
    has_traffic = waited_s < INACTIVE_S or any(part.throughput and part.throughput.written for part in parts)
    if has_traffic and (detail.read_at or 0.0) - (since or 0.0) < INACTIVE_S and not is_disposable(detail):
        yield _build_problem(ProblemKind.GROUP_BEHIND, Severity.NOTE, detail, since, time_lag_s=waited_s)
    elif waited_s >= INACTIVE_S or detail.stopped_at is not None:
        yield _build_problem(
            ProblemKind.GROUP_BEHIND, Severity.NOTE, detail, detail.last_member_at or detail.stopped_at
        )


def _overdue_commit_notes(detail: GroupDetail) -> Iterator[Problem]:
    """Yield a note for a stall from before monitoring began. A watcher that saw all of it may have paged for it."""
    if (waited_s := detail.activity.overdue_s) and not is_disposable(detail):
        since = (detail.read_at or 0.0) - waited_s
        time_lag_s = max(waited_s, as_consumed(detail).behind_s or 0.0)
        note = _build_problem(ProblemKind.GROUP_BEHIND, Severity.NOTE, detail, since, time_lag_s=time_lag_s)
        yield replace(note, subject=ProblemSubject(group=detail.name, place="no-commits"))


def _stopped_since(detail: GroupDetail, parts: Sequence[GroupPartition]) -> float | None:
    return detail.last_member_at or detail.stopped_at or stalled_since(detail, parts)


def _other_topic_notes(detail: GroupDetail) -> Iterator[Problem]:
    """Yield a note for lag on topics that the group has retired, or whose consumers have died."""
    parts = [part for part in other_partitions(detail) if unread_s(part) >= FAR_BEHIND_S]
    if topics := sorted({part.topic for part in parts}):
        yield Problem(
            ProblemKind.GROUP_BEHIND,
            ProblemSubject(group=detail.name, place="other-topics"),
            Severity.NOTE,
            impact=ProblemImpact(records=sum(part.lag or 0 for part in parts)),
            next=SuggestedAction.WHY,
            reason=topics[0] + and_more(len(topics) - 1),
        )


def _build_problem(
    kind: ProblemKind,
    severity: Severity,
    detail: GroupDetail,
    since: float | None,
    *,
    time_lag_s: float | None = None,
    lost: int | None = None,
    members: int | None = None,
) -> Problem:
    """Build a problem about the group, with its lag and lag growth as the effect."""
    growth = None if detail.trend is None else round(detail.trend, 1)
    time_lag_s = time_lag_s and time_lag_s // _MINUTE_S * _MINUTE_S
    impact = ProblemImpact(records=detail.lag, growth=growth, lost=lost, behind_s=time_lag_s, members=members)
    return Problem(kind, ProblemSubject(group=detail.name), severity, since, impact, SuggestedAction.WHY)


# Possible causes


def _update_causes(
    entry: _ExplainedAssessment,
    snapshot: ClusterSnapshot,
    unavailable: Sequence[Broker],
    keys: tuple[str, ...],
) -> _ExplainedAssessment:
    """Link an assessment's problems to their possible causes, or return it unchanged if the causes are the same."""
    found = entry.found
    gone = _suspect_brokers(found, unavailable) if found.problems else ()
    if not found.problems:
        return _ExplainedAssessment(found)
    if entry.problems and (entry.gone, entry.connectors) == (gone, keys):
        return entry
    needed = _blocking_brokers(found, snapshot) if gone else frozenset()
    blocking = [broker for broker in gone if broker.id in needed]
    last_left_at = max((broker.since or 0.0 for broker in unavailable if broker.id in needed), default=0.0)
    problems = []
    standalone = {}
    for problem in found.problems:
        listed_at = entry.standalone_since.get(problem.key)
        # A broker that left after the problem was listed did not cause it, even if it now blocks the group too.
        causes = () if listed_at is not None and listed_at < last_left_at else blocking
        if not causes:
            standalone[problem.key] = listed_at or found.detail.read_at or 0.0
        problems.append(_with_causes(problem, causes, keys))
    return _ExplainedAssessment(found, gone, keys, tuple(problems), standalone)


def _suspect_brokers(found: _Assessment, unavailable: Sequence[Broker]) -> Sequence[Broker]:
    """Return the unavailable brokers that went down before, or shortly after, the group's problems began."""
    if not unavailable:
        return unavailable
    since = [problem.since for problem in found.problems if problem.subject.place is None]
    until = max((inf if at is None else at + _CAUSE_WINDOW_S for at in since), default=-inf)
    return [broker for broker in unavailable if (broker.since or 0.0) <= until]


def _with_causes(problem: Problem, blocking: Sequence[Broker], connectors: tuple[str, ...]) -> Problem:
    """Return the problem with the keys of related broker and connector problems in `may_follow_from`."""
    brokers = (problem_key(DOWN_BROKER_KINDS[one.state], ProblemSubject(broker=one.id)) for one in blocking)
    return replace(
        problem, may_follow_from=(CLUSTER_UNREACHABLE_KEY, *brokers, *connectors, *problem.may_follow_from)
    )


def _blocking_brokers(found: _Assessment, snapshot: ClusterSnapshot) -> frozenset[int]:
    """Return the brokers that host an unreadable or unwritable partition that the group needs.

    This includes the group's partition of `__consumer_offsets`.
    """
    wanted: defaultdict[str, set[int]] = defaultdict(set)
    for part in found.parts[:_MAX_CHECKED_PARTITIONS]:
        wanted[part.topic].add(part.index)
    offsets = snapshot.topics.get(OFFSETS)
    if offsets is not None and offsets.partition_count:
        wanted[OFFSETS].add(partition_of(found.detail.name, offsets.partition_count))
    replica_sets: set[int] = set()
    for name, indexes in wanted.items():
        topic = snapshot.topics.get(name)
        if topic is not None:
            replica_sets.update(_unavailable_replica_sets(topic, indexes))
    return frozenset(broker for number in replica_sets for broker in lookup_replicas(number))


def _unavailable_replica_sets(topic: Topic, indexes: Collection[int]) -> Iterator[int]:
    """Yield the encoded replica set of each of these partitions that cannot be read or written."""
    leaders, replicas, in_sync = (
        column(topic.table, which) for which in (Column.LEADER, Column.REPLICAS, Column.ISR)
    )
    settings = topic.settings
    for index in indexes:
        if index < len(replicas):
            state = (leaders[index], replicas[index], in_sync[index])
            if (
                classify_by_numbers(*state, settings.min_isr, settings.is_min_isr_strict)
                in UNWRITABLE_CLASSES
            ):
                yield replicas[index]
