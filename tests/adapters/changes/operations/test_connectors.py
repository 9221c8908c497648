"""Connector lifecycle changes, verified against the status that the Connect worker reports."""

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from pathlib import Path

import pytest

from ktui.adapters.changes.connectors.connector_operation import ConnectorChange
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.operations.delete_connector import DeleteConnector
from ktui.adapters.changes.operations.pause_connector import PauseConnector
from ktui.adapters.changes.operations.restart_connector import RestartConnector
from ktui.adapters.changes.operations.resume_connector import ResumeConnector
from ktui.adapters.changes.operations.stop_connector import StopConnector
from ktui.adapters.changes.plan import ChangeOutcome, OutcomeState
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import GuardError, RequestError, UnknownOutcomeError
from ktui.adapters.common.web_address import parse_web_address
from ktui.adapters.connectors.worker import ConnectWorker
from tests.adapters.changes.pauses import record_pauses
from tests.adapters.connectors.stub_worker import StubWorker
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.patience import PATIENCE_S

Make = Callable[[Callable[[ConnectWorker, str], ConnectorChange]], Awaitable[ChangeOutcome]]
KINDS = [RestartConnector, PauseConnector, ResumeConnector, StopConnector, DeleteConnector]


@pytest.fixture
def stub() -> Iterator[StubWorker]:
    with StubWorker() as worker:
        worker.put("to-s3", "RUNNING", "FAILED")
        yield worker


@pytest.fixture
def apply_change(stub: StubWorker, tmp_path: Path) -> Make:
    cluster = SimulatedCluster()
    paths = ChangePaths(tmp_path / "audit.jsonl", tmp_path / "deleted")
    operator = ChangeExecutor(cluster.admin, ConnectionConfig(), paths=paths, patience=WaitPolicy(0.2, 0.01))

    async def change(kind: Callable[[ConnectWorker, str], ConnectorChange]) -> ChangeOutcome:
        worker = ConnectWorker(parse_web_address(stub.url, ""), timeout_s=PATIENCE_S)
        plan = await operator.plan(kind(worker, "to-s3"))
        return await operator.apply(plan, typed=plan.confirmation.expected)

    return change


@pytest.mark.slow
async def test_connector_restart_asks_the_worker_to_restart_only_what_has_failed(
    stub: StubWorker, apply_change: Make
) -> None:
    outcome = await apply_change(RestartConnector)
    assert outcome == ChangeOutcome(OutcomeState.DONE, "to-s3 was restarted and is running.")
    assert stub.changes == ["POST /connectors/to-s3/restart?includeTasks=true&onlyFailed=true"]
    with pytest.raises(RequestError, match="neither to-s3 nor any of its tasks has failed"):
        await apply_change(RestartConnector)


@pytest.mark.slow
async def test_connector_restart_reports_the_error_if_the_connector_fails_again(
    stub: StubWorker, apply_change: Make
) -> None:
    stub.takes_effect = False
    outcome = await apply_change(RestartConnector)
    text = "to-s3 was restarted and failed again: no bucket orders (LoginException)"
    assert outcome == ChangeOutcome(OutcomeState.INCOMPLETE, text)


@pytest.mark.slow
async def test_connector_tasks_are_restarted_individually_before_kafka_3(
    stub: StubWorker, apply_change: Make
) -> None:
    stub.restarts_alone = True
    assert await apply_change(RestartConnector) == ChangeOutcome(
        OutcomeState.DONE, "to-s3 was restarted and is running."
    )
    assert stub.changes[1:] == ["POST /connectors/to-s3/tasks/1/restart"]


@pytest.mark.slow
async def test_connector_restart_has_an_unknown_outcome_if_a_task_restart_returns_http_500(
    stub: StubWorker, apply_change: Make
) -> None:
    stub.restarts_alone = True
    stub.refuses["POST /connectors/to-s3/tasks"] = (500, {"message": "no"})
    with pytest.raises(UnknownOutcomeError, match="unknown whether to-s3 was restarted"):
        await apply_change(RestartConnector)


@pytest.mark.slow
async def test_resuming_a_paused_connector_succeeds_even_if_it_has_no_tasks(
    stub: StubWorker, apply_change: Make
) -> None:
    """An example is a source connector whose tables do not exist yet."""
    stub.put("to-s3", state="PAUSED")
    assert await apply_change(ResumeConnector) == ChangeOutcome(OutcomeState.DONE, "to-s3 is resumed.")


@pytest.mark.slow
async def test_resuming_a_connector_warns_that_failed_tasks_need_a_restart(
    stub: StubWorker, apply_change: Make
) -> None:
    stub.put("to-s3", "PAUSED", "FAILED", state="PAUSED")
    stub.takes_effect = False
    making = asyncio.create_task(apply_change(ResumeConnector))
    while not stub.changes:  # noqa: ASYNC110 - a value of the double
        await asyncio.sleep(0.001)
    stub.put("to-s3", "RUNNING", "FAILED")
    outcome = await making
    assert (outcome.message, outcome.is_done) == ("to-s3 is resumed.", True)
    assert outcome.notes == (
        "The connector or one of its tasks has failed and will not run until it is restarted.",
    )


@pytest.mark.slow
async def test_connector_can_be_paused_resumed_stopped_and_deleted(
    stub: StubWorker, apply_change: Make
) -> None:
    for kind, words in (
        (PauseConnector, "paused"),
        (ResumeConnector, "resumed"),
        (StopConnector, "stopped"),
        (DeleteConnector, "deleted"),
    ):
        assert await apply_change(kind) == ChangeOutcome(OutcomeState.DONE, f"to-s3 is {words}.")
    assert stub.connectors == {}


@pytest.mark.slow
@pytest.mark.parametrize("kind", [PauseConnector, StopConnector, DeleteConnector])
async def test_connector_change_is_incomplete_if_the_worker_accepts_it_but_the_state_stays_the_same(
    stub: StubWorker, apply_change: Make, kind: type[ConnectorChange]
) -> None:
    stub.takes_effect = False
    assert (await apply_change(kind)).state is OutcomeState.INCOMPLETE


@pytest.mark.parametrize("kind", KINDS)
async def test_connector_change_is_refused_if_the_worker_belongs_to_another_kafka_cluster(
    stub: StubWorker, apply_change: Make, kind: type[ConnectorChange]
) -> None:
    stub.refuses["GET /"] = (200, {"kafka_cluster_id": "other"})
    with pytest.raises(GuardError, match="belongs to cluster other, not cluster-a"):
        await apply_change(kind)
    assert stub.changes == []


@pytest.mark.slow
async def test_pausing_a_connector_fails_with_advice_to_retry_while_the_workers_rebalance(
    stub: StubWorker, apply_change: Make
) -> None:
    stub.refuses["PUT"] = (409, {"message": "rebalance"})
    with pytest.raises(RequestError, match="rebalancing; try again"):
        await apply_change(PauseConnector)


@pytest.mark.slow
async def test_connector_change_has_an_unknown_outcome_if_forwarding_to_the_leader_fails(
    stub: StubWorker, apply_change: Make
) -> None:
    stub.refuses["PUT"] = (500, {"message": "IO Error trying to forward REST request: refused"})
    with pytest.raises(UnknownOutcomeError, match="unknown whether to-s3 was paused"):
        await apply_change(PauseConnector)


@pytest.mark.slow
async def test_redirected_connector_change_is_refused(stub, apply_change):
    stub.refuses["DELETE"] = (307, "")
    with pytest.raises(RequestError, match="HTTP 307"):
        await apply_change(DeleteConnector)


@pytest.mark.slow
@pytest.mark.parametrize("message", ["Request timed out", "Error trying to forward REST request"])
async def test_error_response_of_a_worker_is_not_reported_as_a_lost_connection(stub, apply_change, message):
    stub.refuses["DELETE"] = (500, {"message": message})
    with pytest.raises(UnknownOutcomeError, match="unknown whether to-s3 was deleted") as raised:
        await apply_change(DeleteConnector)
    assert "connection was lost" not in str(raised.value)


@pytest.mark.slow
@pytest.mark.parametrize("status", [408, 502, 503, 504])
async def test_connector_change_is_read_back_and_not_resent_after_a_gateway_error(stub, apply_change, status):
    stub.refuses["DELETE"] = (status, "<html>")
    with pytest.raises(UnknownOutcomeError, match=str(status)):
        await apply_change(DeleteConnector)
    assert stub.changes == ["DELETE /connectors/to-s3"]
    assert stub.received[-1].startswith("GET")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "method"), [(DeleteConnector, "DELETE"), (RestartConnector, "POST"), (ResumeConnector, "PUT")]
)
async def test_read_back_backs_off_after_a_gateway_error(stub, apply_change, monkeypatch, kind, method):
    if kind is ResumeConnector:
        stub.put("to-s3", "PAUSED", "UNASSIGNED")  # A settled state would end the wait early.
    stub.refuses[method] = (504, "<html>")
    pauses = record_pauses(monkeypatch, 8)
    with pytest.raises(UnknownOutcomeError):
        await apply_change(kind)
    assert pauses[:3] + pauses[-2:] == pytest.approx([0.01, 0.015, 0.0225, 0.1, 0.1])


@pytest.mark.slow
async def test_read_back_keeps_its_interval_after_an_accepted_change(stub, apply_change, monkeypatch):
    stub.takes_effect = False
    pauses = record_pauses(monkeypatch, 3)
    await apply_change(PauseConnector)
    assert pauses == [0.01] * 3
