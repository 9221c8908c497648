"""Decides whether a replica fits on a broker's disks under a limit, and in which log directory."""

import copy
import math
from collections.abc import Collection, Sequence
from dataclasses import field
from typing import Final

from ktui.adapters.cluster.model import LogDirUsage
from ktui.frozen import frozen

SAME_VOLUME_DRIFT: Final = 0.0002
"""The share of a volume by which its free space may change while a broker measures its directories in turn."""


@frozen
class Volume:
    """A file system that holds one or more of a broker's log directories."""

    total_bytes: int
    used_bytes: int
    open_paths: tuple[str, ...]
    """The directories that accept new replicas, because they are not cordoned."""
    paths: tuple[str, ...] = field(default=(), compare=False)


def volumes(directories: Sequence[LogDirUsage], separate: Collection[str] = ()) -> tuple[Volume, ...] | None:
    """Group a broker's online log directories by volume. Returns None unless all of them report their size.

    Kafka does not name the volume, so directories with the same size and free space count as one, unless they
    are known to be `separate`. That never overestimates the room.
    """
    found: list[Volume] = []
    for directory in directories:
        if directory.error is not None:
            continue
        total = directory.total_bytes
        usable = directory.usable_bytes
        if not total or usable is None:
            return None
        used = total - usable
        paths = () if directory.is_cordoned else (directory.path,)
        for index, volume in enumerate(() if directory.path in separate else found):
            is_alike = (
                volume.total_bytes == total and abs(volume.used_bytes - used) <= SAME_VOLUME_DRIFT * total
            )
            if is_alike and volume.paths[0] not in separate:
                found[index] = Volume(
                    total,
                    max(used, volume.used_bytes),
                    (*volume.open_paths, *paths),
                    (*volume.paths, directory.path),
                )
                break
        else:
            found.append(Volume(total, used, paths, (directory.path,)))
    return tuple(found) or None


def open_directories(directories: Sequence[LogDirUsage]) -> tuple[str, ...]:
    """Return the paths of the directories that accept new replicas: those that are online and not cordoned."""
    return tuple(entry.path for entry in directories if entry.error is None and not entry.is_cordoned)


class DiskRoom:
    """The bytes that a broker can still receive before its disks together, or any one of them, pass a limit.

    The room is infinite if the broker does not report the size of its disks.
    """

    def __init__(
        self,
        directories: Sequence[LogDirUsage],
        limit: float,
        arriving_bytes: int = 0,
        separate: Collection[str] = (),
    ) -> None:
        """Measure the room. `arriving_bytes` are on their way already, to a directory that is not known."""
        self._open = open_directories(directories)
        self._has_choice = len(directories) > 1
        self._is_closed = bool(directories) and not self._open
        found = volumes(directories, separate) or ()
        self._volumes = [volume for volume in found if volume.open_paths]
        self.rooms = [_room(volume, limit) - arriving_bytes for volume in self._volumes]
        self._together = sum(_room(volume, limit) for volume in found) - arriving_bytes if found else math.inf
        self.taken = [0] * len(self._volumes)

    @property
    def total(self) -> float:
        """Return the bytes that all new replicas together may have. It is negative if not even an empty one fits."""
        if self.largest < 0 or not self.rooms:
            return self.largest
        return min(self._together, sum(room for room in self.rooms if room > 0))

    @property
    def largest(self) -> float:
        """Return the size of the largest replica that fits. It is negative if not even an empty one fits."""
        return -1 if self._is_closed else min(self._together, max(self.rooms, default=math.inf))

    def fits(self, size: int, path: str | None = None) -> bool:
        """Return whether a replica of this size fits in the directory `path`, or in any directory if it is None."""
        if path is None:
            return size <= self.largest
        index = self._volume_of(path)
        return path in self._open and size <= self.largest and (index is None or size <= self.rooms[index])

    def take(self, size: int, path: str | None = None) -> str | None:
        """Reserve room for a replica in `path`, or else on the volume with the most room, even if it does not fit.

        Returns the directory, or None if the broker has only one or does not report their sizes.
        """
        self._together -= size
        if not self._volumes:
            return None
        index = None if path is None else self._volume_of(path)
        if index is None:
            index = max(range(len(self.rooms)), key=self.rooms.__getitem__)
            # Take turns, because directories that look like one volume may be identical empty disks.
            paths = self._volumes[index].open_paths
            path = paths[self.taken[index] % len(paths)]
        self.rooms[index] -= size
        self.taken[index] += 1
        return path if self._has_choice else None

    def release(self, size: int, path: str | None) -> None:
        """Give back the room that `take` reserved. `path` is the value that it returned."""
        self._together += size
        if self._volumes:
            index = 0 if path is None else self._volume_of(path) or 0
            self.rooms[index] += size
            self.taken[index] -= 1

    def copy(self) -> DiskRoom:
        """Return a copy whose reservations are independent."""
        other = copy.copy(self)
        other.rooms = list(self.rooms)
        other.taken = list(self.taken)
        return other

    def _volume_of(self, path: str) -> int | None:
        return next((index for index, volume in enumerate(self._volumes) if path in volume.open_paths), None)


def _room(volume: Volume, limit: float) -> int:
    """Return the bytes that a volume can add before it passes the limit, which is negative if it already has."""
    return bytes_at(limit, volume.total_bytes) - volume.used_bytes


def bytes_at(share: float, capacity: int) -> int:
    """Return the whole bytes that make up a share of a capacity, without losing one to floating-point error."""
    return math.floor(round(share * capacity, 3))
