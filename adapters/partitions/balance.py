"""Plans the moves that even out disk usage, or that bring every disk below a given usage."""

from bisect import bisect_left
from collections.abc import Callable, Iterator, Mapping
from math import inf
from typing import Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.partitions.brokers import disk_rooms, is_closed, is_measured, other_bytes
from ktui.adapters.partitions.disk_room import volumes
from ktui.adapters.partitions.filling import fill_new_brokers
from ktui.adapters.partitions.greedy import Tick, levelling, pour
from ktui.adapters.partitions.jbod import identify_disks
from ktui.adapters.partitions.model import BalanceGoal, ClusterLayout, PartitionState, PlacementPlan
from ktui.adapters.partitions.notes import balance_notes, name_brokers
from ktui.adapters.partitions.obstacles import explain_obstacle
from ktui.adapters.partitions.placement import Placement
from ktui.adapters.partitions.preconditions import missing_racks
from ktui.adapters.partitions.result import build_plan
from ktui.adapters.partitions.search import (
    AIM,
    PRECISION,
    TOLERANCE,
    caps_at,
    cheapest_within,
    fullest_share,
    levelled,
    lower_fullest,
)
from ktui.adapters.partitions.tabu import Caps

_MAX_ROUNDS: Final = 20
_TICKS_PER_REPORT: Final = 256
_MANY_MOVES: Final = 4
_LARGE_GAIN: Final = 0.5
_NOTABLE_GAIN: Final = 0.2
_CAP_FACTORS: Final = (1.2, 1.5, 2, inf)
"""The steps in which topic spread gives way to a full disk."""


def plan_balance(
    layout: ClusterLayout, goal: BalanceGoal, progress: Callable[[float], None] = lambda done: None
) -> PlacementPlan:
    """Plan a balance. This blocks, so call it in a thread.

    `progress` receives an estimate of the fraction that is done, and may raise to cancel. Raises ConfigError if
    the goal is invalid or the layout lacks what it needs.
    """
    _check(layout, goal)
    layout = identify_disks(layout)
    progress(0.0)
    tick = _ticker(progress, len(layout.partitions))
    placement = _start(layout, goal)
    mean = _mean_share(placement)
    # Each round judges the result of the previous one as a new run would, so that a second run moves nothing.
    for _ in range(_MAX_ROUNDS):
        improved, best = _improve(placement, goal, mean, tick)
        improved = improved or _relieve_despite_spread(placement, goal, mean, tick)
        if improved is None:
            break
        placement = improved
    why = explain_obstacle(placement, goal, mean, best)
    uneven = _uneven_note(placement, best, mean) if goal.below is None else ()
    plan = build_plan(placement, (*balance_notes(layout, goal), *uneven), why, covers_all_topics=True)
    progress(1.0)
    return plan


def _check(layout: ClusterLayout, goal: BalanceGoal) -> None:
    """Raise ConfigError if the goal cannot be planned on this layout."""
    if not all(0 < share <= 1 for share in (goal.limit, 1 if goal.below is None else goal.below)):
        raise ConfigError("Disk usage must be more than 0% and at most 100%.")
    brokers = {broker.id: broker for broker in layout.brokers}
    measured = [broker for broker in layout.brokers if is_measured(broker)]
    if not measured:
        reasons = " ".join(layout.notes) or "This requires Describe on Cluster."
        raise ConfigError(f"Cannot balance disks: no broker reports the sizes of its replicas. {reasons}")
    for target in sorted(goal.to_brokers):
        if target not in brokers:
            raise ConfigError(f"Broker {target} does not exist in this cluster.")
        if not brokers[target].is_up:
            raise ConfigError(f"Broker {target} cannot receive replicas, because it is not up.")
        if not is_measured(brokers[target]):
            raise ConfigError(f"Broker {target} cannot receive replicas, because its sizes cannot be read.")
        if is_closed(brokers[target]):
            raise ConfigError(
                f"Broker {target} cannot receive replicas, because its log directories are cordoned or offline."
            )
    if rackless := missing_racks(layout.brokers):
        raise ConfigError(
            f"Cannot balance disks: rack spread cannot be checked, because broker.rack is not set on "
            f"{name_brokers(rackless)}. Set it on all brokers or on none."
        )
    if goal.below is not None and all(volumes(broker.directories) is None for broker in measured):
        raise ConfigError(
            "Cannot plan for a disk usage: the brokers do not report the size of their disks, which requires "
            "Kafka 3.3 or later. Balance without a target usage instead."
        )


def _start(layout: ClusterLayout, goal: BalanceGoal) -> Placement:
    """Return the current placement, with the destinations and the movable partitions that the goal allows."""
    measured = [broker for broker in layout.brokers if is_measured(broker)]
    targets = (broker for broker in measured if not goal.to_brokers or broker.id in goal.to_brokers)
    placement = Placement(layout, disk_rooms(targets, goal.limit))
    placement.allow_moving(
        index
        for index, entry in enumerate(layout.partitions)
        if entry.state is PartitionState.HEALTHY and entry.partition[0] not in goal.excluded_topics
    )
    if goal.below is not None:
        for broker in measured:
            placement.add_load(broker.id, other_bytes(broker) or 0)
    return placement


def _mean_share(placement: Placement) -> float:
    """Return the share that all brokers would have in a perfect balance. Cordoned brokers are not filled up."""
    brokers = set(placement.load)
    closed = brokers & {broker.id for broker in placement.layout.brokers if is_closed(broker)}

    def mean() -> float:
        return sum(map(placement.load.__getitem__, brokers)) / sum(
            map(placement.capacity.__getitem__, brokers)
        )

    for broker in sorted(closed, key=placement.share.__getitem__):
        if len(brokers) > 1 and placement.share[broker] < mean():
            brokers.remove(broker)
    return mean()


def _improve(
    placement: Placement, goal: BalanceGoal, mean: float, tick: Tick
) -> tuple[Placement | None, Placement]:
    """Return a better placement, or None if none is worth its moves, and the most even one that was found."""
    below = goal.below
    fullest = fullest_share(placement)
    if below is not None and fullest <= below:
        return None, placement
    best = levelled(placement, tick)
    levels = dict(best.load)
    if below is None and (filled := fill_new_brokers(placement, levels, tick)):
        return filled, best
    enough = below if below is not None and below >= mean else (1 + PRECISION) * mean
    lowest = lower_fullest(best, enough, tick)
    if below is not None and lowest <= below:
        return cheapest_within(placement, best, caps_at(placement, below), tick), best
    if lowest <= (1 + PRECISION) * mean:
        lowest = mean
    if fullest > (1 + TOLERANCE) * lowest:
        return cheapest_within(placement, best, caps_at(placement, (1 + AIM) * lowest), tick), best
    if below is None:
        return _even_rest(placement, levels, goal.limit, tick), best
    return _relieve_rest(placement, caps_at(placement, below), tick), best


def _even_rest(start: Placement, levels: Mapping[int, int], limit: float, tick: Tick) -> Placement | None:
    """Bring the brokers after the fullest close to their reachable levels. Returns None if they are close enough."""
    if all(abs(start.load[broker] - level) <= TOLERANCE * level for broker, level in levels.items()):
        return None
    placement = start.copy()

    def allowance(source: int, target: int) -> float:
        surplus = placement.load[source] - levels[source]
        deficit = levels[target] - placement.load[target]
        if surplus <= AIM * levels[source] and deficit <= AIM * levels[target]:
            return 0
        return min(surplus, deficit, levelling(placement, source, target))

    count = pour(placement, allowance, tick)
    if not count:
        return None
    is_worthwhile = (
        count >= _MANY_MOVES
        or _is_clear_gain(start, placement)
        or _relieves_full_disk(start, placement, limit)
    )
    return placement if is_worthwhile else None


def _relieves_full_disk(before: Placement, after: Placement, limit: float) -> bool:
    """Return whether the moves take bytes off a broker whose disks are above the limit."""
    caps = caps_at(before, limit)
    return any(
        before.load[broker.id] > max(after.load[broker.id], caps[broker.id] - other)
        for broker in before.layout.brokers
        if broker.id in before.load and (other := other_bytes(broker)) is not None
    )


def _is_clear_gain(before: Placement, after: Placement) -> bool:
    """Return whether a few moves are worthwhile although they do nothing for the fullest broker.

    They are if they leave their brokers level, or shift half as much as the fullest broker holds. Otherwise they
    only trade one uneven placement of a few large replicas for another.
    """
    changed = {broker: share for broker, share in after.share.items() if share != before.share[broker]}
    gain = max(abs(share - before.share[broker]) for broker, share in changed.items())
    is_level = max(changed.values()) <= (1 + PRECISION) * min(changed.values())
    return is_level or gain >= _LARGE_GAIN * fullest_share(before)


def _uneven_note(placement: Placement, best: Placement, mean: float) -> Iterator[str]:
    """Yield a note if a broker after the fullest could get much lower, but its moves were not worthwhile."""
    fullest = fullest_share(placement)
    uneven = [
        broker
        for broker, share in placement.share.items()
        if (1 + TOLERANCE) * mean < share < fullest and best.share[broker] < (1 - _NOTABLE_GAIN) * share
    ]
    if uneven:
        yield (
            f"The plan leaves {name_brokers(uneven)} above the mean, because moving a few large replicas from "
            "there would not lower the fullest broker. To move them anyway, set a target usage with --below."
        )


def _relieve_despite_spread(start: Placement, goal: BalanceGoal, mean: float, tick: Tick) -> Placement | None:
    """Give up as little topic spread as it takes to relieve full disks. Returns None if nothing can move."""
    caps = dict(caps_at(start, goal.below or goal.limit))
    if goal.below is None:
        even = caps_at(start, (1 + TOLERANCE) * mean)
        for broker in filter(is_measured, start.layout.brokers):
            other = other_bytes(broker)
            caps[broker.id] = (
                start.load[broker.id] if other is None else max(even[broker.id], caps[broker.id] - other)
            )
    if all(load <= caps[broker] for broker, load in start.load.items()):
        return None
    placement = start.copy()
    placement.spread.cap_factor = inf
    if _relieve_rest(placement, caps, tick) is None:
        return None
    for cap_factor in (1, *_CAP_FACTORS):
        placement.spread.cap_factor = cap_factor
        placement = _relieve_rest(placement, caps, tick) or placement
    placement.spread.cap_factor = 1
    return placement


def _relieve_rest(start: Placement, caps: Caps, tick: Tick) -> Placement | None:
    """Bring as many brokers as possible within caps that not all can reach. Returns None if nothing can move."""
    placement = start.copy()

    def within_excess(source: int, target: int) -> float:
        return min(placement.load[source] - caps[source], caps[target] - placement.load[target])

    def covering_excess(source: int, target: int) -> float:
        excess = placement.load[source] - caps[source]
        held = placement.movable[source]
        position = bisect_left(held, (excess, 0))
        if excess <= 0 or position == len(held):
            return 0
        return min(held[position][0], caps[target] - placement.load[target])

    return (
        placement if pour(placement, within_excess, tick) + pour(placement, covering_excess, tick) else None
    )


def _ticker(progress: Callable[[float], None], partitions: int) -> Tick:
    """Return a tick that reports progress. The total work is unknown, so the fraction only approaches 1."""
    ticks = 0
    usual = _TICKS_PER_REPORT + partitions // 10

    def tick() -> None:
        nonlocal ticks
        ticks += 1
        if not ticks % _TICKS_PER_REPORT:
            progress(ticks / (ticks + usual))

    return tick
