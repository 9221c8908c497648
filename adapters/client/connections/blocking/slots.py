"""One slot per broker for its unanswered request, shared by all ktui processes of a user.

A slot is a file in the state directory. The sender locks it, records the request in it before sending, and empties it
when the response arrives. A record in an unlocked file is therefore an abandoned request: its sender exited, was
killed or lost the connection. A slot whose file cannot be written lives in memory, for this process only.
"""

import fcntl
import hashlib
import json
import os
import threading
import time
from collections.abc import Collection, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

from ktui.adapters.common.exit_hooks import before_exit
from ktui.adapters.common.file_lock import lock_now
from ktui.adapters.common.state_directory import (
    default_state_directory,
    make_private_directory,
)

DRAIN_S: Final = 2.0
"""How long exiting waits for a response. Exiting without it leaves the slot occupied."""
_ANY_BROKER: Final = "any"
_MAX_RECORD_BYTES: Final = 1 << 20
_EXITING: Final = threading.Event()


class UnansweredRequest(NamedTuple):
    """A request that was sent and has no response yet. Times are seconds since the epoch."""

    sent_at: float
    overdue_at: float
    controller: int | None = None
    """The controller, as the broker reported it just before the request."""
    brokers: tuple[int, ...] = ()
    """The live brokers, from the same response."""


class FileLock:
    """A non-blocking lock that always excludes other threads, and other processes if its file is writable."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._in_process = threading.Lock()
        self.descriptor: int | None = None
        self.is_writable = True
        """Whether the file could be opened and locked the last time."""

    def try_acquire(self) -> bool:
        """Take the lock if it is free. Never waits."""
        if not self._in_process.acquire(blocking=False):
            return False
        if _EXITING.is_set():
            self._in_process.release()
            return False
        try:
            make_private_directory(self._path.parent)
            self.descriptor = os.open(self._path, os.O_RDWR | os.O_CREAT, 0o600)
            lock_now(self.descriptor)
        except BlockingIOError:
            self.release()
            return False
        except OSError:
            self._close()
        self.is_writable = self.descriptor is not None
        return True

    def release(self) -> None:
        self._close()
        self._in_process.release()

    def wait_for_release(self, timeout_s: float) -> None:
        """Block until no thread of this process holds the lock, or the time is up."""
        if self._in_process.acquire(timeout=max(timeout_s, 0)):
            self._in_process.release()

    def _close(self) -> None:
        """Unlock and close the file, if it is open."""
        descriptor = self.descriptor
        self.descriptor = None
        if descriptor is not None:
            with suppress(OSError):  # a forked child would otherwise keep the lock
                fcntl.flock(descriptor, fcntl.LOCK_UN)
            os.close(descriptor)


class Slot:
    """A lockable file that records the unanswered request of one broker, if there is one."""

    def __init__(self, path: Path, broker: int | None) -> None:
        self.broker = broker
        """The broker ID. None stands for a request whose broker is unknown, which counts against every broker."""
        self.lock = FileLock(path)
        self.queue = FileLock(path.with_suffix(".queue"))
        """The lock held by the next sender in line, so that back-to-back requests of one process starve no other."""
        self._path = path
        self._in_memory: UnansweredRequest | None = None

    def read(self) -> UnansweredRequest | None:
        """Return the recorded request, or None if the slot is empty. This needs no lock."""
        if self._in_memory is not None or not self.lock.is_writable:
            return self._in_memory  # a record in a read-only file could never be cleared
        try:
            with self._path.open("rb") as file:
                data = file.read(_MAX_RECORD_BYTES)
                return _parse_record(data, os.fstat(file.fileno()).st_mtime) if data else None
        except OSError:
            return None

    def write(self, request: UnansweredRequest | None) -> None:
        """Record a request, or clear the slot. The caller holds the lock."""
        is_saved = self._save(b"" if request is None else _serialize_record(request))
        self._in_memory = None if is_saved else request

    def _save(self, data: bytes) -> bool:
        """Replace the contents of the locked file, and return whether that succeeded."""
        if self.lock.descriptor is None:
            return False
        try:
            os.ftruncate(self.lock.descriptor, 0)
            return os.pwrite(self.lock.descriptor, data, 0) == len(data)
        except OSError:
            return False


def _serialize_record(request: UnansweredRequest) -> bytes:
    record = {
        "sent_at": request.sent_at,
        "overdue_at": request.overdue_at,
        "controller": request.controller,
        "brokers": request.brokers,
    }
    return json.dumps(record).encode()


def _parse_record(data: bytes, modified_at: float) -> UnansweredRequest:
    """Parse a slot file's JSON. A damaged record still counts as an unanswered request."""
    try:
        fields = json.loads(data)
        controller = fields["controller"]
        return UnansweredRequest(
            float(fields["sent_at"]),
            float(fields["overdue_at"]),
            None if controller is None else int(controller),
            tuple(map(int, fields["brokers"])),
        )
    except ValueError, TypeError, LookupError:
        return UnansweredRequest(modified_at, modified_at)


_SLOTS: Final[dict[Path, dict[int | None, Slot]]] = {}
"""The slots by directory and broker. All pools and threads of a process share them."""


def _drain() -> None:
    """Allow no further request, and wait for the responses that other threads of this process still expect."""
    _EXITING.set()
    deadline = time.monotonic() + DRAIN_S
    for slots in list(_SLOTS.values()):
        for slot in list(slots.values()):
            if (request := slot.read()) is None or time.time() < request.overdue_at:
                slot.lock.wait_for_release(deadline - time.monotonic())


before_exit(_drain)


class ClusterSlots:
    """The per-broker slots for unanswered requests of one cluster."""

    def __init__(self, cluster_id: str | None) -> None:
        name = hashlib.sha256((cluster_id or "").encode()).hexdigest()[:32]  # a server chooses the id
        self._directory = default_state_directory() / "unanswered" / name
        self._slots = _SLOTS.setdefault(self._directory, {})

    def for_broker(self, broker: int | None) -> Slot:
        """Return the slot of a broker, creating it if necessary."""
        if broker not in self._slots:
            path = self._directory / f"{_ANY_BROKER if broker is None else broker}.json"
            self._slots.setdefault(broker, Slot(path, broker))
        return self._slots[broker]

    def occupied(self, among: Collection[int | None] | None = None) -> list[Slot]:
        """Return the slots that hold a request. Each costs a file read, so `among` narrows them to some brokers."""
        if among is not None:
            return [slot for slot in map(self.for_broker, among) if slot.read() is not None]
        with suppress(OSError):
            for path in self._directory.glob("*.json"):
                if path.stem == _ANY_BROKER or path.stem.isdecimal():
                    self.for_broker(None if path.stem == _ANY_BROKER else int(path.stem))
        return [slot for slot in list(self._slots.values()) if slot.read() is not None]

    def stuck(self, among: Collection[int | None] | None = None) -> set[Slot]:
        """Return the slots whose request is abandoned or overdue."""
        now = time.time()
        overdue = {
            slot for slot in self.occupied(among) if (request := slot.read()) and request.overdue_at <= now
        }
        return overdue.union(slot for slot, _ in self.abandoned(among))

    def abandoned(
        self, among: Collection[int | None] | None = None
    ) -> Iterator[tuple[Slot, UnansweredRequest]]:
        """Yield the requests that no process waits for. Each slot is locked until the next one is requested."""
        for slot in self.occupied(among):
            if slot.lock.try_acquire():
                try:
                    if (request := slot.read()) is not None:
                        yield slot, request
                finally:
                    slot.lock.release()
