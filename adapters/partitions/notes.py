"""Words what a plan assumes and what it leaves out."""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence

from ktui.adapters.common.formats import counted
from ktui.adapters.common.formats import name_brokers as name_brokers
from ktui.adapters.common.formats import name_some as name_some
from ktui.adapters.partitions.brokers import disk_rooms, is_closed, is_measured
from ktui.adapters.partitions.disk_room import bytes_at, volumes
from ktui.adapters.partitions.model import (
    DEFAULT_LIMIT,
    BalanceGoal,
    BrokerLayout,
    ClusterLayout,
    PartitionState,
)


def count_partitions(count: int) -> str:
    """Return a phrase such as `1 partition` or `1,200 partitions`."""
    return counted(count, "partition")


def percent(share: float) -> str:
    """Format a fraction as a percentage with at most one decimal."""
    return f"{round(100 * share, 1):g}%"


def broker_notes(brokers: Sequence[BrokerLayout], limit: float) -> Iterator[str]:
    """Yield the notes about brokers that cannot receive replicas, or whose disks are not fully known."""
    up = [broker for broker in brokers if broker.is_up]
    usable = [broker for broker in up if is_measured(broker) and not is_closed(broker)]
    rooms = disk_rooms(usable, limit)
    yield from _note(
        "No replicas go to {}: down, fenced or shutting down.",
        (broker for broker in brokers if not broker.is_up),
    )
    yield from _note(
        "No replicas go to {}: all log directories are cordoned or offline.", filter(is_closed, up)
    )
    yield from _note(
        f"No replicas go to {{}}: disk usage is above the limit of {percent(limit)}.",
        (broker for broker in usable if not rooms[broker.id].fits(0)),
    )
    yield from _note(
        "Disk sizes are unknown for {}. The plan assumes equal disks, and cannot check the limit there.",
        (broker for broker in usable if volumes(broker.directories) is None),
    )
    yield from _note(
        "The capacity of {} is unknown: log directories with the same size and free space may or may not share a "
        "disk. The plan assumes a capacity like that of the other brokers, and applies the limit as if they share one.",
        (broker for broker in usable if broker.has_ambiguous_disks),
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
    yield from full_disk_notes(layout.brokers, min(goal.limit, goal.below or 1))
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


def full_disk_notes(brokers: Iterable[BrokerLayout], limit: float) -> Iterator[str]:
    """Yield a note that names the full disks which a broker's total hides. Raising the limit does not silence it."""
    limit = min(limit, DEFAULT_LIMIT)
    full = [
        (disk.used_bytes / disk.total_bytes, disk.paths[0], broker.id)
        for broker in brokers
        if len(found := volumes(broker.directories, broker.separate_paths) or ()) > 1
        or broker.has_ambiguous_disks
        for disk in found
        if disk.used_bytes > bytes_at(limit, disk.total_bytes)
    ]
    if full:
        names = [
            f"{path} on broker {broker} ({used:.0%})" for used, path, broker in sorted(full, reverse=True)
        ]
        subject = "A log directory is" if len(full) == 1 else f"{len(full)} log directories are"
        yield (
            f"{subject} more than {percent(limit)} full, and may stay so: {name_some(names)}. The plan does not move "
            "replicas between the directories of one broker."
        )


def _shares_volume(broker: BrokerLayout) -> bool:
    found = volumes(broker.directories, broker.separate_paths) or ()
    return not broker.has_ambiguous_disks and any(len(volume.paths) > 1 for volume in found)


def _note(template: str, brokers: Iterable[BrokerLayout]) -> Iterator[str]:
    if ids := [broker.id for broker in brokers]:
        yield template.format(name_brokers(ids))
