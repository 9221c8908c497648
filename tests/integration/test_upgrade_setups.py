"""Runs `ktui upgrade` on setups that the migration does not pass through."""

import json
from pathlib import Path

import pytest

from ktui.adapters.sandbox.spec import SandboxMode, SandboxSecurity, SandboxSpec
from tests.integration.conftest import SharedSandboxes
from tests.integration.upgrading import findings, running

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.kraft]


def test_upgrade_check_tells_an_old_zookeeper_cluster_to_upgrade_to_3_9_first(
    sandboxes: SharedSandboxes, tmp_path: Path
) -> None:
    sandboxes.stop()
    with running(
        SandboxSpec(SandboxMode.ZOOKEEPER, tmp_path / "kafka", 1, kafka_version="2.8"), has_faults=False
    ) as cluster:
        cluster.client.create("orders")
        assert len(cluster.expect("upgrade-to-3.9", "zookeeper-release")["steps"]) == 7
        assert "none (ZooKeeper mode)" in cluster.real.done("upgrade", "features")


def test_min_isr_is_unchanged_after_finalizing_an_upgrade_on_a_combined_kraft_node(
    sandboxes: SharedSandboxes, tmp_path: Path
) -> None:
    """The storage is formatted for a release without a dynamic quorum."""
    sandboxes.stop()
    properties = {"min.insync.replicas": "2"}
    spec = SandboxSpec(
        SandboxMode.KRAFT,
        tmp_path / "kafka",
        1,
        is_combined=True,
        release_version="3.8",
        broker_properties=properties,
    )
    with running(spec, has_faults=False) as cluster:
        cluster.client.create("orders")
        assert cluster.expect("finalize-features")["findings"] == []
        assert [*findings(cluster.check("--to", "5.0"), "unknown")] == ["unknown-release"]
        (node,) = json.loads(cluster.real.done("upgrade", "features", "--json"))["nodes"]
        assert node["roles"] == ["broker", "controller"]
        assert node["features"][0] == {"name": "metadata.version", "min": 7, "max": 33, "finalized": 20}
        finalize = ("upgrade", "finalize", "--release-version", "4.4", "--execute", "--confirm")
        assert "read-only" in cluster.real.refused(3, *finalize, "4.4", "--read-only")
        assert "does not match" in cluster.real.refused(3, *finalize, "4.3")
        cluster.real.done(*finalize, "4.4")
        assert cluster.min_isr("orders") == 2
        assert cluster.real.ktui(*finalize, "4.4").returncode == 0


def test_upgrade_check_reports_readiness_as_unknown_if_the_principal_lacks_permissions(
    sandboxes: SharedSandboxes, tmp_path: Path
) -> None:
    sandboxes.stop()
    spec = SandboxSpec(
        SandboxMode.KRAFT,
        tmp_path / "kafka",
        1,
        is_combined=True,
        kafka_version="3.9",
        security=SandboxSecurity.ALL,
    )
    with running(spec, has_faults=False) as cluster:
        cluster.client.create("small", settings={"segment.bytes": "10000"})
        cluster.expect("upgrade-nodes", "segment-bytes")
        guest = next(method for method in cluster.sandbox.status().ways if method.name == "guest")

        def unknown() -> set[str]:
            options = ("upgrade", "check", "--json", "-c", str(guest.command_config))
            ran = cluster.real.ktui_at(guest.bootstrap_servers, *options)
            assert (ran.returncode, json.loads(ran.stdout)["ready"]) == (2, None), ran.stderr
            return {*findings(json.loads(ran.stdout), "unknown")}

        assert unknown() == {"quorum-unknown", "broker-configs-unknown", "topics-unknown"}
        allow = ("acl", "create", "--allow-principal", "User:guest", "--operation", "Describe")
        cluster.real.done(*allow, "--operation", "DescribeConfigs", "--cluster")
        assert unknown() == {"topics-unknown"}
        cluster.real.done(*allow, "--topic", "small")
        assert unknown() == {"topic-configs-unknown"}
        cluster.real.done(*allow, "--operation", "DescribeConfigs", "--topic", "small")
        options = ("upgrade", "check", "--json", "-c", str(guest.command_config))
        report = json.loads(cluster.real.ktui_at(guest.bootstrap_servers, *options).stdout)
        assert ([*findings(report, "blocker")], findings(report, "unknown")) == (["segment-bytes"], {})
