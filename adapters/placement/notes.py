"""Words what a plan assumes and what it leaves out."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from ktui.adapters.placement.brokers import capacity_bytes, is_closed, is_measured
from ktui.adapters.placement.disk_room import DiskRoom, bytes_at, volumes
from ktui.adapters.placement.model import BalanceGoal, BrokerLayout, ClusterLayout, PartitionState

_MAX_NAMED: Final = 8


def name_brokers(ids: Sequence[int]) -> str:
    """Return a phrase such as `broker 1` or `brokers 1, 2 and 3`."""
    return f"broker{'' if len(ids) == 1 else 's'} {name_some([*map(str, ids)])}"


def name_some(names: Sequence[str]) -> str:
    """Return a phrase such as `a, b and c`, which ends in `and 5 more` if there are many names."""
    if len(names) > _MAX_NAMED:
        names = [*names[:_MAX_NAMED], f"{len(names) - _MAX_NAMED} more"]
    return names[0] if len(names) == 1 else f"{', '.join(names[:-1])} and {names[-1]}"


def count_partitions(count: int) -> str:
    """Return a phrase such as `1 partition` or `1,200 partitions`."""
    return f"{count:,} partition{'' if count == 1 else 's'}"


def percent(share: float) -> str:
    """Format a fraction as a percentage with at most one decimal."""
    return f"{round(100 * share, 1):g}%"


def broker_notes(brokers: Sequence[BrokerLayout], limit: float) -> Iterator[str]:
    """Yield the notes about brokers that cannot receive replicas, or whose disks are not fully known."""
    up = [broker for broker in brokers if broker.is_up]
    usable = [broker for broker in up if is_measured(broker) and not is_closed(broker)]
    yield from _note(
        "No replicas go to {}: down, fenced or shutting down.",
        (broker for broker in brokers if not broker.is_up),
    )
    yield from _note(
        "No replicas go to {}: all log directories are cordoned or offline.", filter(is_closed, up)
    )
    yield from _note(
        f"No replicas go to {{}}: disk usage is above the limit of {percent(limit)}.",
        (
            broker
            for broker in usable
            if not DiskRoom(broker.directories, limit, broker.arriving_bytes).fits(0)
        ),
    )
    yield from _note(
        "Disk sizes are unknown for {}. The plan assumes equal disks, and cannot check the limit there.",
        (broker for broker in usable if capacity_bytes(broker) is None),
    )
    yield from _note(
        "A log directory is offline on {}. Only the online directories count.",
        (broker for broker in usable if any(directory.error for directory in broker.directories)),
    )
    yield from _note(
        "On {}, log directories with the same size and free space count as one disk.",
        filter(_shares_volume, usable),
    )


def balance_notes(layout: ClusterLayout, goal: BalanceGoal) -> Iterator[str]:
    """Yield the notes of a balance."""
    yield from layout.notes
    yield from _note(
        "No replicas move to or from {}, whose sizes are unknown.",
        (broker for broker in layout.brokers if broker.is_up and not is_measured(broker)),
    )
    yield from broker_notes(layout.brokers, goal.limit)
    if (below := goal.below) is not None:
        yield from _note(
            f"One of several disks is more than {percent(below)} full on {{}}, and may stay so. The goal applies to "
            "a broker's disks together.",
            (broker for broker in layout.brokers if _has_disk_above(broker, below)),
        )
    staying = Counter[str]()
    for entry in layout.partitions:
        if entry.partition[0] in goal.excluded_topics:
            staying["in protected topics"] += 1
        elif entry.state is not PartitionState.HEALTHY:
            staying[entry.state.value] += 1
        elif not entry.size:
            staying["of unknown size" if entry.size is None else "empty"] += 1
    if staying.keys() - {"empty"}:  # Moving an empty partition frees nothing, so that alone needs no warning.
        reasons = ", ".join(f"{count:,} {reason}" for reason, count in sorted(staying.items()))
        yield f"The plan leaves out {count_partitions(staying.total())}: {reasons}."
    if staying["empty"] > len(layout.partitions) / 2:
        yield "Most partitions are empty. Balancing evens out bytes, so the replica counts may stay uneven."


def _has_disk_above(broker: BrokerLayout, share: float) -> bool:
    """Return whether a broker has several disks, of which at least one is fuller than this share."""
    found = volumes(broker.directories) or ()
    return len(found) > 1 and any(disk.used_bytes > bytes_at(share, disk.total_bytes) for disk in found)


def _shares_volume(broker: BrokerLayout) -> bool:
    found = volumes(broker.directories)
    return found is not None and len(found) < sum(entry.error is None for entry in broker.directories)


def _note(template: str, brokers: Iterable[BrokerLayout]) -> Iterator[str]:
    if ids := [broker.id for broker in brokers]:
        yield template.format(name_brokers(ids))
