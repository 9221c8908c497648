"""Detects consumer group problems from data that is already known, without sending requests.

Nothing is reported if a healthy group could look the same, such as one that commits rarely or whose members are
restarting. `ktui group why` knows more, because it reads the group's earlier commits.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from math import inf
from typing import Final, NamedTuple, TypeAlias

from ktui.adapters.cluster.health import classify_by_numbers
from ktui.adapters.cluster.model import Broker, ClusterSnapshot
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.problems.brokers import CLUSTER_UNREACHABLE_KEY, DOWN_BROKER_KINDS
from ktui.adapters.cluster.problems.replica_deficits import UNWRITABLE_CLASSES
from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.groups.availability import Availability
from ktui.adapters.groups.health import (
    ABANDONED_S,
    DEFAULT_STALL_TIMEOUT_S,
    FAR_BEHIND_S,
    INACTIVE_S,
    RECENT_S,
    appears_healthy,
    assigned_partitions,
    has_age,
    has_members,
    is_catching_up,
    is_far_behind,
    is_recently_active,
    is_stalled_too_long,
    is_still_committed,
    needs_commit_interval,
    progressing_partitions,
    unread_s,
)
from ktui.adapters.groups.history.offsets_topic import OFFSETS, partition_of
from ktui.adapters.groups.model import REBALANCING_STATES, GroupDetail, GroupPartition, LagStatus
from ktui.adapters.groups.snapshot import EMPTY_GROUPS, GroupsSnapshot
from ktui.adapters.problems.model import (
    Problem,
    ProblemImpact,
    ProblemKind,
    ProblemSubject,
    Severity,
    SuggestedAction,
    problem_key,
)
from ktui.aliases import method_aliases

_MINUTE_S: Final = 60.0
_CAUSE_WINDOW_S: Final = 90.0
"""A broker that went down more than this long after a group stalled is not the cause."""
_MAX_CHECKED_PARTITIONS: Final = 20
"""The maximum number of a group's partitions whose brokers are checked as possible causes."""
_TREND_WAIT_S: Final = 240.0
"""The time that a group needs after an interruption to show whether it is catching up."""
_MAX_LOG_WAIT_S: Final = 2 * DEFAULT_STALL_TIMEOUT_S
"""The stall after which a group is judged without its commit log."""
_SESSION_EXPIRY_S: Final = 180.0
"""The longest stall that a killed consumer explains: its last commit interval and a generous session timeout.

It must stay well below the default `max.poll.interval.ms` of 300 s, after which a hung consumer leaves its group.
"""
_CONSOLE_GROUP: Final = re.compile(r"(console|perf)-consumer-\d+")
"""The names that Kafka's own tools generate for a single run. Nobody returns to such a group."""
_STALL_KINDS: Final = (ProblemKind.GROUP_STUCK, ProblemKind.OPEN_TRANSACTION)
_STUCK: Final = frozenset({LagStatus.STALLED, LagStatus.STOPPED, LagStatus.BEYOND_END})

Connectors: TypeAlias = Mapping[str, tuple[str, ...]]
"""For each group, the keys of the possible problems of the connector that consumes through it."""


class _Assessment(NamedTuple):
    """The problems of one group, and the partitions that show them."""

    detail: GroupDetail
    problems: tuple[Problem, ...] = ()
    parts: tuple[GroupPartition, ...] = ()


class _ExplainedAssessment(NamedTuple):
    """A group's assessment, with the broker and connector problems that may have caused it."""

    found: _Assessment
    gone: Sequence[Broker] = ()
    connectors: tuple[str, ...] = ()
    problems: tuple[Problem, ...] = ()
    standalone_since: Mapping[ProblemKind, float] = {}
    """The kinds of problem that no broker explained when they were first listed, each with that time."""


@method_aliases(look="detect")
class GroupProblems:
    """A detector of consumer group problems that re-evaluates a group only when its details change."""

    def __init__(self) -> None:
        self._assessments: dict[str, _ExplainedAssessment] = {}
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
        keys, is_offline = connectors or {}, bool(Availability(snapshot).offline)
        if view is self._view and (unavailable, keys, is_offline) == self._causes:
            return self._problems
        self._view, self._causes = view, (unavailable, keys, is_offline)
        before, self._assessments = self._assessments, {}
        for name, detail in view.details.items():
            if _can_skip(detail):
                continue
            entry = before.get(name)
            if entry is None or entry.found.detail is not detail:
                self.judged += 1
                found = assess_group(detail, entry and entry.found, view.watched_s)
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
        is_incomplete = not self._has_seen_all or bool(view.stale_coordinators or view.offline)
        return not is_incomplete and not any(
            _may_hide_problem(detail, view) for detail in view.details.values()
        )


def _may_hide_problem(detail: GroupDetail, view: GroupsSnapshot) -> bool:
    """Return whether missing data could hide a problem with the group. A short observation cannot reveal everything."""
    is_unread = detail.is_partial or (detail.parts is None and detail.reason is not None)
    # Until the time lag is known, the group may be an hour behind.
    is_aged = (
        has_age(detail) or is_far_behind(detail) or (detail.behind_s is not None and view.watched_s is None)
    )
    lacks_age = is_recently_active(detail) and not is_aged and detail.status in (None, LagStatus.OK)
    is_unjudged = lacks_age or (view.watched_s is not None and detail.status is None)
    return is_unread or _awaits_commit_log(detail, view) or (is_unjudged and bool(detail.lag))


def _awaits_commit_log(detail: GroupDetail, view: GroupsSnapshot) -> bool:
    """Return whether the traffic limit delays the read that tells a stuck group from one that rarely commits."""
    return (
        detail.name in view._pending_logs
        and needs_commit_interval(detail)
        and all(part.standing.for_s < _MAX_LOG_WAIT_S for part in detail.parts or () if part.standing)
    )


def _without_new_stall(found: _Assessment, before: _Assessment | None) -> _Assessment:
    withheld = {ProblemKind.GROUP_STUCK} - {problem.kind for problem in (before.problems if before else ())}
    return found._replace(problems=tuple(each for each in found.problems if each.kind not in withheld))


def assess_group(
    detail: GroupDetail, before: _Assessment | None = None, watched_s: float | None = None
) -> _Assessment:
    """Return the problems of one group, and the partitions that show them.

    `before` is the previous assessment. For `watched_s`, see `GroupsSnapshot`.
    """
    is_settled = _is_membership_settled(detail)
    if not is_settled and (stuck := _stalled_while_unsettled(detail)):
        found = [*_lost_record_problems(detail, stuck), *_stall_problems(detail, stuck)]
        return _assessments(found, detail, stuck, before)
    if stopped := tuple(_stopped_consumer_problems(detail)):
        return _Assessment(detail, stopped, tuple(_lagging_partitions(detail)))
    if not is_settled:
        carried, parts = _carry_over_problems(detail, before), progressing_partitions(detail)
        if carried.problems:
            return carried
        return _assessments(_lag_problems(detail, parts, before), detail, parts, before)
    parts = assigned_partitions(detail)
    if not parts:
        return _assess_unassigned(detail, before, watched_s)
    stalled = [part for part in parts if is_stalled_too_long(part, detail, watched_s)]
    found = [
        *_lost_record_problems(detail, parts),
        *(list(_stall_problems(detail, stalled)) or _lag_problems(detail, parts, before)),
    ]
    return _assessments(found, detail, stalled or parts, before)


def _assess_unassigned(
    detail: GroupDetail, before: _Assessment | None, watched_s: float | None
) -> _Assessment:
    """Assess a group without assignments. It is abandoned, unless its consumers commit without joining."""
    parts = detail.parts or ()
    if keys := detail._activity.losing_ground:
        consumed = [part for part in parts if (part.topic, part.index) in keys]
        return _assessments(_lag_problems(detail, consumed, before), detail, consumed, before)
    abandoned = [part for part in parts if part.status is LagStatus.STOPPED]
    notes = _abandoned_group_problems(detail, abandoned, is_one_off=watched_s is not None)
    return _Assessment(detail, tuple(notes), tuple(abandoned))


def _stalled_while_unsettled(detail: GroupDetail) -> Sequence[GroupPartition]:
    """Return the partitions that an endless rebalance or a crash loop blocks, even if no member is assigned to them."""
    is_rebalancing, looping = has_members(detail), detail._activity.crash_looping
    return [
        part
        for part in (_lagging_partitions(detail) if is_rebalancing or looping else ())
        if (is_rebalancing or (part.topic, part.index) in looping) and is_stalled_too_long(part, detail)
    ]


def _assessments(
    problems: Iterable[Problem],
    detail: GroupDetail,
    parts: Sequence[GroupPartition],
    before: _Assessment | None,
) -> _Assessment:
    """Build an assessment in which ongoing problems keep their earliest start time."""
    known = {} if before is None else {problem.kind: problem.since for problem in before.problems}
    dated = (_with_earliest_start(problem, known.get(problem.kind)) for problem in problems)
    return _Assessment(detail, tuple(dated), tuple(parts))


def _can_skip(detail: GroupDetail) -> bool:
    """Return whether the group needs no assessment because it appears healthy or has no data."""
    if detail.read_at is None or not detail.parts or detail.standby_of is not None:
        return True
    return appears_healthy(detail) and not detail.lost and (detail.behind_s or 0.0) < FAR_BEHIND_S


def _is_membership_settled(detail: GroupDetail) -> bool:
    """Return whether the group's membership is stable, or its members are not expected to return."""
    description = detail.seen
    if not is_recently_active(detail):
        return True
    if description is None:
        return detail.reason is not None and detail.manned_at == detail.read_at
    return description.is_live and description.state not in REBALANCING_STATES


def _carry_over_problems(detail: GroupDetail, before: _Assessment | None) -> _Assessment:
    """Keep the previous problems of a rebalancing group until its committed offsets advance.

    A brief stall ends when the members leave: a killed consumer looks stuck until its session expires.
    """
    if before is None or not before.problems or before.problems[0].effect.members == 0:
        return _Assessment(detail)
    stalls = [each.since or 0.0 for each in before.problems if each.kind in _STALL_KINDS]
    if stalls and not has_members(detail) and (detail.manned_at or 0.0) - min(stalls) < _SESSION_EXPIRY_S:
        return _Assessment(detail)
    offsets = {(part.topic, part.index): part.committed for part in detail.parts or ()}
    is_same = all(offsets.get((part.topic, part.index)) == part.committed for part in before.parts)
    outdated = ProblemKind.GROUP_BEHIND if detail._activity.has_only_stalled else None
    kept = tuple(each for each in before.problems if each.kind is not outdated)
    return _Assessment(detail, kept, before.parts) if is_same else _Assessment(detail)


def _with_earliest_start(problem: Problem, known: float | None) -> Problem:
    """Return the problem with its start time set to `known`, if that is earlier or it has none."""
    if known is None or (problem.since is not None and problem.since <= known):
        return problem
    return replace(problem, since=known)


# Problem kinds


def _stall_problems(detail: GroupDetail, stalled: Sequence[GroupPartition]) -> Iterator[Problem]:
    """Yield a stuck-group problem and an open-transaction problem for the stalled partitions, as applicable."""
    stuck = [part for part in stalled if part.status in _STUCK]
    for kind, severity, parts in (
        (ProblemKind.GROUP_STUCK, _severity(stuck), stuck),
        (
            ProblemKind.OPEN_TRANSACTION,
            Severity.AMBER,
            [part for part in stalled if part.status is LagStatus.OPEN_TRANSACTION],
        ),
    ):
        if parts:
            yield _build_problem(kind, severity, detail, _stalled_since(detail, parts))


def _severity(parts: Sequence[GroupPartition]) -> Severity:
    """Return a warning if every partition may be fully consumed by an off-by-one consumer, and critical otherwise."""
    return Severity.AMBER if all(part.is_off_by_one is None for part in parts) else Severity.RED


def _off_by_one_problem(group: str) -> Problem:
    """Return the note that a group commits one offset too low."""
    return Problem(ProblemKind.GROUP_OFF_BY_ONE, ProblemSubject(group=group), Severity.NOTE)


def _lost_record_problems(detail: GroupDetail, parts: Sequence[GroupPartition]) -> Iterator[Problem]:
    """Yield a problem if retention deleted unread records in any of these partitions."""
    affected = [part for part in parts if part.lost]
    if affected:
        lost = sum(part.lost or 0 for part in affected)
        name = detail.name
        causes = tuple(
            problem_key(kind, ProblemSubject(group=name))
            for kind in (ProblemKind.GROUP_STUCK, ProblemKind.GROUP_BEHIND)
        )
        problem = _build_problem(
            ProblemKind.GROUP_LOSING_RECORDS, _severity(affected), detail, _stalled_since(detail, affected)
        )
        yield replace(problem, effect=replace(problem.effect, lost=lost), may_follow_from=causes)


def _lag_problems(
    detail: GroupDetail, parts: Sequence[GroupPartition], before: _Assessment | None
) -> Iterator[Problem]:
    """Yield a warning if the partitions are far behind and the group is not catching up."""
    time_lag_s = max((part.behind_s or 0.0 for part in parts), default=0.0)
    if time_lag_s >= FAR_BEHIND_S and _is_known_to_be_slow(detail, before):
        since = detail.behind_since or (detail.read_at or 0.0) - time_lag_s
        problem = _build_problem(ProblemKind.GROUP_BEHIND, Severity.AMBER, detail, since)
        minutes = time_lag_s // _MINUTE_S * _MINUTE_S
        yield replace(problem, effect=replace(problem.effect, behind_s=minutes))


def _is_known_to_be_slow(detail: GroupDetail, before: _Assessment | None) -> bool:
    """Return whether a group fails to catch up. One that has just resumed keeps its verdict until it has a trend."""
    if detail._activity.has_only_stalled:
        return False
    resumed_at = detail._activity.resumed_at
    if resumed_at is None or (detail.read_at or 0.0) - resumed_at >= _TREND_WAIT_S:
        return not is_catching_up(detail)
    return before is not None and any(
        each.kind is ProblemKind.GROUP_BEHIND and each.affects_health and each.effect.members != 0
        for each in before.problems
    )


def _abandoned_group_problems(
    detail: GroupDetail, parts: Sequence[GroupPartition], *, is_one_off: bool
) -> Iterator[Problem]:
    """Yield a note for a group whose partitions are no longer consumed.

    The age of its next record does not show when it stopped. A one-off check cannot have seen the members leave, so
    this note is its only report of a dead consumer, and comes sooner.
    """
    is_recent = detail.stopped_at is not None and (detail.read_at or 0.0) - detail.stopped_at < FAR_BEHIND_S
    if is_recent and detail.manned_at is None:
        return  # A consumer that assigns its own partitions commits without ever joining.
    is_dated = is_one_off and detail.stopped_at is not None and detail.manned_at is None
    if max(map(unread_s, parts), default=0.0) >= (FAR_BEHIND_S if is_dated else INACTIVE_S):
        since = None if has_members(detail) else detail.manned_at or detail.stopped_at
        yield _build_problem(ProblemKind.GROUP_BEHIND, Severity.NOTE, detail, since)


def _stopped_consumer_problems(detail: GroupDetail) -> Iterator[Problem]:
    """Yield problems for an empty group that was recently in use and is lagging or losing records."""
    since, was_seen = detail.manned_at or detail.stopped_at, detail.manned_at is not None
    if since is None or has_members(detail) or _CONSOLE_GROUP.fullmatch(detail.name):
        return
    if not FAR_BEHIND_S <= (detail.read_at or 0.0) - since < (ABANDONED_S if was_seen else RECENT_S):
        return
    parts = _lagging_partitions(detail)
    stopped = (part for part in parts if part.status is LagStatus.STOPPED and not is_still_committed(part))
    lagging = [part for part in stopped if unread_s(part) >= FAR_BEHIND_S]
    if lagging and was_seen:
        problem = _build_problem(ProblemKind.GROUP_BEHIND, _severity(lagging), detail, since)
        minutes = max(map(unread_s, lagging)) // _MINUTE_S * _MINUTE_S
        yield replace(problem, effect=replace(problem.effect, behind_s=minutes, members=0))
    # The loss gets its own alert: it is new harm, and usually comes days after the first one.
    for problem in _lost_record_problems(detail, parts):
        yield replace(problem, since=None, may_follow_from=())


def _lagging_partitions(detail: GroupDetail) -> Sequence[GroupPartition]:
    """Return the partitions with lag or lost records, except on topics that the group had stopped reading."""
    topics = detail.assigned_topics
    return [
        part
        for part in detail.parts or ()
        if (part.lag or part.lost) and (topics is None or part.topic in topics)
    ]


def _build_problem(
    kind: ProblemKind, severity: Severity, detail: GroupDetail, since: float | None
) -> Problem:
    """Build a problem about the group, with its lag and lag growth as the effect."""
    growth = None if detail.trend is None else round(detail.trend, 1)
    effect = ProblemImpact(records=detail.lag, growth=growth)
    return Problem(kind, ProblemSubject(group=detail.name), severity, since, effect, SuggestedAction.WHY)


def _stalled_since(detail: GroupDetail, parts: Sequence[GroupPartition]) -> float | None:
    """Return when the longest stall among these partitions began, or None if unknown.

    This uses the last commit if it is known, and otherwise the age of the first unread record.
    """
    ages = [
        part.standing.for_s
        if part.standing is not None and (part.standing.is_whole or part.standing.paused_s is not None)
        else part.behind_s
        for part in parts
    ]
    known = [age_s for age_s in ages if age_s is not None]
    return None if not known or detail.read_at is None else detail.read_at - max(known)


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
    problems, standalone = [], {}
    for problem in found.problems:
        listed_at = entry.standalone_since.get(problem.kind)
        # A broker that left after the problem was listed did not cause it, even if it now blocks the group too.
        causes = () if listed_at is not None and listed_at < last_left_at else blocking
        if not causes:
            standalone[problem.kind] = listed_at or found.detail.read_at or 0.0
        problems.append(_with_causes(problem, causes, keys))
    return _ExplainedAssessment(found, gone, keys, tuple(problems), standalone)


def _suspect_brokers(found: _Assessment, unavailable: Sequence[Broker]) -> Sequence[Broker]:
    """Return the unavailable brokers that went down before, or shortly after, the group's problems began."""
    if not unavailable:
        return unavailable
    since = [problem.since for problem in found.problems]
    until = max(inf if at is None else at + _CAUSE_WINDOW_S for at in since)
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
            if classify_by_numbers(*state, settings.min_isr, settings.is_strict) in UNWRITABLE_CLASSES:
                yield replicas[index]
