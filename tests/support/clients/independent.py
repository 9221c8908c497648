"""Independent clients to compare ktui with: librdkafka, kazoo, a handwritten DescribeQuorum request and kcat."""

import contextlib
import json
import shutil
import subprocess
import sys
import time
from collections.abc import Callable, Iterable, Mapping
from concurrent.futures import Future
from dataclasses import dataclass
from pathlib import Path
from types import TracebackType
from typing import Any, Final, Self

from confluent_kafka import KafkaError, KafkaException
from confluent_kafka.admin import (  # type: ignore[attr-defined]
    AdminClient,
    ConfigResource,
    NewTopic,
    ResourceType,
)
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException, NoNodeError

from tests.support.clients.each_broker import all_report_leaders, is_absent_everywhere
from tests.support.clients.raw_quorum import Leader, RawQuorum
from tests.support.patience import SERVER_PATIENCE_S, patient
from tests.support.watch import ServerPoller

TIMEOUT_S: Final = 10.0
"""The timeout of one request. Important requests are retried for up to `SERVER_PATIENCE_S`."""
DYNAMIC_TOPIC_CONFIG: Final = 1
"""The ConfigSource of a topic-level override."""
TRANSIENT_ERRORS: Final = frozenset({
    KafkaError.NOT_CONTROLLER, KafkaError.INVALID_REPLICATION_FACTOR, KafkaError.INVALID_REPLICA_ASSIGNMENT,
    KafkaError.REQUEST_TIMED_OUT, KafkaError._TIMED_OUT, KafkaError._TRANSPORT,
    KafkaError.NOT_COORDINATOR, KafkaError.COORDINATOR_NOT_AVAILABLE, KafkaError.COORDINATOR_LOAD_IN_PROGRESS,
})  # fmt: skip
"""The controller or coordinator has just changed, a broker is briefly down, or all brokers are slow."""
is_on_zookeeper = False
"""Set for each test. With ZooKeeper, unknown errors are transient too: brokers return them until they reconnect."""


@dataclass(frozen=True, slots=True)
class ObservedPartition:
    """A partition as librdkafka reports it. The leader is -1 if there is none."""

    leader: int
    replicas: tuple[int, ...]
    isr: frozenset[int]


@dataclass(frozen=True, slots=True)
class ObservedCluster:
    """The live brokers, as a map of ID to host:port, and all partitions."""

    brokers: Mapping[int, str]
    partitions: Mapping[tuple[str, int], ObservedPartition]

    @property
    def topics(self) -> frozenset[str]:
        return frozenset(topic for topic, _ in self.partitions)

    def of_topic(self, name: str) -> dict[int, ObservedPartition]:
        """Return a topic's partitions by index. The result is empty if the topic does not exist."""
        return {index: seen for (topic, index), seen in self.partitions.items() if topic == name}


class Librdkafka:
    """Wraps librdkafka's AdminClient. It never requests a topic by name, which could auto-create the topic."""

    def __init__(self, bootstrap_servers: str, **settings: Any) -> None:
        self._admin = AdminClient({
            "bootstrap.servers": bootstrap_servers,
            "socket.timeout.ms": 10_000,
            "reconnect.backoff.max.ms": 200,
            "reconnect.backoff.ms": 50,
            "topic.metadata.refresh.interval.ms": -1,
            "log_level": 0,
            **settings,
        })  # fmt: skip

    def metadata(self, timeout_s: float = TIMEOUT_S) -> ObservedCluster:
        """Return the cluster's metadata. Retries while no broker responds, and finally raises KafkaException."""
        answer = retry_transient(lambda: self._admin.list_topics(timeout=timeout_s))
        return ObservedCluster(
            {broker.id: f"{broker.host}:{broker.port}" for broker in answer.brokers.values()},
            {
                (name, index): ObservedPartition(
                    partition.leader, tuple(partition.replicas), frozenset(partition.isrs)
                )
                for name, topic in answer.topics.items()
                for index, partition in topic.partitions.items()
            },
        )

    def brokers(self, timeout_s: float | None = None) -> frozenset[int]:
        """Return the IDs of the live brokers. With a timeout, tries only once and raises KafkaException on failure."""
        if timeout_s is None:
            return frozenset(self.metadata().brokers)
        return frozenset(self._admin.list_topics(timeout=timeout_s).brokers)

    def topic(self, name: str) -> dict[int, ObservedPartition]:
        """Return a topic's partitions by index. The result is empty if the topic does not exist."""
        return self.metadata().of_topic(name)

    def settings(self, name: str) -> dict[str, str]:
        """Return the topic's config overrides."""
        resource = ConfigResource(ResourceType.TOPIC, name)
        found = retry_transient(
            lambda: self._admin.describe_configs([resource], request_timeout=TIMEOUT_S)[resource].result()
        )
        return {key: entry.value for key, entry in found.items() if entry.source == DYNAMIC_TOPIC_CONFIG}

    def wait_for_settings(self, name: str, expected: Mapping[str, str]) -> None:
        """Wait until the topic has exactly these overrides. Brokers apply a change at different times."""
        wait_until(
            lambda: self.settings(name) == expected,
            SERVER_PATIENCE_S,
            f"the overrides of {name} are exactly {dict(expected)}",
        )

    def create(
        self,
        name: str,
        partitions: int = 1,
        replication_factor: int = 1,
        *,
        settings: Mapping[str, str] | None = None,
        assignment: list[list[int]] | None = None,
    ) -> None:
        """Create a topic and wait until every broker reports its leaders.

        `assignment` lists each partition's replicas.
        """
        layout: dict[str, Any] = (
            {"num_partitions": len(assignment), "replica_assignment": assignment}
            if assignment
            else {"num_partitions": partitions, "replication_factor": replication_factor}
        )
        topic = NewTopic(name, config=dict(settings or {}), **layout)
        existed = name in self.metadata().topics
        try:
            retry_on_controller(
                lambda: self._refreshed_admin().create_topics([topic], request_timeout=TIMEOUT_S)[name]
            )
        except KafkaException as error:
            # Even a first attempt can arrive twice: a broker forwards it again after a controller election.
            is_being_deleted = "marked for deletion" in error.args[0].str()
            if existed or is_being_deleted or error.args[0].code() != KafkaError.TOPIC_ALREADY_EXISTS:
                raise
        self.wait_for_leaders(name, len(assignment) if assignment else partitions)

    def wait_for_leaders(self, name: str, partitions: int) -> None:
        """Wait until every broker reports this many partitions with a leader."""
        wait_until(
            lambda: all_report_leaders(self._addresses(), name, partitions),
            SERVER_PATIENCE_S,
            f"all brokers report the {partitions} leaders of {name}",
        )

    def delete(self, name: str) -> None:
        """Delete a topic, if it exists, and wait until no broker reports it."""
        try:
            retry_on_controller(
                lambda: self._refreshed_admin().delete_topics([name], request_timeout=TIMEOUT_S)[name]
            )
        except KafkaException as error:
            if error.args[0].code() != KafkaError.UNKNOWN_TOPIC_OR_PART:
                raise
        wait_until(
            lambda: is_absent_everywhere(self._addresses(), name), SERVER_PATIENCE_S, f"{name} is gone"
        )

    def _refreshed_admin(self) -> AdminClient:
        """Return the client after refreshing its controller, which it never does by itself."""
        with contextlib.suppress(KafkaException):
            self._admin.list_topics(timeout=TIMEOUT_S)
        return self._admin

    def _addresses(self) -> Iterable[str]:
        return self.metadata().brokers.values()


def retry_on_controller(change: Callable[[], Future[None]], *, done_before: int | None = None) -> None:
    """Apply a change, retrying transient errors. On a retry, the error `done_before` means that it succeeded."""
    tries = 0

    def ask() -> None:
        nonlocal tries
        tries += 1
        try:
            change().result()
        except KafkaException as error:
            if tries == 1 or error.args[0].code() != done_before:
                raise

    retry_transient(ask)


def retry_transient[T](ask: Callable[[], T]) -> T:
    """Return the result of `ask`, retrying transient errors."""
    until = time.monotonic() + SERVER_PATIENCE_S
    while True:
        try:
            return ask()
        except KafkaException as error:
            code = error.args[0].code()
            passes = code in TRANSIENT_ERRORS or (is_on_zookeeper and code == KafkaError.UNKNOWN)
            if not passes or time.monotonic() > until:
                raise
            time.sleep(0.2)


class PlainZooKeeper:
    """A kazoo client that only reads a few fixed nodes."""

    def __init__(self, hosts: str, timeout_s: float = TIMEOUT_S) -> None:
        self._client = KazooClient(hosts=hosts, timeout=timeout_s, read_only=True)
        self._client.start(timeout_s)

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, _kind: type[BaseException] | None, _error: BaseException | None, _trace: TracebackType | None
    ) -> None:
        self.close()

    def controller(self) -> tuple[int, int] | None:
        """Return the controller's ID and epoch, or None if there is no controller or no response."""
        try:
            data, _ = self._client.get("/controller")
            epoch, _ = self._client.get("/controller_epoch")
        except NoNodeError, KazooException:
            return None
        return int(json.loads(data)["brokerid"]), int(epoch)

    def brokers(self) -> frozenset[int] | None:
        """Return the IDs of the registered brokers, or None if there is no response."""
        try:
            return frozenset(int(name) for name in self._client.get_children("/brokers/ids"))
        except KazooException:
            return None

    def queued_deletions(self) -> frozenset[str]:
        """Return the topics that are marked for deletion."""
        return frozenset(self._client.get_children("/admin/delete_topics"))

    def close(self) -> None:
        self._client.stop()
        self._client.close()


def watch_quorum(addresses: str) -> ServerPoller[Leader]:
    """Poll the comma-separated brokers and controllers for the quorum leader, ten times per second."""
    nodes = [RawQuorum(host, int(port)) for host, port in map(_split, addresses.split(","))]
    return ServerPoller({node.name: node.query_leader for node in nodes})


def quorum_leader(addresses: str, within_s: float = TIMEOUT_S) -> Leader:
    """Return the current quorum leader."""
    with watch_quorum(addresses) as watch:
        return watch.first(lambda _: True, within_s).value


def wait_until(condition: Callable[[], object], within_s: float, what: str) -> float:
    """Poll until the condition holds, for as long as `patient` allows, and return the elapsed seconds."""
    start = time.monotonic()
    if not becomes_true(condition, patient(within_s)):
        raise AssertionError(f"not within {patient(within_s)} s: {what}")
    return time.monotonic() - start


def becomes_true(condition: Callable[[], object], within_s: float) -> bool:
    """Return whether the condition holds within this time. Use it for outcomes that may never occur."""
    until = time.monotonic() + within_s
    while not condition():
        if time.monotonic() > until:
            return False
        time.sleep(0.1)
    return True


@dataclass(frozen=True, slots=True)
class Listing:
    """The time that another tool's process took to read all metadata."""

    seconds: float
    tool: str


def time_listing(bootstrap_servers: str) -> Listing:
    """Time `kcat -L`, or the same librdkafka call in a fresh process if kcat is not installed."""
    kcat = shutil.which("kcat") or shutil.which("kafkacat")
    command = (
        [kcat, "-L", "-m", "60", "-b", bootstrap_servers]
        if kcat
        else [sys.executable, "-I", "-S", "-c", _LISTING, _librdkafka(), bootstrap_servers]
    )
    start = time.monotonic()
    subprocess.run(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, check=True, timeout=120)
    return Listing(time.monotonic() - start, "kcat -L" if kcat else "rd_kafka_metadata in a fresh process")


_LISTING: Final = """
import ctypes, sys
library = ctypes.CDLL(sys.argv[1])
library.rd_kafka_conf_new.restype = library.rd_kafka_new.restype = ctypes.c_void_p
configuration = ctypes.c_void_p(library.rd_kafka_conf_new())
reason = ctypes.create_string_buffer(512)
library.rd_kafka_conf_set(configuration, b"bootstrap.servers", sys.argv[2].encode(), reason, 512)
client = ctypes.c_void_p(library.rd_kafka_new(0, configuration, reason, 512))
answer = ctypes.c_void_p()
error = library.rd_kafka_metadata(client, 1, None, ctypes.byref(answer), 60000)
import os
os._exit(1 if error else 0)
"""
"""The equivalent of `kcat -L`, without the output."""


def _librdkafka() -> str:
    """Return the path of the wheel's librdkafka, as it is mapped into this process."""
    import confluent_kafka.cimpl as extension

    beside = Path(str(extension.__file__)).parents[1] / "confluent_kafka.libs"
    return str(next(iter(sorted(beside.glob("librdkafka*"))), "librdkafka.so.1"))


def _split(address: str) -> tuple[str, str]:
    host, _, port = address.rpartition(":")
    return host, port
