"""Explains why a balance cannot reach its goal."""

from collections import defaultdict
from collections.abc import Collection
from typing import Final

from ktui.adapters.partitions.brokers import is_closed, is_measured
from ktui.adapters.partitions.model import BalanceGoal
from ktui.adapters.partitions.notes import name_brokers, percent
from ktui.adapters.partitions.placement import Placement
from ktui.adapters.partitions.search import TOLERANCE, fullest_share

_UNDERFILLED: Final = 0.5
"""The fraction of the mean under which a broker counts as left out of the balance."""
_SAMPLED_REPLICAS: Final = 200
_TOO_COARSE: Final = "the replicas are too large to divide more evenly."


def explain_obstacle(placement: Placement, goal: BalanceGoal, mean: float, best: Placement) -> str | None:
    """Return why the goal is out of reach, or None if it is known to be reached.

    `best` is the most even placement that was found. The plan stops short of it, and so of the obstacle.
    """
    share = placement.share
    fullest = max(share, key=share.__getitem__)
    if goal.below is not None:
        if share[fullest] <= goal.below:
            return _why_unknown(placement)
        outcome = f"Broker {fullest} stays {percent(share[fullest])} full"
        if mean > goal.below:
            return f"{outcome}: the disks are {percent(mean)} full on average. Add disks or delete data."
        return f"{outcome}: {_why_full(placement, best, goal, fullest, goal.below)}"
    if fullest_share(best) > (1 + TOLERANCE) * mean:
        outcome = f"Broker {fullest} stays {share[fullest] / mean - 1:.0%} above the mean"
        return f"{outcome}: {_why_full(placement, best, goal, fullest, mean)}"
    emptiest = min(placement.rooms, key=share.__getitem__, default=fullest)
    if share[emptiest] < _UNDERFILLED * mean:
        outcome = f"Broker {emptiest} stays {1 - share[emptiest] / mean:.0%} below the mean"
        return f"{outcome}: {_why_blocked(placement, best, goal, fullest, [emptiest])}"
    return _why_unknown(placement)


def _why_unknown(placement: Placement) -> str | None:
    """Return why the goal cannot be confirmed although all measured brokers meet it, or None if it can."""
    unknown = [broker.id for broker in placement.layout.brokers if broker.is_up and not is_measured(broker)]
    if unknown:
        return f"The disk usage of {name_brokers(unknown)} is unknown, so the plan covers only the other brokers."
    if ambiguous := [broker.id for broker in placement.layout.brokers if broker.has_ambiguous_disks]:
        return f"The goal cannot be confirmed without the capacity of {name_brokers(ambiguous)}."
    return None


def _why_full(placement: Placement, best: Placement, goal: BalanceGoal, broker: int, wanted: float) -> str:
    """Return the reason why a broker stays above the wanted share."""
    allowed = wanted * placement.capacity[broker]
    held = placement.movable[broker]
    if held and held[-1][0] > allowed:
        topic, index = placement.layout.partitions[held[-1][1]].partition
        return f"{topic}-{index} alone is larger than the broker's share, and a partition cannot be split."
    if placement.load[broker] - sum(size for size, _ in held) > allowed:
        other = "" if goal.below is None else " other files,"
        return (
            f"too much of its data cannot move, such as{other} protected or hidden topics, and partitions that are "
            "unhealthy or already moving."
        )
    emptier = [other for other, share in placement.share.items() if share < wanted]
    return _why_blocked(placement, best, goal, broker, emptier)


def _why_blocked(
    placement: Placement, best: Placement, goal: BalanceGoal, source: int, targets: Collection[int]
) -> str:
    """Return the rule that keeps the source's replicas from the targets."""
    blocked = _blocked_targets(best, source, targets)
    planned = _blocked_targets(placement, source, targets)
    if blocked["limit"]:
        return (
            f"more replicas would take {name_brokers(sorted(blocked['limit']))} above the limit of "
            f"{percent(goal.limit)}. Raise the limit with --limit. If this plan frees space there, another run "
            "afterwards can get further."
        )
    if blocked["excluded"]:
        return f"only {name_brokers(sorted(goal.to_brokers))} may receive replicas."
    if blocked["spread"]:
        racks = ", or reduce their rack spread" if blocked["rack"] else ""
        crowded = name_brokers(sorted(blocked["spread"]))
        return f"moving more replicas would put too much of one topic on {crowded}{racks}."
    if planned[None]:
        return f"the remaining moves would lower the fullest broker by less than {percent(TOLERANCE)}."
    if blocked["rack"] or planned["rack"]:
        return "moving more replicas would reduce their rack spread."
    if {rule for rule, brokers in planned.items() if brokers} == {"present"}:
        return "the emptier brokers already have replicas of the partitions that would fit."
    return _TOO_COARSE if placement.movable[source] else "none of the remaining replicas can move."


def _blocked_targets(
    placement: Placement, source: int, targets: Collection[int]
) -> dict[str | None, set[int]]:
    """Return the targets by the rule that keeps a replica from them (None if no rule does), judging by a sample."""
    held = placement.movable[source]
    sample = held[:: len(held) // _SAMPLED_REPLICAS + 1]
    closed = {broker.id for broker in placement.layout.brokers if is_closed(broker)}
    blocked: dict[str | None, set[int]] = defaultdict(set)
    for target in set(targets) - closed:
        gap = round(placement.share[source] * placement.capacity[target]) - placement.load[target]
        for size, partition in sample:
            if size < gap:
                blocked[_blocking_rule(placement, partition, source, target)].add(target)
    return blocked


def _blocking_rule(placement: Placement, partition: int, source: int, target: int) -> str | None:
    replicas = placement.replicas[partition]
    if target in replicas:
        return "present"
    moved = tuple(target if broker == source else broker for broker in replicas)
    if not placement.racks.is_no_worse(moved, than=replicas):
        return "rack"
    if target not in placement.rooms:
        return "excluded"
    if placement.sizes[partition] > placement.largest[target]:
        return "limit"
    return None if placement.spread.accepts(placement.spread.topics[partition], target) else "spread"
