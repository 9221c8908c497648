"""Turns a finished placement into a plan: its moves, their preferred leaders, and each broker's usage."""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping

from ktui.adapters.partitions.brokers import capacity_bytes, other_bytes, settled_bytes
from ktui.adapters.partitions.concentration import measure_concentration, rack_notes, spread_notes
from ktui.adapters.partitions.leaders import Leaders
from ktui.adapters.partitions.model import BrokerUsage, Move, PlacementPlan, Replicas
from ktui.adapters.partitions.placement import Placement


def build_plan(
    placement: Placement, notes: Iterable[str], why: str | None = None, *, covers_all_topics: bool = False
) -> PlacementPlan:
    """Build the plan that leads from the layout to this placement. It reports on the moved topics, or on all."""
    changed = {
        index: _in_original_order(before, after)
        for index, (before, after) in enumerate(zip(placement.origin, placement.replicas, strict=True))
        if after is not before and set(after) != set(before)
    }
    leaders = Leaders(placement, changed)
    moves = tuple(_moves(placement, changed, leaders))
    topics = set(placement.spread.partitions) if covers_all_topics else {move.partition[0] for move in moves}
    return PlacementPlan(
        moves,
        tuple(_usages(placement, moves, leaders)),
        why is None,
        why,
        (*notes, *rack_notes(placement, topics), *spread_notes(placement), *leaders.notes()),
        measure_concentration(placement, topics),
    )


def _moves(placement: Placement, changed: Mapping[int, Replicas], leaders: Leaders) -> Iterator[Move]:
    for index, after in changed.items():
        entry = placement.layout.partitions[index]
        paths = {broker: path for broker in after if (path := placement.arrivals.get((index, broker)))}
        yield Move(entry.partition, entry.replicas, leaders.ordered(index, after), entry.size, paths)


def _in_original_order(before: Replicas, after: Replicas) -> Replicas:
    """Order the replicas so that those that stay keep their order, and new ones fill the vacated positions."""
    new = iter(broker for broker in after if broker not in before)
    filled = [broker if broker in after else next(new, None) for broker in before]
    return (*(broker for broker in filled if broker is not None), *new)


def _usages(placement: Placement, moves: Iterable[Move], leaders: Leaders) -> Iterator[BrokerUsage]:
    received = Counter[int]()
    removed = Counter[int]()
    for move in moves:
        for broker_id in move.added:
            received[broker_id] += move.size or 0
        for broker_id in move.removed:
            removed[broker_id] += move.size or 0
    for broker in placement.layout.brokers:
        if broker.is_up and broker.stored_bytes is not None:
            yield BrokerUsage(
                broker=broker.id,
                rack=broker.rack,
                before_bytes=broker.stored_bytes,
                peak_bytes=broker.stored_bytes + broker.arriving_bytes + received[broker.id],
                # A replica that lags is smaller than its partition's size.
                after_bytes=max(0, settled_bytes(broker) - removed[broker.id]) + received[broker.id],
                capacity_bytes=capacity_bytes(broker),
                other_bytes=other_bytes(broker),
                before_leaders=leaders.before[broker.id],
                after_leaders=leaders.after[broker.id],
            )
