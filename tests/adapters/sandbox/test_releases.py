"""Which Kafka versions a sandbox takes, and what it does differently for the old ones."""

from __future__ import annotations

from pathlib import Path

import pytest

from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.layout import new_state
from ktui.adapters.sandbox.properties import server_properties
from ktui.adapters.sandbox.releases import NEWEST, VERSIONS, can_migrate, exact_version, resolve_version
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSecurity, SandboxSpec

FOLDER = Path("/data")


def spec(
    mode: SandboxMode, version: str | None, security: SandboxSecurity = SandboxSecurity.PLAINTEXT
) -> SandboxSpec:
    return SandboxSpec(mode, FOLDER, 1, 2, kafka_version=version, security=security)


@pytest.mark.parametrize(("asked", "meant"), [("2.4", "2.4.1"), ("2.4.1", "2.4.1"), ("3.9", "3.9.2")])
def test_sandbox_version_without_a_patch_level_resolves_to_the_available_one(asked: str, meant: str) -> None:
    assert exact_version(asked) == meant


@pytest.mark.parametrize("asked", ["2.4.0", "2.5", "5.0", "3", "", "4.4.0.1", "four"])
def test_unknown_sandbox_version_is_rejected_with_the_available_ones(asked: str) -> None:
    with pytest.raises(
        SandboxError,
        match=rf"Kafka {asked} is not available in the sandbox; choose one of 2\.4\.1, .*, 4\.4\.0$",
    ):
        exact_version(asked)


def test_default_sandbox_version_is_the_newest_for_the_mode() -> None:
    assert {mode: resolve_version(spec(mode, None)) for mode in SandboxMode} == dict(NEWEST)
    assert {
        mode: [version for version, modes in VERSIONS.items() if mode in modes][-1] for mode in SandboxMode
    } == NEWEST


@pytest.mark.parametrize(
    ("mode", "version", "said"),
    [
        (
            SandboxMode.KRAFT,
            "2.4",
            "cannot run Kafka 2\\.4\\.1 with KRaft; choose one of 3\\.3\\.2, .*, 4\\.4\\.0$",
        ),
        (SandboxMode.KRAFT, "2.8", "cannot run Kafka 2\\.8\\.2 with KRaft"),
        (
            SandboxMode.ZOOKEEPER,
            "4.0",
            "cannot run Kafka 4\\.0\\.1 with ZooKeeper; choose one of 2\\.4\\.1, .*, 3\\.9\\.2$",
        ),
    ],
)
def test_sandbox_refuses_a_mode_that_its_kafka_version_lacks(
    mode: SandboxMode, version: str, said: str
) -> None:
    with pytest.raises(SandboxError, match=said):
        resolve_version(spec(mode, version))


@pytest.mark.parametrize(
    ("mode", "version", "oldest"),
    [(SandboxMode.ZOOKEEPER, "2.8", r"3\.3"), (SandboxMode.KRAFT, "3.3", r"3\.5")],
)
def test_sandbox_refuses_security_on_a_kafka_version_that_lacks_the_required_features(
    mode: SandboxMode, version: str, oldest: str
) -> None:
    with pytest.raises(SandboxError, match=f"--security requires Kafka {oldest} or newer"):
        resolve_version(spec(mode, version, SandboxSecurity.ALL))


def test_sandbox_nodes_before_kafka_3_9_list_every_controller() -> None:
    by_version = {}
    for version in ("3.6", "3.9"):
        state = new_state(spec(SandboxMode.KRAFT, version), range(20_000, 20_003))
        text = server_properties(FOLDER, state, state.nodes[0])
        by_version[version] = [line for line in text.splitlines() if line.startswith("controller.quorum.")]
    assert "controller.quorum.voters=101@127.0.0.1:20001,102@127.0.0.1:20002" in by_version["3.6"]
    assert "controller.quorum.bootstrap.servers=127.0.0.1:20001,127.0.0.1:20002" in by_version["3.9"]
    assert not [line for line in by_version["3.6"] if "bootstrap.servers" in line]
    assert not [line for line in by_version["3.9"] if "voters" in line]


def test_sandbox_migration_is_supported_from_kafka_3_6() -> None:
    assert next(version for version in VERSIONS if can_migrate(version)) == "3.6.2"
