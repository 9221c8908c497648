"""Hanging, live and completing transactions on real brokers of several versions, compared with Kafka's own tool.

Each version gets two brokers with an authorizer. Broker 1 holds the internal topics, so it is every coordinator.
"""

import asyncio
import io
import json
import subprocess
from collections.abc import Awaitable, Callable, Iterator
from contextlib import closing, redirect_stdout
from dataclasses import dataclass, replace
from datetime import timedelta
from pathlib import Path
from typing import Any, Final, cast
from uuid import uuid4

import pytest
from confluent_kafka import Consumer, ElectionType, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient

from ktui.adapters.acls.model import AclEntry
from ktui.adapters.changes.change import Change
from ktui.adapters.changes.operations.abort_transaction import AbortTransaction
from ktui.adapters.changes.operations.create_acls import CreateAcls
from ktui.adapters.changes.operations.fence_producer import FenceProducer
from ktui.adapters.client.batches.builder import BatchBuilder, ProducerId
from ktui.adapters.client.connections.codec import ApiKey, _kio_codec
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.produce import add_partitions, end_transaction, init_producer_id, produce
from ktui.adapters.common.addresses import parse_addresses
from ktui.adapters.common.backoff import Attempts
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSecurity, SandboxSpec
from ktui.tui.cli.exits import exit_code_for
from ktui.tui.cli.transactions.reading import list_transactions
from tests.benchmarks.peers.tools import kafka_tools
from tests.integration.secured import PLAINTEXT, Secured
from tests.support.clients.independent import wait_until
from tests.support.clusters.factory import discard, new_sandbox
from tests.support.live import Live
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [pytest.mark.integration, pytest.mark.extended]

OFFSETS: Final = "__consumer_offsets"
STATE: Final = "__transaction_state"
EXPIRED: Final = "expired"
"""The topic and transactional ID of a hanging transaction that begins with the cluster, so that its ID can expire."""
ID_EXPIRATION_S: Final = 90
TIMEOUT: Final = timedelta(minutes=10)
TXN_OFFSET_COMMIT: Final = cast("ApiKey", 28)
PROPERTIES: Final = {
    # Brokers then accept writes that the coordinator does not know of, as all do before 3.6.
    "transaction.partition.verification.enable": "false",
    "transactional.id.expiration.ms": str(ID_EXPIRATION_S * 1_000),
    "transaction.remove.expired.transaction.cleanup.interval.ms": "2000",
}


@dataclass
class Cluster:
    """A sandbox, with a producer that speaks the protocol directly so that it can break the rules."""

    secured: Secured
    version: str

    @property
    def servers(self) -> str:
        return self.secured.at(PLAINTEXT)

    def target(self, *, as_guest: bool = False) -> ConnectionConfig:
        way = ("SASL", self.secured.way("guest")) if as_guest else (PLAINTEXT, None)
        return replace(self.secured.target(*way), timeout_s=SERVER_PATIENCE_S / 3)

    def topic(self, *assignment: list[int], min_isr: int = 1) -> str:
        name = f"orders-{uuid4().hex[:8]}"
        self.secured.client.create(
            name, assignment=list(assignment) or [[1], [1]], settings={"min.insync.replicas": str(min_isr)}
        )
        return name

    def send[T](self, request: Callable[[Link], Awaitable[T]], broker: int = 1) -> T:
        """Send a request to a broker, and again while the broker is not ready for it."""

        async def run() -> T:
            addresses = parse_addresses(self.servers, "brokers")
            pool = BrokerPool(addresses)
            try:
                async with asyncio.timeout(SERVER_PATIENCE_S):
                    while True:
                        try:
                            return await request(pool.link(addresses[broker - 1], Lane.ADMIN, timeout_s=30))
                        except AdapterError as error:
                            if not error.is_retriable:
                                raise
                            await asyncio.sleep(0.2)
            finally:
                await pool.close()

        return asyncio.run(run())

    def init(self, name: str) -> ProducerId:
        return self.send(lambda link: init_producer_id(link, name, TIMEOUT))

    def write(self, topic: str, partition: int, producer: ProducerId, *, broker: int = 1) -> None:
        """Write three transactional records without registering the partition with the coordinator."""
        records = BatchBuilder()
        for _ in range(3):
            records.append(None, b"open")
        batches = {(topic, partition): records.build(producer, 0, is_transactional=True)}

        def is_written() -> bool:
            response = self.send(lambda link: produce(link, topic, batches, timedelta(seconds=30)), broker)
            return response.partitions[topic, partition].code == 0

        wait_until(is_written, SERVER_PATIENCE_S, "the records are written")

    def hang(self, topic: str) -> ProducerId:
        """Leave a hanging transaction on partition 0. Its transactional ID is the topic's name."""
        producer = self.init(topic)
        self.write(topic, 0, producer)
        return producer

    def begin(self, topic: str, partition: int, producer: ProducerId, *, broker: int = 1) -> None:
        """Leave a proper transaction open on a partition."""
        self.send(lambda link: add_partitions(link, topic, producer, [(topic, partition)]))
        self.write(topic, partition, producer, broker=broker)

    def commit(self, topic: str, producer: ProducerId) -> None:
        self.send(lambda link: end_transaction(link, topic, producer, commits=True))

    def raw(self, api: ApiKey, version: int, values: dict[str, Any]) -> int:
        """Send a request about one partition to the group coordinator, and return that partition's error code."""
        codec = _kio_codec(api, version)
        data = self.send(lambda link: link.request(api, version, codec.encode(values), is_flexible=True))
        return next((int(topic.partitions[0].error_code) for topic in codec.decode(data).topics), -1)

    def hang_offsets(self, topic: str) -> None:
        """Commit an offset for the topic's group in a transaction, without AddOffsetsToTxn."""
        producer = self.init(topic)
        offsets = [{"partition_index": 0, "committed_offset": 99, "committed_metadata": None}]
        request = {
            "transactional_id": topic, "group_id": topic, "producer_id": producer.id, "member_id": "",
            "producer_epoch": producer.epoch, "topics": [{"name": topic, "partitions": offsets}],
        }  # fmt: skip
        wait_until(
            lambda: self.raw(TXN_OFFSET_COMMIT, 3, request) == 0, SERVER_PATIENCE_S, "the offset is pending"
        )

    def stable_fetch_error(self, topic: str) -> int:
        request = {
            "group_id": topic,
            "topics": [{"name": topic, "partition_indexes": (0,)}],
            "require_stable": True,
        }
        return self.raw(ApiKey.OFFSET_FETCH, 7, request)

    def consumer(self, group: str) -> closing[Consumer]:
        settings = {"bootstrap.servers": self.servers, "isolation.level": "read_committed", "log_level": 0}
        return closing(Consumer({**settings, "group.id": group, "enable.auto.commit": False}))

    def commit_offset(self, group: str, topic: str, offset: int) -> None:
        with self.consumer(group) as consumer:
            consumer.commit(offsets=[TopicPartition(topic, 0, offset)], asynchronous=False)

    def first_committed_value(self, topic: str, partition: int = 0) -> bytes | None:
        """Append a plain record, and return the first value that a read_committed consumer gets."""
        producer = Producer({"bootstrap.servers": self.servers, "log_level": 0})
        producer.produce(topic, b"later", partition=partition)
        assert producer.flush(SERVER_PATIENCE_S) == 0
        with self.consumer("checker") as consumer:
            consumer.assign([TopicPartition(topic, partition, 0)])
            message = consumer.poll(SERVER_PATIENCE_S)
            return None if message is None else message.value()

    def listed(self, *topics: str, as_guest: bool = False) -> tuple[int, list[Any]]:
        """Return the exit code and the transactions of `ktui transaction list --json`."""
        target = self.target(as_guest=as_guest)
        with redirect_stdout(io.StringIO()) as output:
            code = asyncio.run(
                list_transactions(target, topics=topics, only_hanging=False, as_json=True, as_csv=False)
            )
        return code, json.loads(output.getvalue() or "{}").get("transactions", [])

    def wait_for(self, topic: str, *verdicts: str, reason: str = "", as_guest: bool = False) -> list[Any]:
        """Wait until the topic's transactions have these verdicts, most serious first, and return them."""
        found: list[Any] = []

        def is_listed() -> bool:
            found[:] = self.listed(topic, as_guest=as_guest)[1]
            return [row["verdict"] for row in found] == list(verdicts) and all(
                reason in r["reason"] for r in found
            )

        try:
            wait_until(is_listed, SERVER_PATIENCE_S, f"{topic} has {verdicts} {reason}")
        except AssertionError as error:
            raise AssertionError(f"{error}: {found}") from None
        return found

    def change(self, change: Change, *, as_guest: bool = False) -> tuple[int, str]:
        """Plan and apply a change, and return the exit code and the message."""

        async def run() -> tuple[int, str]:
            async with open_cluster(self.target(as_guest=as_guest), for_change=True) as cluster:
                await cluster.wait_until_reachable()
                plan = await cluster.operator.plan(change)
                outcome = await cluster.operator.apply(plan, typed=plan.confirmation.expected)
                return 0 if outcome.is_done else 4, " ".join((outcome.message, *outcome.notes))

        try:
            return asyncio.run(run())
        except AdapterError as error:
            return exit_code_for(error), str(error)

    def allow(self, *grants: tuple[str, str, str]) -> None:
        """Allow the guest each operation on a resource, given by its type and name."""
        acls = tuple(
            AclEntry("User:guest", kind, name, "literal", operation, "Allow")
            for operation, kind, name in grants
        )
        code, message = self.change(CreateAcls(acls))
        assert code == 0, message

    def find_hanging(self, *scope: str, as_guest: bool = False) -> set[tuple[str, int, int, int]]:
        """Return the topic, partition, producer ID and start offset of each row of Kafka's `find-hanging`."""
        connection = ["--bootstrap-server", self.secured.at("SASL" if as_guest else PLAINTEXT)]
        connection += ["--command-config", str(self.secured.way("guest"))] if as_guest else []
        tool = (*kafka_tools(lambda _: None).words, "org.apache.kafka.tools.TransactionsCommand")
        command = [*tool, *connection, "find-hanging", *scope, "--max-transaction-timeout", "0"]
        done = subprocess.run(
            command, capture_output=True, text=True, timeout=2 * SERVER_PATIENCE_S, check=False
        )
        assert done.returncode == 0, done.stdout + done.stderr
        header, *rows = map(str.split, done.stdout.splitlines())
        start = header.index("StartOffset")
        return {(row[0], int(row[1]), int(row[2]), int(row[start])) for row in rows}


def identity(row: Any) -> tuple[str, int, int, int]:
    return row["topic"], row["partition"], row["producer_id"], row["start_offset"]


def abort_of(row: Any) -> AbortTransaction:
    return AbortTransaction(row["topic"], row["partition"], row["start_offset"])


def start_cluster(spec: SandboxSpec, state: Path) -> Iterator[Cluster]:
    secured = Secured(spec.mode, spec.data_dir, state)
    secured.sandbox = new_sandbox(spec, has_faults=True)
    try:
        secured.sandbox.up()
        for name in (STATE, OFFSETS):
            secured.client.create(name, assignment=[[1]], settings={"cleanup.policy": "compact"})
        cluster = Cluster(secured, spec.kafka_version or "")
        secured.client.create(EXPIRED, assignment=[[1]])
        cluster.hang(EXPIRED)
        yield cluster
    finally:
        discard(secured.sandbox)


def on(mode: SandboxMode, version: str) -> Any:
    return pytest.param((mode, version), id=f"{mode.value}-{version}", marks=getattr(pytest.mark, mode.value))


@pytest.fixture(
    scope="module",
    params=[
        on(SandboxMode.KRAFT, "4.4"),
        on(SandboxMode.KRAFT, "3.9"),
        on(SandboxMode.ZOOKEEPER, "3.6"),
        on(SandboxMode.ZOOKEEPER, "3.3"),
    ],
)
def kafka(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    mode, version = request.param
    spec = SandboxSpec(
        mode, tmp_path_factory.mktemp("hanging"), 2, 1, PROPERTIES, SandboxSecurity.ALL, version
    )
    yield from start_cluster(spec, tmp_path_factory.mktemp("state"))


def test_hanging_transaction_can_be_listed_and_aborted_from_the_command_line(kafka: Cluster) -> None:
    topic = kafka.topic()
    kafka.commit_offset(f"{topic}-waits", topic, 0)
    kafka.commit_offset(f"{topic}-reads-uncommitted", topic, 3)
    producer = kafka.hang(topic)
    listed = kafka.secured.ktui(PLAINTEXT, None, "transaction", "list", "--topic", topic, "--json")
    assert listed.returncode == 1, listed.stderr
    assert json.loads(listed.stdout)["transactions"] == [
        {
            "topic": topic, "partition": 0, "producer_id": producer.id, "start_offset": 0, "transactional_id": topic,
            "verdict": "hanging", "reason": "its coordinator does not list this partition", "held_back": 3,
            "groups": [f"{topic}-waits"], "started": None,
        }
    ]  # fmt: skip
    assert kafka.change(AbortTransaction(topic, 0, 1))[0] == 3
    abort = ("transaction", "abort", topic, "--partition", "0", "--start-offset", "0", "--confirm", topic)
    assert (
        kafka.secured.done(PLAINTEXT, None, *abort) == f"Aborted the transaction at offset 0 of {topic}-0.\n"
    )
    assert kafka.listed(topic) == (0, [])
    assert kafka.first_committed_value(topic) == b"later"


def test_aborting_a_hanging_transaction_does_not_abort_a_live_one_from_the_same_producer(
    kafka: Cluster,
) -> None:
    topic = kafka.topic()
    producer = kafka.hang(topic)
    kafka.begin(topic, 1, producer)
    hanging, live = kafka.wait_for(topic, "hanging", "live")
    assert kafka.change(abort_of(live))[0] == 3
    assert kafka.change(abort_of(hanging))[0] == 0
    kafka.commit(topic, producer)
    assert kafka.first_committed_value(topic, 0) == b"later"
    assert kafka.first_committed_value(topic, 1) == b"open"


def test_aborting_a_hanging_transactional_offset_commit_lets_the_group_fetch_offsets_again(
    kafka: Cluster,
) -> None:
    topic = kafka.topic()
    kafka.commit_offset(topic, topic, 0)
    kafka.hang_offsets(topic)
    assert kafka.stable_fetch_error(topic) == ErrorCode.UNSTABLE_OFFSET_COMMIT
    (row,) = (row for row in kafka.listed()[1] if row["topic"] == OFFSETS)
    assert (row["verdict"], topic in row["groups"]) == ("hanging", True)
    assert kafka.change(abort_of(row))[0] == 0
    wait_until(lambda: kafka.stable_fetch_error(topic) == 0, SERVER_PATIENCE_S, "the offsets are stable")
    with kafka.consumer(topic) as consumer:
        assert consumer.committed([TopicPartition(topic, 0)], SERVER_PATIENCE_S)[0].offset == 0


def test_transaction_that_is_not_hanging_cannot_be_aborted_but_its_producer_can_be_fenced(
    kafka: Cluster,
) -> None:
    topic = kafka.topic([1], [2])
    settings = {"transactional.id": topic, "transaction.timeout.ms": 600_000, "log_level": 0}
    producer = Producer({"bootstrap.servers": kafka.servers, **settings})
    producer.init_transactions(SERVER_PATIENCE_S)
    producer.begin_transaction()
    for partition in (0, 1):
        producer.produce(topic, b"open", partition=partition)
    assert producer.flush(SERVER_PATIENCE_S) == 0
    kafka.wait_for(topic, "live", "live")
    code, message = kafka.change(AbortTransaction(topic, 0, 0))
    assert (code, f"ktui transaction fence {topic}" in message) == (3, True), message

    assert kafka.change(FenceProducer("nobody")) == (
        1,
        "nobody was not fenced: no such transactional ID exists.",
    )
    assert kafka.change(FenceProducer(topic)) == (0, f"Fenced {topic} and aborted its transaction.")
    with pytest.raises(KafkaException) as caught:
        producer.commit_transaction(SERVER_PATIENCE_S)
    assert caught.value.args[0].code() == KafkaError._FENCED
    assert [kafka.first_committed_value(topic, partition) for partition in (0, 1)] == [b"later", b"later"]


def test_fencing_a_producer_does_not_fence_its_successor_with_the_same_transactional_id(
    kafka: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    topic = kafka.topic([1])
    producers = list[Producer]()
    pause = Attempts.pause

    def start(value: bytes) -> None:
        producer = Producer({"bootstrap.servers": kafka.servers, "transactional.id": topic, "log_level": 0})
        producers.append(producer)
        producer.init_transactions(SERVER_PATIENCE_S)
        producer.begin_transaction()
        producer.produce(topic, value)
        assert producer.flush(SERVER_PATIENCE_S) == 0

    async def restart_and_pause(attempts: Attempts) -> bool:
        if len(producers) == 1:
            await asyncio.to_thread(start, b"new")
        return await pause(attempts)

    start(b"old")
    monkeypatch.setattr(Attempts, "pause", restart_and_pause)
    code, message = kafka.change(FenceProducer(topic))
    assert code == 0, message
    producers[1].commit_transaction(SERVER_PATIENCE_S)
    assert kafka.first_committed_value(topic, 0) == b"new"


def test_transaction_status_is_unknown_without_describe_permission_on_the_transactional_id(
    kafka: Cluster,
) -> None:
    topic = kafka.topic()
    producer = kafka.init(topic)
    kafka.begin(topic, 0, producer)
    kafka.allow(
        ("Read", "Topic", topic), ("Describe", "Topic", STATE), ("Describe", "Cluster", "kafka-cluster")
    )
    (row,) = kafka.wait_for(topic, "unknown", reason="may be hidden", as_guest=True)
    assert kafka.listed(topic, as_guest=True)[0] == 2
    assert kafka.change(abort_of(row), as_guest=True)[0] == 3
    assert kafka.find_hanging("--topic", topic, as_guest=True) == {identity(row)}

    kafka.allow(("Describe", "TransactionalId", topic))
    kafka.wait_for(topic, "live", as_guest=True)
    refusal = f"Not authorized: {topic} was not fenced. Requires Write on transactional ID {topic}."
    assert kafka.change(FenceProducer(topic), as_guest=True) == (1, refusal)
    kafka.commit(topic, producer)
    assert kafka.first_committed_value(topic) == b"open"


def test_alter_permission_on_the_cluster_allows_aborting_a_transaction_only_since_kafka_3_8(
    kafka: Cluster,
) -> None:
    topic = kafka.topic()
    kafka.allow(
        ("Read", "Topic", topic),
        ("Describe", "TransactionalId", topic),
        ("Describe", "Topic", STATE),
        ("Alter", "Cluster", "kafka-cluster"),
    )
    kafka.hang(topic)
    (row,) = kafka.wait_for(topic, "hanging", as_guest=True)
    code, message = kafka.change(abort_of(row), as_guest=True)
    if kafka.version in ("3.3", "3.6"):
        assert (code, message.endswith("Requires ClusterAction on Cluster.")) == (1, True), message
        kafka.wait_for(topic, "hanging")
    else:
        assert code == 0, message
        assert kafka.listed(topic) == (0, [])


def test_ktui_reports_the_same_hanging_transactions_as_kafkas_find_hanging_command(kafka: Cluster) -> None:
    idle = kafka.topic()
    busy = kafka.topic()
    kafka.commit_offset(idle, idle, 0)
    kafka.hang(idle)
    kafka.begin(busy, 1, kafka.hang(busy))
    kafka.hang_offsets(kafka.topic())
    code, rows = kafka.listed()
    hanging = [row for row in rows if row["verdict"] == "hanging"]
    assert (code, {row["topic"] for row in hanging} >= {idle, busy, OFFSETS}) == (1, True)
    assert kafka.find_hanging("--broker-id", "1") == set(map(identity, hanging))

    expected = {f"hanging-transaction:{row['topic']}:{row['partition']}" for row in hanging}
    with Live(kafka.target()) as console:

        def has_problems() -> bool:
            problems = console.feed.cluster_state.problems.by_key
            is_listed = {key for key in problems if "-transaction:" in key and "open" not in key} == expected
            return is_listed and problems[f"hanging-transaction:{idle}:0"].subject.waiting_groups == (idle,)

        wait_until(has_problems, SERVER_PATIENCE_S, "the hanging transactions are problems")
    assert [kafka.change(abort_of(row))[0] for row in hanging if row["topic"] == OFFSETS] == [0]


def test_transaction_is_reported_as_hanging_after_an_unclean_election_loses_its_commit_marker(
    kafka: Cluster,
) -> None:
    sandbox = kafka.secured.sandbox
    client = kafka.secured.client
    lossy = kafka.topic([1, 2])
    offline = kafka.topic([2])
    live = kafka.topic([2])
    short = kafka.topic([1, 2], min_isr=2)
    producers = {topic: kafka.init(topic) for topic in (lossy, offline, live, short)}
    for topic, producer in producers.items():
        kafka.begin(topic, 0, producer, broker=2 if topic in (offline, live) else 1)
    assert client.topic(lossy)[0].isr == {1, 2}

    sandbox.inject_fault(FaultAction.STOP, "broker-2")
    wait_until(lambda: client.topic(offline)[0].leader < 0, SERVER_PATIENCE_S, "broker 2 leads nothing")
    for topic in (lossy, offline, short):
        kafka.commit(topic, producers[topic])
    kafka.wait_for(lossy)
    # Kafka 4.4 treats a partition without a leader as deleted, and skips its marker.
    skips_marker = kafka.version == "4.4"
    for topic in (short,) if skips_marker else (short, offline):
        kafka.wait_for(topic, "completing", reason="PrepareCommit")
        assert "already completing" in kafka.change(FenceProducer(topic))[1]
    assert [kafka.change(AbortTransaction(topic, 0, 0))[0] for topic in (short, offline)] == [3, 3]

    sandbox.inject_fault(FaultAction.STOP, "broker-1")
    sandbox.inject_fault(FaultAction.RESTART, "broker-2")
    (row,) = kafka.wait_for(live, "unknown", reason=f"{STATE}-0 has no leader")
    assert kafka.change(abort_of(row))[0] == 3

    admin = AdminClient({"bootstrap.servers": kafka.servers, "log_level": 0})
    admin.elect_leaders(ElectionType.UNCLEAN, [TopicPartition(lossy, 0)]).result(SERVER_PATIENCE_S)
    wait_until(lambda: client.topic(lossy)[0].leader == 2, SERVER_PATIENCE_S, "broker 2 is elected")
    sandbox.inject_fault(FaultAction.RESTART, "broker-1")
    wait_until(lambda: client.topic(lossy)[0].isr == {1, 2}, SERVER_PATIENCE_S, "broker 1 is back in sync")
    kafka.wait_for(live, "live")
    if skips_marker:
        kafka.wait_for(offline, "hanging")
    (row,) = kafka.wait_for(lossy, "hanging")
    assert kafka.find_hanging("--topic", lossy) == {identity(row)}
    assert kafka.change(abort_of(row))[0] == 0
    assert kafka.first_committed_value(lossy) == b"later"


def test_open_transaction_is_reported_as_hanging_after_its_transactional_id_expires(kafka: Cluster) -> None:
    def has_expired() -> bool:
        return [(r["verdict"], r["transactional_id"]) for r in kafka.listed(EXPIRED)[1]] == [
            ("hanging", None)
        ]

    wait_until(has_expired, ID_EXPIRATION_S + SERVER_PATIENCE_S, "the transactional ID has expired")
    assert kafka.change(AbortTransaction(EXPIRED, 0, 0))[0] == 0
    assert kafka.first_committed_value(EXPIRED) == b"later"


@pytest.mark.zookeeper
@pytest.mark.parametrize(("version", "reason"), [("2.4", "Kafka 2.8"), ("2.8", "Kafka 3.0")])
def test_transaction_abort_is_refused_on_kafka_2_with_an_error_naming_the_required_version(
    tmp_path_factory: pytest.TempPathFactory, version: str, reason: str
) -> None:
    spec = SandboxSpec(SandboxMode.ZOOKEEPER, tmp_path_factory.mktemp("old"), 1, 1, kafka_version=version)
    with closing(start_cluster(spec, tmp_path_factory.mktemp("state"))) as started:
        old = next(started)
        (row,) = old.wait_for(EXPIRED, "unknown", reason=reason)
        assert (row["start_offset"], row["held_back"]) == (0, 3)
        code, message = old.change(abort_of(row))
        assert (code, reason in message) == (3, True), message
