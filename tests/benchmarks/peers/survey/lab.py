"""The survey's cluster. Each set of data is created when a row first needs it."""

import json
import os
import shlex
import subprocess
import sys
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from concurrent.futures import Future
from contextlib import contextmanager
from functools import wraps
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final

import javaproperties
from confluent_kafka import ConsumerGroupTopicPartitions, Producer, TopicPartition
from confluent_kafka import admin as api

from ktui.adapters.sandbox.spec import SandboxMode, SandboxSecurity, SandboxSpec, SandboxStatus
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.benchmarks.peers.survey.orders import PROTO, SCHEMA_VERSIONS, SHAPES, as_json, avro_schema, orders
from tests.benchmarks.peers.survey.row import Size
from tests.support.clients.independent import wait_until
from tests.support.clusters.factory import running_sandbox

PARTITIONS: Final = 6
TIMEOUT_S: Final = 120
BATCH_BYTES: Final = 16_384
"""The default of Java's producer."""
RECORD_INTERVAL_MS: Final = 7
"""The time between records. Equal timestamps would be cheaper to merge and to format."""
_PROPERTIES: Final = {
    "offsets.topic.replication.factor": "1",
    "offsets.topic.num.partitions": "6",
    "min.insync.replicas": "1",
    "allow.everyone.if.no.acl.found": "true",
    "log.segment.delete.delay.ms": "1000",
}


def _once(method: Callable[..., None]) -> Callable[..., None]:
    @wraps(method)
    def run(lab: Lab, *arguments: object) -> None:
        if (step := (method, arguments)) not in lab.done:
            method(lab, *arguments)
            lab.done.add(step)

    return run


def wait_for_all(futures: Mapping[Any, Future[Any]]) -> list[Any]:
    return [future.result() for future in futures.values()]


def app_topics(size: Size) -> list[str]:
    return [f"app-{number:04}" for number in range(size.topics)]


def app_groups(size: Size) -> list[str]:
    return [f"g-{number:04}" for number in range(size.groups)]


class Lab:
    """Three brokers on loopback, a Schema Registry, and the directory in which the tools run."""

    def __init__(self, directory: Path, status: SandboxStatus, registry: StubRegistry, ktui: str) -> None:
        self.directory = directory
        self.address = status.bootstrap_servers
        self.tls = next(way for way in status.ways if way.name == "tls")
        self.ca_file = javaproperties.loads(self.tls.command_config.read_text())["ssl.truststore.location"]
        self.registry = registry
        self.program = ktui
        self.kcat = f"kcat -q -b {self.address}"
        self.script = shlex.join(
            [sys.executable, "-P", str(Path(__file__).with_name("script.py")), self.address]
        )
        self.admin = api.AdminClient(self._config())
        self.done: set[object] = set()
        self._write_files()

    def _write_files(self) -> None:
        files = {"order.avsc": json.dumps(avro_schema()), "order.proto": PROTO}
        for version in SCHEMA_VERSIONS:
            files[f"order-{version}.avsc"] = json.dumps(avro_schema(version))
            self.registry.add(version, avro_schema(version))
        self.registry.add_subject("orders-value", *map(avro_schema, SCHEMA_VERSIONS))
        files["config/ktui/config.toml"] = f"""
            [profiles.schemas]
            bootstrap_servers = "{self.address}"
            schemas = {{ "avro*" = "{self.directory}/order.avsc", "proto*" = "{self.directory}/order.proto" }}
            [profiles.masks]
            bootstrap_servers = "{self.address}"
            masks = {{ "masked*" = [".status"] }}
        """
        for name, text in files.items():
            (self.directory / name).parent.mkdir(parents=True, exist_ok=True)
            (self.directory / name).write_text(text)
        os.environ["XDG_CONFIG_HOME"] = str(self.directory / "config")
        os.environ["XDG_STATE_HOME"] = str(self.directory / "state")

    def _config(self) -> dict[str, Any]:
        return {"bootstrap.servers": self.address, "log_level": 0}

    def ktui(self, words: str) -> str:
        """Return a ktui command, with the cluster's address unless it names a profile or an address."""
        has_cluster = not {"-p", "-b", "--source"}.isdisjoint(words.split())
        return f"{self.program} {words} --timeout 60" + ("" if has_cluster else f" -b {self.address}")

    def shell(self, command: str) -> str:
        return subprocess.check_output(["bash", "-c", command], cwd=self.directory, text=True)

    def topics(self, prefix: str) -> list[str]:
        return [name for name in self.admin.list_topics(timeout=TIMEOUT_S).topics if name.startswith(prefix)]

    def create(self, names: Iterable[str], partitions: int = PARTITIONS, **layout: Any) -> None:
        """Create those of the topics that are missing, with one replica."""
        missing = set(names) - set(self.topics(""))
        new = [api.NewTopic(name, partitions, **layout or {"replication_factor": 1}) for name in missing]
        if new:
            wait_for_all(
                self.admin.create_topics(new, operation_timeout=TIMEOUT_S, request_timeout=TIMEOUT_S)
            )
            wait_until(lambda: missing <= set(self.topics("")), TIMEOUT_S, "the topics are listed")

    def delete(self, prefix: str) -> None:
        if names := self.topics(prefix):
            wait_for_all(
                self.admin.delete_topics(names, operation_timeout=TIMEOUT_S, request_timeout=TIMEOUT_S)
            )
            wait_until(lambda: not self.topics(prefix), TIMEOUT_S, "the topics are gone")

    def digest(self, topic: str) -> str:
        return self.shell(f"{self.script} digest {topic}")

    @_once
    def write_inputs(self, count: int) -> None:
        """Write the orders as plain lines, as keyed lines, and as lines of `tail --json`."""
        lines = {
            "plain": lambda _, value: value,
            "keyed": lambda key, value: f"{key}\t{value}",
            "json": lambda key, value: json.dumps({"key": key, "value": value}),
        }
        for name, line in lines.items():
            with (self.directory / f"{name}-{count}").open("w") as file:
                file.writelines(line(one["customer"], as_json(one).decode()) + "\n" for one in orders(count))

    def filled(self, shape: str, size: Size) -> str:
        """Return the name of a topic with orders in a shape."""
        self._fill(shape, size)
        return f"{shape}-{size.records}"

    @_once
    def _fill(self, name: str, size: Size) -> None:
        topic = f"{name}-{size.records}"
        shape = SHAPES[name]
        self.create([topic], size.partitions if shape.is_wide else PARTITIONS)
        options = {
            "enable.idempotence": True,
            "partitioner": "murmur2",
            "linger.ms": 100,
            "batch.size": BATCH_BYTES,
            **dict(shape.producer),
        }
        producer = Producer(self._config() | options)
        began_ms = time.time_ns() // 1_000_000 - RECORD_INTERVAL_MS * size.records
        for order in orders(size.records // shape.divisor):
            at_ms = began_ms + RECORD_INTERVAL_MS * order["id"]
            value = shape.value(order)
            producer.produce(
                topic,
                value,
                order["customer"] if shape.has_keys else None,
                headers=list(shape.headers),
                timestamp=at_ms,
            )
            if order["id"] % 50_000 == 0:
                producer.flush()
        producer.flush()

    @_once
    def populate(self, size: Size) -> None:
        """Create topics of four partitions on two brokers, groups on three topics each, one on all, and ACLs."""
        topics = app_topics(size)
        self.create(topics, 4, replica_assignment=[[1], [2], [1], [2]])
        producer = Producer(self._config() | {"enable.idempotence": True})
        for topic in topics:
            for index in range(40):
                producer.produce(topic, b"x" * 200, partition=index % 4)
        producer.flush()
        self._commit("wide", topics)
        for number, group in enumerate(app_groups(size)):
            self._commit(group, [topics[(number + step) % len(topics)] for step in range(3)])
        acls = [
            api.AclBinding(
                api.ResourceType.TOPIC, topics[number // 10], api.ResourcePatternType.LITERAL,
                f"User:u{number % 10}-{number // 100}", "*", api.AclOperation.READ, api.AclPermissionType.ALLOW,
            )
            for number in range(size.acls)
        ]  # fmt: skip
        wait_for_all(self.admin.create_acls(acls, request_timeout=TIMEOUT_S))

    def _commit(self, group: str, topics: Iterable[str]) -> None:
        offsets = [TopicPartition(topic, index, 3) for topic in topics for index in range(4)]

        def is_committed() -> bool:
            # A coordinator that is still loading refuses single partitions.
            sent = self.admin.alter_consumer_group_offsets([ConsumerGroupTopicPartitions(group, offsets)])[
                group
            ]
            return not (sent.exception() or any(one.error for one in sent.result().topic_partitions))

        wait_until(is_committed, TIMEOUT_S, "the offsets are committed")


@contextmanager
def running_lab(ktui: str) -> Iterator[Lab]:
    with TemporaryDirectory(prefix="ktui-survey-") as name, StubRegistry() as registry:
        spec = SandboxSpec(
            SandboxMode.KRAFT,
            Path(name) / "cluster",
            controllers=1,
            properties=_PROPERTIES,
            security=SandboxSecurity.ALL,
            is_combined=True,
        )
        with running_sandbox(spec) as sandbox:
            yield Lab(Path(name), sandbox.status(), registry, ktui)
