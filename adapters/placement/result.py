"""Turns a finished placement into a plan: its moves, their preferred leaders, and each broker's usage."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from math import ceil
from typing import Final

from ktui.adapters.placement.brokers import capacity_bytes, other_bytes, settled_bytes
from ktui.adapters.placement.model import BrokerUsage, Move, PlacementPlan, Replicas
from ktui.adapters.placement.placement import Placement

_LEADER_TOLERANCE: Final = 1.1
"""The multiple of the mean number of preferred leaders up to which a broker takes over those of moved replicas."""


def build_plan(placement: Placement, notes: Iterable[str], why: str | None = None) -> PlacementPlan:
    """Build the plan that leads from the layout to this placement."""
    moves = tuple(_moves(placement))
    return PlacementPlan(moves, tuple(_usages(placement, moves)), why is None, why, tuple(notes))


def _moves(placement: Placement) -> Iterator[Move]:
    """Yield the move of each partition whose brokers have changed.

    A new replica takes the position of the one that it replaces. It only gives up the first position if its
    broker would have too many preferred leaders, and an in-sync replica that stays has fewer.
    """
    partitions = placement.layout.partitions
    changed = {
        index: _in_original_order(entry.replicas, replicas)
        for index, (entry, replicas) in enumerate(zip(partitions, placement.replicas, strict=True))
        if replicas is not entry.replicas and set(replicas) != set(entry.replicas)
    }
    leaders = Counter(changed.get(index, entry.replicas)[0] for index, entry in enumerate(partitions))
    most = ceil(_LEADER_TOLERANCE * len(partitions) / max(1, len(placement.rooms.keys() | leaders.keys())))
    for index, after in changed.items():
        entry, first = partitions[index], after[0]
        if first not in entry.replicas and leaders[first] > most:
            staying = (broker for broker in after if broker in entry.isr and broker in placement.load)
            other = min(staying, key=leaders.__getitem__, default=first)
            if leaders[other] + 1 < leaders[first]:
                leaders.update({first: -1, other: 1})
                after = tuple({first: other, other: first}.get(broker, broker) for broker in after)
        paths = {broker: path for broker in after if (path := placement.arrivals.get((index, broker)))}
        yield Move(entry.partition, entry.replicas, after, entry.size, paths)


def _in_original_order(before: Replicas, after: Replicas) -> Replicas:
    """Order the replicas so that those that stay keep their order, and new ones fill the vacated positions."""
    new = iter(broker for broker in after if broker not in before)
    filled = [broker if broker in after else next(new, None) for broker in before]
    return (*(broker for broker in filled if broker is not None), *new)


def _usages(placement: Placement, moves: Iterable[Move]) -> Iterator[BrokerUsage]:
    received, removed = Counter[int](), Counter[int]()
    for move in moves:
        for broker_id in move.added:
            received[broker_id] += move.size or 0
        for broker_id in move.removed:
            removed[broker_id] += move.size or 0
    for broker in placement.layout.brokers:
        if broker.is_up and broker.stored_bytes is not None:
            yield BrokerUsage(
                broker.id,
                broker.rack,
                broker.stored_bytes,
                broker.stored_bytes + broker.arriving_bytes + received[broker.id],
                # A replica that lags is smaller than its partition's size.
                max(0, settled_bytes(broker) - removed[broker.id]) + received[broker.id],
                capacity_bytes(broker),
                other_bytes(broker),
            )
