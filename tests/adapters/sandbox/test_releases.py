"""Which Kafka versions a sandbox takes, and what it does differently for the old ones."""

from pathlib import Path

import pytest

from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.layout import new_state
from ktui.adapters.sandbox.properties import server_properties
from ktui.adapters.sandbox.releases import NEWEST, VERSIONS, exact_version, resolve_version
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSecurity, SandboxSpec
from tests.support.clusters.migration import can_migrate

DIRECTORY = Path("/data")


def spec(
    mode: SandboxMode, version: str | None, security: SandboxSecurity = SandboxSecurity.PLAINTEXT
) -> SandboxSpec:
    return SandboxSpec(mode, DIRECTORY, 1, 2, kafka_version=version, security=security)


@pytest.mark.parametrize(("requested", "meant"), [("2.4", "2.4.1"), ("2.4.1", "2.4.1"), ("3.9", "3.9.2")])
def test_minor_kafka_version_resolves_to_the_patch_release_that_the_sandbox_offers(
    requested: str, meant: str
) -> None:
    assert exact_version(requested) == meant


@pytest.mark.parametrize("requested", ["2.4.0", "2.5", "5.0", "3", "", "4.4.0.1", "four"])
def test_error_for_an_unavailable_kafka_version_lists_the_versions_that_the_sandbox_offers(
    requested: str,
) -> None:
    with pytest.raises(
        SandboxError,
        match=rf"Kafka {requested} is not available in the sandbox; choose one of 2\.4\.1, .*, 4\.4\.0$",
    ):
        exact_version(requested)


def test_sandbox_defaults_to_the_newest_kafka_version_that_supports_the_chosen_mode() -> None:
    assert {mode: resolve_version(spec(mode, None)) for mode in SandboxMode} == dict(NEWEST)
    assert {
        mode: [version for version, modes in VERSIONS.items() if mode in modes][-1] for mode in SandboxMode
    } == NEWEST


@pytest.mark.parametrize(
    ("mode", "version", "message"),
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
def test_sandbox_refuses_kraft_on_kafka_2_and_zookeeper_on_kafka_4(
    mode: SandboxMode, version: str, message: str
) -> None:
    with pytest.raises(SandboxError, match=message):
        resolve_version(spec(mode, version))


@pytest.mark.parametrize(
    ("mode", "version", "oldest"),
    [(SandboxMode.ZOOKEEPER, "2.8", r"3\.3"), (SandboxMode.KRAFT, "3.3", r"3\.5")],
)
def test_sandbox_security_option_is_refused_if_the_kafka_version_is_too_old(
    mode: SandboxMode, version: str, oldest: str
) -> None:
    with pytest.raises(SandboxError, match=f"--security requires Kafka {oldest} or newer"):
        resolve_version(spec(mode, version, SandboxSecurity.ALL))


def test_sandbox_uses_a_static_controller_quorum_only_before_kafka_3_9() -> None:
    by_version = {}
    for version in ("3.6", "3.9"):
        state = new_state(spec(SandboxMode.KRAFT, version), range(20_000, 20_003))
        text = server_properties(DIRECTORY, state, state.nodes[0])
        by_version[version] = [line for line in text.splitlines() if line.startswith("controller.quorum.")]
    assert "controller.quorum.voters=101@127.0.0.1:20001,102@127.0.0.1:20002" in by_version["3.6"]
    assert "controller.quorum.bootstrap.servers=127.0.0.1:20001,127.0.0.1:20002" in by_version["3.9"]
    assert not [line for line in by_version["3.6"] if "bootstrap.servers" in line]
    assert not [line for line in by_version["3.9"] if "voters" in line]


def test_sandbox_supports_migration_to_kraft_on_kafka_3_6_and_later() -> None:
    assert next(version for version in VERSIONS if can_migrate(version)) == "3.6.2"
