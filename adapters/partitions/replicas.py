"""Plans the replicas that a drain or a new replication factor requires.

A new replica goes to the rack that its partition uses least, and there to a broker with room that is within its
share of the topic. Among those, it goes to the one whose disks end up emptiest, or, if its size is negligible or
unknown, to the one with the fewest replicas.
"""

from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from itertools import accumulate, chain
from typing import Final, NamedTuple

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.partitions.brokers import disk_rooms
from ktui.adapters.partitions.concentration import removal_notes
from ktui.adapters.partitions.jbod import identify_disks
from ktui.adapters.partitions.model import DEFAULT_LIMIT, ClusterLayout, PartitionState, PlacementPlan
from ktui.adapters.partitions.notes import (
    broker_notes,
    count_partitions,
    full_disk_notes,
    name_brokers,
    name_some,
    percent,
)
from ktui.adapters.partitions.placement import Placement
from ktui.adapters.partitions.preconditions import factor_objection, no_receiver_message
from ktui.adapters.partitions.respread import respread
from ktui.adapters.partitions.result import build_plan
from ktui.adapters.partitions.search import (
    AIM,
    PRECISION,
    TOLERANCE,
    caps_at,
    economize,
    fullest_share,
    lower_fullest,
)
from ktui.adapters.partitions.spread import TopicSpread

_DRAIN_OVERHEAD: Final = 0.2
"""The bytes that a drain may copy to make room, as a share of the bytes that it must copy."""


class _Vacancy(NamedTuple):
    """A replica that needs a broker. `replaces` is the broker that it leaves, or None if it is additional."""

    partition: int
    replaces: int | None


def plan_drain(
    layout: ClusterLayout,
    broker: int,
    selected: Collection[TopicPartition] | None = None,
    limit: float = DEFAULT_LIMIT,
) -> PlacementPlan:
    """Plan moving the selected partitions (all, if None) off a broker. This blocks.

    Other selected partitions of the same topics move too if that clearly lowers the fullest
    destination. Raises ConfigError if the broker does not exist, or if a replica has nowhere to go.
    """
    if all(other.id != broker for other in layout.brokers):
        raise ConfigError(f"Broker {broker} does not exist in this cluster.")
    layout = identify_disks(layout)
    others = [other for other in layout.brokers if other.id != broker]
    placer = _Placer(Placement(layout, disk_rooms(others, limit), TopicSpread(layout, broker)), limit)
    chosen = _indexes(layout, selected)
    vacancies = [_Vacancy(index, broker) for index in chosen if broker in layout.partitions[index].replicas]
    _check_enough_brokers(placer.placement, vacancies, broker)
    # Any other topic could be protected, or require permissions that the drain itself does not.
    topics = {layout.partitions[vacancy.partition].partition[0] for vacancy in vacancies}
    bystanders = [
        index
        for index in chosen
        if (entry := layout.partitions[index]).state is PartitionState.HEALTHY
        and broker not in entry.replicas
        and entry.partition[0] in topics
    ]
    placer.fill(vacancies, bystanders)
    plan = build_plan(
        placer.placement,
        (
            *layout.notes,
            *broker_notes(others, limit),
            *placer.notes(vacancies),
            *full_disk_notes(layout.brokers, limit),
        ),
    )
    return _with_overhead_note(plan, broker)


def plan_replication_factor(
    layout: ClusterLayout,
    factor: int,
    selected: Collection[TopicPartition] | None = None,
    limit: float = DEFAULT_LIMIT,
) -> PlacementPlan:
    """Plan giving the selected partitions (all, if None) this replication factor. This blocks.

    Raises ConfigError if there are too few brokers, or if a replica has nowhere to go.
    """
    chosen = _indexes(layout, selected)
    layout = identify_disks(layout)
    entries = (layout.partitions[index] for index in chosen)
    assignments = ((entry.partition, entry.replicas) for entry in entries)
    if objection := factor_objection(layout.brokers, factor, assignments):
        raise ConfigError(objection)
    spread = TopicSpread(layout, factors=dict.fromkeys(chosen, factor))
    placer = _Placer(Placement(layout, disk_rooms(layout.brokers, limit), spread), limit)
    vacancies: list[_Vacancy] = []
    for index in chosen:
        current = len(layout.partitions[index].replicas)
        for _ in range(current - factor):
            placer.remove_one(index)
        vacancies += [_Vacancy(index, None)] * (factor - current)
    placer.fill(vacancies, ())
    notes = (*layout.notes, *broker_notes(layout.brokers, limit), *placer.notes(vacancies))
    return build_plan(
        placer.placement,
        (
            *(notes if vacancies else ()),
            *removal_notes(placer.placement),
            *full_disk_notes(layout.brokers, limit),
        ),
    )


def _indexes(layout: ClusterLayout, selected: Collection[TopicPartition] | None) -> list[int]:
    return [i for i, entry in enumerate(layout.partitions) if selected is None or entry.partition in selected]


def _check_enough_brokers(placement: Placement, vacancies: Sequence[_Vacancy], broker: int) -> None:
    """Raise ConfigError if a partition on the drained broker is already on every other broker that is up."""
    remaining = {other.id for other in placement.layout.brokers if other.is_up} - {broker}
    entries = (placement.layout.partitions[vacancy.partition] for vacancy in vacancies)
    stuck = {entry.partition[0]: len(entry.replicas) for entry in entries if remaining <= set(entry.replicas)}
    if stuck:
        subject = f"{len(stuck)} topics need" if len(stuck) > 1 else f"{next(iter(stuck))} needs"
        remain = {0: "no brokers remain", 1: "only 1 broker remains"}.get(
            len(remaining), f"only {len(remaining)} brokers remain"
        )
        raise ConfigError(
            f"{subject} {max(stuck.values())} replicas, but {remain} without broker {broker}. Select only the "
            "topics that can be reassigned, or add a broker."
        )


class _Placer:
    """The choice of brokers for new replicas, and of the replicas to remove."""

    def __init__(self, placement: Placement, limit: float) -> None:
        self.placement = placement
        self._limit = limit
        self._up = {broker.id for broker in placement.layout.brokers if broker.is_up}
        self._counts = Counter(chain.from_iterable(placement.replicas))

    def remove_one(self, partition: int) -> None:
        """Remove the replica that the partition needs least.

        Out-of-sync replicas go first, then those on brokers that are down, then those in the most used rack. The
        last in-sync replica stays even if its broker is down, because no other replica has all records.
        """
        placement = self.placement
        replicas = placement.replicas[partition]
        isr = placement.layout.partitions[partition].isr
        racks = placement.racks[replicas]
        is_sized = placement.sizes[partition] > 0
        removed = max(
            replicas,
            key=lambda broker: (
                broker not in isr,
                broker not in self._up,
                racks.count(placement.racks.of(broker)),
                broker != replicas[0],
                broker not in placement.rooms,
                round(placement.spread.surplus(placement.spread.topics[partition], broker)),
                placement.share.get(broker, 0) if is_sized else 0,
                self._counts[broker],
                broker,
            ),
        )
        placement.remove(partition, removed)
        self._counts[removed] -= 1

    def fill(self, vacancies: Sequence[_Vacancy], bystanders: Sequence[int]) -> None:
        """Place the vacancies, largest first. The `bystanders` are other partitions that may move to make room."""
        placement = self.placement
        sizes = placement.sizes
        before = dict(placement.share)
        ordered = sorted(vacancies, key=lambda vacancy: -sizes[vacancy.partition])
        # Otherwise, all the nearly empty replicas would go to the emptiest broker.
        negligible = PRECISION * sum(placement.load.values()) / max(1, len(before))
        tails = accumulate(sizes[vacancy.partition] for vacancy in reversed(ordered))
        significant = sum(tail > negligible for tail in tails)
        for vacancy in ordered[:significant]:
            self._place(vacancy, by_size=True)
        if significant and before:
            unrelated = max(min(share, placement.share[broker]) for broker, share in before.items())
            self._refine({vacancy.partition for vacancy in ordered[:significant]}, bystanders, unrelated)
        for vacancy in ordered[significant:]:
            self._place(vacancy, by_size=False)
        respread(self.placement)

    def notes(self, vacancies: Sequence[_Vacancy]) -> Iterator[str]:
        """Yield the notes about the partitions that got a new replica."""
        placement = self.placement
        indexes = {vacancy.partition for vacancy in vacancies}
        entries = [placement.layout.partitions[index] for index in indexes]
        rackless = [broker.id for broker in placement.layout.brokers if broker.is_up and broker.rack is None]
        if 0 < len(rackless) < len(self._up):
            yield f"broker.rack is not set on {name_brokers(rackless)}. The plan counts that as one more rack."
        if unsized := sum(entry.size is None for entry in entries):
            yield (
                f"The size of {count_partitions(unsized)} is unknown. The plan spreads such replicas by count, and "
                "cannot check that they fit."
            )
        if unmeasured := sorted({broker for _, broker in placement.arrivals} - placement.load.keys()):
            yield f"The plan cannot check disk space or cordons on {name_brokers(unmeasured)}."
        if offline := sum(entry.state is PartitionState.OFFLINE for entry in entries):
            yield f"Reassigning {count_partitions(offline)} cannot finish while there is no leader to copy from."
        if narrower := sum(map(self._has_lost_spread, indexes)):
            yield f"The rack spread of {count_partitions(narrower)} gets worse: no broker that keeps it is available."

    def _has_lost_spread(self, partition: int) -> bool:
        placement = self.placement
        before = placement.origin[partition]
        after = placement.replicas[partition]
        is_comparable = len(before) == len(after) and all(map(placement.racks.is_known, before))
        return is_comparable and not placement.racks.is_no_worse(after, than=before)

    def _place(self, vacancy: _Vacancy, *, by_size: bool) -> None:
        placement = self.placement
        partition, replaces = vacancy
        size = placement.sizes[partition]
        replicas = placement.replicas[partition]
        used = Counter(placement.racks.of(broker) for broker in replicas if broker != replaces)
        crowding = {b: used[placement.racks.of(b)] for b in placement.rooms if b not in replicas}
        # A full disk is no reason to give up rack spread.
        allowed = min(crowding.values(), default=0)
        if replaces is not None:
            allowed = max(allowed, used[placement.racks.of(replaces)])
        eligible = [broker for broker, others in crowding.items() if others <= allowed]
        topic = placement.spread.topics[partition]
        held = placement.spread.counts(topic)
        caps = placement.spread.caps(topic)

        def rank(broker: int) -> tuple[int, bool, int, float, int, int]:
            is_measured = broker in placement.load
            share = (
                (placement.load[broker] + size) / placement.capacity[broker] if by_size and is_measured else 0
            )
            excess = held.get(broker, 0) + 1 - caps[broker]
            return crowding[broker], not is_measured, max(excess, 0), share, self._counts[broker], broker

        target = min(
            (broker for broker in eligible if size <= placement.largest[broker]), key=rank, default=None
        )
        if target is None:
            raise ConfigError(self._no_broker_message(partition, eligible, len(eligible) < len(crowding)))
        self._counts[target] += 1
        if replaces is None:
            placement.add(partition, target)
        else:
            placement.replace(partition, replaces, target)

    def _no_broker_message(self, partition: int, full: Sequence[int], is_rack_bound: bool) -> str:
        topic, index = self.placement.layout.partitions[partition].partition
        if not full:
            return no_receiver_message((topic, index))
        racks = ", and any other broker would reduce its rack spread" if is_rack_bound else ""
        return (
            f"The disk limit of {percent(self._limit)} leaves no room for {topic}-{index} on "
            f"{name_brokers(full)}{racks}. Raise the limit with --limit, free disk space, or add a broker."
        )

    def _refine(self, placed: Collection[int], bystanders: Sequence[int], enough: float) -> None:
        """Lower the fullest broker with the search that balancing uses, if that gains more than the tolerance.

        No broker has to end up below the share `enough`, because evening out the cluster is a balance's job.
        """
        fullest = fullest_share(self.placement)
        if fullest <= (1 + TOLERANCE) * enough:
            return
        trial = self.placement.copy()
        trial.baseline = list(trial.replicas)
        trial.allow_moving(bystanders, new_replicas_of=placed)
        lowest = max(enough, lower_fullest(trial, enough, lambda: None, trial.cost * (1 + _DRAIN_OVERHEAD)))
        if fullest > (1 + TOLERANCE) * lowest:
            economize(trial, caps_at(trial, (1 + AIM) * lowest), lambda: None)
            self.placement = trial
            self._counts = Counter(chain.from_iterable(trial.replicas))


def _with_overhead_note(plan: PlacementPlan, broker: int) -> PlacementPlan:
    """Add a note if the plan also moves partitions that are not on the drained broker."""
    extra = [move for move in plan.moves if broker not in move.before]
    if not extra:
        return plan
    names = name_some([f"{move.partition[0]}-{move.partition[1]}" for move in extra])
    note = (
        f"To keep the remaining disks even, the plan also moves {count_partitions(len(extra))} with no replica on "
        f"broker {broker}: {names}."
    )
    return replace(plan, notes=(*plan.notes, note))
