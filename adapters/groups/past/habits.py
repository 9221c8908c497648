"""How often a group committed before anybody watched it, and when it did last: so a group is known not to be stuck
that commits every five minutes."""

from __future__ import annotations

import time
from collections.abc import Awaitable, Callable, Container, Iterable, Iterator, Mapping
from itertools import pairwise
from math import inf
from typing import Final, NamedTuple

from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.groups.judgement import LEFT_S, has_stopped_unseen, is_far_behind, is_quiet, lacks_habit
from ktui.adapters.groups.lag import DENIED_AGAIN_S
from ktui.adapters.groups.model import GroupDetail, LastActive
from ktui.adapters.groups.past.commits import Commit, Commits
from ktui.adapters.groups.past.model import GroupPast

HABITS_S: Final = 1.0
"""Between two logs that are read: all groups may stand still at once."""
AGAIN_S: Final = 30.0
"""After this time we retry a log that could not be read: its broker may have been gone just then."""
MOST_STOPPED: Final = 50
"""Logs are read for this many stopped groups, only to date them: a cluster may have thousands."""
_MOST_BYTES: Final = 2 << 20
_MOST_S: Final = 3.0
_NEWEST: Final = 20
"""Commits that tell how a group commits."""
_LONGEST_S: Final = 300.0
"""Nobody knows whether there was anything to read in a longer pause."""
_LONG_S: Final = 150.0
"""A group that pauses for this long gets more time than one that we know nothing about."""


class Habit(NamedTuple):
    """Of one partition."""

    offset: int
    """The newest one that was committed."""
    moved_at: float
    """When it was committed first, in seconds since the epoch."""
    paused_s: float | None
    """The longest pause between two commits of late; None: too few are known."""


class Habits(NamedTuple):
    """Of a group; empty where its log may not be read."""

    of: Mapping[TopicPartition, Habit]
    behind_since: float | None = None
    """In seconds since the epoch; None: it keeps up, or nobody knows."""
    has_failed: bool = False
    """Whether its log could not be read now, although it may be."""
    last_active: LastActive | None = None
    """Its last commit or change of members; None: the log has neither."""


ReadHabits = Callable[[str], Awaitable[Habits]]


class HabitReader:
    """Reads the newest part of a coordinator's log. Never an AdapterError."""

    def __init__(self, pool: BrokerPool, snapshot: Callable[[], ClusterSnapshot]) -> None:
        self._pool = pool
        self._snapshot = snapshot
        self._denied_until = 0.0

    async def __call__(self, group: str) -> Habits:
        # What reads records takes long to load, and is needed only where a group is late.
        from ktui.adapters.groups.past.history import behind_since
        from ktui.adapters.groups.past.log_reading import ReadLimits, read_past

        if time.monotonic() < self._denied_until:
            return Habits({})
        past = await read_past(self._pool, group, limits=ReadLimits(_MOST_BYTES, _MOST_S))
        if past.is_denied:
            self._denied_until = time.monotonic() + DENIED_AGAIN_S
        elif past.whole_from is None and past.reason is not None:
            return Habits({}, has_failed=True)
        since = await behind_since(self._pool, self._snapshot().topics, past)
        return Habits(habits(past), since, last_active=last_active(past))


def last_active(past: GroupPast) -> LastActive | None:
    """Return when the group was last active, and the topics that it committed in the hour before its last commit.

    Offsets on a topic that a job has dropped remain for days, and retention overtakes them.
    """
    committed_at = {
        key: one[-1].at_ms / 1000 for key, one in past.commits.items() if one[-1].offset is not None
    }
    newest = max(committed_at.values(), default=0.0)
    topics = sorted({topic for (topic, _), at in committed_at.items() if newest - at < LEFT_S})
    at = max((newest, *(generation.at_ms / 1000 for generation in past.generations[-1:])))
    return LastActive(at, tuple(topics) or None) if at else None


def habits(past: GroupPast) -> Mapping[TopicPartition, Habit]:
    """Of the partitions that the log tells of."""
    found = {key: _habit(commits, past.whole_from) for key, commits in past.commits.items()}
    return {key: habit for key, habit in found.items() if habit is not None}


def _habit(commits: Commits, whole_from: int | None) -> Habit | None:
    moves = list(_moves(commits))
    if whole_from is None or not moves or moves[-1].offset is None:
        return None
    known = [move.at_ms for move in moves[-_NEWEST:] if move.at_ms >= whole_from]
    pauses = [(after - before) / 1000 for before, after in pairwise(known)]
    # The first one may have begun before what was read: alone it tells no more than that pauses are as long at least.
    is_known = len(pauses) > 1 or max(pauses, default=0.0) >= _LONG_S
    return Habit(moves[-1].offset, moves[-1].at_ms / 1000, min(_LONGEST_S, max(pauses)) if is_known else None)


def _moves(commits: Commits) -> Iterator[Commit]:
    """Those of another offset than before: who is stuck may commit the same one again and again."""
    before = None
    for commit in commits:
        if commit.offset != before:
            yield commit
        before = commit.offset


class HabitTurns:
    """Whose log is read next: that of a group which stands still, and once more when it is far behind."""

    def __init__(self) -> None:
        self._waiting: dict[str, bool] = {}
        self._had: dict[str, bool] = {}
        """Whether each was far behind then; forgotten when it is well."""
        self._failed: dict[str, float] = {}
        """Those whose log could not be read, and when it may be tried again."""
        self._stopped: dict[str, bool] = {}
        """Groups that stopped before they were watched, and whether each still waits for its turn."""

    def offer(self, details: Iterable[GroupDetail]) -> None:
        for detail in details:
            name, is_late = detail.name, is_far_behind(detail)
            if not has_stopped_unseen(detail):
                self._stopped.pop(name, None)
            elif len(self._stopped) < MOST_STOPPED:
                self._stopped.setdefault(name, True)
            if is_quiet(detail) and not is_late:
                for notes in (self._had, self._waiting, self._failed):
                    notes.pop(name, None)
            elif is_late > self._had.get(name, False) or (
                self._is_open(name) and (is_late or lacks_habit(detail))
            ):
                self._waiting[name] = is_late

    def keep_only(self, names: Container[str]) -> None:
        """Free the places of stopped groups that were deleted."""
        self._stopped = {name: waits for name, waits in self._stopped.items() if name in names}

    def _is_open(self, name: str) -> bool:
        return name not in self._had or time.monotonic() >= self._failed.get(name, inf)

    def next(self) -> str | None:
        name = next(iter(self._waiting), None)
        if name is not None:
            self._had[name] = self._waiting.pop(name)
            self._failed.pop(name, None)
        elif (name := next((one for one, waits in self._stopped.items() if waits), None)) is not None:
            self._stopped[name] = False
        return name

    async def read(self, name: str, read: ReadHabits) -> Habits:
        """Nothing where its log could not be read: it has another turn later."""
        found = await read(name)
        if found.has_failed:
            self._failed[name] = time.monotonic() + AGAIN_S
        return found
