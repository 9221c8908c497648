"""The plan to change the offsets of a connector, and the evidence that it has them."""

import json
from contextlib import nullcontext
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.changes.operations.reset_connector_offsets import ResetConnectorOffsets
from ktui.adapters.changes.operations.set_connector_offsets import SetConnectorOffsets
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.common.errors import GuardError, RequestError
from ktui.adapters.connectors.model import Connector
from ktui.adapters.connectors.offsets import parse_offsets
from tests.adapters.changes.fake_worker import FakeWorker
from tests.support.decoded import decoded


@pytest.mark.parametrize(
    ("offsets", "is_applied"), [(["orders:0=42"], True), (["orders:0=42", "orders:1=7"], False)]
)
async def test_every_partition_must_match(offsets: list[str], is_applied: bool) -> None:
    change = SetConnectorOffsets(FakeWorker(), "sink", tuple(parse_offsets(offsets)))
    assert await operation_for(change).is_applied(change) is is_applied


def test_connector_must_still_be_stopped() -> None:
    operation = operation_for(SetConnectorOffsets(FakeWorker(), "sink"))
    found = (None, *(Connector("sink", "sink", decoded(state), "w") for state in ("RUNNING", "STOPPED")))
    assert [*map(operation.has_taken_effect, found)] == [False, False, True]


@pytest.fixture
def worker(stage) -> FakeWorker:
    worker = FakeWorker()
    worker.reset_for(stage.cluster, decoded("STOPPED"))
    return worker


@pytest.mark.parametrize("state", ["RUNNING", "UNASSIGNED"])
async def test_no_other_state_counts_as_stopped(stage, worker, state) -> None:
    worker.reset_for(stage.cluster, state)
    change = ResetConnectorOffsets(worker, "sink")
    with pytest.raises(RequestError, match="Stop it first"):
        await stage.plan(change)
    assert not operation_for(change).has_taken_effect(await worker.connector("sink"))


async def test_plan_lists_only_the_offsets_that_change(stage, worker) -> None:
    worker.offsets = AsyncMock(return_value=parse_offsets(["a:0=1", "a:1=2"]))
    plan = await stage.plan(SetConnectorOffsets(worker, "sink", parse_offsets(["a:0=1", "a:1=5", "a:2=6"])))
    assert [fact for fact in plan.facts if fact.startswith("a:")] == ["a:1   2 → 5", "a:2   none → 6"]
    assert "a:0=1, a:1=2" in plan.undo


@pytest.mark.parametrize(
    ("targets", "now", "is_outdated"),
    [
        (["orders:0=7"], ["orders:0=42", "orders:1=1"], False),
        (["orders:0=7"], ["orders:0=7"], False),
        (["orders:0=7"], ["orders:0=43"], True),
        ([], ["orders:0=42", "orders:1=1"], True),
        ([], [], False),
    ],
)
async def test_plan_is_outdated_if_it_would_overwrite_an_unseen_offset(
    stage, worker, targets, now, is_outdated
) -> None:
    kind = SetConnectorOffsets if targets else ResetConnectorOffsets
    plan = await stage.plan(kind(worker, "sink", parse_offsets(targets)))
    (offsets,) = (each for each in plan.preconditions if each.name == "connector offsets")
    with pytest.raises(GuardError) if is_outdated else nullcontext():
        offsets.check(parse_offsets(now))


@pytest.mark.parametrize("has_file", [False, True])
def test_typed_offsets_are_added_to_those_of_the_file(worker, tmp_path, has_file) -> None:
    saved = SetConnectorOffsets(worker, "sink", tuple(parse_offsets(["a:0=1"])))
    path = tmp_path / "offsets.json"
    path.write_text(json.dumps({"offsets": [each.document for each in saved.offsets]}))
    values = {
        "worker": worker,
        "connector": "sink",
        "file": str(path) if has_file else None,
        "typed": ["a:1=2"],
    }
    assert [each.partition_text for each in operation_for(saved).build_change(values).offsets] == [
        "a:0"
    ] * has_file + ["a:1"]


def test_web_view_can_tell_which_field_names_a_local_file(worker) -> None:
    fields = operation_for(SetConnectorOffsets(worker, "sink")).fields
    assert [(each.is_file, each.is_many) for each in fields[1:]] == [(True, False), (False, True)]


@pytest.mark.parametrize(
    "message", ["The offsets were reset.", "If it manages offsets externally, reset those too."]
)
async def test_outcome_passes_on_that_offsets_may_be_stored_elsewhere(stage, worker, message) -> None:
    worker.send = AsyncMock(return_value={"message": message})
    assert bool((await stage.do(ResetConnectorOffsets(worker, "sink"))).notes) is ("externally" in message)
