"""Reads the current sizes of moving partitions, and checks that new replicas fit on their brokers' disks.

Under any limit, a move is cancelled if the free space is below `_RESERVE_SHARE`, below `_MAX_RESERVE_BYTES` and
below twice the size of the broker's incoming replicas.
"""

import asyncio
import math
from collections.abc import Collection, Iterable, Mapping
from dataclasses import replace
from functools import partial
from typing import Final

from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.requests.log_dirs import LogDirs, describe_log_dirs
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import LogDirUsage
from ktui.adapters.common.errors import AdapterError, NotSupportedError
from ktui.adapters.common.request_errors import PreconditionError
from ktui.adapters.partitions.disk_room import DiskRoom, bytes_at, open_directories, volumes
from ktui.adapters.partitions.model import Move
from ktui.frozen import frozen

_RESERVE_SHARE: Final = 0.02
_MAX_RESERVE_BYTES: Final = 5 * 2**30
"""The free space at which moves are cancelled under any limit. It has to last from one reading to the next."""


@frozen
class DiskReadings:
    """The log directories of the brokers that some moves involve, with the replicas of those moves only."""

    brokers: Mapping[int, LogDirs]
    errors: Mapping[int, AdapterError]

    def size_of(self, move: Move) -> int | None:
        """Return the size of the partition's largest current replica, or None if no broker reports one."""
        sizes = (self._replica_size(broker, move) for broker in move.before)
        return max((size for size in sizes if size is not None), default=None)

    def copied_to(self, broker: int, move: Move) -> int | None:
        """Return the size of a new replica so far, or None if its broker was not read."""
        return (self._replica_size(broker, move) or 0) if broker in self.brokers else None

    def require(self, brokers: Iterable[int]) -> None:
        """Raise the error of a broker that could not be read, unless the server cannot report disks at all."""
        for broker in brokers:
            error = self.errors.get(broker)
            if error is not None and not isinstance(error, NotSupportedError):
                raise error

    def _replica_size(self, broker: int, move: Move) -> int | None:
        topic, index = move.partition
        log_dirs = self.brokers.get(broker)
        return None if log_dirs is None else log_dirs.replica_bytes.get(topic, {}).get(index)


async def read_disks(admin: BrokerAdmin, moves: Collection[Move], up: Collection[int]) -> DiskReadings:
    """Read the log directories of every live broker that holds or receives a replica of these moves."""
    wanted: dict[int, dict[str, list[int]]] = {}
    for move in moves:
        for broker in (*move.before, *move.added) if move.added else ():
            if broker in up:
                wanted.setdefault(broker, {}).setdefault(move.partition[0], []).append(move.partition[1])
    found: dict[int, LogDirs] = {}
    errors: dict[int, AdapterError] = {}

    async def read(broker: int) -> None:
        describe = partial(describe_log_dirs, partitions=wanted[broker])
        try:
            found[broker] = await admin.client.on_broker(ApiKey.DESCRIBE_LOG_DIRS, broker, describe)
        except AdapterError as error:
            errors[broker] = error

    await asyncio.gather(*map(read, wanted))
    return DiskReadings(found, errors)


class RoomCheck:
    """The room on the destinations under a limit, less what the moves in flight have yet to write."""

    def __init__(
        self, disks: DiskReadings, in_flight: Iterable[Move], limit: float, *, assumes_separate: bool = False
    ) -> None:
        """`assumes_separate` counts equally full log directories as separate disks, which gives the most room."""
        self._disks = disks
        self._limit = limit
        self._rooms = {
            broker: DiskRoom(
                found.directories, limit, separate=[one.path for one in found.directories if assumes_separate]
            )
            for broker, found in disks.brokers.items()
        }
        for move in in_flight:
            self.reserve(move)

    def objection(self, move: Move) -> str | None:
        """Return a clause that says why a destination cannot take its new replica, or None if all can."""
        for broker in self._rooms.keys() & move.added:
            path = move.log_dirs.get(broker)
            usable = open_directories(self._disks.brokers[broker].directories)
            if not usable:
                return f"the log directories of broker {broker} are offline or cordoned"
            if path is not None and path not in usable:
                return f"log directory {path} of broker {broker} is offline, cordoned or gone"
            if not self._rooms[broker].fits(self._missing_bytes(broker, move), path):
                return f"the disk of broker {broker} would be more than {100 * self._limit:g}% full"
        return None

    def uncertain_brokers(self, move: Move) -> set[int]:
        """Return the destinations whose room may be larger, because equally full disks look like one."""
        return {
            broker
            for broker in self._rooms.keys() & move.added
            if any(len(one.paths) > 1 for one in volumes(self._disks.brokers[broker].directories) or ())
        }

    def with_log_dirs(self, move: Move) -> Move:
        """Choose a log directory wherever Kafka, which ignores free space, could choose one that has no room."""
        size = self._size_of(move)
        paths = dict(move.log_dirs)
        for broker in (self._rooms.keys() & move.added) - paths.keys():
            room = self._rooms[broker]
            usable = open_directories(self._disks.brokers[broker].directories)
            if not all(room.fits(size, path) for path in usable) and (chosen := room.copy().take(size)):
                paths[broker] = chosen
        return replace(move, log_dirs=paths)

    def reserve(self, move: Move) -> None:
        """Subtract the bytes that a move has yet to write from the room of its destinations."""
        for broker in self._rooms.keys() & move.added:
            self._rooms[broker].take(self._missing_bytes(broker, move), move.log_dirs.get(broker))

    def _missing_bytes(self, broker: int, move: Move) -> int:
        return max(self._size_of(move) - (self._disks.copied_to(broker, move) or 0), 0)

    def _size_of(self, move: Move) -> int:
        """Return the current size, or else the planned one. Without either, only a full disk is refused."""
        size = self._disks.size_of(move)
        return (move.size or 0) if size is None else size


def require_room(
    disks: DiskReadings, moves: Iterable[Move], limit: float, *, assumes_separate: bool = False
) -> None:
    """Raise AdapterError if a destination cannot be read, or if the moves together would take it above the limit."""
    room = RoomCheck(disks, (), limit, assumes_separate=assumes_separate)
    for move in moves:
        disks.require(move.added)
        if reason := room.objection(move):
            topic, index = move.partition
            alternative = ", or a higher --limit" if limit < 1 else ""
            text = f"Cannot move {topic}-{index}: {reason}. Choose another broker{alternative}."
            if room.uncertain_brokers(move) and not assumes_separate:
                text += (
                    " Equally full log directories count as one disk. If they are separate, add --max-moves."
                )
            raise PreconditionError("NO_ROOM", text)
        room.reserve(move)


async def find_overfilling(
    admin: BrokerAdmin, disks: DiskReadings, moves: Collection[Move], limit: float
) -> dict[TopicPartition, str]:
    """Return a clause for each running move that writes to a disk which is above the limit or nearly full."""
    found: dict[TopicPartition, str] = {}
    incoming = dict.fromkeys(disks.brokers, 0.0)
    for move in moves:
        size = disks.size_of(move)
        for broker in incoming.keys() & move.added:
            incoming[broker] += math.inf if size is None else size
    for move in moves:
        for broker in incoming.keys() & move.added:
            directories = disks.brokers[broker].directories
            full = {
                one.path: state for one in directories if (state := _fullness(one, limit, incoming[broker]))
            }
            if full and len(full) < len(directories):
                # Only a request for this one replica shows which directory it is in.
                alone = (await read_disks(admin, (move,), (broker,))).brokers.get(broker)
                full = {
                    path: state for path, state in full.items() if alone and path in alone.directory_bytes
                }
            for path, state in full.items():
                disk = "the disk" if len(directories) == 1 else f"log directory {path}"
                found[move.partition] = f"{disk} of broker {broker} {state}"
    return found


def _fullness(directory: LogDirUsage, limit: float, incoming_bytes: float) -> str | None:
    """Return why a directory must receive no more, or None if it has room or does not report its size."""
    total = directory.total_bytes
    usable = directory.usable_bytes
    if not total or usable is None:
        return None
    if total - usable > bytes_at(limit, total):
        return f"passed the limit of {100 * limit:g}%"
    # Replicas that take less than half of the free space cannot fill the disk, and cancelling them gains little.
    reserve = min(_RESERVE_SHARE * total, _MAX_RESERVE_BYTES, 2 * incoming_bytes)
    return "was nearly full" if usable < reserve else None
