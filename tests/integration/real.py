"""Runs ktui against a real cluster with a private state directory, and checks the results with librdkafka."""

import json
import os
import subprocess
import sys
from collections.abc import AsyncIterator, Iterator, Mapping
from contextlib import asynccontextmanager, contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, Final

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource, ResourceType  # type: ignore[attr-defined]

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.sandbox.cluster import Sandbox
from tests.support.clients.independent import Librdkafka, retry_transient, wait_until
from tests.support.live import target
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.commands import run_command

ROOT: Final = Path(__file__).resolve().parents[2]
WITHIN_S: Final = SERVER_PATIENCE_S
NO_LIMIT: Final = ("--limit", "100")
"""Options for a command that places replicas. The brokers share the machine's disk, however full that is."""


@dataclass
class Real:
    cluster: Sandbox
    state: Path
    client: Librdkafka

    @staticmethod
    def of(cluster: Sandbox, state: Path) -> Real:
        return Real(cluster, state, Librdkafka(cluster.bootstrap_servers))

    @property
    def env(self) -> dict[str, str]:
        return {**os.environ, "PYTHONPATH": str(ROOT / "src"), "XDG_STATE_HOME": str(self.state)}

    def ktui(self, *words: str, typed: str = "") -> subprocess.CompletedProcess[str]:
        return self.ktui_at(self.cluster.bootstrap_servers, *words, typed=typed)

    def ktui_at(self, servers: str, *words: str, typed: str = "") -> subprocess.CompletedProcess[str]:
        return run_command(
            [sys.executable, "-m", "ktui", *words, "-b", servers],
            env=self.env,
            input=typed,
            timeout=2 * SERVER_PATIENCE_S,
        )

    def done(self, *words: str, typed: str = "") -> str:
        """Run a command that must succeed, and return its standard output."""
        ran = self.ktui(*words, typed=typed)
        assert ran.returncode == 0, ran.stdout + ran.stderr
        return ran.stdout

    def refused(self, code: int, *words: str, progress: str | None = None) -> str:
        """Run a command that must fail with this exit code and a one-line error, and return that line.

        Lines that start with `progress` are not errors.
        """
        ran = self.ktui(*words)
        assert ran.returncode == code, ran.stdout + ran.stderr
        others = ("ktui: note:", "ktui: risk:", *filter(None, [progress]))
        error_lines = [line for line in ran.stderr.splitlines() if not line.startswith(others)]
        assert len(error_lines) == 1, ran.stderr
        return error_lines[0]

    def audit(self) -> list[dict[str, Any]]:
        path = self.state / "ktui" / "audit.jsonl"
        return [json.loads(line) for line in path.read_text().splitlines()]

    @asynccontextmanager
    async def operator(
        self, *, wait_s: float = SERVER_PATIENCE_S, **given: Any
    ) -> AsyncIterator[ChangeExecutor]:
        """Yield an in-process change executor. Keyword arguments override fields of the connection config."""
        of = replace(target(self.cluster.bootstrap_servers), **given)
        async with open_cluster(of) as cluster:
            await cluster.snapshot()
            paths = ChangePaths(self.state / "ktui" / "audit.jsonl", self.state / "deleted")
            yield ChangeExecutor(BrokerAdmin(cluster.pool), of, paths=paths, patience=WaitPolicy(wait_s))

    # Independent checks with librdkafka

    def produce(
        self, topic: str, records: int, partition: int = 0, size: int = 10, batch_bytes: int = 1_000_000
    ) -> None:
        producer = Producer(
            {
                "bootstrap.servers": self.cluster.bootstrap_servers,
                "batch.size": batch_bytes,
            }
        )
        for _ in range(records):
            producer.produce(topic, b"x" * size, partition=partition)
            producer.poll(0)
        assert producer.flush(SERVER_PATIENCE_S) == 0

    @contextmanager
    def consumer(self) -> Iterator[Consumer]:
        settings = {"bootstrap.servers": self.cluster.bootstrap_servers, "group.id": "witness"}
        made = Consumer({**settings, "enable.auto.commit": False})
        try:
            yield made
        finally:
            made.close()

    def bounds(self, topic: str, partition: int = 0) -> tuple[int, int]:
        """Return the partition's start and end offsets."""
        with self.consumer() as consumer:
            found: tuple[int, int] = consumer.get_watermark_offsets(
                TopicPartition(topic, partition), SERVER_PATIENCE_S
            )
            return found

    def dynamic(self, kind: ResourceType, name: str, source: int) -> Mapping[str, str]:
        """Return the configs that have this ConfigSource."""
        admin = AdminClient({"bootstrap.servers": self.cluster.bootstrap_servers, "log_level": 0})
        resource = ConfigResource(kind, name)
        found = retry_transient(lambda: admin.describe_configs([resource])[resource].result())
        return {key: entry.value for key, entry in found.items() if entry.source == source}

    def throttles(self) -> dict[str, str]:
        """Return the throttle configs of all brokers."""
        brokers = self.client.brokers()
        return {
            f"{broker} {key}": value
            for broker in brokers
            for key, value in self.dynamic(ResourceType.BROKER, str(broker), 2).items()
            if "throttled" in key
        }

    def wait_for_replicas(self, topic: str, replicas: Mapping[int, set[int]]) -> None:
        def is_met() -> bool:
            seen = self.client.topic(topic)
            return {index: set(one.replicas) for index, one in seen.items()} == dict(replicas)

        wait_until(is_met, WITHIN_S, f"{topic} is on {replicas}")
