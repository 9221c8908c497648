"""A sandbox leaves foreign files and directories alone. No server is started."""

from dataclasses import replace
from pathlib import Path

import pytest

from ktui.adapters.sandbox import cluster
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.layout import new_state, ports_needed
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from ktui.adapters.sandbox.state import load_state, save_state


@pytest.fixture
def sandbox(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Sandbox:
    """A sandbox whose startup fails when it looks for Java."""

    def no_java() -> Path:
        raise SandboxError("no Java")

    monkeypatch.setattr(cluster, "find_java", no_java)
    return Sandbox(SandboxSpec(SandboxMode.KRAFT, tmp_path, brokers=1, controllers=1))


@pytest.mark.parametrize("requested", ["3.6", "4.1.1"])
def test_sandbox_refuses_to_start_in_a_directory_created_for_another_kafka_version(
    requested: str, sandbox: Sandbox, tmp_path: Path
) -> None:
    spec = SandboxSpec(SandboxMode.KRAFT, tmp_path, brokers=1, controllers=1)
    save_state(tmp_path, new_state(spec, range(20_000, 20_000 + ports_needed(spec))))
    with pytest.raises(SandboxError, match=r"already has a kraft sandbox \(Kafka 4\.4\.0, .*--data-dir"):
        Sandbox(replace(spec, kafka_version=requested)).up()
    with pytest.raises(SandboxError, match="no Java"):
        Sandbox(replace(spec, kafka_version="4.4")).up()


def put_file(path: Path) -> Path:
    path.parent.mkdir()
    path.write_text("precious")
    return path


@pytest.mark.parametrize("name", ["data", "logs", "config", "tmp", "security"])
def test_sandbox_neither_uses_nor_deletes_a_directory_that_it_did_not_create(
    name: str, sandbox: Sandbox, tmp_path: Path
) -> None:
    file = put_file(tmp_path / name / "customers.csv")
    with pytest.raises(SandboxError, match=f"/{name} does not belong to a sandbox"):
        sandbox.up()
    sandbox.down(deletes_data=True)
    assert file.exists()
    assert load_state(tmp_path) is None


def test_sandbox_creation_can_be_retried_in_the_same_directory_after_a_failure(
    sandbox: Sandbox, tmp_path: Path
) -> None:
    for _ in range(2):
        with pytest.raises(SandboxError, match="no Java"):
            sandbox.up()
        (tmp_path / "data").mkdir(exist_ok=True)


def test_deleting_a_sandbox_removes_only_the_files_that_it_created(sandbox: Sandbox, tmp_path: Path) -> None:
    spec = SandboxSpec(SandboxMode.KRAFT, tmp_path, brokers=1, controllers=1)
    save_state(tmp_path, new_state(spec, range(20_000, 20_000 + ports_needed(spec))))
    put_file(tmp_path / "data" / "log")
    file = put_file(tmp_path / "src" / "main.py")
    sandbox.down(deletes_data=True)
    assert [path.name for path in tmp_path.iterdir()] == ["src"]
    assert file.exists()


def test_replacing_the_disk_of_a_sandbox_broker_deletes_its_data_and_changes_its_directory_id(
    sandbox: Sandbox, tmp_path: Path
) -> None:
    spec = SandboxSpec(SandboxMode.KRAFT, tmp_path, brokers=1, controllers=1)
    before = new_state(spec, range(20_000, 20_000 + ports_needed(spec)))
    save_state(tmp_path, before)
    directory = tmp_path / "data" / "broker-1"
    (directory / "orders-0").mkdir(parents=True)

    sandbox.replace_disk("broker-1")

    after = load_state(tmp_path)
    assert after is not None
    assert after.nodes[0].directory_id != before.nodes[0].directory_id
    assert [path.name for path in directory.iterdir()] == ["meta.properties"]
    assert f"directory.id={after.nodes[0].directory_id}" in (directory / "meta.properties").read_text()
    with pytest.raises(SandboxError, match="cannot change its port"):
        sandbox.replace_disk("controller-101", changes_port=True)
    with pytest.raises(SandboxError, match="only copy"):
        sandbox.replace_disk("controller-101")
