"""Chooses the topics that the Overview lists as changed, and those that it lists as the busiest."""

from collections.abc import Mapping, Sequence
from typing import Final

from ktui.adapters.cluster.topic_names import KAFKA_TOPICS
from ktui.adapters.events.kinds import EventKind
from ktui.adapters.rates.change_rule import TrafficChange
from ktui.adapters.rates.changes import Changes
from ktui.frozen import frozen
from ktui.lower_bound import LowerBound
from ktui.tui.lists.offline_traffic import find_interrupted_topics
from ktui.tui.text.traffic_changes import leading_changes, marked_changes
from ktui.tui.views.overview.facts import OverviewFacts

_FAILURES: Final = (EventKind.BROKER_LEFT, EventKind.BROKER_FENCED, EventKind.BROKER_RESTARTED)
_NOTICED_WITHIN_S: Final = 30
"""Writes stall when a broker dies, which the cluster notices only after its session timeout."""
_FAILOVER_S: Final = 60
"""The time in which producers find the new leaders and catch up."""
_MAX_SCANNED_GROUPS: Final = 200
_MAX_STARTS: Final = 3
"""If more topics start at once, as in a new cluster, moving them would leave nothing to rank as the busiest."""
_TOGETHER_S: Final = 90
"""The time within which topics count as having started together."""


@frozen
class TopicLists:
    """The candidates for both lists, in order. A topic can be in both, but `fitted` puts it in only one."""

    changed: Sequence[str]
    busiest: Sequence[str]
    names: tuple[str, ...]
    """All candidates in alphabetical order, which their shortened names must tell apart."""
    marks: Changes
    offline: frozenset[str]
    lost: Mapping[str, float]
    """The earlier rates of the topics that an outage has silenced."""
    largest: int
    """The number of largest topics, which stand in for empty lists."""
    heavy: Sequence[str] = ()
    """The topics with a large share of the bytes, which are among the busiest however few records they get."""
    shared_start: Sequence[TrafficChange] = ()
    """The starts of the topics that started together, earliest first. These topics have no `marks`."""

    def __len__(self) -> int:
        return len(self.names)

    def height(self, topics: int, frame: int) -> int:
        """Return the height of up to this many topics, if each list's borders take `frame` lines."""
        rows = max(1, min(topics, len(self) or self.largest))
        return rows + frame * (2 if self.changed and self.busiest and rows > 1 else 1)

    def fitted(self, height: int, frame: int) -> tuple[Sequence[str], Sequence[str]]:
        """Return the changed and the busiest topics that fit. Changes get half the rows, and any that are left."""
        rows = height - 2 * frame
        if not self.changed:
            return (), self._first(self.busiest, max(0, height - frame))
        # The traffic that an outage has cut off matters more than what is left.
        if rows >= 2 and not (self.offline and rows <= len(self.changed)):
            for count in range(min(len(self.changed), (rows + 1) // 2), len(self.changed) + 1):
                changed = self.changed[:count]
                busiest = self._first([name for name in self.busiest if name not in changed], rows - count)
                if busiest and count + len(busiest) == min(rows, len(self)):
                    return changed, busiest
        return self.changed[: max(0, height - frame)], ()

    def _first(self, names: Sequence[str], count: int) -> Sequence[str]:
        """Return the first `count` names. Heavy topics that would be cut off take up to half of the places."""
        heavy = [name for name in self.heavy if name in names][: count // 2]
        kept = {*heavy, *[name for name in names if name not in heavy][: count - len(heavy)]}
        return [name for name in names if name in kept]


def topic_lists(facts: OverviewFacts) -> TopicLists:
    """List the topics that an outage cut off, then those whose traffic changed, and the busiest.

    A busy topic keeps its rank if its change came with a broker's failure, or it is one of many that started.
    """
    rates = facts.rates.with_lower_bounds
    topics = facts.snapshot.topics
    offline = {change.topic: change.before for change in find_interrupted_topics(topics, facts.rates)}
    # An outage also stops topics that are not fully offline, and those can be far larger.
    lost = {
        busy.name: busy.before or 0.0
        for busy in facts.busiest
        if not busy.per_s and (offline or isinstance(busy.per_s, LowerBound))
    } | offline
    cut_off = sorted(lost, key=lambda name: -lost[name]) if offline else []
    leading = leading_changes(rates, topics)
    failed_at = _failure_times(facts) if leading else ()
    starts = sum([change.kind == "new" for change in leading.values()])
    changed_names = [
        name
        for name, change in leading.items()
        if not (change.kind == "new" and starts > _MAX_STARTS)
        and not any(at - _NOTICED_WITHIN_S <= change.at <= at + _FAILOVER_S for at in failed_at)
    ]
    busiest = [
        busy.name
        for busy in facts.busiest
        if busy.name not in cut_off and (busy.per_s or busy.name in lost or busy.name not in leading)
    ]
    heavy = [name for name in rates.heaviest if name not in KAFKA_TOPICS and name not in cut_off]
    busiest += [name for name in heavy if name not in busiest]
    changed = list(
        dict.fromkeys((*cut_off, *changed_names, *(name for name in leading if name not in busiest)))
    )
    names = tuple(sorted({*changed, *busiest}))
    marks = marked_changes(rates, topics)
    together = _started_together({name: marks[name] for name in busiest if name in marks})
    return TopicLists(
        changed,
        busiest,
        names,
        {name: change for name, change in marks.items() if name not in together},
        frozenset(offline),
        lost,
        len(facts.largest),
        heavy,
        tuple(together.values()),
    )


def _started_together(changes: Changes) -> Changes:
    """Return the largest set of topics that started at about the same time, if it is too large to label each."""
    starts = sorted((change.at, name) for name, change in changes.items() if change.kind == "new")
    windows = ([name for at, name in starts if 0 <= at - first <= _TOGETHER_S] for first, _ in starts)
    names = max(windows, key=len, default=[])
    return {name: changes[name] for name in names} if len(names) > _MAX_STARTS else {}


def _failure_times(facts: OverviewFacts) -> Sequence[float]:
    return [
        group.started_at
        for group in facts.timeline.groups[-_MAX_SCANNED_GROUPS:]
        if group.head is not None and group.head.kind in _FAILURES
    ]
