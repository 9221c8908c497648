"""The verdicts of `ktui mirror status`, against what consumers read after a failover behind a real MirrorMaker."""

import json
import random
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final, NamedTuple

import pytest

from ktui.adapters.mirror import poller
from tests.support.clusters.mirror_failover import HEALTHY, Clients, Workload
from tests.support.clusters.mirror_maker import TwoProfiles, mirror_maker, one_broker
from tests.support.figures import Report
from tests.support.live import Live, target
from tests.support.network.slow_link import SlowLink
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.watch_process import free_port
from tests.support.seeds import chosen_seed

pytestmark = [
    pytest.mark.integration,
    pytest.mark.kraft,
    pytest.mark.extended,
    pytest.mark.timeout(1_200),
    pytest.mark.skipif(shutil.which("java") is None, reason="needs Java"),
]

SEED: Final = chosen_seed()
Json = dict[str, Any]


class Setup(NamedTuple):
    """One run of MirrorMaker. The runs share two clusters, and so each has its own aliases."""

    name: str
    aliases: tuple[str, str]
    syncs_on: str
    separator: str = "."
    is_two_way: bool = False
    is_identity: bool = False
    is_exactly_once: bool = False

    def config(self, *clusters: Clients) -> dict[str, str]:
        first, second = self.aliases
        policy = "Identity" if self.is_identity else "Default"
        config = {
            "clusters": f"{first},{second}",
            f"{first}->{second}.enabled": "true",
            f"{second}->{first}.enabled": str(self.is_two_way).lower(),
            "topics": f"{self.name}-.*",
            "groups": f"{self.name}-.*",
            "tasks.max": "2",
            "offset-syncs.topic.location": self.syncs_on,
            "replication.policy.separator": self.separator,
            "replication.policy.class": f"org.apache.kafka.connect.mirror.{policy}ReplicationPolicy",
            "refresh.topics.interval.seconds": "5",
            "refresh.groups.interval.seconds": "600",
        }
        for alias, cluster in zip(self.aliases, clusters, strict=True):
            config[f"{alias}.bootstrap.servers"] = cluster.real.cluster.bootstrap_servers
            config[f"{alias}.offset.flush.interval.ms"] = "1000"
        if self.is_exactly_once:
            config[f"{second}.exactly.once.source.support"] = "enabled"
            config[f"{first}.consumer.isolation.level"] = "read_committed"
            config["dedicated.mode.enable.internal.rest"] = "true"
            config["listeners"] = f"http://127.0.0.1:{free_port()}"
        return config


SETUPS: Final = (
    Setup("two-way", ("eu", "us"), "source", is_two_way=True),
    Setup("exactly-once", ("old", "new"), "target", is_identity=True, is_exactly_once=True),
    Setup("separator", ("east", "west"), "target", "_", is_two_way=True),
)


@pytest.fixture(scope="module")
def clusters(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Clients, Clients]]:
    properties = {"log.cleaner.backoff.ms": "500"}
    with (
        one_broker(tmp_path_factory, properties=properties) as first,
        one_broker(tmp_path_factory, properties=properties) as second,
    ):
        for real in (first, second):
            real.client.create("heartbeats")  # Its later discovery would restart the tasks.
        yield Clients(first), Clients(second)


def status(alias: str, workload: Workload, link: SlowLink | None = None) -> Json:
    """Return a flow that has failed."""
    ran = TwoProfiles(workload.source.real, workload.target.real, link).ktui("mirror status --json")
    assert ran.returncode == 1, (ran.stdout, ran.stderr)
    flows: dict[str, Json] = {flow["source"]: flow for flow in json.loads(ran.stdout)["flows"]}
    return flows[alias]


def fail_task(alias: str, workload: Workload) -> None:
    """Write a record that MirrorMaker cannot produce, and wait until the console and `watch` would report that."""
    workload.produce("oversized", size=2_000_000)
    with Live(target(workload.target.real.cluster.bootstrap_servers)) as live:
        live.wait(
            lambda _: any(
                problem.key == f"mirror-task-failed:{alias}"
                and "RecordTooLargeException" in (problem.reason or "")
                for problem in live.feed.cluster_state.problems.counted_problems
            ),
            SERVER_PATIENCE_S,
        )


def judge(
    workload: Workload, flow: Json, unconsumed: dict[str, set[bytes]], received: dict[str, set[bytes]]
) -> str:
    """Check the verdicts of one status, and return their counts."""
    assert ["RecordTooLargeException" in task["error"] for task in flow["failed_tasks"]] == [True]
    assert {one["target_topic"] for one in flow["topics"]} >= set(map(workload.copy, workload.topics))
    verdicts = {group["group"]: group for group in flow["groups"]}
    ready = {name for name in workload.groups if verdicts[name]["ready"]}
    missing = {name for name in workload.groups if unconsumed[name] - received[name]}
    healthy = {
        name for name, (kind, _) in workload.groups.items() if kind in HEALTHY and workload.is_synced(name)
    }
    assert missing
    assert not ready & missing
    assert len(healthy & ready) >= 0.9 * len(healthy), [verdicts[name] for name in healthy - ready]
    return (
        f"{len(workload.groups)} groups, {len(missing)} miss records, {len(ready)} ready, "
        f"{len(healthy & ready)} of {len(healthy)} healthy ones ready"
    )


@pytest.mark.parametrize("setup", SETUPS, ids=lambda setup: setup.name)
def test_no_group_that_is_called_ready_misses_a_record_after_a_failover(
    setup: Setup,
    clusters: tuple[Clients, Clients],
    tmp_path: Path,
    report: Report,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(poller, "PERIOD_S", 1.0)
    rng = random.Random(f"{SEED}-{setup.name}")
    first, second = rng.sample(clusters, 2)
    directions = [(first, second), (second, first)][: 1 + setup.is_two_way]
    workloads = {
        alias: Workload(*direction, setup.name, alias + setup.separator, rng, is_identity=setup.is_identity)
        for alias, direction in zip(setup.aliases, directions, strict=False)
    }
    for workload in workloads.values():
        workload.fill()
    with mirror_maker(first.real, second.real, tmp_path, "", setup.config(first, second)):
        for workload in workloads.values():
            workload.wait_until_synced()
            workload.damage_copies()
        for alias, workload in workloads.items():
            workload.wait_until_stored(alias)
            fail_task(alias, workload)
        running = {alias: (status(alias, one), one.unconsumed()) for alias, one in workloads.items()}
    for alias, workload in workloads.items():
        workload.change_source()
        with SlowLink(rtt_s=0.3) as link:
            killed = status(alias, workload, link), workload.unconsumed()
            report(f"{setup.name} from {alias}, round trips", str(link.round_trips()))
        received = workload.fail_over()
        report(f"{setup.name} from {alias}", judge(workload, *running[alias], received))
        report(f"{setup.name} from {alias}, killed, 300 ms away", judge(workload, *killed, received))
