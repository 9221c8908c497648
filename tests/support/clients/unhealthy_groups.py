"""Creates groups that lag for a known cause, and healthy groups that look similar."""

import asyncio
import time
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass, field
from types import TracebackType
from typing import Any, Final, Self
from uuid import uuid4

import aiokafka
from confluent_kafka import Consumer, ConsumerGroupState, KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient

from ktui.adapters.groups.why.finding import LagCause
from tests.support.clients.dying_member import dying_member
from tests.support.clients.independent import Librdkafka, retry_transient, wait_until
from tests.support.clients.readers import WELL, Kind, MemberBehaviour, Readers
from tests.support.clients.writers import HOT_KEY, Writers, fill
from tests.support.patience import SERVER_PATIENCE_S

AT_ONCE: Final = 4
"""The number of groups that are created concurrently."""
BEGINS_S: Final = 12.0
"""During this time, a member may still be looking up its starting offset."""
DYING_SESSION_S: Final = 20
HEALTHY_PER_S: Final = 2
"""The records written per second to each of two partitions."""
LATE_RECORDS: Final = 2 * HEALTHY_PER_S * 8
SEGMENT: Final = 1 << 20
"""The smallest segment size that Kafka 4 accepts."""


@dataclass(frozen=True)
class ExpectedCause:
    """The expected diagnosis. Fields that are None are not reported or not compared."""

    group: str
    cause: LagCause
    partition: int | None = None
    offset: int | None = None
    producer_id: int | None = None
    key: bytes | None = None
    besides: frozenset[LagCause] = field(default=frozenset())
    """Additional causes that the group has."""
    young_s: float = 12.0
    """A group that has lagged for less than this may only just have started consuming."""
    made_at: float = field(default_factory=time.monotonic)


class UnhealthyGroups:
    """A context manager that removes its members, producers, topics and groups on exit."""

    def __init__(self, servers: str) -> None:
        self.servers = servers
        self._client = Librdkafka(servers)
        self._admin = AdminClient({"bootstrap.servers": servers, "log_level": 0})
        self._readers = Readers(servers)
        self._writers = Writers(servers)
        self._stack = ExitStack()
        self._topics: list[str] = []
        self._open: list[Transaction] = []

    def __enter__(self) -> Self:
        self._stack.enter_context(self._readers)
        self._stack.enter_context(self._writers)
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.end_transactions()
        self._stack.close()
        for topic in self._topics:
            self._client.delete(topic)

    def make(self, causes: Mapping[LagCause, Kind]) -> list[ExpectedCause]:
        """Create one group for each cause, concurrently."""
        with ThreadPoolExecutor(AT_ONCE) as pool:
            return list(pool.map(lambda one: MAKERS[one[0]](self, one[1]), causes.items()))

    def topic(
        self,
        partitions: int = 1,
        assignment: list[list[int]] | None = None,
        settings: Mapping[str, str] | None = None,
    ) -> str:
        """Create a topic. Its only group has the same name."""
        name = f"group-{uuid4().hex[:8]}"
        self._client.create(name, partitions, 1, assignment=assignment, settings=settings)
        self._topics.append(name)
        return name

    def join(self, kind: Kind, name: str, habit: MemberBehaviour = WELL) -> Callable[[], None]:
        return self._readers.join(kind, name, name, habit)

    def write(self, name: str, rates: Mapping[int, float]) -> None:
        self._writers.write(name, rates)

    def write_no_more(self, name: str) -> None:
        self._writers.stop(name)

    def read(self, name: str) -> int:
        """Return the number of records that the group has consumed."""
        return self._readers.read.get(name, 0)

    def end_transactions(self) -> None:
        """Abort all open transactions."""
        while self._open:
            self._open.pop().close()

    def fill(self, name: str, counts: Mapping[int, int], value: bytes = b"v") -> None:
        fill(self.servers, name, counts, value)

    def wait_for(self, name: str, records: int) -> None:
        """Wait until the group has consumed this many records."""
        self._wait_on_members(name, lambda: self.read(name) >= records, f"has read {records}")

    def _wait_on_members(self, name: str, condition: Callable[[], bool], what: str) -> None:
        """Wait until the condition holds. A timeout says what the group's clients have done."""
        try:
            wait_until(condition, SERVER_PATIENCE_S, f"{name} {what}")
        except AssertionError as error:
            error.add_note(f"read: {self.read(name)}, passed to the producer: {self._writers.sent[name]}")
            error.add_note(f"crashed members: {self._readers.crashes()}")
            raise

    def is_late(self, name: str) -> bool:
        """Return whether the members consume far slower than records are produced, as happens on a busy machine."""
        return self._writers.sent[name] - self._readers.read[name] > LATE_RECORDS

    def committed(self, name: str, partition: int) -> int | None:
        """Return the committed offset, or None if it is unavailable, such as while the offsets topic is created."""
        with_offsets = Consumer({"bootstrap.servers": self.servers, "group.id": name, "log_level": 0})
        try:
            (reported,) = with_offsets.committed([TopicPartition(name, partition)], SERVER_PATIENCE_S)
        except KafkaException:
            return None
        finally:
            with_offsets.close()
        return int(reported.offset)

    # The causes

    def stuck_record(self, kind: Kind) -> ExpectedCause:
        name = self.topic(3)
        self.fill(name, {0: 20, 1: 20, 2: 20})
        self.join(kind, name, MemberBehaviour(stuck_at=(1, 7)))
        wait_until(lambda: self.committed(name, 1) == 7, SERVER_PATIENCE_S, f"{name} stands at the record")
        return ExpectedCause(name, LagCause.STUCK_RECORD, 1, 7, key=b"k-7")

    def open_transaction(self, kind: Kind) -> ExpectedCause:
        name = self.topic(3)
        transaction = Transaction(self.servers, name)
        self._open.append(transaction)
        transaction.commit({0: 5, 1: 5, 2: 5})
        transaction.begin({2: 4})
        self.join(kind, name, MemberBehaviour(reads_committed=True))
        self.wait_for(name, 15)
        # The first transaction's marker follows five records.
        return ExpectedCause(name, LagCause.OPEN_TRANSACTION, 2, 6, transaction.producer_id)

    def members_come_and_go(self, kind: Kind) -> ExpectedCause:
        name = self.topic(2)
        self.write(name, {0: 5, 1: 5})
        self.join(kind, name, MemberBehaviour(stays_s=1.5))
        self._wait_until_listed(name)
        return ExpectedCause(name, LagCause.MEMBERS_COME_AND_GO)

    def too_few_members(self, kind: Kind) -> ExpectedCause:
        name = self.topic(4)
        self.write(name, dict.fromkeys(range(4), 8.0))
        self.join(kind, name, MemberBehaviour(pause_s=0.15))
        self._wait_until_listed(name)
        return ExpectedCause(name, LagCause.TOO_FEW_MEMBERS)

    def hot_partition(self, kind: Kind) -> ExpectedCause:
        name = self.topic(3)
        self.write(name, {0: 1, 1: 30, 2: 1})
        for _ in range(3):
            self.join(kind, name, MemberBehaviour(pause_s=0.15))
        self._wait_until_listed(name)
        return ExpectedCause(name, LagCause.HOT_PARTITION, 1, key=HOT_KEY)

    def too_slow(self, kind: Kind) -> ExpectedCause:
        name = self.topic()
        self.write(name, {0: 20})
        self.join(kind, name, MemberBehaviour(pause_s=0.2))
        self._wait_until_listed(name)
        return ExpectedCause(name, LagCause.TOO_SLOW, 0)

    def no_members(self, kind: Kind) -> ExpectedCause:
        name = self.topic(2)
        self.read_and_leave(kind, name, {0: 5, 1: 5}, 10)
        self.fill(name, {0: 5})
        return ExpectedCause(name, LagCause.NO_MEMBERS)

    def broker_trouble(self, kind: Kind) -> ExpectedCause:
        """Create a group that lags once broker 3 is down."""
        name = self.topic(assignment=[[1], [3]])
        self.fill(name, {0: 5, 1: 5})
        self.join(kind, name)
        self.wait_for(name, 10)
        return ExpectedCause(name, LagCause.BROKER_PROBLEM, 1)

    def rebalancing(self, kind: Kind) -> ExpectedCause:
        name = self.topic(2)
        self.fill(name, {0: 5, 1: 5})
        self.join(kind, name, MemberBehaviour(stops_after=3))
        self.wait_for(name, 3)
        wait_until(
            lambda: sum(max(0, self.committed(name, index) or 0) for index in (0, 1)) == 3,
            SERVER_PATIENCE_S,
            f"{name} has stopped",
        )
        self.join(kind, name)
        return ExpectedCause(name, LagCause.REBALANCING, young_s=0.0)

    def records_lost(self, kind: Kind) -> ExpectedCause:
        name = self.topic(2)
        self.read_and_leave(kind, name, {1: 12}, 12)
        self.fill(name, {1: 50})
        for done in self._admin.delete_records([TopicPartition(name, 1, 45)]).values():
            done.result(SERVER_PATIENCE_S)
        return ExpectedCause(name, LagCause.RECORDS_LOST, 1, 12, besides=frozenset({LagCause.NO_MEMBERS}))

    def beyond_end(self, kind: Kind) -> ExpectedCause:
        name = self.topic(2)
        self.read_and_leave(kind, name, {0: 5, 1: 5}, 10)
        consumer = Consumer({"bootstrap.servers": self.servers, "group.id": name, "log_level": 0})
        consumer.commit(offsets=[TopicPartition(name, 1, 50)], asynchronous=False)
        consumer.close()
        return ExpectedCause(name, LagCause.BEYOND_END, 1, 50, young_s=0.0)

    # Less common variants of the same causes

    def stuck_at_the_first(self, kind: Kind) -> ExpectedCause:
        """Create a group that is stuck at its first record and has never committed."""
        name = self.topic()
        self.join(kind, name, MemberBehaviour(stuck_at=(0, 0)))
        self._wait_until_listed(name, ConsumerGroupState.STABLE)
        since = time.monotonic()
        wait_until(lambda: time.monotonic() - since > BEGINS_S, SERVER_PATIENCE_S, f"{name} has begun")
        self.fill(name, {0: 5})
        return ExpectedCause(name, LagCause.STUCK_RECORD, 0, 0, key=b"k-0")

    def killed(self, kind: Kind) -> ExpectedCause:
        """Create a group whose member was killed but has not timed out yet."""
        name = self.topic()
        self.fill(name, {0: 5})
        with dying_member(self.servers, name, DYING_SESSION_S):
            wait_until(lambda: self.committed(name, 0) == 5, SERVER_PATIENCE_S, f"{name} has read")
        self.fill(name, {0: 5})
        return ExpectedCause(name, LagCause.NO_MEMBERS)

    def nearly_full(self, kind: Kind) -> ExpectedCause:
        """Create a group whose unread records are about to be deleted by size-based retention."""
        settings = {"retention.bytes": str(SEGMENT), "segment.bytes": str(SEGMENT)}
        name = self.topic(settings=settings)
        self.read_and_leave(kind, name, {0: 5}, 5)
        self.fill(name, {0: 1_900}, value=b"x" * 1_000)
        return ExpectedCause(name, LagCause.RECORDS_LOST, 0, 5, besides=frozenset({LagCause.NO_MEMBERS}))

    def _wait_until_listed(self, name: str, state: ConsumerGroupState | None = None) -> None:
        def is_listed() -> bool:
            # librdkafka can abort the process while it describes a group soon after a broker's restart.
            listed = retry_transient(lambda: self._admin.list_consumer_groups().result(SERVER_PATIENCE_S))
            return any(each.group_id == name and state in (None, each.state) for each in listed.valid)

        self._wait_on_members(name, is_listed, f"is {state.name if state else 'listed'}")

    def read_and_leave(self, kind: Kind, name: str, counts: Mapping[int, int], records: int) -> None:
        """Consume and commit these records, and leave the group empty."""
        self.fill(name, counts)
        leave = self.join(kind, name)
        self.wait_for(name, records)
        wait_until(
            lambda: all(self.committed(name, index) == count for index, count in counts.items()),
            SERVER_PATIENCE_S,
            f"{name} has committed them",
        )
        leave()
        # An aiokafka member leaves in the background.
        self._wait_until_listed(name, ConsumerGroupState.EMPTY)


MAKERS: Final[Mapping[LagCause, Callable[[UnhealthyGroups, Kind], ExpectedCause]]] = {
    LagCause.STUCK_RECORD: UnhealthyGroups.stuck_record,
    LagCause.OPEN_TRANSACTION: UnhealthyGroups.open_transaction,
    LagCause.MEMBERS_COME_AND_GO: UnhealthyGroups.members_come_and_go,
    LagCause.TOO_FEW_MEMBERS: UnhealthyGroups.too_few_members,
    LagCause.HOT_PARTITION: UnhealthyGroups.hot_partition,
    LagCause.TOO_SLOW: UnhealthyGroups.too_slow,
    LagCause.NO_MEMBERS: UnhealthyGroups.no_members,
    LagCause.BROKER_PROBLEM: UnhealthyGroups.broker_trouble,
    LagCause.REBALANCING: UnhealthyGroups.rebalancing,
    LagCause.RECORDS_LOST: UnhealthyGroups.records_lost,
    LagCause.BEYOND_END: UnhealthyGroups.beyond_end,
}


class Transaction:
    """An aiokafka producer, which exposes its producer ID, on a separate event loop."""

    def __init__(self, servers: str, topic: str) -> None:
        self._topic = topic
        self._runner = asyncio.Runner()
        self._producer: Any = self._runner.run(self._started(servers))

    async def _started(self, servers: str) -> Any:
        producer = aiokafka.AIOKafkaProducer(
            bootstrap_servers=servers, transactional_id=self._topic, transaction_timeout_ms=600_000
        )
        await producer.start()
        return producer

    @property
    def producer_id(self) -> int:
        return int(self._producer._txn_manager.producer_id)

    def commit(self, counts: Mapping[int, int]) -> None:
        self.begin(counts)
        self._runner.run(self._producer.commit_transaction())

    def begin(self, counts: Mapping[int, int]) -> None:
        """Write these numbers of records, and leave the transaction open."""
        self._runner.run(self._write(counts))

    async def _write(self, counts: Mapping[int, int]) -> None:
        await self._producer.begin_transaction()
        for partition, count in counts.items():
            for _ in range(count):
                await self._producer.send_and_wait(self._topic, b"v", partition=partition)

    def close(self) -> None:
        self._runner.run(self._producer.abort_transaction())
        self._runner.run(self._producer.stop())
        self._runner.close()


HABITS: Final = (
    MemberBehaviour(), MemberBehaviour(pause_s=0.02), MemberBehaviour(batch_s=5),
    MemberBehaviour(batch_s=12), MemberBehaviour(reads_committed=True),
)  # fmt: skip
"""The behaviours of healthy members."""


def healthy(groups: UnhealthyGroups, kind: Kind, number: int) -> str:
    """Create a healthy group: one that keeps up, commits in batches, is idle, is empty without lag, or catches up."""
    name = groups.topic(2)
    sort = number % (len(HABITS) + 3)
    if sort < len(HABITS):
        groups.write(name, dict.fromkeys((0, 1), HEALTHY_PER_S))
        groups.join(kind, name, HABITS[sort])
        groups.wait_for(name, 1)
    elif sort == len(HABITS):
        groups.read_and_leave(kind, name, {0: 5, 1: 5}, 10)
    elif sort == len(HABITS) + 1:
        transaction = Transaction(groups.servers, name)
        transaction.commit({0: 5, 1: 5})
        transaction.begin({})
        transaction.close()
        groups.join(kind, name)
        groups.wait_for(name, 10)
    else:
        groups.fill(name, {0: 3_000, 1: 3_000})
        groups.join(kind, name, MemberBehaviour(batch_s=1))
        groups.wait_for(name, 1)
    return name
