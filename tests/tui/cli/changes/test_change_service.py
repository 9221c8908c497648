"""The Schema Registry and Kafka Connect can be changed without a broker address, under the same guards."""

import json
import os
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest

from tests.adapters.connectors.stub_worker import CLUSTER, StubWorker
from tests.adapters.schemas.stateful_registry import StatefulRegistry
from tests.support.programs.commands import run_command
from tests.support.programs.terminal import ktui

Run = Callable[..., subprocess.CompletedProcess[str]]


@pytest.fixture
def run(tmp_path: Path) -> Run:
    kept = {name: value for name, value in os.environ.items() if not name.startswith("KTUI_")}
    environment = {**kept, "XDG_STATE_HOME": str(tmp_path), "XDG_CONFIG_HOME": str(tmp_path)}

    def run(*words: str) -> subprocess.CompletedProcess[str]:
        return run_command(ktui(*words), env=environment)

    return run


def audited(directory: Path) -> list[tuple[str, str | None, str | None]]:
    lines = map(json.loads, (directory / "ktui" / "audit.jsonl").read_text().splitlines())
    return [(line["operation"], line["cluster_id"], line.get("outcome")) for line in lines]


@pytest.mark.extended
def test_schemas_can_be_changed_with_only_a_registry_url_and_no_broker_address(
    run: Run, tmp_path: Path
) -> None:
    file = tmp_path / "order.avsc"
    file.write_text('"int"')
    with StatefulRegistry() as registry:
        at = ("--schema-registry", registry.url)
        done = run("schema", "register", "orders-value", str(file), *at)
        assert (done.returncode, done.stderr) == (0, "")
        assert run("schema", "compatibility", "orders-value", "--set", "full", *at).returncode == 0
        refused = run("schema", "delete", "orders-value", "--confirm", "orders-value", "--read-only", *at)
        assert (refused.returncode, "read-only mode" in refused.stderr) == (3, True)
        foreign = run(
            "schema", "delete", "orders-value", "--confirm", "orders-value", "--expect-cluster-id", "a", *at
        )
        assert (foreign.returncode, "ID is unknown, but a was expected" in foreign.stderr) == (3, True)
        assert run("schema", "delete", "orders-value", "--confirm", "orders-value", *at).returncode == 0
    refusal = ("delete-schema", None, "refused by a guard")
    assert audited(tmp_path) == [
        ("register-schema", None, None),
        ("register-schema", None, "done"),
        ("set-compatibility", None, None),
        ("set-compatibility", None, "done"),
        refusal,
        refusal,
        ("delete-schema", None, None),
        ("delete-schema", None, "done"),
    ]


@pytest.mark.slow
@pytest.mark.extended(unless=["other-3"])
@pytest.mark.parametrize(("expected", "code"), [(CLUSTER, 0), ("other", 3)])
def test_connector_pause_is_refused_if_the_connect_worker_reports_an_unexpected_cluster_id(
    run: Run, tmp_path: Path, expected: str, code: int
) -> None:
    with StubWorker() as worker:
        worker.put("to-s3", "RUNNING")
        done = run(
            "connector", "pause", "to-s3", "--kafka-connect", worker.url, "--expect-cluster-id", expected
        )
        assert (done.returncode, len(worker.changes)) == (code, 0 if code else 1), done.stderr
    assert {cluster for _, cluster, _ in audited(tmp_path)} == {CLUSTER}
