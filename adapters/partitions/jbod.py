"""Decides whether log directories with the same size and free space are separate disks or share one.

Kafka does not name a directory's volume. The evidence is the replicas in each directory, and then other brokers
with the same disks.
"""

from dataclasses import replace
from typing import Final

from ktui.adapters.partitions.disk_room import SAME_VOLUME_DRIFT, Volume, volumes
from ktui.adapters.partitions.model import BrokerLayout, ClusterLayout

_MAX_OVERHEAD: Final = 0.1
"""The share of a disk that an empty file system may use. ext4 reserves 5%."""
_MARGIN: Final = 1.1
"""The factor by which replicas may seem to exceed a volume's used bytes, since both are not read at once."""


def identify_disks(layout: ClusterLayout) -> ClusterLayout:
    """Return the layout with each broker's `separate_paths` and `has_ambiguous_disks` set."""
    brokers = [*map(_by_replicas, layout.brokers)]
    disk_counts: dict[tuple[int, ...], set[int]] = {}
    for broker in brokers:
        if not broker.has_ambiguous_disks and (found := volumes(broker.directories, broker.separate_paths)):
            disk_counts.setdefault(_sizes(broker), set()).add(len(found))
    return replace(layout, brokers=tuple(_by_peers(b, disk_counts.get(_sizes(b), set())) for b in brokers))


def _sizes(broker: BrokerLayout) -> tuple[int, ...]:
    return tuple(sorted(entry.total_bytes or 0 for entry in broker.directories if entry.error is None))


def _by_replicas(broker: BrokerLayout) -> BrokerLayout:
    found = volumes(broker.directories) or ()
    verdicts = {one.paths: _are_separate(broker, one, found) for one in found if len(one.paths) > 1}
    separate = frozenset(path for paths, verdict in verdicts.items() if verdict for path in paths)
    return replace(broker, separate_paths=separate, has_ambiguous_disks=None in verdicts.values())


def _are_separate(broker: BrokerLayout, alike: Volume, found: tuple[Volume, ...]) -> bool | None:
    """Return whether directories that look like one volume are separate disks, or None if nothing shows it."""
    if broker.directory_bytes:
        sizes = [broker.directory_bytes.get(path, 0) for path in alike.paths]
        held = sum(sizes)
        gap = max(sizes) - min(sizes)
    else:
        elsewhere = sum(other.used_bytes * len(other.paths) for other in found if other is not alike)
        held = max(0, (broker.stored_bytes or 0) - elsewhere)
        gap = 0
    # Separate disks that are equally full hold about the same bytes of replicas.
    is_lopsided = gap > SAME_VOLUME_DRIFT * alike.total_bytes + (_MARGIN - 1) * held / len(alike.paths)
    if held > _MARGIN * alike.used_bytes:
        # One volume cannot hold that much, unless it compresses. Nor may pairs of directories share one.
        is_proven = not is_lopsided and held > _MARGIN * alike.used_bytes * len(alike.paths) / 2
        return True if is_proven else None
    if is_lopsided or alike.used_bytes - held / len(alike.paths) > _MAX_OVERHEAD * alike.total_bytes:
        return False
    return None


def _by_peers(broker: BrokerLayout, disk_counts: set[int]) -> BrokerLayout:
    """Settle an ambiguous broker if all brokers with directories of the same sizes have equally many disks."""
    if not broker.has_ambiguous_disks:
        return broker
    for separate in (broker.separate_paths, frozenset(entry.path for entry in broker.directories)):
        if disk_counts == {len(volumes(broker.directories, separate) or ())}:
            return replace(broker, separate_paths=separate, has_ambiguous_disks=False)
    return broker
