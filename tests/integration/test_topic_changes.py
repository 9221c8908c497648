"""Topic creation and deletion on KRaft and ZooKeeper clusters, verified by an independent client."""

import asyncio
import json
import os
import subprocess
import sys
from dataclasses import dataclass, replace
from pathlib import Path

import pytest

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.plan import OutcomeState
from ktui.adapters.changes.topic_spec import CreateTopic, DeleteTopic
from ktui.adapters.changes.topics.definition import load_definition
from ktui.adapters.changes.waiting import WaitPolicy, wait_for_deletion
from ktui.adapters.common.errors import RequestError
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from tests.integration.topic_checks import try_create_topic
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.clusters.factory import running_sandbox
from tests.support.live import target
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.commands import run_command

pytestmark = pytest.mark.integration
ROOT = Path(__file__).resolve().parents[2]
WITHIN_S = SERVER_PATIENCE_S


@dataclass
class Real:
    """Runs `ktui topic` on a real cluster with its own state directory, and provides a librdkafka client."""

    cluster: Sandbox
    state: Path
    client: Librdkafka

    @staticmethod
    def of(cluster: Sandbox, state: Path) -> Real:
        return Real(cluster, state, Librdkafka(cluster.bootstrap_servers))

    def ktui(self, *words: str) -> subprocess.CompletedProcess[str]:
        return run_command(
            [sys.executable, "-m", "ktui", "topic", *words, "-b", self.cluster.bootstrap_servers],
            env={**os.environ, "PYTHONPATH": str(ROOT / "src"), "XDG_STATE_HOME": str(self.state)},
            timeout=2 * SERVER_PATIENCE_S,
        )

    def replicas(self) -> dict[tuple[str, int], tuple[int, ...]]:
        """Return the replicas of every partition according to librdkafka."""
        return {key: seen.replicas for key, seen in self.client.metadata().partitions.items()}

    def audit(self) -> list[dict[str, object]]:
        path = self.state / "ktui" / "audit.jsonl"
        return [json.loads(line) for line in path.read_text().splitlines()]

    @property
    def paths(self) -> ChangePaths:
        return ChangePaths(self.state / "audit.jsonl", self.state / "deleted")


@pytest.fixture
def real(cluster: Sandbox, tmp_path: Path) -> Real:
    return Real.of(cluster, tmp_path)


@pytest.fixture
def fault_target(healed: Sandbox, tmp_path: Path) -> Real:
    return Real.of(healed, tmp_path)


@pytest.mark.both_kinds
def test_topic_creation_and_deletion_take_effect_and_are_written_to_the_audit_log(real: Real) -> None:
    words = ("--partitions", "3", "--replication-factor", "2", "--config", "retention.ms=3600000")
    made = real.ktui("create", "made", *words, "--config", "min.insync.replicas=1")
    assert (made.returncode, made.stdout) == (0, "Created made: 3 partitions, replication factor 2.\n"), (
        made.stderr
    )
    assert [len(seen.replicas) for seen in real.client.topic("made").values()] == [2] * 3
    assert real.client.settings("made") == {"retention.ms": "3600000", "min.insync.replicas": "1"}

    gone = real.ktui("delete", "made", "--confirm", "made")
    assert (gone.returncode, gone.stdout) == (0, "Deleted made.\n"), gone.stderr
    wait_until(lambda: not real.client.topic("made"), WITHIN_S, "librdkafka sees it gone")
    assert [(line["operation"], line["phase"], line.get("outcome")) for line in real.audit()] == [
        ("create-topic", "intent", None),
        ("create-topic", "result", "done"),
        ("delete-topic", "intent", None),
        ("delete-topic", "result", "done"),
    ]


def test_deleting_a_topic_saves_its_partition_count_and_configs_to_a_file(real: Real) -> None:
    real.client.create("again", 4, 2, settings={"cleanup.policy": "compact"})
    assert real.ktui("delete", "again", "--confirm", "again").returncode == 0
    saved = real.audit()[-2]["parameters"]
    assert isinstance(saved, dict)
    spec = load_definition(Path(saved["saved_to"][0]))
    assert (spec.partitions, spec.replication_factor, spec.configs) == (4, 2, {"cleanup.policy": "compact"})


@pytest.mark.extended(unless=["combined-words[0479]-*"])
@pytest.mark.parametrize(
    ("words", "code", "message"),
    [
        (["create", "big", "--replication-factor", "5"], 1, "replication factor 5 is invalid"),
        (["create", "taken"], 1, "Topic taken already exists"),
        (["create", "taken.too"], 1, "collides with existing topic taken_too"),
        (["create", "bad name"], 2, "Found: space"),
        (["create", "odd", "--config", "retention.ms=soon"], 1, "configuration is invalid"),
        (["create", "odd", "--config", "no.such.thing=1"], 1, "configuration is invalid"),
        (["create", "odd", "--replica-assignment", "1:77"], 1, "was not created"),
        (["create", "fine", "--read-only"], 3, "read-only mode"),
        (["create", "fine", "--expect-cluster-id", "other"], 3, "other"),
        (["delete", "taken"], 3, "was not confirmed"),
        (["delete", "taken", "--confirm", "takn"], 3, "does not match any"),
        (["delete", "taken", "--confirm", "taken", "--read-only"], 3, "read-only mode"),
        (["delete", "nope", "--confirm", "nope"], 1, "Topic nope does not exist"),
        (
            ["delete", "taken", "nope", "--confirm", "taken", "--confirm", "nope"],
            1,
            "Topic nope does not exist",
        ),
        (["describe", "nope"], 1, "Topic nope does not exist"),
        (["describe", "takne"], 1, "Did you mean 'taken'"),
        (["alter", "takne", "--partitions", "9"], 1, "Did you mean 'taken'"),
    ],
)
def test_invalid_topic_command_prints_one_error_line_and_changes_nothing(
    real: Real, words: list[str], code: int, message: str
) -> None:
    for name in ("taken", "taken_too"):
        if not real.client.topic(name):
            real.client.create(name)
    before = real.replicas()
    done = real.ktui(*words)
    assert done.returncode == code, done.stdout + done.stderr
    assert done.stdout == ""
    error_lines = [line for line in done.stderr.splitlines() if not line.startswith("ktui: note:")]
    assert len(error_lines) == 1
    assert message in error_lines[0]
    assert real.replicas() == before


def test_topic_create_with_validate_only_creates_no_topic(real: Real) -> None:
    before = real.replicas()
    done = real.ktui("create", "tried", "--partitions", "2", "--replication-factor", "2", "--validate-only")
    assert done.returncode == 0, done.stderr
    assert (
        done.stdout
        == "tried can be created with 2 partitions and replication factor 2. Nothing was created.\n"
    )
    refused = real.ktui("create", "tried", "--replication-factor", "9", "--validate-only")
    assert refused.returncode == 1
    assert real.replicas() == before


def test_topic_list_and_describe_match_librdkafka(real: Real) -> None:
    real.client.create("seen", 3, 2)
    result = real.ktui("describe", "seen", "--json")
    (topic,) = json.loads(result.stdout)["topics"]
    seen = real.client.topic("seen")
    assert [(p["leader"], tuple(p["replicas"]), frozenset(p["isr"])) for p in topic["partitions"]] == [
        (seen[index].leader, seen[index].replicas, seen[index].isr) for index in range(3)
    ]
    assert [(p["earliest"], p["latest"]) for p in topic["partitions"]] == [(0, 0)] * 3
    assert set(topic["configs"][0]) == {"name", "value", "source", "sensitive"}
    listed = json.loads(real.ktui("list", "--json").stdout)["topics"]
    assert {one["name"] for one in listed} == real.client.metadata().topics
    assert next(one for one in listed if one["name"] == "seen")["size_bytes"] in (0, None)
    real.client.delete("seen")


async def test_topic_recreated_between_plan_and_confirmation_is_not_deleted(real: Real) -> None:
    await asyncio.to_thread(real.client.create, "race")
    of = target(real.cluster.bootstrap_servers)
    async with open_cluster(of) as cluster:
        await cluster.snapshot()
        operator = ChangeExecutor(BrokerAdmin(cluster.pool), of, paths=real.paths)
        plan = await operator.plan(DeleteTopic("race"))
        await asyncio.to_thread(real.client.delete, "race")
        await asyncio.to_thread(
            wait_until, lambda: try_create_topic(real.client, "race", 2), WITHIN_S, "made anew"
        )
        with pytest.raises(RequestError, match="deleted and recreated in the meantime"):
            await operator.apply(plan, typed="race")
    assert len(real.client.topic("race")) == 2
    real.client.delete("race")


@pytest.mark.extended
async def test_topic_deletion_with_a_broker_down_is_queued_on_zookeeper_but_completes_on_kraft(
    fault_target: Real,
) -> None:
    assignment = [[1, 2], [2, 3], [3, 1]]
    await asyncio.to_thread(lambda: fault_target.client.create("stuck", assignment=assignment))
    await asyncio.to_thread(fault_target.cluster.inject_fault, FaultAction.STOP, "broker-2")
    await asyncio.to_thread(
        wait_until, lambda: fault_target.client.brokers() == {1, 3}, WITHIN_S, "broker 2 is gone"
    )
    of = target(fault_target.cluster.bootstrap_servers)
    async with open_cluster(of) as cluster:
        await cluster.snapshot()
        admin = BrokerAdmin(cluster.pool)
        wait_s = WITHIN_S if fault_target.cluster.zookeeper is None else 5.0
        operator = ChangeExecutor(admin, of, paths=fault_target.paths, patience=WaitPolicy(wait_s))
        plan = await operator.plan(DeleteTopic("stuck"))
        assert any("roker 2 is down" in warning for warning in plan.warnings), plan.warnings
        outcome = await operator.apply(plan, typed="stuck")
        if plan.mode == SandboxMode.KRAFT:
            assert outcome.state is OutcomeState.DONE
            return
        assert outcome.state is OutcomeState.QUEUED, outcome
        assert "broker 2 is down" in outcome.message
        again = await asyncio.to_thread(fault_target.ktui, "create", "stuck")
        assert (again.returncode, "still being deleted" in again.stderr) == (1, True), again.stderr
        await asyncio.to_thread(fault_target.cluster.inject_fault, FaultAction.RESTART, "broker-2")
        patience = WaitPolicy(wait_s=WITHIN_S)
        finished = await wait_for_deletion(admin, "stuck", plan.impact.topic_id, [2], patience)
        assert finished.is_gone, finished.reason


@pytest.mark.extended
async def test_create_topic_finds_the_new_controller_after_a_failover(fault_target: Real) -> None:
    of = replace(target(fault_target.cluster.bootstrap_servers), timeout_s=WITHIN_S)
    async with open_cluster(of) as cluster:
        snapshot = await cluster.snapshot()
        operator = ChangeExecutor(
            BrokerAdmin(cluster.pool), of, paths=fault_target.paths, patience=WaitPolicy(WITHIN_S)
        )
        plan = await operator.plan(CreateTopic("moved", 3, 2))
        assert snapshot.controller is not None
        kind = "controller" if plan.mode == SandboxMode.KRAFT else "broker"
        await asyncio.to_thread(
            fault_target.cluster.inject_fault, FaultAction.KILL, f"{kind}-{snapshot.controller.id}"
        )
        outcome = await operator.apply(plan)
    assert outcome.topic is not None, outcome
    assert set(fault_target.client.topic("moved")) == {0, 1, 2}
    fault_target.client.delete("moved")


@pytest.mark.extended
@pytest.mark.parametrize("mode", list(SandboxMode))
def test_querying_a_topic_never_auto_creates_it(mode: SandboxMode, tmp_path: Path) -> None:
    properties = {"auto.create.topics.enable": "true"}
    spec = SandboxSpec(mode, tmp_path / "sandbox", brokers=1, controllers=1, properties=properties)
    with running_sandbox(spec) as sandbox:
        real = Real.of(sandbox, tmp_path)
        for words in (["describe", "ghost"], ["delete", "ghost", "--confirm", "ghost"]):
            assert real.ktui(*words).returncode == 1
        made = real.ktui("create", "ghost2", "--validate-only")
        assert made.returncode == 0, made.stderr
        assert real.client.metadata().topics == frozenset()
