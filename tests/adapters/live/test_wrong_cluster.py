"""Commands, the console's feed and `doctor` on addresses that lead to two clusters."""

import asyncio
import json
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from ktui.adapters.changes.topic_spec import CreateTopic
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.common.errors import GuardError, WrongClusterError
from ktui.adapters.live import connect
from ktui.adapters.live.connect import make_cluster
from ktui.adapters.live.diagnostics import ConnectionCheck, diagnose_cluster
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.polling import brokers, mismatches
from ktui.adapters.problems.model import Severity
from tests.support.clusters.foreign import MISSING, OPTIONAL, Foreign
from tests.support.live import Live, target
from tests.support.network.non_kafka_servers import black_hole, closed_port
from tests.support.network.switchable_forward import SwitchableForward
from tests.support.patience import PATIENCE_S

pytestmark = pytest.mark.slow

ID_REQUESTS = {ApiKey.API_VERSIONS, ApiKey.METADATA}


@pytest.fixture(autouse=True)
def patient_probes(monkeypatch: pytest.MonkeyPatch) -> None:
    """On a busy machine, a probe that timed out would hide the mismatch."""
    for module in (brokers, connect, mismatches):
        monkeypatch.setattr(module, "QUICK_TIMEOUT_S", PATIENCE_S)


@pytest.fixture
def ours() -> Iterator[Foreign]:
    with Foreign(cluster_id="A") as server:
        yield server


@pytest.fixture
def other() -> Iterator[Foreign]:
    with Foreign(cluster_id="B") as server:
        yield server


@pytest.fixture
def forward(ours: Foreign) -> Iterator[SwitchableForward]:
    """The only route to our cluster: all its brokers advertise this address."""
    with SwitchableForward(str(ours.address)) as made:
        ours.elsewhere = dict.fromkeys((1, 2, 3), int(made.address.rpartition(":")[2]))
        yield made


async def test_cli_fails_if_an_advertised_broker_address_belongs_to_another_cluster(
    ours: Foreign, other: Foreign
) -> None:
    ours.elsewhere = {3: other.address.port}
    async with open_cluster(target(str(ours.address))) as cluster:
        with pytest.raises(
            WrongClusterError, match=f"{other.address} belongs to cluster B, not A .*broker 3"
        ):
            await cluster.snapshot()
    assert set(other.received) == ID_REQUESTS


async def test_cli_fails_if_the_bootstrap_servers_belong_to_different_clusters(
    ours: Foreign, other: Foreign, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(mismatches, "MIN_WAIT_S", PATIENCE_S)
    async with open_cluster(target(f"{ours.address},{other.address}")) as cluster:
        with pytest.raises(WrongClusterError, match=r"belongs to cluster (B, not A|A, not B)"):
            await cluster.snapshot()


@pytest.mark.parametrize("is_first", [True, False])
async def test_cli_does_not_wait_for_an_unresponsive_bootstrap_server_if_another_responds(
    ours: Foreign, monkeypatch: pytest.MonkeyPatch, is_first: bool
) -> None:
    monkeypatch.setattr(mismatches, "QUICK_TIMEOUT_S", 3600)
    ours.refusals = dict.fromkeys(OPTIONAL, MISSING)
    with black_hole() as silent:
        servers = f"{silent.address},{ours.address}" if is_first else f"{ours.address},{silent.address}"
        async with open_cluster(target(servers)) as cluster:
            assert not (await cluster.snapshot()).is_partial


@pytest.mark.parametrize("is_advertised", [True, False])
async def test_topic_creation_is_refused_and_audited_if_one_address_belongs_to_another_cluster(
    ours: Foreign, other: Foreign, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, is_advertised: bool
) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    ours.elsewhere = {3: other.address.port} if is_advertised else {}
    servers = str(ours.address) if is_advertised else f"{ours.address},{other.address}"
    async with open_cluster(replace(target(servers), expect_cluster_id="A"), for_change=True) as cluster:
        await cluster.wait_until_reachable()
        with pytest.raises(
            GuardError, match=f"new was not created.*{other.address}.*Nothing was sent"
        ) as raised:
            await cluster.operator.plan(CreateTopic("new", 1, 1))
    line = json.loads((tmp_path / "ktui" / "audit.jsonl").read_text())
    assert (line["phase"], line["cluster_id"], line["detail"]) == ("refused", "A", str(raised.value))


@pytest.mark.parametrize("is_advertised", [True, False])
async def test_doctor_reports_an_address_that_belongs_to_another_cluster(
    ours: Foreign, other: Foreign, is_advertised: bool
) -> None:
    ours.elsewhere = {3: other.address.port} if is_advertised else {}
    servers = str(ours.address) if is_advertised else f"{ours.address},{other.address}"
    (failed,) = [finding async for finding in diagnose_cluster(target(servers)) if not finding.is_ok]
    assert isinstance(failed, ConnectionCheck)
    assert str(failed.mismatch) == f"{other.address} belongs to cluster B, not A"


def test_cluster_id_mismatch_is_a_critical_problem_until_the_address_is_corrected(
    ours: Foreign, other: Foreign, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(mismatches, "RECHECK_PERIOD_S", 0.05)
    with SwitchableForward(str(other.address)) as forward:
        ours.elsewhere = {3: int(forward.address.rpartition(":")[2])}
        with Live(target(str(ours.address))) as live:
            seen = live.wait(lambda snapshot: any(f.what == "cluster mismatch" for f in snapshot.faults))
            worst = ProblemDetector().check(seen, now=0).worst
            assert worst is not None
            assert (worst.key, worst.severity) == (f"cluster-mismatch:{forward.address}", Severity.RED)
            forward.switch_to(str(ours.address))
            live.wait(lambda snapshot: all(f.what != "cluster mismatch" for f in snapshot.faults))


@pytest.mark.parametrize("expected", [None, "A"])
def test_console_can_switch_to_a_recreated_cluster_unless_a_cluster_id_is_configured(
    forward: SwitchableForward, other: Foreign, expected: str | None
) -> None:
    with Live(replace(target(forward.address), expect_cluster_id=expected)) as live:
        live.wait(lambda snapshot: snapshot.is_loaded and snapshot.cluster_id == "A")
        forward.switch_to(str(other.address))
        assert live.wait(lambda snapshot: snapshot.reaches_other_cluster).cluster_id == "A"
        assert f"{forward.address} belongs to cluster B, not A" in str(live.feed.last_error())
        assert set(other.received) == ID_REQUESTS
        has_switched = live.feed.submit(lambda cluster: cluster.switch_to_replacement()).result(PATIENCE_S)
        assert has_switched == live.feed.lock.is_locked == (expected is None)
        if has_switched:
            live.wait(lambda snapshot: snapshot.cluster_id == "B" and not snapshot.reaches_other_cluster)


async def test_connection_can_opt_in_to_switching_automatically_to_a_recreated_cluster(
    forward: SwitchableForward, other: Foreign
) -> None:
    async with open_cluster(target(forward.address), follows_replacement=True) as cluster:
        await cluster.snapshot()
        tail = cluster.pool.sibling()
        forward.switch_to(str(other.address))
        async with asyncio.timeout(PATIENCE_S):
            while cluster.newest().cluster_id != "B":  # noqa: ASYNC110 - snapshots are polled
                await asyncio.sleep(0.01)
        assert tail.identity is not None
        assert tail.identity.cluster_id == "A"


async def test_connection_does_not_fail_over_to_a_bootstrap_server_of_another_cluster(
    forward: SwitchableForward, other: Foreign
) -> None:
    cluster = make_cluster(target(f"{forward.address},{other.address}"), follows_replacement=True)
    assert cluster.pool.identity is not None
    cluster.pool.identity.pin("A")
    try:
        await cluster.poll.brokers.poll()
        forward.switch_to(closed_port())
        with pytest.raises(WrongClusterError):
            await cluster.poll.brokers.poll()
    finally:
        await cluster.close()
