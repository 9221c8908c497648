"""What is wrong with consumer groups, by what is known of all of them: nothing is asked for it.

Nothing is said where a group that is well could look the same: one that commits seldom, or whose members are being
restarted. `ktui group why` knows more, as it reads when the group committed before.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from math import inf
from typing import Final, NamedTuple, TypeAlias

from ktui.adapters.cluster.health import class_by_numbers
from ktui.adapters.cluster.model import Broker, ClusterSnapshot
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.problems.brokers import AWAY, UNREACHABLE
from ktui.adapters.cluster.problems.lacking import STOPPED
from ktui.adapters.cluster.replica_sets import replicas_of
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.groups.availability import Availability
from ktui.adapters.groups.judgement import (
    ABANDONED_S,
    LATE_S,
    LEFT_S,
    catches_up,
    has_age,
    has_members,
    held,
    is_far_behind,
    is_manned,
    is_quiet,
    is_still_committed,
    moving,
    stands_too_long,
    unread_s,
)
from ktui.adapters.groups.model import MOVING_STATES, GroupDetail, GroupPart, LagStatus
from ktui.adapters.groups.past.partition_of import OFFSETS, partition_of
from ktui.adapters.groups.view import EMPTY_GROUPS, GroupsView
from ktui.adapters.problems.model import About, Act, Effect, Kind, Problem, Severity, key_of

RECENT_S: Final = 86_400.0
"""A group that was never seen with members is in use if its log shows activity within this time."""
_MINUTE_S: Final = 60.0
_AFTERWARDS_S: Final = 90.0
"""A broker that left this long after a group stood still is not the cause."""
_NAMED: Final = 20
"""Partitions of a group whose brokers may be why."""
_STUCK: Final = frozenset({LagStatus.STALLED, LagStatus.BEYOND_END})

Connectors: TypeAlias = Mapping[str, tuple[str, ...]]
"""By group the keys of what may be wrong with the connector that reads by it."""


class _Found(NamedTuple):
    """Of one group: what is wrong, and the partitions that show it."""

    detail: GroupDetail
    problems: tuple[Problem, ...] = ()
    parts: tuple[GroupPart, ...] = ()


class _Explained(NamedTuple):
    """What was found, with what may explain it."""

    found: _Found
    gone: Sequence[Broker] = ()
    connectors: tuple[str, ...] = ()
    problems: tuple[Problem, ...] = ()


class GroupProblems:
    """Remembers what it found: a group is looked at again when something new is known of it."""

    def __init__(self) -> None:
        self._told: dict[str, _Explained] = {}
        self.judged = 0
        """How many times one was looked at that is not well at first sight."""
        self.is_known = True
        """Whether nothing may be wrong that cannot be seen, where somebody looks at groups at all."""
        self._has_seen_all = False
        """Once: one that is new has its turn within a minute."""
        self._view: GroupsView | None = None
        self._causes: tuple[list[Broker], Connectors, bool] = ([], {}, False)
        self._problems: list[Problem] = []

    def look(
        self, view: GroupsView, snapshot: ClusterSnapshot, connectors: Connectors | None = None
    ) -> list[Problem]:
        away = [broker for broker in snapshot.brokers if broker.state in AWAY]
        keys, is_offline = connectors or {}, bool(Availability(snapshot).offline)
        if view is self._view and (away, keys, is_offline) == self._causes:
            return self._problems
        self._view, self._causes = view, (away, keys, is_offline)
        before, self._told = self._told, {}
        for name, detail in view.details.items():
            if _is_well(detail):
                continue
            told = before.get(name)
            if told is None or told.found.detail is not detail:
                self.judged += 1
                told = _Explained(judged(detail, told and told.found, view.watched_s))
            self._told[name] = _explained(told, snapshot, away, keys.get(name, ()))
        self.is_known = view is EMPTY_GROUPS or (self._is_known(view) and not is_offline)
        self._problems = [problem for told in self._told.values() for problem in told.problems]
        self._problems += (_off_by_one(name) for name, detail in view.details.items() if detail.is_off_by_one)
        return self._problems

    def _is_known(self, view: GroupsView) -> bool:
        self._has_seen_all = view.is_listed and (self._has_seen_all or len(view.details) >= len(view.by_name))
        is_silent = not self._has_seen_all or bool(view.stale_coordinators or view.offline)
        return not is_silent and not any(_hides(detail, view) for detail in view.details.values())


def _hides(detail: GroupDetail, view: GroupsView) -> bool:
    """Whether something may be wrong with it that cannot be seen; who looks for some seconds cannot tell all."""
    is_unread = detail.is_partial or (detail.parts is None and detail.reason is not None)
    # Until the age of what waits is known, it may be an hour behind.
    # A lower bound is enough only for a caller that keeps watching: it grows until the group is late.
    is_aged = (
        has_age(detail) or is_far_behind(detail) or (detail.behind_s is not None and view.watched_s is None)
    )
    lacks_age = is_manned(detail) and not is_aged and detail.status in (None, LagStatus.OK)
    is_unjudged = lacks_age or (view.watched_s is not None and detail.status is None)
    return is_unread or (is_unjudged and bool(detail.lag))


def judged(detail: GroupDetail, before: _Found | None = None, watched_s: float | None = None) -> _Found:
    """`before`: what was found at the last look. `watched_s`: see `GroupsView`."""
    if stopped := tuple(_stopped_consumers(detail)):
        return _Found(detail, stopped, tuple(_unread(detail)))
    if not _is_settled(detail):
        still, parts = _still(detail, before), moving(detail)
        return still if still.problems else _told(_behind(detail, parts), detail, parts, before)
    parts = held(detail)
    if not parts:
        left = [part for part in detail.parts or () if part.status is LagStatus.STOPPED]
        return _Found(detail, tuple(_left(detail, left)), tuple(left))
    late = [part for part in parts if stands_too_long(part, detail, watched_s)]
    found = [*_losing(detail, parts), *(list(_standing(detail, late)) or _behind(detail, parts))]
    return _told(found, detail, late or parts, before)


def _told(
    problems: Iterable[Problem], detail: GroupDetail, parts: Sequence[GroupPart], before: _Found | None
) -> _Found:
    """What lasts began when it was first said to have begun."""
    known = {} if before is None else {problem.kind: problem.since for problem in before.problems}
    dated = (_dated(problem, known.get(problem.kind)) for problem in problems)
    return _Found(detail, tuple(dated), tuple(parts))


def _is_well(detail: GroupDetail) -> bool:
    """At first sight, or nothing is known of it."""
    if detail.read_at is None or not detail.parts:
        return True
    return is_quiet(detail) and not detail.lost and not is_far_behind(detail)


def _is_settled(detail: GroupDetail) -> bool:
    """Whether it is known who reads, or that nobody will."""
    seen = detail.seen
    if not is_manned(detail):
        return True
    if seen is None:
        return detail.reason is not None and detail.manned_at == detail.read_at
    return seen.is_live and seen.state not in MOVING_STATES


def _still(detail: GroupDetail, before: _Found | None) -> _Found:
    """While members come and go, what was wrong is so until the group gets on."""
    if before is None or not before.problems or before.problems[0].effect.members == 0:
        return _Found(detail)
    offsets = {(part.topic, part.index): part.committed for part in detail.parts or ()}
    is_same = all(offsets.get((part.topic, part.index)) == part.committed for part in before.parts)
    return _Found(detail, before.problems, before.parts) if is_same else _Found(detail)


def _dated(problem: Problem, known: float | None) -> Problem:
    if known is None or (problem.since is not None and problem.since <= known):
        return problem
    return replace(problem, since=known)


# The kinds


def _standing(detail: GroupDetail, late: Sequence[GroupPart]) -> Iterator[Problem]:
    stuck = [part for part in late if part.status in _STUCK]
    for kind, severity, parts in (
        (Kind.GROUP_STUCK, _severity(stuck), stuck),
        (
            Kind.OPEN_TRANSACTION,
            Severity.AMBER,
            [part for part in late if part.status is LagStatus.OPEN_TRANSACTION],
        ),
    ):
        if parts:
            yield _problem(kind, severity, detail, _stood_since(detail, parts))


def _severity(parts: Sequence[GroupPart]) -> Severity:
    """Return a warning, not a page, where each partition may have been read up by an off-by-one consumer."""
    return Severity.AMBER if all(part.is_off_by_one is None for part in parts) else Severity.RED


def _off_by_one(group: str) -> Problem:
    return Problem(Kind.GROUP_OFF_BY_ONE, About(group=group), Severity.NOTE)


def _losing(detail: GroupDetail, parts: Sequence[GroupPart]) -> Iterator[Problem]:
    some = [part for part in parts if part.lost]
    if some:
        lost = sum(part.lost or 0 for part in some)
        name = detail.name
        causes = tuple(key_of(kind, About(group=name)) for kind in (Kind.GROUP_STUCK, Kind.GROUP_BEHIND))
        problem = _problem(Kind.GROUP_LOSING_RECORDS, _severity(some), detail, _stood_since(detail, some))
        yield replace(problem, effect=replace(problem.effect, lost=lost), may_follow_from=causes)


def _behind(detail: GroupDetail, parts: Sequence[GroupPart]) -> Iterator[Problem]:
    late_s = max((part.behind_s or 0.0 for part in parts), default=0.0)
    if late_s >= LATE_S and not catches_up(detail):
        since = detail.behind_since or (detail.read_at or 0.0) - late_s
        problem = _problem(Kind.GROUP_BEHIND, Severity.AMBER, detail, since)
        minutes = late_s // _MINUTE_S * _MINUTE_S
        yield replace(problem, effect=replace(problem.effect, behind_s=minutes))


def _left(detail: GroupDetail, parts: Sequence[GroupPart]) -> Iterator[Problem]:
    """Note a group that nobody reads any more. The age of its next record does not show when it stopped."""
    if max(map(unread_s, parts), default=0.0) >= LEFT_S:
        since = None if has_members(detail) else detail.manned_at or detail.stopped_at
        yield _problem(Kind.GROUP_BEHIND, Severity.NOTE, detail, since)


def _stopped_consumers(detail: GroupDetail) -> Iterator[Problem]:
    """Report an empty group that was recently in use and is late or losing records."""
    since, was_seen = detail.manned_at or detail.stopped_at, detail.manned_at is not None
    if since is None or has_members(detail):
        return
    if not LATE_S <= (detail.read_at or 0.0) - since < (ABANDONED_S if was_seen else RECENT_S):
        return
    parts = _unread(detail)
    stopped = (part for part in parts if part.status is LagStatus.STOPPED and not is_still_committed(part))
    late = [part for part in stopped if unread_s(part) >= LATE_S]
    if late and was_seen:
        problem = _problem(Kind.GROUP_BEHIND, _severity(late), detail, since)
        minutes = max(map(unread_s, late)) // _MINUTE_S * _MINUTE_S
        yield replace(problem, effect=replace(problem.effect, behind_s=minutes, members=0))
    # The loss gets its own alert: it is new harm, and usually comes days after the first one.
    for problem in _losing(detail, parts):
        yield replace(problem, since=None, may_follow_from=())


def _unread(detail: GroupDetail) -> Sequence[GroupPart]:
    """Return the partitions with lag or lost records, except on topics that the group had stopped reading."""
    topics = detail.assigned_topics
    return [
        part
        for part in detail.parts or ()
        if (part.lag or part.lost) and (topics is None or part.topic in topics)
    ]


def _problem(kind: Kind, severity: Severity, detail: GroupDetail, since: float | None) -> Problem:
    growth = None if detail.trend is None else round(detail.trend, 1)
    effect = Effect(records=detail.lag, growth=growth)
    return Problem(kind, About(group=detail.name), severity, since, effect, Act.WHY)


def _stood_since(detail: GroupDetail, parts: Sequence[GroupPart]) -> float | None:
    """By its last commit, where that is known, or by the age of what it has not read."""
    ages = [
        part.standing.for_s
        if part.standing is not None and (part.standing.is_whole or part.standing.paused_s is not None)
        else part.behind_s
        for part in parts
    ]
    known = [age_s for age_s in ages if age_s is not None]
    return None if not known or detail.read_at is None else detail.read_at - max(known)


# What explains it


def _explained(
    told: _Explained, snapshot: ClusterSnapshot, away: Sequence[Broker], keys: tuple[str, ...]
) -> _Explained:
    """The same where nothing else may be why."""
    found = told.found
    gone = _gone_before(found, away) if found.problems else ()
    if not found.problems or (told.problems and (told.gone, told.connectors) == (gone, keys)):
        return told
    return _Explained(found, gone, keys, _with_causes(found, snapshot, gone, keys))


def _gone_before(found: _Found, away: Sequence[Broker]) -> Sequence[Broker]:
    """Those that were away when something went wrong, or soon after."""
    if not away:
        return away
    since = [problem.since for problem in found.problems]
    until = max(inf if at is None else at + _AFTERWARDS_S for at in since)
    return [broker for broker in away if (broker.since or 0.0) <= until]


def _with_causes(
    found: _Found, snapshot: ClusterSnapshot, gone: Sequence[Broker], connectors: tuple[str, ...]
) -> tuple[Problem, ...]:
    needed = _brokers(found, snapshot) if gone else frozenset()
    brokers = (key_of(AWAY[broker.state], About(broker=broker.id)) for broker in gone if broker.id in needed)
    causes = (UNREACHABLE, *brokers, *connectors)
    return tuple(
        replace(problem, may_follow_from=(*causes, *problem.may_follow_from)) for problem in found.problems
    )


def _brokers(found: _Found, snapshot: ClusterSnapshot) -> frozenset[int]:
    """Those with a copy of what the group waits for, or of its offsets, where that cannot be read or written."""
    wanted: defaultdict[str, set[int]] = defaultdict(set)
    for part in found.parts[:_NAMED]:
        wanted[part.topic].add(part.index)
    offsets = snapshot.topics.get(OFFSETS)
    if offsets is not None and offsets.partition_count:
        wanted[OFFSETS].add(partition_of(found.detail.name, offsets.partition_count))
    held_by: set[int] = set()
    for name, indexes in wanted.items():
        topic = snapshot.topics.get(name)
        if topic is not None:
            held_by.update(_stopped(topic, indexes))
    return frozenset(broker for number in held_by for broker in replicas_of(number))


def _stopped(topic: Topic, indexes: Collection[int]) -> Iterator[int]:
    """The numbers of their replicas."""
    leaders, replicas, in_sync = (
        column(topic.table, which) for which in (Column.LEADER, Column.REPLICAS, Column.ISR)
    )
    rule = topic.settings
    for index in indexes:
        if index < len(replicas):
            kind = (leaders[index], replicas[index], in_sync[index])
            if class_by_numbers(*kind, rule.min_isr, rule.is_strict) in STOPPED:
                yield replicas[index]
