"""A cluster whose bootstrap address responds while no advertised address does is not reachable, on every surface."""

import time
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import UNREACHABLE_LISTENERS, ClusterSnapshot, ReadFailure
from ktui.adapters.cluster.problems.brokers import check_cluster_unreachable
from ktui.adapters.common.errors import (
    AdapterError,
    AuthenticationError,
    ConnectError,
    ConnectStep,
    FailureKind,
)
from ktui.adapters.live.oneshot import Need, open_cluster
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.polling.advertised import AdvertisedPoller
from ktui.adapters.polling.mode_and_log_dirs import ModePoller
from ktui.adapters.problems.model import SuggestedAction
from ktui.tui.clusters.summary import ClusterHealth
from ktui.tui.problems.descriptions import next_step, problem_title
from ktui.tui.problems.verdict import health_verdict
from ktui.widgets.text.cells import Tone
from tests.support.clusters.foreign import BROKERS, MISSING, Foreign, refusing
from tests.support.network.non_kafka_servers import closed_port
from tests.support.patience import PROCESS_PATIENCE_S
from tests.support.programs.watch_process import WatchProcess
from tests.tui.clusters.known_clusters import KnownClustersFactory, profile, wait_for_summary
from tests.tui.clusters.known_clusters import make_known_clusters as make_known_clusters


@pytest.fixture
def server() -> Iterator[Foreign]:
    port = int(closed_port().rpartition(":")[2])
    with refusing(MISSING, elsewhere=dict.fromkeys(BROKERS, port)) as server:
        yield server


@pytest.mark.slow
async def test_console_header_shows_an_unreachable_advertised_address(server: Foreign) -> None:
    async with open_cluster(
        ConnectionConfig(bootstrap_servers=(server.address,), timeout_s=PROCESS_PATIENCE_S)
    ) as cluster:
        snapshot = await cluster.snapshot(needs=Need.REACHABILITY)
    header = health_verdict(snapshot, ProblemDetector().check(snapshot, now=time.time()))
    assert (header.words, header.tone) == (
        f"cannot reach advertised 127.0.0.1:{server.elsewhere[1]}",
        Tone.BAD,
    )
    assert snapshot.topics.health.offline == 0, "other clients may well be served"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("error_class", "kind", "action"),
    [
        (ConnectError, FailureKind.TICKET, SuggestedAction.AUTHENTICATE),
        (AuthenticationError, FailureKind.SASL, SuggestedAction.AUTHENTICATE),
        (ConnectError, FailureKind.SERVICE_PRINCIPAL, SuggestedAction.CHECK_LISTENERS),
    ],
)
async def test_authentication_failure_is_not_blamed_on_the_advertised_listeners(
    server: Foreign,
    monkeypatch: pytest.MonkeyPatch,
    error_class: type[ConnectError],
    kind: FailureKind,
    action: SuggestedAction,
) -> None:
    error = error_class("127.0.0.1:1", ConnectStep.SASL, "failed", kind)
    monkeypatch.setattr(AdvertisedPoller, "_connect", AsyncMock(side_effect=error))
    async with open_cluster(
        ConnectionConfig(bootstrap_servers=(server.address,), timeout_s=PROCESS_PATIENCE_S)
    ) as cluster:
        snapshot = await cluster.snapshot(needs=Need.REACHABILITY)
    assert [problem.next for problem in check_cluster_unreachable(snapshot)] == [action]


@pytest.mark.slow
async def test_reachability_check_opens_no_extra_connections_to_slow_brokers(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    for module in ("advertised", "mode_and_log_dirs"):
        monkeypatch.setattr(f"ktui.adapters.polling.{module}.QUICK_TIMEOUT_S", PROCESS_PATIENCE_S)
    connect = AsyncMock()
    monkeypatch.setattr(AdvertisedPoller, "_connect", connect)
    with refusing(MISSING, throttle_ms=300) as distant, refusing(MISSING) as server:
        server.elsewhere.update(dict.fromkeys(BROKERS, distant.address.port))
        async with open_cluster(
            ConnectionConfig(bootstrap_servers=(server.address,), timeout_s=PROCESS_PATIENCE_S)
        ) as cluster:
            assert (await cluster.snapshot(needs=Need.REACHABILITY)).listener_fault is None
    connect.assert_not_called()


@pytest.mark.slow
def test_cluster_list_shows_a_cluster_as_unreachable_until_an_advertised_address_responds(
    server: Foreign, make_known_clusters: KnownClustersFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    # The new address alone must trigger a probe: the one that a refresh starts can still use the old address.
    monkeypatch.setattr("ktui.adapters.polling.advertised.PROBE_PERIOD_S", 3_600.0)
    monkeypatch.setattr(
        "ktui.adapters.live.poll_source.PollSource.refresh", lambda source: source.brokers.hurry()
    )
    known = make_known_clusters(profile("a", server.address))
    silent = wait_for_summary(known, "a", lambda glance: glance.health is ClusterHealth.SILENT)
    assert silent.failure_label == f"cannot reach advertised 127.0.0.1:{server.elsewhere[1]}"
    del server.elsewhere[3]
    known.by_name["a"].refresh(with_login=False)
    wait_for_summary(known, "a", lambda glance: glance.is_responding)


@pytest.mark.slow
def test_watch_command_reports_a_cluster_as_down_if_its_advertised_addresses_are_unreachable(
    server: Foreign, tmp_path: Path
) -> None:
    with WatchProcess(tmp_path, config=profile("a", server.address)) as watch:
        problem = 'ktui_problem{key="cluster-unreachable",kind="cluster-unreachable",severity="red"}'
        watch.wait_for({"ktui_up": 0, problem: 1})
        watch.wait_for_output(f"advertises 127.0.0.1:{server.elsewhere[1]}")


@pytest.mark.slow
async def test_addresses_that_have_worked_are_not_blamed_on_the_advertised_listeners(monkeypatch) -> None:
    error = ConnectError("127.0.0.1:1", ConnectStep.CONNECT, "timed out", FailureKind.TIMEOUT)
    with refusing(MISSING) as server:
        config = ConnectionConfig(bootstrap_servers=(server.address,), timeout_s=PROCESS_PATIENCE_S)
        async with open_cluster(config) as cluster:
            assert (await cluster.snapshot(needs=Need.REACHABILITY)).listener_fault is None
            poller = cluster.live.poll.advertised
            await poller.poll()
            monkeypatch.setattr(ModePoller, "reaches_any", False)
            monkeypatch.setattr(AdvertisedPoller, "_connect", AsyncMock(side_effect=error))
            with pytest.raises(AdapterError, match="no longer responds") as raised:
                await poller.poll()
    fault = ReadFailure(*UNREACHABLE_LISTENERS, str(raised.value), 5.0, kind=raised.value.kind)
    (problem,) = check_cluster_unreachable(ClusterSnapshot(faults=(fault,)))
    assert "advertised" not in f"{problem.reason} {problem_title(problem)} {next_step(problem).words}"
    assert problem.may_be_network


@pytest.mark.slow
async def test_address_that_has_never_worked_is_blamed_although_another_broker_has_responded(
    monkeypatch,
) -> None:
    error = ConnectError("127.0.0.1:1", ConnectStep.PROTOCOL, "no response within 5 s", FailureKind.TIMEOUT)
    with refusing(MISSING) as server:
        config = ConnectionConfig(bootstrap_servers=(server.address,), timeout_s=PROCESS_PATIENCE_S)
        async with open_cluster(config) as cluster:
            await cluster.snapshot(needs=Need.REACHABILITY)
            state = cluster.live.poll.advertised.state
            good, bad = sorted(state.up)[:2]
            versions = SimpleNamespace(first_round=AsyncMock(), reaches_any=True, reached=[good])
            view = SimpleNamespace(up={good, bad}, pool=state.pool, is_oriented=state.is_oriented)
            poller = AdvertisedPoller(state, versions, lambda: None)
            poller.state = view
            await poller.poll()
            view.up, versions.reaches_any, versions.reached = {bad}, False, []
            monkeypatch.setattr(poller, "_connect", AsyncMock(side_effect=error))
            with pytest.raises(AdapterError, match=r"\(connected, but no response .*advertised\.listeners"):
                await poller.poll()
