"""Group members from two client libraries, which can be slow, stuck, unstable or healthy."""

import asyncio
import contextlib
import threading
import time
from collections.abc import Callable
from concurrent.futures import Future
from dataclasses import dataclass
from enum import StrEnum
from types import TracebackType
from typing import Any, Final, NamedTuple, Self

import aiokafka
from aiokafka.errors import KafkaError
from confluent_kafka import Consumer, KafkaException

from tests.support.patience import SERVER_PATIENCE_S

_POLL_S: Final = 0.1
_NEVER_MS: Final = 24 * 3_600_000


class Library(StrEnum):
    AIOKAFKA = "aiokafka"
    LIBRDKAFKA = "librdkafka"


class Kind(NamedTuple):
    """The client library and group protocol of a member."""

    library: Library
    protocol: str = "classic"


KINDS: Final = (Kind(Library.AIOKAFKA), Kind(Library.LIBRDKAFKA), Kind(Library.LIBRDKAFKA, "consumer"))


@dataclass(frozen=True)
class MemberBehaviour:
    """A member's behaviour. By default it is fast and commits after each record."""

    pause_s: float = 0.0
    """The pause after each record."""
    batch_s: float = 0.0
    """The interval between commits."""
    stuck_at: tuple[int, int] | None = None
    """The partition and offset of a record that the member never finishes processing."""
    stops_after: int | None = None
    """After this many records, the member stops polling and rebalancing, but stays in the group."""
    stays_s: float | None = None
    """After this time, the member leaves and immediately rejoins as a new member."""
    reads_committed: bool = False


WELL: Final = MemberBehaviour()


class Readers:
    """A context manager that runs group members, and stops them all on exit."""

    def __init__(self, servers: str) -> None:
        self._servers = servers
        self._is_over = threading.Event()
        self._threads: list[threading.Thread] = []
        self._loop = asyncio.new_event_loop()
        self._loop.set_exception_handler(_ignore_abandoned_commits)
        self._loop_thread = threading.Thread(target=self._loop.run_forever, daemon=True)
        self._tasks: list[Future[None]] = []
        self._members: list[asyncio.Task[None]] = []
        """The aiokafka members, each of which finishes once it has left its group."""
        self.read: dict[str, int] = {}
        """The number of records consumed, by group."""

    def __enter__(self) -> Self:
        self._loop_thread.start()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._is_over.set()
        for task in self._tasks:
            task.cancel()
        for thread in self._threads:
            thread.join(SERVER_PATIENCE_S)
        asyncio.run_coroutine_threadsafe(self._all_have_left(), self._loop).result()
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._loop_thread.join(SERVER_PATIENCE_S)
        self._loop.close()

    def join(self, kind: Kind, group: str, topic: str, habit: MemberBehaviour = WELL) -> Callable[[], None]:
        """Start a member, and return a function that makes it leave."""
        self.read.setdefault(group, 0)
        if kind.library is Library.AIOKAFKA:
            task = asyncio.run_coroutine_threadsafe(self._aiokafka(group, topic, habit), self._loop)
            self._tasks.append(task)
            return lambda: _end(task)
        leaves = threading.Event()
        work = lambda: self._librdkafka(kind.protocol, group, topic, habit, leaves)  # noqa: E731
        thread = threading.Thread(target=work, daemon=True)
        self._threads.append(thread)
        thread.start()

        def leave() -> None:
            leaves.set()
            thread.join(SERVER_PATIENCE_S)

        return leave

    def crashes(self) -> list[BaseException]:
        """Return the errors that ended aiokafka members. Unlike those of threads, pytest does not report them."""
        ended = (task for task in self._tasks if task.done() and not task.cancelled())
        return [error for task in ended if (error := task.exception())]

    # librdkafka

    def _librdkafka(
        self, protocol: str, group: str, topic: str, habit: MemberBehaviour, leaves: threading.Event
    ) -> None:
        settings = {
            "bootstrap.servers": self._servers, "group.id": group, "client.id": f"{group}-1",
            "auto.offset.reset": "earliest", "enable.auto.commit": False, "group.protocol": protocol,
            "isolation.level": "read_committed" if habit.reads_committed else "read_uncommitted", "log_level": 0,
            "max.poll.interval.ms": _NEVER_MS,
            **({} if protocol == "consumer" else {"session.timeout.ms": 10_000}),
        }  # fmt: skip
        while not (self._is_over.is_set() or leaves.is_set()):
            consumer = Consumer(settings)
            consumer.subscribe([topic])
            try:
                self._poll(consumer, group, habit, leaves)
            finally:
                consumer.close()
            if habit.stays_s is None:
                return

    def _poll(self, consumer: Consumer, group: str, habit: MemberBehaviour, leaves: threading.Event) -> None:
        began_at = committed_at = time.monotonic()
        is_new = False
        while not (self._is_over.is_set() or leaves.is_set()):
            now = time.monotonic()
            if habit.stays_s is not None and now - began_at > habit.stays_s:
                return
            message = consumer.poll(_POLL_S)
            if message is not None and message.error() is None:
                if (message.partition(), message.offset()) == habit.stuck_at:
                    self._stay(leaves)
                    return
                is_new = True
                self.read[group] += 1
                leaves.wait(habit.pause_s)
            if is_new and now - committed_at >= habit.batch_s:
                with contextlib.suppress(KafkaException):
                    consumer.commit(asynchronous=False)
                committed_at = now
                is_new = False
            if self.read[group] == habit.stops_after:
                self._stay(leaves)
                return

    def _stay(self, leaves: threading.Event) -> None:
        while not (self._is_over.is_set() or leaves.is_set()):
            leaves.wait(_POLL_S)

    # aiokafka

    async def _all_have_left(self) -> None:
        if self._members:
            await asyncio.wait(self._members, timeout=SERVER_PATIENCE_S)

    async def _aiokafka(self, group: str, topic: str, habit: MemberBehaviour) -> None:
        member = asyncio.current_task()
        assert member is not None
        self._members.append(member)
        while True:
            consumer = aiokafka.AIOKafkaConsumer(
                bootstrap_servers=self._servers, group_id=group, client_id=f"{group}-1", enable_auto_commit=False,
                auto_offset_reset="earliest", max_poll_interval_ms=_NEVER_MS, rebalance_timeout_ms=300_000,
                isolation_level="read_committed" if habit.reads_committed else "read_uncommitted",
            )  # fmt: skip
            stays = _RebalanceBlocker() if habit.stops_after is not None else None
            consumer.subscribe([topic], listener=stays)
            try:
                await consumer.start()
                async with asyncio.timeout(habit.stays_s):
                    await self._iterate(consumer, group, habit, stays)
            except TimeoutError:
                continue
            finally:
                if stays is not None:
                    stays.is_away = False
                    stays.comes_back.set()
                await asyncio.shield(consumer.stop())  # noqa: TID251 - an independent client

    async def _iterate(
        self,
        consumer: aiokafka.AIOKafkaConsumer,
        group: str,
        habit: MemberBehaviour,
        stays: _RebalanceBlocker | None,
    ) -> None:
        committed_at = time.monotonic()
        is_new = False
        while True:
            got = await consumer.getmany(timeout_ms=100, max_records=1)
            for record in (one for some in got.values() for one in some):
                if (record.partition, record.offset) == habit.stuck_at:
                    await asyncio.Event().wait()
                is_new = True
                self.read[group] += 1
                await asyncio.sleep(habit.pause_s)
            now = time.monotonic()
            if is_new and now - committed_at >= habit.batch_s:
                with contextlib.suppress(KafkaError):
                    await consumer.commit()
                committed_at = now
                is_new = False
            if stays is not None and self.read[group] == habit.stops_after:
                stays.is_away = True
                await asyncio.Event().wait()


def _ignore_abandoned_commits(loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
    """aiokafka shields a commit, so nothing retrieves its error once the member has been cancelled."""
    if "_do_commit_offsets" not in repr(context.get("future")):
        loop.default_exception_handler(context)


class _RebalanceBlocker(aiokafka.ConsumerRebalanceListener):  # type: ignore[misc]
    """Blocks the next rebalance once the member has stopped polling."""

    def __init__(self) -> None:
        self.is_away = False
        self.comes_back = asyncio.Event()

    async def on_partitions_revoked(self, revoked: object) -> None:
        if self.is_away:
            await self.comes_back.wait()

    async def on_partitions_assigned(self, assigned: object) -> None:
        return


def _end(task: Future[None]) -> None:
    task.cancel()
