"""A broker's evidence about a ZooKeeper that ktui cannot reach."""

import os
from dataclasses import replace
from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.client.connections.blocking.persistence import MARKER, has_persistent_state
from ktui.adapters.client.connections.blocking.policy import Reach, Role
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.cluster.events import SourceName, SourceState, Stamp
from ktui.adapters.cluster.model import (
    NO_ZOOKEEPER,
    VERSIONS,
    ZOOKEEPER_ROUTE,
    ClusterSnapshot,
    Mode,
    ReadFailure,
)
from ktui.adapters.common.errors import FailureKind, NoResponseError, RequestWithheldError
from ktui.adapters.groups.snapshot import EMPTY_GROUPS
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.live.snapshot_reducer import SnapshotReducer
from ktui.adapters.polling import zookeeper_witness
from ktui.adapters.polling.scope import WHOLE_CLUSTER
from ktui.adapters.polling.zookeeper_witness import ZooKeeperWitnessPoller
from ktui.adapters.problems.recovery import recovery_steps
from ktui.adapters.zookeeper.connection.ensemble import parse_ensemble
from ktui.adapters.zookeeper.connection.server_status import NO_QUORUM, ServerStatus
from ktui.adapters.zookeeper.source import ZooKeeperSource
from ktui.tui.cli.printing import print_read_failures
from ktui.tui.cli.status.check import StatusReport
from ktui.tui.problems.outage import summarize_outage
from ktui.tui.text.times import TimeFormatter
from tests.adapters.polling.poll_states import state
from tests.tui.builders import NOW, kraft, topic

CONFIGS = ({"orders": object()}, {})


@pytest.mark.parametrize("threads", [8, 2])
@pytest.mark.parametrize(
    ("responses", "is_down"),
    [
        pytest.param([CONFIGS], False, id="working"),
        pytest.param(
            [CONFIGS, NoResponseError("timed out"), RequestWithheldError("busy")], True, id="fails-later"
        ),
        pytest.param([NoResponseError("timed out"), CONFIGS], False, id="returns"),
        pytest.param([({}, {"orders": object()})], True, id="denied"),
    ],
)
async def test_unreachable_zookeeper_is_not_an_outage_while_a_broker_reads_from_it(
    responses: list[object], is_down: bool, threads: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(zookeeper_witness, "fetch_topic_settings", fetch := AsyncMock(side_effect=responses))
    configs = {"num.io.threads": Mock(value=str(threads))}
    monkeypatch.setattr(zookeeper_witness, "describe_broker_configs", AsyncMock(return_value=configs))
    is_down |= threads == 2
    polled, events = state(Mode.ZOOKEEPER, zookeeper="z:2181")
    pool = polled.pool = Mock()
    pool.sibling.return_value = pool
    pool.link.return_value.versions = AsyncMock(return_value={ApiKey.LEADER_AND_ISR: None})

    def snapshot() -> ClusterSnapshot:
        return replace(
            kraft([topic("orders", 1)]), mode=Mode.ZOOKEEPER, faults=SnapshotReducer().apply(events).faults
        )

    poller = ZooKeeperWitnessPoller(polled, snapshot)
    await poller.poll()
    pool.link.assert_not_called()
    events.append(
        SourceState(
            Stamp(SourceName.ZOOKEEPER, NOW), *NO_ZOOKEEPER, "refused", blocks=True, kind=FailureKind.REFUSED
        )
    )
    for _ in responses:
        await poller.poll()

    assert fetch.called is (threads == 8)
    assert len({call.args[0] for call in pool.link.call_args_list}) == 1
    assert [problem.severity for problem in events.problems()] == ["red" if is_down else "amber"]
    assert snapshot().is_metadata_frozen is is_down
    assert polled.may_zookeeper_work is not is_down
    assert bool(recovery_steps(events.problems())) is is_down
    assert bool(summarize_outage(snapshot(), TimeFormatter())) is is_down


@pytest.mark.parametrize("servers", ["z1,z2,z3", "one-name-for-all"])
async def test_no_broker_is_asked_if_the_ensemble_itself_reports_that_it_has_no_quorum(
    servers: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    ensemble = parse_ensemble(servers, "-z")
    statuses = [ServerStatus(address, False, NO_QUORUM) for address in ensemble.addresses]
    monkeypatch.setattr(ZooKeeperSource, "server_statuses", AsyncMock(return_value=statuses))
    polled, _ = state(Mode.ZOOKEEPER)
    pool = polled.pool = Mock()
    poller = ZooKeeperWitnessPoller(polled, lambda: kraft([topic("orders", 1)]))
    poller.reports_no_quorum = ZooKeeperSource(ensemble).reports_no_quorum

    assert await poller.is_zookeeper_working() is False
    assert pool.mock_calls == []


@pytest.mark.parametrize(("is_up", "threads", "probes"), [(True, 8, 3), (False, 8, 1), (True, 2, 0)])
async def test_guard_gets_registrations_from_a_broker_only_while_it_reads_from_zookeeper(
    is_up: bool, threads: int, probes: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    fetch = AsyncMock(return_value=CONFIGS, side_effect=None if is_up else NoResponseError("timed out"))
    configs = {"num.io.threads": Mock(value=str(threads))}
    monkeypatch.setattr(zookeeper_witness, "fetch_topic_settings", fetch)
    monkeypatch.setattr(zookeeper_witness, "describe_broker_configs", AsyncMock(return_value=configs))
    monkeypatch.setattr(zookeeper_witness, "read_view", AsyncMock(return_value=Mock(brokers=(1, 3))))
    polled, _ = state(Mode.ZOOKEEPER, zookeeper="z:2181")
    pool = polled.pool = Mock()
    pool.sibling.return_value = pool
    pool.link.return_value.versions = AsyncMock(return_value={ApiKey.LEADER_AND_ISR: None})
    faults = (ReadFailure(*NO_ZOOKEEPER, "refused", NOW, blocks=True, kind=FailureKind.REFUSED),)
    poller = ZooKeeperWitnessPoller(polled, lambda: ClusterSnapshot(mode=Mode.ZOOKEEPER, faults=faults))
    poller.list_topics = listing = AsyncMock(return_value=["orders"])
    unreachable = AsyncMock(side_effect=NoResponseError("refused"))

    for _ in range(3):
        if is_up and probes:
            assert (await poller.registrations(unreachable)).brokers == {1, 3}
        else:
            with pytest.raises(NoResponseError):
                await poller.registrations(unreachable)

    assert (fetch.call_count, listing.call_count) == (probes, 1)


@pytest.mark.parametrize(
    ("role", "is_frozen"),
    [(Role.COMMAND, True), (Role.WATCH, True), (Role.STATUS, False), (Role.CONSOLE, False)],
)
async def test_no_broker_is_asked_if_the_failing_address_has_worked_before(
    role: Role, is_frozen: bool
) -> None:
    polled, events = state(Mode.ZOOKEEPER, zookeeper="z:2181")
    pool = polled.pool = Mock()

    def snapshot() -> ClusterSnapshot:
        return replace(
            kraft([topic("orders", 1)]), mode=Mode.ZOOKEEPER, faults=SnapshotReducer().apply(events).faults
        )

    poller = ZooKeeperWitnessPoller(polled, snapshot)
    poller.policy.role = role
    poller.is_route_lost = lambda: True
    events.append(
        SourceState(
            Stamp(SourceName.ZOOKEEPER, NOW), *NO_ZOOKEEPER, "refused", blocks=True, kind=FailureKind.REFUSED
        )
    )

    await poller.poll()

    assert snapshot().is_metadata_frozen is is_frozen
    assert snapshot().may_brokers_lack_zookeeper is not is_frozen
    assert pool.mock_calls == []


def test_result_is_not_printed_as_a_failed_read(capsys: pytest.CaptureFixture[str]) -> None:
    print_read_failures([ReadFailure(ZOOKEEPER_ROUTE, "this machine", "blocked", NOW)])

    assert "could not read" not in capsys.readouterr().err


@pytest.mark.parametrize("situation", ["new container", "persistent state", "refusing broker"])
async def test_single_check_in_a_new_container_risks_no_thread_and_claims_no_outage(
    situation, tmp_path, monkeypatch
):
    monkeypatch.setattr("platformdirs.user_state_path", lambda *_, **__: tmp_path)
    assert not has_persistent_state()
    if situation == "persistent state":
        os.utime(tmp_path / MARKER, (0, 0))
    monkeypatch.setattr(
        zookeeper_witness, "fetch_topic_settings", fetch := AsyncMock(side_effect=NoResponseError(""))
    )
    monkeypatch.setattr(zookeeper_witness, "_can_spare_a_thread", AsyncMock(return_value=True))
    polled, events = state(Mode.ZOOKEEPER, zookeeper="z:2181")
    pool = polled.pool = Mock()
    pool.sibling.return_value = pool
    polled.scope = WHOLE_CLUSTER
    pool.link.return_value.versions = AsyncMock(return_value={ApiKey.LEADER_AND_ISR: None})
    polled.set_fault(*NO_ZOOKEEPER, "refused", blocks=True, kind=FailureKind.REFUSED)
    if situation == "refusing broker":
        polled.set_fault(VERSIONS, "broker 3", "refused", kind=FailureKind.REFUSED)

    def snapshot() -> ClusterSnapshot:
        return replace(
            kraft([topic("orders", 1)]), mode=Mode.ZOOKEEPER, faults=SnapshotReducer().apply(events).faults
        )

    await ZooKeeperWitnessPoller(polled, snapshot).poll()

    assert fetch.called is snapshot().is_metadata_frozen is (situation != "new container")
    assert not any(problem.may_be_running for problem in events.problems())


@pytest.mark.parametrize("role", [Role.CONSOLE, Role.STATUS])
@pytest.mark.parametrize(("has_stopped", "severity", "strict_code"), [(False, "amber", 2), (True, "red", 1)])
async def test_consoles_and_status_ask_no_broker_and_strict_fails_if_zookeeper_may_be_down(
    role, has_stopped, severity, strict_code
):
    polled, events = state(Mode.ZOOKEEPER, zookeeper="z:2181")
    polled.pool = Mock()
    polled.set_fault(*NO_ZOOKEEPER, "refused", blocks=True, kind=FailureKind.REFUSED)

    def snapshot():
        return replace(
            kraft([topic("orders", 1)]), mode=Mode.ZOOKEEPER, faults=SnapshotReducer().apply(events).faults
        )

    poller = ZooKeeperWitnessPoller(polled, snapshot)
    poller.policy.role = role
    poller.policy.reach = lambda: Reach.DOWN
    poller.has_stopped = AsyncMock(return_value=has_stopped)
    await poller.poll()

    report = StatusReport(snapshot(), None, EMPTY_GROUPS, ProblemDetector().check(snapshot(), now=NOW))
    assert polled.pool.mock_calls == []
    assert [problem.severity for problem in events.problems()] == [severity]
    assert report.code(is_strict=True) == strict_code
