"""Make the recording that `ktui demo` plays, on a real sandbox cluster: `python3 dev.py demo`.

Broker 2 is killed, a consumer group gets stuck on one partition, a connector fails on a malformed record, the active
controller is killed, and broker 3 hangs until it is fenced. Then everything recovers.
"""

import asyncio
import json
import math
import shutil
import threading
import time
import urllib.request
from collections.abc import AsyncIterator, Callable, Coroutine, Mapping
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import Final

from confluent_kafka import Consumer, ElectionType, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from confluent_kafka.cimpl import NewTopic

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.web_address import parse_web_addresses
from ktui.adapters.problems.model import ProblemKind
from ktui.adapters.recordings.frames import FrameKind
from ktui.adapters.recordings.session import RecordingSession, recording_session
from ktui.adapters.recordings.writer import RecordingFile
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.connect import sample_connectors
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from tests.adapters.recordings.payloads import payloads
from tests.support.live import is_fully_loaded, target

FILE: Final = Path(__file__).parents[1] / "adapters" / "recordings" / "demo.ktui"
FOLDER: Final = Path("/tmp/ktui-demo")
SHOWN_FOLDER: Final = "/var/lib/kafka"
"""The path that replaces `FOLDER` in the demo. It has the same length, because payloads store their sizes."""
LIMIT_BYTES: Final = 50_000_000
PATIENCE_S: Final = 120.0
STEP_S: Final = 0.1
VALUES: Final = {"payments": 260, "orders": 180, "clicks": 90, "stock": 60, "audit": 400, "invoices": 320}
TOPICS: Final = (
    NewTopic("payments", 6, 3, config={"min.insync.replicas": "2"}),
    NewTopic("orders", 6, 3, config={"min.insync.replicas": "2", "retention.ms": "604800000"}),
    NewTopic("clicks", 12, 2, config={"retention.ms": "86400000"}),
    NewTopic("stock", 4, 3, config={"cleanup.policy": "compact"}),
    NewTopic("audit", 1, 3, config={"min.insync.replicas": "2"}),
)
GROUPS: Final = {"shipping": "orders", "analytics": "clicks", "billing": "payments"}
"""The topic that each consumer group reads."""
STUCK_GROUP: Final = "billing"
STUCK_PARTITION: Final = 3
FAILING_CONNECTOR: Final = "orders-to-warehouse"
CONNECTORS: Final = {"audit-to-archive": "audit", FAILING_CONNECTOR: "orders"}
"""The topic that each sink connector reads."""
TIMEOUTS: Final = {
    "broker.session.timeout.ms": "6000",
    "replica.lag.time.max.ms": "10000",
    "controller.quorum.fetch.timeout.ms": "4000",
    "controller.quorum.election.timeout.ms": "2000",
    "controller.quorum.request.timeout.ms": "3000",
}
"""Longer timeouts than the sandbox's, so that a busy machine adds no failures of its own."""
INVOICES_CREATED: Final = threading.Event()


def rate(topic: str, second: float) -> float:
    """Return the records per second: waves of different periods, and one job that runs occasionally."""
    match topic:
        case "payments":
            return 420 + 260 * math.sin(second / 9)
        case "orders":
            return 180 + 60 * math.sin(second / 14 + 1)
        case "clicks":
            return 650 + 350 * math.sin(second / 25)
        case "stock":
            return 300.0 if second % 40 < 8 else 0.0
        case "audit":
            return 12.0
        case _:
            return 25.0 if INVOICES_CREATED.is_set() else 0.0


class Traffic(threading.Thread):
    """Produces until it is stopped, and drops records that cannot be written."""

    def __init__(self, servers: str) -> None:
        super().__init__(name="demo-traffic", daemon=True)
        self.started_at = time.monotonic()
        self._ends = threading.Event()
        self._producer = Producer(
            {
                "bootstrap.servers": servers, "acks": "all", "linger.ms": 20, "log_level": 0,
                "compression.type": "lz4", "message.timeout.ms": 20_000, "topic.metadata.refresh.interval.ms": 2_000,
            }
        )  # fmt: skip

    def run(self) -> None:
        owed = dict.fromkeys(VALUES, 0.0)
        number = 0
        while not self._ends.wait(STEP_S):
            for topic, size in VALUES.items():
                owed[topic] += rate(topic, time.monotonic() - self.started_at) * STEP_S
                while owed[topic] >= 1:
                    owed[topic] -= 1
                    number += 1
                    self._write(topic, number, size)
            self._producer.poll(0)

    def _write(self, topic: str, number: int, size: int) -> None:
        value = json.dumps({"id": number, "data": f"{number:08x}" * (size // 8)}).encode()
        try:
            self._producer.produce(topic, value, key=f"customer-{number % 997}".encode())
        except BufferError:
            self._producer.poll(STEP_S)

    def stop(self) -> None:
        self._ends.set()
        self.join(5)


class Member(threading.Thread):
    """The only member of a consumer group. It stops reading one partition while `is_stuck` is set."""

    def __init__(self, servers: str, group: str) -> None:
        super().__init__(name=f"demo-{group}", daemon=True)
        self.is_stuck = False
        self._topic = GROUPS[group]
        self._consumer = Consumer(
            {
                "bootstrap.servers": servers, "group.id": group, "client.id": f"{group}-1", "log_level": 0,
                "auto.commit.interval.ms": 1_000, "topic.metadata.refresh.interval.ms": 2_000,
            }
        )  # fmt: skip

    def run(self) -> None:
        self._consumer.subscribe([self._topic])
        partition = [TopicPartition(self._topic, STUCK_PARTITION)]
        is_paused = False
        while True:
            self._consumer.consume(2_000, 0.2)
            if self.is_stuck != is_paused:
                is_paused = self.is_stuck
                (self._consumer.pause if is_paused else self._consumer.resume)(partition)


def connect_request(sandbox: Sandbox, method: str, path: str, body: object = None) -> None:
    """Send a request to the sandbox's Connect worker, retrying while it rebalances."""
    data = None if body is None else json.dumps(body).encode()
    url = f"{sandbox.status().kafka_connect}/connectors/{path}"
    request = urllib.request.Request(url, data, {"Content-Type": "application/json"}, method=method)
    for _ in range(int(PATIENCE_S)):
        with suppress(OSError), urllib.request.urlopen(request, timeout=30):
            return
        time.sleep(1)
    raise TimeoutError(f"the Connect worker did not accept {method} {path}")


def configure_sink(sandbox: Sandbox, name: str, extra: Mapping[str, str] | None = None) -> None:
    """Create or update a sink that writes to standard output. Configs are recorded, so they must not name a file."""
    config = {
        "connector.class": "org.apache.kafka.connect.file.FileStreamSinkConnector",
        "topics": CONNECTORS[name],
        "key.converter": "org.apache.kafka.connect.storage.StringConverter",
    }
    connect_request(sandbox, "PUT", f"{name}/config", {**config, **(extra or {})})


def replace_sample_connectors(sandbox: Sandbox, admin: AdminClient) -> None:
    """Replace the sandbox's sample connectors, with their groups and their topic, by the demo's."""
    sinks = (sample_connectors.SINK, sample_connectors.FAILING_SINK)
    for name in (sample_connectors.SOURCE, *sinks):
        connect_request(sandbox, "DELETE", name)
    for name in CONNECTORS:
        configure_sink(sandbox, name)
    time.sleep(10)  # The deleted sinks leave their groups.
    groups = admin.delete_consumer_groups([f"connect-{name}" for name in sinks])
    for future in (*groups.values(), *admin.delete_topics([sample_connectors.TOPIC]).values()):
        with suppress(KafkaException):  # The samples may not have created them yet.
            future.result(PATIENCE_S)


class Director:
    """Injects the faults of the incident, and then repairs them."""

    def __init__(
        self, sandbox: Sandbox, session: RecordingSession, admin: AdminClient, stuck: Member
    ) -> None:
        self._sandbox = sandbox
        self._session = session
        self._admin = admin
        self._stuck = stuck

    async def play(self) -> None:
        await self._break_broker_and_clients()
        await self._break_quorum_and_second_broker()
        await self._recover()

    async def _break_broker_and_clients(self) -> None:
        # A group counts as stuck after a minute, so it stalls well before the first visible problem.
        self._stuck.is_stuck = True
        await asyncio.sleep(14)
        await asyncio.to_thread(create_invoices, self._admin)
        await asyncio.sleep(26)
        await self.fault(FaultAction.KILL, "broker-2")
        await until(lambda: bool(self._session.problems.of(ProblemKind.GROUP_STUCK)))
        await asyncio.sleep(15)
        await asyncio.to_thread(self._produce_malformed_order)
        await until(lambda: bool(self._session.problems.of(ProblemKind.TASK_FAILED)))
        await asyncio.sleep(15)

    async def _break_quorum_and_second_broker(self) -> None:
        leader = self._session.snapshot.controller
        assert leader is not None
        await self.fault(FaultAction.KILL, f"controller-{leader.id}")
        await asyncio.sleep(14)
        await self.fault(FaultAction.HANG, "broker-3")
        await until(lambda: bool(self._session.snapshot.topics.health.offline))
        await asyncio.sleep(12)
        await self.fault(FaultAction.RESUME, "broker-3")
        await self.fault(FaultAction.RESTART, f"controller-{leader.id}")

    async def _recover(self) -> None:
        await self.fault(FaultAction.RESTART, "broker-2")
        await until(lambda: not self._session.snapshot.topics.health.under_replicated)
        await asyncio.to_thread(configure_sink, self._sandbox, FAILING_CONNECTOR, {"errors.tolerance": "all"})
        self._stuck.is_stuck = False
        await asyncio.sleep(5)
        await asyncio.to_thread(self._balance)
        await until(lambda: self._session.problems.is_healthy and not self._session.snapshot.faults)
        await asyncio.sleep(12)

    async def fault(self, what: FaultAction, node: str) -> None:
        await asyncio.to_thread(self._sandbox.inject_fault, what, node)

    def _produce_malformed_order(self) -> None:
        producer = Producer({"bootstrap.servers": self._sandbox.bootstrap_servers, "log_level": 0})
        producer.produce("orders", b"order 1042: 3 items", key=b"customer-42")
        assert producer.flush(PATIENCE_S) == 0

    def _balance(self) -> None:
        """Every partition is led by its preferred replica again."""
        self._admin.elect_leaders(ElectionType.PREFERRED).result(PATIENCE_S)


def create_invoices(admin: AdminClient) -> None:
    """Create the `invoices` topic and start its traffic."""
    made = NewTopic("invoices", 6, 3, config={"min.insync.replicas": "2"})
    for future in admin.create_topics([made]).values():
        future.result(PATIENCE_S)
    INVOICES_CREATED.set()


async def until(fact: Callable[[], bool]) -> None:
    for _ in range(int(PATIENCE_S / STEP_S)):
        if fact():
            return
        await asyncio.sleep(STEP_S)
    raise TimeoutError("the condition was not met in time")


async def record(sandbox: Sandbox, admin: AdminClient, path: Path) -> None:
    await asyncio.to_thread(replace_sample_connectors, sandbox, admin)
    members = {group: Member(sandbox.bootstrap_servers, group) for group in GROUPS}
    for member in members.values():
        member.start()
    cluster = replace(
        target(sandbox.bootstrap_servers, controllers=sandbox.bootstrap_controllers),
        live_log=True,
        connect=parse_web_addresses((sandbox.status().kafka_connect or "",), "a worker"),
    )
    # The console first has to learn how often the groups commit.
    async with recorded(cluster, path, "demo", warm_up_s=45) as session:
        await Director(sandbox, session, admin, members[STUCK_GROUP]).play()
    repack(path)


def repack(path: Path) -> None:
    """Rewrite the recording as one chapter, which is smaller, and without the path of the sandbox."""
    assert len(SHOWN_FOLDER) == len(str(FOLDER))
    recorded_frames = list(payloads(path))
    path.unlink()
    file = RecordingFile(path, limit_bytes=LIMIT_BYTES)
    for index, (header, payload) in enumerate(recorded_frames):
        neutral = payload.replace(bytes(FOLDER), SHOWN_FOLDER.encode())
        if index == 0:
            file.begin_chapter(header.at, neutral, follows_gap=True)
        elif header.kind is FrameKind.STEPS:
            file.add(header.at, neutral, is_routine=header.is_routine)
    file.close()


@asynccontextmanager
async def recorded(
    cluster: ConnectionConfig, path: Path, name: str, *, warm_up_s: float = 8
) -> AsyncIterator[RecordingSession]:
    """Record from the time the cluster state is fully known until the block ends."""
    file = RecordingFile(path, limit_bytes=LIMIT_BYTES)
    async with recording_session(cluster, file, name) as session:
        await session.connect()
        await until(lambda: is_fully_loaded(session.snapshot) and bool(session.snapshot.sizes.by_topic))
        await asyncio.sleep(warm_up_s)
        recording = asyncio.create_task(session.record(lambda: None))
        yield session
        recording.cancel()


def write_recording(
    spec: SandboxSpec, file: Path, record: Callable[[Sandbox, AdminClient, Path], Coroutine[None, None, None]]
) -> None:
    """Write the recording from a new cluster with topics and traffic."""
    shutil.rmtree(spec.data_dir, ignore_errors=True)
    sandbox = Sandbox(spec, print, is_guarded=True)
    fresh = file.with_suffix(".new")
    fresh.unlink(missing_ok=True)
    try:
        servers = sandbox.up().bootstrap_servers
        admin = AdminClient({"bootstrap.servers": servers, "log_level": 0})
        for future in admin.create_topics(list(TOPICS)).values():
            future.result(PATIENCE_S)
        traffic = Traffic(servers)
        traffic.start()
        asyncio.run(record(sandbox, admin, fresh))
        traffic.stop()
    finally:
        sandbox.down(deletes_data=True)
    fresh.chmod(0o644)
    fresh.replace(file)
    print(f"{file.name}: {file.stat().st_size} bytes")


if __name__ == "__main__":
    write_recording(
        SandboxSpec(SandboxMode.KRAFT, FOLDER, properties=TIMEOUTS, connect_workers=1), FILE, record
    )
