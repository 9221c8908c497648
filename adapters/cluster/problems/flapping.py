"""Detects brokers that keep leaving the cluster and returning. Between two drops, such a broker looks healthy."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from math import ceil, inf
from typing import Final, NamedTuple

from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.cluster.problems.brokers import CLUSTER_UNREACHABLE_KEY, DOWN_BROKER_KINDS
from ktui.adapters.common.formats import counted
from ktui.adapters.problems.model import (
    Problem,
    ProblemImpact,
    ProblemKind,
    ProblemSubject,
    Severity,
    SuggestedAction,
)

MIN_DROPS: Final = 4
"""The number of drops within `WINDOW_S` that is a problem. An upgrade can restart a broker three times."""
WINDOW_S: Final = 600.0
STABLE_AFTER_S: Final = 300.0
"""The time without a drop that ends the problem."""
MAX_DROP_S: Final = 60.0
"""The time after which a broker that has not returned counts as down, rather than as flapping."""
_MIN_UP_S: Final = 3.0
"""No session expires this soon. A broker that resumes lists itself as active until it learns that it is fenced."""
_FREEZE_NOTICED_WITHIN_S: Final = 10.0
"""A broker that was up for less than this before the metadata froze may never have returned, so no drop counts."""
_VOTER_CHANGES: Final = (SuggestedAction.REPLACE_VOTER, SuggestedAction.ADD_VOTER)
_ABSENCES: Final = (ProblemKind.BROKER_MISSING, ProblemKind.BROKER_FENCED, ProblemKind.BROKER_NOT_RESPONDING)
_SYMPTOMS: Final = (
    *_ABSENCES,
    ProblemKind.BROKER_CATCHING_UP,
    ProblemKind.SLOW_BROKER,
    ProblemKind.CONTROLLER_MISSING,
)


class _Flapping(NamedTuple):
    since: float
    drops: Sequence[float]
    """The times of the drops within `WINDOW_S` before the latest."""

    def is_current(self, now: float) -> bool:
        """Return whether the latest drop is too recent for the broker to count as stable."""
        return 0 <= now - self.drops[-1] < STABLE_AFTER_S


class FlappingBrokers:
    """A record of when each broker dropped out without announcing a shutdown."""

    def __init__(self) -> None:
        self.changes_at = inf
        """The time when the problems will next change without new data, in seconds since the epoch."""
        self._cluster_id: str | None = None
        self._up_since: dict[int, float] = {}
        self._drops: dict[int, list[float]] = {}
        self._flapping: dict[int, _Flapping] = {}

    def follow(self, snapshot: ClusterSnapshot, now: float) -> None:
        """Note the brokers that have gone down since the last snapshot."""
        if snapshot.cluster_id != self._cluster_id:
            self._cluster_id = snapshot.cluster_id
            self._up_since = {}
            self._drops = {}
            self._flapping = {}
        # While nothing responds, every broker looks missing, even if only this machine's network failed.
        brokers = () if snapshot.is_unanswered else snapshot.brokers
        # Without a controller, a drop is only ktui's own observation, perhaps from the minority side of a partition.
        for broker in () if snapshot.is_metadata_frozen else brokers:
            if broker.state in DOWN_BROKER_KINDS and now - self._up_since.get(broker.id, now) >= _MIN_UP_S:
                self._note_drop(broker.id, now)
        # No broker can rejoin while the metadata is frozen, whatever its own stale copy says. A return shortly
        # before ktui noticed the freeze is just as doubtful.
        min_up_s = _FREEZE_NOTICED_WITHIN_S if snapshot.is_metadata_frozen else -inf
        # A controller's own drop freezes the metadata. It counts once the next controller confirms it.
        states = (BrokerState.UP, *(DOWN_BROKER_KINDS if snapshot.is_metadata_frozen else ()))
        self._up_since = {
            broker.id: since
            for broker in brokers
            if broker.state in states and now - (since := self._up_since.get(broker.id, now)) >= min_up_s
        }

    def _note_drop(self, broker: int, now: float) -> None:
        recent = (at for at in self._drops.get(broker, ()) if 0 <= now - at < WINDOW_S)
        drops = self._drops[broker] = [*recent, now]
        known = self._flapping.get(broker)
        if known is not None and known.is_current(now):
            self._flapping[broker] = _Flapping(known.since, drops)
        elif len(drops) >= MIN_DROPS:
            self._flapping[broker] = _Flapping(drops[0], drops)

    def add_to(self, found: list[Problem], snapshot: ClusterSnapshot, now: float) -> list[Problem]:
        """Return the problems with one added for each flapping broker, as the cause of that broker's warnings."""
        self._flapping = {
            broker: flapping
            for broker, flapping in self._flapping.items()
            if flapping.is_current(now) and snapshot.broker(broker) is not None
        }
        deadlines = (
            flapping.drops[-1] + delay_s
            for flapping in self._flapping.values()
            for delay_s in (MAX_DROP_S, STABLE_AFTER_S)
        )
        self.changes_at = min((at for at in deadlines if at > now), default=inf)
        for broker, flapping in self._flapping.items():
            found = list(_with_flapping(found, broker, flapping, now))
        return found


def _with_flapping(
    found: Sequence[Problem], broker: int, flapping: _Flapping, now: float
) -> Iterator[Problem]:
    """Yield the problems and that of a flapping broker. A drop that is critical or lasts stays the root cause."""
    is_recent = now - flapping.drops[-1] < MAX_DROP_S
    minutes = max(1, ceil((flapping.drops[-1] - flapping.drops[0]) / 60))
    problem = Problem(
        kind=ProblemKind.BROKER_FLAPPING,
        subject=ProblemSubject(broker=broker),
        severity=Severity.AMBER,
        since=flapping.since,
        impact=ProblemImpact(count=len(flapping.drops)),
        next=SuggestedAction.CHECK_BROKER,
        reason=f"left {len(flapping.drops)} times in {counted(minutes, 'minute')}; look for crashes, long GC pauses "
        "and network faults",
        may_follow_from=(CLUSTER_UNREACHABLE_KEY,),
        is_down=any(other.kind in _ABSENCES and other.subject.broker == broker for other in found),
    )
    for other in found:
        # A voter with a new disk stays out of the quorum however stable its process becomes.
        is_symptom = other.kind in _SYMPTOMS and other.next not in _VOTER_CHANGES
        is_own = is_symptom and broker in (other.subject.broker, other.subject.controller)
        is_down = is_own and other.kind in DOWN_BROKER_KINDS.values()
        if is_own and other.severity is not Severity.RED and (is_recent or not is_down):
            if other.impact.partitions > problem.impact.partitions:  # Collapsed lists show only the cause.
                problem = replace(problem, impact=replace(other.impact, count=problem.impact.count))
            yield replace(other, may_follow_from=(*other.may_follow_from, problem.key))
            continue
        if is_down:
            problem = replace(problem, may_follow_from=(*problem.may_follow_from, other.key))
        yield other
    yield problem
