"""A real MirrorMaker 2 between two one-broker sandboxes, whose aliases are `a` (source) and `b` (target)."""

import json
import subprocess
import sys
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Final
from urllib.error import HTTPError
from urllib.request import Request, urlopen

import pytest
from confluent_kafka import Consumer, KafkaException, TopicPartition

from ktui.adapters.sandbox.properties import properties_text
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from tests.integration.real import Real
from tests.support.clients.independent import wait_until
from tests.support.clusters.factory import running_sandbox
from tests.support.network.slow_link import SlowLink
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.kafka_java import java
from tests.support.programs.watch_process import free_port

MIRROR_CONFIG: Final = {
    "clusters": "a,b",
    "a->b.enabled": "true",
    "replication.factor": "1",
    **{f"{name}.topic.replication.factor": "1" for name in ("checkpoints", "heartbeats", "offset-syncs")},
    **{f"{name}.storage.replication.factor": "1" for name in ("offset", "status", "config")},
    **{f"{name}.storage.partitions": "1" for name in ("offset", "status")},
    **{f"{alias}.offset.flush.interval.ms": "1000" for alias in "ab"},
    **{
        f"{name}.interval.seconds": "1"
        for name in ("refresh.topics", "refresh.groups", "emit.checkpoints", "sync.group.offsets")
    },
    "sync.group.offsets.enabled": "true",
    "plugin.discovery": "service_load",
}


@contextmanager
def one_broker(
    factory: pytest.TempPathFactory,
    mode: SandboxMode = SandboxMode.KRAFT,
    properties: Mapping[str, str] | None = None,
) -> Iterator[Real]:
    """Run a cluster of one broker."""
    is_kraft = mode is SandboxMode.KRAFT
    spec = SandboxSpec(mode, factory.mktemp("kafka"), 1, 1, properties or {}, is_combined=is_kraft)
    with running_sandbox(spec) as sandbox:
        yield Real.of(sandbox, factory.mktemp("state"))


@contextmanager
def mirror_maker(
    source: Real, target: Real, directory: Path, topics: str, overrides: Mapping[str, str] | None = None
) -> Iterator[None]:
    """Run MirrorMaker in dedicated mode for a comma-separated list of topics, and kill it at the end."""
    flow = {
        "a.bootstrap.servers": source.cluster.bootstrap_servers,
        "b.bootstrap.servers": target.cluster.bootstrap_servers,
        "a->b.topics": topics,
    }
    config = directory / "mm2.properties"
    config.write_text(properties_text({**MIRROR_CONFIG, **flow, **(overrides or {})}))
    with java(directory, "org.apache.kafka.connect.mirror.MirrorMaker", str(config)):
        yield


@contextmanager
def mirror_maker_on_connect(source: Real, target: Real, directory: Path, topics: str) -> Iterator[None]:
    """Run MirrorMaker's connectors on a Connect worker of the target, with the offset syncs on the target too."""
    url = f"http://127.0.0.1:{free_port()}"
    worker = {
        "bootstrap.servers": target.cluster.bootstrap_servers,
        "group.id": "workers",
        "listeners": url,
        "offset.flush.interval.ms": "1000",
        **{
            f"{part}.converter": "org.apache.kafka.connect.converters.ByteArrayConverter"
            for part in ("key", "value")
        },
        **{f"{name}.storage.topic": f"workers-{name}s" for name in ("offset", "status", "config")},
        **{
            key: value
            for key, value in MIRROR_CONFIG.items()
            if ".storage." in key or key == "plugin.discovery"
        },
    }
    flow = {
        **MIRROR_CONFIG,
        "topics": topics,
        "offset-syncs.topic.location": "target",
        "source.cluster.alias": "a",
        "target.cluster.alias": "b",
        "source.cluster.bootstrap.servers": source.cluster.bootstrap_servers,
        "target.cluster.bootstrap.servers": target.cluster.bootstrap_servers,
    }
    (config := directory / "worker.properties").write_text(properties_text(worker))
    with java(directory, "org.apache.kafka.connect.cli.ConnectDistributed", str(config)):
        for kind in ("Source", "Checkpoint"):
            connector = {**flow, "connector.class": f"org.apache.kafka.connect.mirror.Mirror{kind}Connector"}
            put = partial(_try_put, f"{url}/connectors/{kind}/config", connector)
            wait_until(put, SERVER_PATIENCE_S, f"the worker accepts the {kind} connector")
        yield


def _try_put(url: str, document: Mapping[str, str]) -> bool:
    request = Request(url, json.dumps(document).encode(), {"Content-Type": "application/json"}, method="PUT")
    try:
        urlopen(request, timeout=SERVER_PATIENCE_S).close()
    except HTTPError as response:
        response.close()
        return False
    except OSError:
        return False
    return True


@dataclass
class TwoProfiles:
    """`ktui` with the profiles `prod` and `standby`, whose names differ from MirrorMaker's aliases."""

    source: Real
    target: Real
    link: SlowLink | None = None

    def __post_init__(self) -> None:
        servers = {
            "prod": self.source.cluster.bootstrap_servers,
            "standby": self.target.cluster.bootstrap_servers,
        }
        if self.link is not None:
            servers = {name: self.link.route(at) for name, at in servers.items()}
        (config := self.target.state / "ktui" / "config.toml").parent.mkdir(exist_ok=True)
        config.write_text(
            "".join(f'[profiles.{name}]\nbootstrap_servers = "{at}"\n' for name, at in servers.items())
        )

    @property
    def env(self) -> dict[str, str]:
        return {**self.target.env, "XDG_CONFIG_HOME": str(self.target.state)}

    def ktui(
        self, command: str, source: str = "prod", target: str = "standby"
    ) -> subprocess.CompletedProcess[str]:
        words = [sys.executable, "-m", "ktui", *command.split(), "--source", source, "--target", target]
        return subprocess.run(
            words, env=self.env, capture_output=True, text=True, timeout=2 * SERVER_PATIENCE_S, check=False
        )


def consumer_of(real: Real, group: str) -> closing[Consumer]:
    return closing(Consumer({"bootstrap.servers": real.cluster.bootstrap_servers, "group.id": group}))


def committed(real: Real, group: str, topic: str) -> int | None:
    """Return the group's offset on partition 0, or None while its coordinator is not ready."""
    with consumer_of(real, group) as consumer, suppress(KafkaException):
        return int(consumer.committed([TopicPartition(topic, 0)], SERVER_PATIENCE_S)[0].offset)
    return None


def try_commit(real: Real, group: str, topic: str, offset: int) -> bool:
    with consumer_of(real, group) as consumer, suppress(KafkaException):
        consumer.commit(offsets=[TopicPartition(topic, 0, offset)], asynchronous=False)
    return committed(real, group, topic) == offset


def wait_for_offset(real: Real, group: str, topic: str, offset: int) -> None:
    wait_until(lambda: committed(real, group, topic) == offset, SERVER_PATIENCE_S, f"{group} is at {offset}")
