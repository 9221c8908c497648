"""What every operation inherits."""

from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.changes.connectors.offsets_operation import ConnectorOffsetsOperation
from ktui.adapters.changes.groups.offsets_operation import OffsetsOperation
from ktui.adapters.changes.operation import ApplyContext, Operation
from ktui.adapters.changes.plan import ChangeStage
from ktui.adapters.changes.quorum.voter_operation import VoterOperation
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.common.errors import RequestError
from ktui.adapters.polling.scope import CHANGE, LIVE
from tests.adapters.changes.examples import EXAMPLES

REQUIRED = ("subject", "command_args", "plan", "parameters", "apply")


@pytest.mark.parametrize("missing", REQUIRED)
def test_incomplete_operation_cannot_be_created(missing: str) -> None:
    with pytest.raises(TypeError, match=missing):
        type("Partial", (Operation,), {name: Mock() for name in REQUIRED if name != missing})()


@pytest.mark.parametrize(
    ("name", "subject"), [("delete-topic", "orders was"), ("delete-topics", "2 topics were")]
)
def test_messages_agree_with_the_number_of_resources(name: str, subject: str) -> None:
    for stage in (ChangeStage.CHECKING, ChangeStage.SENT):
        assert subject in OPERATIONS_BY_NAME[name].interruption_message(EXAMPLES[name].change, stage)


@pytest.mark.parametrize(
    ("name", "permissions"),
    [
        ("delete-topic", "Delete on topic orders or Delete on Cluster"),
        ("delete-group", "Delete on group billing"),
        ("elect-unclean", "Alter on Cluster"),
        ("produce", "Write on topic orders"),
    ],
)
def test_required_permissions_omit_describe(name: str, permissions: str) -> None:
    assert [each.text for each in OPERATIONS_BY_NAME[name].required_permissions(EXAMPLES[name].change)] == [
        permissions
    ]


def test_only_a_plan_that_reads_the_snapshot_waits_for_all_metadata() -> None:
    assert [
        OPERATIONS_BY_NAME[name].read_scope(EXAMPLES[name].change)
        for name in ("delete-group", "unregister-broker")
    ] == [CHANGE, LIVE]


def test_operation_on_group_offsets_must_implement_every_step() -> None:
    steps = {"topics", "keys", "send", "has_taken_effect", "success_message", "refusal_reason"}
    assert steps <= OffsetsOperation.__abstractmethods__


@pytest.mark.parametrize(
    ("base", "steps"),
    [(VoterOperation, {"_objection"}), (ConnectorOffsetsOperation, {"diff_lines", "offsets_match"})],
)
def test_operation_cannot_omit_the_checks_of_its_base_class(base, steps) -> None:
    assert steps <= base.__abstractmethods__


@pytest.mark.parametrize(
    ("code", "is_lost"), [(ErrorCode.REQUEST_TIMED_OUT, True), (ErrorCode.INVALID_REQUEST, False)]
)
async def test_timeout_in_any_part_of_a_response_is_no_refusal(code: ErrorCode, is_lost: bool) -> None:
    """The responses to ACL changes hold errors, and all others hold results."""
    context = ApplyContext(Mock(), WaitPolicy(), 1.0, lambda progress: None)
    error = RequestError(code, code.name, "from the broker")
    for response in (ChangeResult(code), {"a": ChangeResult(), "b": ChangeResult(code)}, [None, error]):
        received, lost = await context.await_response(AsyncMock(return_value=response)())
        assert (received is None, lost is not None) == (is_lost, is_lost)
