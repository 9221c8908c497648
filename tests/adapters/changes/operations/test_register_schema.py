"""Registering a schema, with the outcome taken from the registry's responses."""

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.operations.register_schema import RegisterSchema
from ktui.adapters.changes.plan import ChangeOutcome, OutcomeState
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import RequestError, UnknownOutcomeError
from ktui.adapters.schemas.subjects import SubjectRegistry
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.patience import PATIENCE_S

OLD = {"type": "record", "name": "Order", "fields": []}
NEW = {**OLD, "fields": [{"name": "shop", "type": "string"}]}
LOOKUP_PATH = "/subjects/orders-value"
REGISTER = "/subjects/orders-value/versions"


@pytest.fixture
def stub() -> Iterator[StubRegistry]:
    with StubRegistry() as running:
        running.add_subject("orders-value", OLD)
        running.responses["/compatibility/subjects/orders-value/versions/1"] = {"is_compatible": True}
        yield running


@pytest.fixture
def operator(tmp_path: Path) -> ChangeExecutor:
    paths = ChangePaths(tmp_path / "audit.jsonl", tmp_path / "deleted")
    return ChangeExecutor(
        SimulatedCluster().admin, ConnectionConfig(), paths=paths, patience=WaitPolicy(0.2, 0.01)
    )


def change(stub: StubRegistry, subject: str = "orders-value") -> RegisterSchema:
    return RegisterSchema(
        SubjectRegistry(stub.url, PATIENCE_S), subject, "order.avsc", json.dumps(NEW), "AVRO"
    )


@pytest.mark.slow
async def test_registering_a_schema_under_an_existing_subject_reports_the_new_version_number(
    stub: StubRegistry, operator: ChangeExecutor
) -> None:
    plan = await operator.plan(change(stub))
    assert plan.facts == ("orders-value   follows version 1 (BACKWARD)",)
    stub.responses[LOOKUP_PATH] = {"version": 2}
    outcome = await operator.apply(plan)
    assert outcome == ChangeOutcome(OutcomeState.DONE, "Registered order.avsc as version 2 of orders-value.")
    with pytest.raises(RequestError, match="it is already version 2 of orders-value"):
        await operator.plan(change(stub))


async def test_schema_registration_plan_shows_that_the_subject_is_new(
    stub: StubRegistry, operator: ChangeExecutor
) -> None:
    assert (await operator.plan(change(stub, "new-value"))).facts == ("new-value   new subject",)


async def test_incompatible_schema_is_refused_during_planning(
    stub: StubRegistry, operator: ChangeExecutor
) -> None:
    stub.responses["/compatibility/subjects/orders-value/versions/1"] = {"is_compatible": False}
    with pytest.raises(
        RequestError, match="it violates BACKWARD compatibility: shop is new and has no default"
    ):
        await operator.plan(change(stub))


@pytest.mark.slow
async def test_registry_rejection_is_reported_with_its_http_status(
    stub: StubRegistry, operator: ChangeExecutor
) -> None:
    plan = await operator.plan(change(stub))
    stub.responses[REGISTER] = 409
    with pytest.raises(RequestError, match=r"order\.avsc was not registered: the registry returned HTTP 409"):
        await operator.apply(plan)


@pytest.mark.slow
async def test_schema_registration_without_a_response_has_an_unknown_outcome(
    stub: StubRegistry, operator: ChangeExecutor
) -> None:
    plan = await operator.plan(change(stub))
    stub.unanswered = {f"POST {REGISTER}"}
    with pytest.raises(UnknownOutcomeError, match=r"It is unknown whether order\.avsc was registered"):
        await operator.apply(plan)
