"""Creating connectors and changing their configs and offsets. Secrets are sent only to the
Connect worker.
"""

import re
from collections.abc import Awaitable, Callable, Iterator
from functools import partial
from pathlib import Path

import pytest

from ktui.adapters.changes.connectors.connector_operation import ConnectorChange
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.operations.create_connector import CreateConnector
from ktui.adapters.changes.operations.edit_connector import EditConnector
from ktui.adapters.changes.operations.reset_connector_offsets import ResetConnectorOffsets
from ktui.adapters.changes.operations.set_connector_offsets import SetConnectorOffsets
from ktui.adapters.changes.plan import ChangePlan, OutcomeState
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import ConfigError, RequestError, UnknownOutcomeError
from ktui.adapters.common.secret import Secret
from ktui.adapters.common.web_address import parse_web_address
from ktui.adapters.connectors.configuration import InvalidConnectorConfigError
from ktui.adapters.connectors.offsets import parse_offsets, read_offsets
from ktui.adapters.connectors.worker import ConnectWorker
from tests.adapters.connectors.stub_worker import KIND, StubWorker
from tests.support.clusters.simulated.cluster import SimulatedCluster

Make = Callable[[Callable[[ConnectWorker, str], ConnectorChange]], Awaitable[str]]
NEW = {"connector.class": Secret(KIND), "db.password": Secret("hunter2"), "pin": Secret("hunter3")}


@pytest.fixture
def stub() -> Iterator[StubWorker]:
    with StubWorker() as worker:
        worker.put("to-s3", "RUNNING", pin="hunter1", url="http://me:hunter4@s3/")
        worker.passwords = ["pin"]
        yield worker


@pytest.fixture
def operator(tmp_path: Path) -> ChangeExecutor:
    paths = ChangePaths(tmp_path / "audit.jsonl", tmp_path / "deleted")
    return ChangeExecutor(
        SimulatedCluster().admin, ConnectionConfig(), paths=paths, patience=WaitPolicy(0.2, 0.01)
    )


@pytest.fixture
def apply_change(stub: StubWorker, operator: ChangeExecutor, tmp_path: Path) -> Iterator[Make]:
    """Apply connector changes, then check that no secret appears in any output or in the audit
    log.
    """
    seen: list[object] = []

    async def change(kind: Callable[[ConnectWorker, str], ConnectorChange]) -> str:
        operation = kind(ConnectWorker(parse_web_address(stub.url, ""), timeout_s=2), "to-s3")
        plan: ChangePlan = await operator.plan(operation)
        outcome = await operator.apply(plan, typed=plan.confirmation.expected)
        seen.extend((operation, plan, outcome))
        assert outcome.state is OutcomeState.DONE, outcome
        return outcome.message

    yield change
    audit = tmp_path / "audit.jsonl"
    assert "hunter" not in repr(seen) + (audit.read_text() if audit.exists() else "")


@pytest.mark.slow
async def test_connector_edit_does_not_overwrite_secrets_with_their_masked_placeholders(
    stub: StubWorker, apply_change: Make
) -> None:
    sets = {"topics": Secret("new"), "pin": Secret("***"), "url": Secret("http://***@s3/")}
    assert await apply_change(partial(EditConnector, sets=sets)) == "to-s3 was changed and is running."
    config = {"connector.class": KIND, "topics": "new", "pin": "hunter1", "url": "http://me:hunter4@s3/"}
    assert stub.sent[-1] == config
    await apply_change(partial(EditConnector, deletes=("url",), sets={"pin": Secret("hunter5")}))
    assert stub.sent[-1] == {"connector.class": KIND, "topics": "new", "pin": "hunter5"}
    with pytest.raises(RequestError, match="it already has these values"):
        await apply_change(partial(EditConnector, sets={"pin": Secret("***")}))


async def test_connector_validation_errors_are_listed_per_config_without_secrets(
    stub: StubWorker, apply_change: Make
) -> None:
    stub.required = {"bucket": "Where it writes."}
    with pytest.raises(InvalidConnectorConfigError) as refused:
        await apply_change(
            partial(EditConnector, sets={"pin.max": Secret("hunter6"), "pin": Secret("hunter6")})
        )
    assert [setting.name for setting in refused.value.settings] == ["pin.max", "bucket"]
    assert "pin.max: Invalid value *** for configuration pin.max: Not a number." in str(refused.value)
    assert stub.changes == []


@pytest.mark.slow
async def test_secrets_quoted_in_a_worker_error_are_redacted(
    stub: StubWorker, operator: ChangeExecutor
) -> None:
    """The connector accepts the values during validation and rejects them on submission."""
    worker = ConnectWorker(parse_web_address(stub.url, ""), timeout_s=2)
    create = await operator.plan(CreateConnector(worker, "new", NEW))
    edit = await operator.plan(EditConnector(worker, "to-s3", {"pin": Secret("hunter7")}))
    quoted = (400, {"message": "Refused: hunter2, hunter7"})
    stub.refuses = {"POST /connectors": quoted, "PUT /connectors/": quoted}
    for plan, expected in ((create, "Refused: ***, hunter7"), (edit, "Refused: hunter2, ***")):
        with pytest.raises(RequestError, match=re.escape(expected)):
            await operator.apply(plan, typed=plan.confirmation.expected)


@pytest.mark.slow
async def test_connector_edit_is_refused_if_someone_else_changed_the_config_after_planning(
    stub: StubWorker, operator: ChangeExecutor
) -> None:
    worker = ConnectWorker(parse_web_address(stub.url, ""), timeout_s=2)
    plan = await operator.plan(EditConnector(worker, "to-s3", {"topics": Secret("a")}))
    stub.connectors["to-s3"]["info"]["config"]["topics"] = "theirs"
    with pytest.raises(RequestError, match="configuration changed"):
        await operator.apply(plan, typed=plan.confirmation.expected)
    assert stub.changes == []


@pytest.mark.slow
async def test_connector_edit_has_an_unknown_outcome_if_the_worker_neither_responds_nor_applies_it(
    stub: StubWorker, operator: ChangeExecutor
) -> None:
    """The connector keeps running with its old configuration."""
    worker = ConnectWorker(parse_web_address(stub.url, ""), timeout_s=2)
    plan = await operator.plan(EditConnector(worker, "to-s3", {"topics": Secret("new")}))
    stub.unanswered = {"PUT /connectors/to-s3/config"}
    with pytest.raises(UnknownOutcomeError, match="unknown whether to-s3 was changed"):
        await operator.apply(plan, typed=plan.confirmation.expected)


@pytest.mark.slow
async def test_failure_of_a_new_connector_is_reported_even_if_the_creation_response_is_lost(
    stub: StubWorker, operator: ChangeExecutor
) -> None:
    worker = ConnectWorker(parse_web_address(stub.url, ""), timeout_s=2)
    plan = await operator.plan(CreateConnector(worker, "new", NEW))
    stub.unanswered = {"POST /connectors"}
    stub.put("new", "FAILED")
    stub.connectors["new"]["info"]["config"] = {name: value.reveal() for name, value in NEW.items()}
    outcome = await operator.apply(plan, typed=plan.confirmation.expected)
    assert outcome.state is OutcomeState.INCOMPLETE
    assert outcome.message == "new was created and failed: no bucket orders (LoginException)"


@pytest.mark.slow
async def test_connector_can_be_created_in_the_stopped_state(stub: StubWorker, apply_change: Make) -> None:
    del stub.connectors["to-s3"]
    kind = partial(CreateConnector, values=NEW, initial_state="STOPPED")
    assert await apply_change(kind) == "to-s3 was created and is still stopped."
    assert stub.sent[-1]["initial_state"] == "STOPPED"


@pytest.mark.slow
async def test_connector_creation_is_refused_if_the_name_is_taken_or_a_value_is_still_masked(
    stub: StubWorker, apply_change: Make
) -> None:
    with pytest.raises(RequestError, match="Connector to-s3 already exists at"):
        await apply_change(partial(CreateConnector, values=NEW))
    del stub.connectors["to-s3"]
    with pytest.raises(ConfigError, match=r"pin contains \*\*\*"):
        await apply_change(partial(CreateConnector, values={**NEW, "pin": Secret("***")}))
    assert await apply_change(partial(CreateConnector, values=NEW)) == "to-s3 was created and is running."
    assert stub.sent[-1] == {
        "name": "to-s3",
        "config": {"connector.class": KIND, "db.password": "hunter2", "pin": "hunter3"},
    }


@pytest.mark.slow
async def test_connector_offset_change_succeeds_even_if_the_worker_reorders_the_json_fields(
    stub: StubWorker, operator: ChangeExecutor, tmp_path: Path
) -> None:
    """Connect workers return the fields of a partition in arbitrary order."""
    stub.put("to-s3", state="STOPPED", kind="source")
    stub.offsets = [{"partition": {"protocol": "1", "table": "a"}, "offset": {"id": 5, "at": 1}}]
    file = tmp_path / "offsets.json"
    partition = '{"table": "a", "protocol": 1}'
    reported = stub.offsets[0]
    file.write_text(f'{{"offsets": [{{"partition": {partition}, "offset": {{"at": 1, "id": 7}}}}]}}')
    worker = ConnectWorker(parse_web_address(stub.url, ""), timeout_s=2)
    change = SetConnectorOffsets(worker, "to-s3", offsets=read_offsets(file))
    plan = await operator.plan(change)
    assert plan.facts[1:] == ("table=a  protocol=1   id=5  at=1 → at=1  id=7",)
    stub.takes_effect = False
    stub.offsets = [{**reported, "offset": {"id": 7, "at": 1}}]
    assert (await operator.apply(plan, typed="to-s3")).state is OutcomeState.DONE
    with pytest.raises(RequestError, match="already has these offsets"):
        await operator.plan(change)


@pytest.mark.slow
async def test_connector_offset_reset_warns_if_offsets_may_also_be_stored_externally(
    stub: StubWorker, operator: ChangeExecutor
) -> None:
    stub.put("to-s3", state="STOPPED", kind="source")
    worker = ConnectWorker(parse_web_address(stub.url, ""), timeout_s=2)
    plan = await operator.plan(ResetConnectorOffsets(worker, "to-s3"))
    message = "However, if this connector manages offsets externally, they will need to be manually reset"
    stub.refuses = {"DELETE /connectors/to-s3/offsets": (200, {"message": message})}
    stub.offsets = []
    outcome = await operator.apply(plan, typed="to-s3")
    assert outcome.is_done
    assert outcome.notes == (
        "This connector may also store offsets in an external system. Change those offsets separately.",
    )


@pytest.mark.slow
async def test_connector_offsets_can_be_changed_only_while_the_connector_is_stopped(
    stub: StubWorker, apply_change: Make
) -> None:
    wanted = tuple(parse_offsets(["orders:0=7"]))
    with pytest.raises(RequestError, match=r"the connector is running\. Stop it first"):
        await apply_change(partial(SetConnectorOffsets, offsets=wanted))
    stub.put("to-s3", state="STOPPED")
    assert (
        await apply_change(partial(SetConnectorOffsets, offsets=wanted)) == "to-s3 is set to these offsets."
    )
    assert stub.offsets == [
        {"partition": {"kafka_topic": "orders", "kafka_partition": 0}, "offset": {"kafka_offset": 7}}
    ]
    with pytest.raises(RequestError, match="already has these offsets"):
        await apply_change(partial(SetConnectorOffsets, offsets=wanted))
    assert await apply_change(ResetConnectorOffsets) == "to-s3 is reset."
    assert stub.offsets == []


async def test_plan_suggests_an_offset_reset_as_the_undo_command_if_the_connector_had_no_offsets(
    stub: StubWorker, operator: ChangeExecutor
) -> None:
    stub.put("to-s3", state="STOPPED")
    stub.offsets = []
    worker = ConnectWorker(parse_web_address(stub.url, ""), timeout_s=2, words=("--kafka-connect", stub.url))
    plan = await operator.plan(SetConnectorOffsets(worker, "to-s3", tuple(parse_offsets(["orders:0=7"]))))
    assert f"`ktui connector reset-offsets to-s3 --kafka-connect {stub.url}`" in plan.undo
