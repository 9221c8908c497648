"""The response to a change is lost: ktui checks whether it was applied, or reports the outcome as unknown."""

import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Final
from uuid import uuid4

import pytest

from ktui.adapters.sandbox.spec import SandboxMode
from tests.integration.real import WITHIN_S, Real
from tests.integration.single_node import single_node
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.network.cutting_proxy import CuttingProxy
from tests.support.programs.terminal import Terminal, ktui

pytestmark = [pytest.mark.integration, pytest.mark.extended]
KINDS: Final = [
    pytest.param(SandboxMode.KRAFT, marks=pytest.mark.kraft, id="kraft"),
    pytest.param(SandboxMode.ZOOKEEPER, marks=pytest.mark.zookeeper, id="zookeeper"),
]
CREATE_TOPICS = 19
DELETE_TOPICS = 20
CREATE_PARTITIONS = 37
ALTER_CONFIGS = 44


@dataclass
class Cut:
    """ktui connects through the proxy, the witness directly. The topic `kept` exists, `fresh` does not yet."""

    real: Real
    proxy: CuttingProxy
    kept: str = ""
    fresh: str = ""
    is_zookeeper_mode: bool = False

    @property
    def witness(self) -> Librdkafka:
        return self.real.client


@pytest.fixture(scope="module", params=KINDS)
def through(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cut]:
    folder = tmp_path_factory.mktemp("cut")
    with (
        single_node(request.param, folder, is_outer_elsewhere=True) as node,
        CuttingProxy(int(node.outer.rpartition(":")[2]), node.outer_port) as proxy,
    ):
        real = Real(node, folder, Librdkafka(node.inner))  # type: ignore[arg-type]
        yield Cut(real, proxy, is_zookeeper_mode=request.param is SandboxMode.ZOOKEEPER)


@pytest.fixture
def cut(through: Cut, tmp_path: Path) -> Iterator[Cut]:
    """Use new names and a new state directory, because ZooKeeper frees a deleted topic's name slowly."""
    mark = uuid4().hex[:6]
    made = Cut(
        Real(through.real.cluster, tmp_path, through.witness),
        through.proxy,
        f"kept-{mark}",
        f"fresh-{mark}",
        through.is_zookeeper_mode,
    )
    made.witness.create(made.kept, 2)
    yield made
    made.proxy.light()
    for name in (made.kept, made.fresh):
        made.witness.delete(name)


CHANGES: Final = [
    pytest.param(CREATE_TOPICS, "topic create FRESH --partitions 3", "create", id="create"),
    pytest.param(DELETE_TOPICS, "topic delete KEPT --confirm KEPT", "delete", id="delete"),
    pytest.param(CREATE_PARTITIONS, "topic alter KEPT --partitions 4", "partitions", id="partitions"),
    pytest.param(ALTER_CONFIGS, "config set --topic KEPT retention.ms=7200000", "config", id="config"),
]


def changed(cut: Cut) -> set[str]:
    """Return which of the four changes took effect."""
    kept = cut.witness.topic(cut.kept)
    seen = {
        "create": bool(cut.witness.topic(cut.fresh)),
        "delete": not kept,
        "partitions": len(kept) == 4,
        "config": bool(kept) and cut.witness.settings(cut.kept) != {},
    }
    return {name for name, is_met in seen.items() if is_met}


def run(cut: Cut, words: str) -> subprocess.CompletedProcess[str]:
    return cut.real.ktui(*words.replace("KEPT", cut.kept).replace("FRESH", cut.fresh).split())


@pytest.mark.parametrize(("api", "words", "what"), CHANGES)
def test_admin_command_checks_whether_its_change_was_applied_if_the_response_is_lost(
    cut: Cut, api: int, words: str, what: str
) -> None:
    cut.proxy.cut(api)
    ran = run(cut, words)
    assert cut.proxy.was_cut
    if api == ALTER_CONFIGS and cut.is_zookeeper_mode:
        # Reading the config back could block a second handler of the only broker, so the outcome stays unknown.
        assert (ran.returncode, changed(cut), cut.real.audit()[-1]["outcome"]) == (4, {what}, "unknown")
        assert "--retry-zookeeper" in cut.real.ktui("config", "get", "--topic", cut.kept).stderr
        return
    assert not any(record.read_bytes() for record in cut.real.state.rglob("unanswered/*/*.json"))
    assert (ran.returncode, "Checking whether the change was applied." in ran.stderr) == (0, True), ran.stderr
    assert changed(cut) == {what}
    assert [(line["phase"], line.get("outcome")) for line in cut.real.audit()] == [
        ("intent", None),
        ("result", "done"),
    ]


@pytest.mark.parametrize(("api", "words", "what"), [CHANGES[0], CHANGES[3]])
def test_admin_command_reports_an_unknown_outcome_if_its_request_never_reaches_the_broker(
    cut: Cut, api: int, words: str, what: str
) -> None:
    del what
    cut.proxy.cut(api, is_done=False)
    ran = run(cut, words)
    assert cut.proxy.was_cut
    assert (ran.returncode, ran.stdout) == (4, ""), ran.stderr
    assert "It is unknown whether" in ran.stderr
    assert changed(cut) == set()


def test_topic_delete_reports_an_unknown_outcome_if_the_cluster_becomes_unreachable_midway(cut: Cut) -> None:
    cut.proxy.cut(DELETE_TOPICS, stays_dark=True)
    ran = run(cut, "topic delete KEPT --confirm KEPT")
    assert (ran.returncode, ran.stdout) == (4, ""), ran.stderr
    assert f"It is unknown whether {cut.kept} will be deleted" in ran.stderr
    assert cut.real.audit()[-1]["outcome"] == "unknown"
    assert changed(cut) == {"delete"}


def test_console_verifies_a_topic_deletion_before_reporting_success_if_the_response_is_lost(
    cut: Cut,
) -> None:
    command = ktui("-b", cut.real.cluster.bootstrap_servers, "--topic", cut.kept)
    with Terminal(command, columns=80, rows=24, env=cut.real.env) as terminal:
        terminal.wait_for("[partitions]", 60)
        terminal.wait_for("● OK", 60)
        terminal.press("ctrl+d")
        terminal.wait_for("records will be lost", 30)
        cut.proxy.cut(DELETE_TOPICS, stays_dark=True)
        terminal.type(cut.kept)
        terminal.wait_for(f"> {cut.kept}", 30)
        terminal.press("enter")
        terminal.wait_for("Checking whether", 30)
        wait_until(lambda: not cut.witness.topic(cut.kept), WITHIN_S, "it is gone")
        assert not terminal.shows(f"Deleted {cut.kept}")
        cut.proxy.light()
        terminal.wait_for(f"Deleted {cut.kept}", 30)
