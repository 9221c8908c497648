"""Ten faults with their real pending periods, sent to a real Alertmanager and a webhook.

The watcher is killed repeatedly meanwhile. The test takes a quarter of an hour.
"""

import json
import signal
import time
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.groups.health import FAR_BEHIND_S
from ktui.adapters.problems.model import ProblemKind
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.connect.sample_connectors import FAILING_SINK
from ktui.adapters.sandbox.security.secured_files import ADMIN, read_passwords
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from ktui.adapters.watch.alerts.causes import BLIND_PENDING_S, PENDING_PERIODS_S
from ktui.adapters.watch.alerts.model import BLIND
from tests.integration.connect_worker import WithConnect
from tests.integration.connector_settings import TEXT
from tests.integration.faulty_groups import FaultyGroups
from tests.integration.real import Real
from tests.integration.secured import Secured
from tests.support.clients.independent import becomes_true, quorum_leader, wait_until
from tests.support.clients.unhealthy_groups import UnhealthyGroups
from tests.support.clusters.factory import discard, running_sandbox
from tests.support.figures import Report
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.prometheus import alertmanager
from tests.support.programs.watch_process import WatchProcess, Webhook, fetch

pytestmark = [pytest.mark.integration, pytest.mark.extended]

SLACK_S: Final = 10.0
RESTARTS: Final = 5


class OnTwoBrokers(UnhealthyGroups):
    """Groups whose topics stay available whatever happens to the third broker."""

    def topic(
        self,
        partitions: int = 1,
        assignment: list[list[int]] | None = None,
        settings: Mapping[str, str] | None = None,
    ) -> str:
        return super().topic(partitions, [[1, 2]] * partitions, settings)


@dataclass
class Pager:
    """Tracks when each alert is due, and what the receivers got."""

    hooks: Mapping[str, Webhook]
    due_at: dict[str, float] = field(default_factory=dict)

    def broke(self, key: str, at: float | None = None) -> str:
        kind = key.partition(":")[0]
        self.due_at[key] = (at or time.time()) + (
            BLIND_PENDING_S if kind == BLIND else PENDING_PERIODS_S[ProblemKind(kind)]
        )
        return key

    def wait(self, status: str, *keys: str) -> None:
        def all_received() -> bool:
            return all((status, key) in hook.alerts for key in keys for hook in self.hooks.values())

        heard = becomes_true(all_received, FAR_BEHIND_S + 2 * SERVER_PATIENCE_S)
        assert heard, (status, keys, [hook.alerts for hook in self.hooks.values()])

    def check(self, report: Report) -> None:
        late = {
            (name, key): hook.posted[hook.alerts.index(("firing", key))].at - due_at
            for name, hook in self.hooks.items()
            for key, due_at in self.due_at.items()
        }
        for (name, key), late_s in late.items():
            report(f"{key} at {name}", f"hold {late_s:+.1f} s", f"< +{SLACK_S:.0f} s")
        once = sorted((status, key) for key in self.due_at for status in ("firing", "resolved"))
        assert [sorted(hook.alerts) for hook in self.hooks.values()] == [once] * len(self.hooks)
        assert {where: late_s for where, late_s in late.items() if late_s >= SLACK_S} == {}


@pytest.fixture
def connect(tmp_path: Path) -> Iterator[WithConnect]:
    """Start a healthy cluster with three brokers, three controllers and a Connect worker."""
    # Alerts are timed from the fault, so Kafka must notice it well within the slack.
    short_session = {"broker.heartbeat.interval.ms": "500", "broker.session.timeout.ms": "3000"}
    spec = SandboxSpec(SandboxMode.KRAFT, tmp_path / "cluster", properties=short_session, connect_workers=1)
    with running_sandbox(spec, has_faults=True) as sandbox:
        made = WithConnect(sandbox, spec, Real.of(sandbox, tmp_path))
        made.real.done("connector", "edit", FAILING_SINK, TEXT, *made.at)
        made.wait_for(FAILING_SINK, "RUNNING", "RUNNING")
        yield made


def configuration(connect: WithConnect, expected: str = "") -> str:
    """Return the config. `other` is the same cluster, and alerts only when it cannot be monitored."""
    servers = f'bootstrap_servers = "{connect.sandbox.bootstrap_servers}"'
    other = f"{servers}\nproblems.ignore = {json.dumps([*ProblemKind, f'{BLIND}:*'])}\n{expected}"
    return f'[profiles.prod]\n{servers}\nkafka_connect = "{connect.url}"\n[profiles.other]\n{other}'


def kill_and_start(watch: WatchProcess) -> None:
    """Restart the watcher once all is delivered. A kill before a delivery is recorded would repeat it."""

    def waiting() -> float:
        return sum(
            count for series, count in watch.samples().items() if series.startswith("ktui_alerts_waiting")
        )

    wait_until(lambda: not waiting(), SERVER_PATIENCE_S, "all is delivered")
    watch.end(signal.SIGKILL)
    watch.start()


def followers(cluster: Sandbox) -> list[str]:
    """Return the names of the standby controllers."""
    leader = quorum_leader(cluster.bootstrap_controllers or "").id
    return [
        one.name for one in cluster.status().nodes if one.name.startswith("controller") and one.id != leader
    ]


def groups_and_connectors(
    connect: WithConnect, groups: UnhealthyGroups, watch: WatchProcess, pager: Pager
) -> None:
    ill = []
    keys = []
    for make in (FaultyGroups(groups).behind, FaultyGroups(groups).stuck, FaultyGroups(groups).waits):
        ill.append(make())
        keys.append(pager.broke(ill[-1].rows[0].split()[1]))
        if len(ill) == 1:
            wait_until(
                lambda: f'key="{keys[0]}"' in fetch(watch.port, "/metrics"), SERVER_PATIENCE_S, "it is found"
            )
            pager.broke(
                keys[0]
            )  # its records were backdated, so the delay counts from when the lag is detected
    pager.wait("firing", BLIND)
    watch.config.write_text(configuration(connect))
    kill_and_start(watch)
    connect.fail_connector("lost")
    pager.wait("firing", pager.broke("connector-failed:lost"), fail_task(connect, pager))
    kill_and_start(watch)
    for name in ("lost", "choking"):
        connect.request(f"/connectors/{name}", method="DELETE")
    pager.wait("firing", *keys)
    kill_and_start(watch)
    for one in ill:
        one.heal()


def fail_task(connect: WithConnect, pager: Pager) -> str:
    config = connect.request(f"/connectors/{FAILING_SINK}/config") | {"name": "choking"}
    del config["value.converter"]
    connect.request("/connectors/choking/config", config, "PUT")
    connect.wait_for("choking", "RUNNING", "FAILED")
    return pager.broke("task-failed:choking")


def flap_a_broker(cluster: Sandbox, watch: WatchProcess, pager: Pager) -> None:
    """Let a broker flap while a controller is down."""
    first, _ = followers(cluster)
    cluster.inject_fault(FaultAction.KILL, first)
    (gone,) = (node.id for node in cluster.status().nodes if node.name == first)
    keys = [pager.broke(f"controller-missing:{gone}")]
    cluster.inject_fault(FaultAction.HANG, "broker-3")
    keys.append(pager.broke("broker-missing:3"))
    pager.wait("firing", *keys)
    missing = 'ktui_problem{key="broker-missing:3",kind="broker-missing",severity="amber"}'
    for _ in range(3):
        cluster.inject_fault(FaultAction.RESUME, "broker-3")
        watch.wait_for({missing: None, "kafka_brokers": 3}, "/metrics/prod")
        cluster.inject_fault(FaultAction.HANG, "broker-3")
        watch.wait_for({missing: 1}, "/metrics/prod")
        kill_and_start(watch)
    cluster.inject_fault(FaultAction.RESUME, "broker-3")
    watch.wait_for({"kafka_brokers": 3}, "/metrics/prod")


def lose_quorum_and_brokers(cluster: Sandbox, watch: WatchProcess, pager: Pager) -> None:
    running = {node.name for node in cluster.status().nodes if node.pid is not None}
    cluster.inject_fault(FaultAction.KILL, next(name for name in followers(cluster) if name in running))
    pager.wait("firing", pager.broke("no-controller"))
    cluster.up()
    pager.wait("resolved", "broker-missing:3", "no-controller")
    for broker in (1, 2, 3):
        cluster.inject_fault(FaultAction.KILL, f"broker-{broker}")
    pager.wait("firing", pager.broke("cluster-unreachable"))
    kill_and_start(watch)
    cluster.up()
    pager.wait("resolved", *pager.due_at)


@pytest.mark.timeout(3_600)
def test_each_fault_fires_and_resolves_exactly_one_alert_even_if_ktui_watch_restarts(
    connect: WithConnect, tmp_path: Path, report: Report
) -> None:
    with Webhook() as direct, Webhook() as behind, alertmanager(tmp_path / "alertmanager", behind.url) as url:
        pager = Pager({"the webhook": direct, "Alertmanager": behind})
        wrong = configuration(connect, 'expect_cluster_id = "another"')
        with WatchProcess(tmp_path / "home", "--alert", url, "--alert", direct.url, config=wrong) as watch:
            pager.broke(BLIND)
            with OnTwoBrokers(connect.sandbox.bootstrap_servers) as groups:
                groups_and_connectors(connect, groups, watch, pager)
                flap_a_broker(connect.sandbox, watch, pager)
            # Without brokers `other` would be blind a second time, and say so.
            watch.config.write_text(configuration(connect).partition("[profiles.other]")[0])
            kill_and_start(watch)
            lose_quorum_and_brokers(connect.sandbox, watch, pager)
        assert len(pager.due_at) == 10
        pager.check(report)


def test_restarting_ktui_watch_does_not_reset_the_backoff_after_failed_authentication(tmp_path: Path) -> None:
    """Failures are counted in the broker's log. Retries are due after half a minute, then ten more."""
    (tmp_path / "state").mkdir()
    secured = Secured(SandboxMode.KRAFT, tmp_path / "cluster", tmp_path / "state")

    def refusals() -> int:
        logs = (secured.folder / "logs").glob("broker*.log")
        return sum(log.read_text().count("Failed authentication") for log in logs)

    try:
        secured.sandbox.up()
        (way,) = (one for one in secured.sandbox.status().ways if one.name == "scram-sha-512")
        right = way.command_config.read_text()
        file = tmp_path / "client.properties"
        file.write_text(right.replace(read_passwords(secured.folder, secured.saved)[ADMIN], "wrong"))
        words = ("-b", way.bootstrap_servers, "-c", str(file))
        with Webhook() as hook, WatchProcess(tmp_path / "home", *words, "--alert", hook.url) as watch:
            wait_until(lambda: hook.alerts and refusals() >= 2, SERVER_PATIENCE_S, "it says that it is blind")
            for _ in range(RESTARTS):
                retry_count = watch.printed.count("will retry authentication later")
                kill_and_start(watch)
                wait_until(
                    lambda retry_count=retry_count: (
                        watch.printed.count("will retry authentication later") > retry_count
                    ),
                    SERVER_PATIENCE_S,
                    "it waits",
                )
            assert refusals() == 2
            file.write_text(right)
            wait_until(lambda: len(hook.alerts) > 1, 2 * SERVER_PATIENCE_S, "the corrected file is taken")
            assert hook.alerts == [("firing", BLIND), ("resolved", BLIND)]
            assert watch.end(signal.SIGTERM) == 128 + signal.SIGTERM
    finally:
        discard(secured.sandbox)
