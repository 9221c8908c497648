"""The refusals of `upgrade finalize`. `outcomes/` covers lost responses."""

from pathlib import Path
from unittest.mock import Mock

import pytest

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.operations import finalize_upgrade
from ktui.adapters.changes.operations.finalize_upgrade import FinalizeUpgrade
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.common.errors import ConfigError, GuardError, NothingToDoError, RequestError
from ktui.adapters.upgrades.findings import FindingSeverity
from ktui.adapters.upgrades.levels import ELR_VERSION, FeatureUpdate, parse_release
from ktui.adapters.upgrades.route import Step
from tests.adapters.changes.scenarios import with_combined_nodes
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.decoded import decoded


@pytest.fixture
def cluster() -> SimulatedCluster:
    return with_combined_nodes(SimulatedCluster())


@pytest.fixture
def executor(cluster: SimulatedCluster, tmp_path: Path) -> ChangeExecutor:
    return ChangeExecutor(cluster.admin, ConnectionConfig(), paths=ChangePaths(tmp_path / "audit", tmp_path))


@pytest.mark.parametrize(
    ("release", "undo"), [("4.2", "This can be undone"), ("4.3", "This cannot be undone")]
)
async def test_finalize_upgrade_plan_sends_only_a_validate_only_request(
    cluster: SimulatedCluster, executor: ChangeExecutor, release: str, undo: str
) -> None:
    assert (await executor.plan(FinalizeUpgrade(release))).undo.startswith(undo)
    assert [sent.validate_only for api, sent in cluster.requests if api is ApiKey.UPDATE_FEATURES] == [True]


async def test_finalize_upgrade_is_refused_if_a_broker_is_fenced_after_planning(
    cluster: SimulatedCluster, executor: ChangeExecutor
) -> None:
    plan = await executor.plan(FinalizeUpgrade("4.4"))
    cluster.fenced.add(9)
    with pytest.raises(GuardError, match="broker 9 is down"):
        await executor.apply(plan, typed="4.4")
    assert not cluster.changes


async def test_finalize_upgrade_is_refused_if_a_broker_disappears_after_planning(
    cluster: SimulatedCluster, executor: ChangeExecutor
) -> None:
    plan = await executor.plan(FinalizeUpgrade("4.4"))
    cluster.brokers.remove(2)
    with pytest.raises(GuardError, match="broker 2 has gone down"):
        await executor.apply(plan, typed="4.4")
    assert not cluster.changes


async def test_finalize_upgrade_is_refused_while_a_migration_from_zookeeper_is_in_progress(
    cluster: SimulatedCluster, executor: ChangeExecutor
) -> None:
    cluster.is_migrating = True
    cluster.finalized = {"metadata.version": 21}
    plan = await executor.plan(FinalizeUpgrade("3.9"))
    assert "migration from ZooKeeper is not finalized" in plan.refusals[0].message
    assert "cannot be undone" in plan.undo


async def test_finalizing_an_upgrade_is_refused_if_a_node_runs_a_release_too_new_for_ktui(
    cluster: SimulatedCluster, executor: ChangeExecutor
) -> None:
    cluster.versions[ApiKey.FETCH] = VersionRange(0, 99)
    plan = await executor.plan(FinalizeUpgrade("4.4"))
    assert "newer than this version of ktui" in plan.refusals[0].message


async def test_upgrade_finalization_planned_during_a_broker_outage_is_refused_even_after_the_outage(
    cluster: SimulatedCluster, executor: ChangeExecutor
) -> None:
    cluster.dead.add(2)
    plan = await executor.plan(FinalizeUpgrade("4.4"))
    cluster.dead.clear()
    with pytest.raises(GuardError, match="did not respond: broker 2"):
        await executor.apply(plan, typed="4.4")
    assert not cluster.changes


async def test_finalize_upgrade_reports_a_controller_validation_error(
    cluster: SimulatedCluster, executor: ChangeExecutor
) -> None:
    cluster.reject(ApiKey.UPDATE_FEATURES, 95, "Controller 7 only supports versions 1-21")
    with pytest.raises(RequestError, match="Controller 7 only supports"):
        await executor.plan(FinalizeUpgrade("4.4"))


async def test_finalizing_an_upgrade_is_refused_if_the_target_release_is_too_new_for_ktui(
    executor: ChangeExecutor,
) -> None:
    with pytest.raises(ConfigError, match="newer than this version of ktui"):
        await executor.plan(FinalizeUpgrade("4.5"))


@pytest.mark.parametrize("feature", ["a.version", ELR_VERSION, "group.version"])
def test_only_enabling_eligible_leaders_limits_the_undo(feature) -> None:
    change = FinalizeUpgrade("4.1", updates=(FeatureUpdate(decoded(feature), 0, 1),))
    undo = finalize_upgrade._undo_text(change, " ".join)
    assert undo.endswith(f"downgrade --feature {feature}=0")
    assert ("min.insync.replicas" in undo) is (feature == ELR_VERSION)


def test_refusal_names_only_the_nodes_with_an_older_release() -> None:
    nodes = [Mock(release=parse_release(text), release_text=text) for text in ("4.0", "4.1", "4.2")]
    sentences = finalize_upgrade._earlier_step_messages(
        Mock(nodes=nodes), Step.UPGRADE_NODES, FinalizeUpgrade("4.1")
    )
    assert next(sentences) == f"{nodes[0].name} runs Kafka 4.0."


@pytest.mark.slow
async def test_upgrade_is_finalized_only_once(cluster, executor) -> None:
    assert (await executor.apply(await executor.plan(FinalizeUpgrade("4.4")), typed="4.4")).is_done
    with pytest.raises(NothingToDoError):
        await executor.plan(FinalizeUpgrade("4.4"))


async def test_controller_times_out_before_the_client(cluster) -> None:
    await finalize_upgrade._send(cluster.admin, FinalizeUpgrade("4.4"), 10, validate_only=True)
    ((_, request),) = cluster.requests
    assert request.timeout.total_seconds() == 6


@pytest.mark.slow
async def test_new_broker_does_not_block_the_upgrade(cluster, executor) -> None:
    plan = await executor.plan(FinalizeUpgrade("4.4"))
    cluster.brokers.add(4)
    assert (await executor.apply(plan, typed="4.4")).is_done


@pytest.mark.parametrize(
    ("steps", "blockers", "warnings"),
    [
        ([], [], ["Risky. Fix: Wait."]),
        ([Step.FINALIZE_FEATURES], [], ["Risky. Fix: Wait."]),
        ([Step.UPGRADE_NODES, Step.FINALIZE_FEATURES], ["first."], []),
        ([Step.FINALIZE_MIGRATION, Step.FINALIZE_FEATURES], ["next step."], []),
    ],
)
def test_earlier_step_blocks_but_a_warning_does_not(monkeypatch, steps, blockers, warnings) -> None:
    findings = [
        Mock(id="upgrade-unconfirmed"),
        Mock(severity=FindingSeverity.WARNING, summary="Risky.", fix="Wait."),
    ]
    monkeypatch.setattr(finalize_upgrade, "remaining_steps", lambda *_: steps)
    monkeypatch.setattr(finalize_upgrade, "build_report", lambda *_: Mock(findings=findings))
    blocked, warned = finalize_upgrade._objections(Mock(nodes=()), FinalizeUpgrade("4.4"), " ".join)
    assert all(text.endswith(ending) for text, ending in zip(blocked, blockers, strict=True))
    assert warned == warnings
