"""Pure code that computes the effect of stopping brokers on a single partition."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final

from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.stopping.model import ReasonKind
from ktui.aliases import method_aliases
from ktui.frozen import frozen

_NO_BROKERS: Final = frozenset[int]()


@frozen
class PartitionHarm:
    """The harm that stopping brokers would do to a partition."""

    kind: ReasonKind
    is_unavoidable: bool = False
    """Whether the harm occurs on every restart, however long one waits."""
    waits_for: frozenset[int] = _NO_BROKERS
    """The brokers to wait for. It is empty if no broker rejoining the ISR would be enough."""


@frozen
class PartitionAfterStop:
    """The condition of a partition after some of its brokers are stopped together."""

    harm: PartitionHarm | None = None
    is_behind: bool = False
    """Whether one of the stopped replicas is currently out of sync."""
    is_one_from_refusing: bool = False
    is_one_from_offline: bool = False


@method_aliases(without="after_stopping")
@frozen
class PartitionReplicas:
    """A partition's replicas and ISR as broker IDs, with its min ISR."""

    replicas: frozenset[int]
    in_sync: frozenset[int]
    """The in-sync replicas whose brokers respond now or are among those to stop."""
    needed: int | None
    """The min ISR, or None if it is unknown."""

    def after_stopping(self, stopped: frozenset[int], margin: int) -> PartitionAfterStop:
        """Return the partition's condition after stopping these running brokers, each of which holds a replica."""
        remaining_isr, others = self.in_sync - stopped, self.replicas - stopped
        harm = self._find_harm(stopped, remaining_isr, others, margin)
        is_one_left = len(remaining_isr) == 1 and len(self.replicas) > 1
        has_none_to_spare = self.needed is not None and len(remaining_isr) == self.needed > 1
        return PartitionAfterStop(
            harm, not stopped <= self.in_sync, has_none_to_spare, is_one_left and not has_none_to_spare
        )

    def _find_harm(
        self, stopped: frozenset[int], remaining_isr: frozenset[int], others: frozenset[int], margin: int
    ) -> PartitionHarm | None:
        """Return the worst harm that the stop does to the partition, or None if it is harmless."""
        total, needed, behind = len(self.replicas), self.needed, others - remaining_isr
        is_in_sync = not stopped.isdisjoint(self.in_sync)
        if not remaining_isr and is_in_sync:
            return PartitionHarm(ReasonKind.OFFLINE, total == 1, behind)
        if needed is None:
            # With a full ISR, every min ISR allows stopping one replica: at worst it adds a warning.
            out_of_sync = self.replicas - self.in_sync
            return PartitionHarm(
                ReasonKind.UNKNOWN, len(stopped) == 1 and not out_of_sync, behind or out_of_sync
            )
        if len(remaining_isr) < needed:
            if is_in_sync:
                awaited = behind if len(others) >= min(needed, total - 1) else _NO_BROKERS
                return PartitionHarm(ReasonKind.REFUSES_WRITES, total <= needed and not behind, awaited)
            return PartitionHarm(ReasonKind.MAY_BE_THE_CURE, waits_for=stopped) if total >= needed else None
        wanted = min(needed + margin, total - 1)
        if len(remaining_isr) < wanted:
            return PartitionHarm(
                ReasonKind.NO_MARGIN, waits_for=behind if len(others) >= wanted else _NO_BROKERS
            )
        return None


@frozen(eq=False)
class StopEffects:
    """The effects on one partition of stopping each of its brokers.

    Equal effects share one instance, so that they can be compared quickly by identity.
    """

    of: frozenset[tuple[int, PartitionAfterStop]]
    """The partition's condition for each assessed broker that holds a replica."""


NO_REPLICA_LIST: Final = StopEffects(frozenset())
"""The effects for a partition whose replicas the server does not return."""


class StopEffectsCache(dict[tuple[int, int], StopEffects]):
    """A cache of stop effects for one min ISR, keyed by the interned IDs of a partition's replica list and ISR.

    A cluster has few distinct combinations of the two.
    """

    def __init__(
        self,
        stop_of: Mapping[int, frozenset[int]],
        answering: frozenset[int],
        margin: int,
        min_isr: int | None,
        is_strict: bool,
    ) -> None:
        """Create the cache. `stop_of` maps each assessed broker to all brokers that stop with it, including itself."""
        super().__init__()
        self._stop_of = stop_of
        self._answering = answering
        self._margin = margin
        self._min_isr = min_isr
        self._is_strict = is_strict
        self._known: Final[dict[frozenset[tuple[int, PartitionAfterStop]], StopEffects]] = {}
        self.harmful: Final[set[StopEffects]] = set()

    def __missing__(self, kind: tuple[int, int]) -> StopEffects:
        """Compute and cache the effects for a new combination of replica list and ISR."""
        replicas, isr = map(frozenset, map(lookup_replicas, kind))
        if not replicas:
            self[kind] = NO_REPLICA_LIST
            return NO_REPLICA_LIST
        conditions = frozenset(self._compute_conditions(replicas, isr))
        effects = self[kind] = self._known.setdefault(conditions, StopEffects(conditions))
        if any(after.harm is not None for _, after in conditions):
            self.harmful.add(effects)
        return effects

    def _compute_conditions(
        self, replicas: frozenset[int], isr: frozenset[int]
    ) -> Iterator[tuple[int, PartitionAfterStop]]:
        """Yield each assessed broker that holds a replica, with the partition's condition after its stop."""
        needed = self._min_isr
        if needed is not None and not self._is_strict:
            needed = min(needed, len(replicas))
        for stop in {self._stop_of[broker] for broker in replicas if broker in self._stop_of}:
            stopped = stop & replicas
            after = PartitionReplicas(replicas, isr & (self._answering | stopped), needed).after_stopping(
                stopped, self._margin
            )
            yield from ((broker, after) for broker in stopped)
