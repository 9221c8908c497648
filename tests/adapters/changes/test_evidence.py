"""A change is reported as done only if the server shows the requested state."""

import asyncio

import pytest

from ktui.adapters.changes.evidence import ChangeEvidence, Proof, evaluate_evidence
from ktui.adapters.changes.operation import ApplyContext
from ktui.adapters.changes.plan import ChangeOutcome, OutcomeState
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.common.errors import NoResponseError, UnknownOutcomeError
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.patience import PATIENCE_S

LOST = "The connection was lost."


async def outcome_after(lost: str | None, *reported: int | None) -> ChangeOutcome:
    """Return the outcome of a change to 5 while the server reports these values in turn. None
    is a failed read.
    """
    left = list(reported)

    async def read() -> int:
        now = left.pop(0) if len(left) > 1 else left[0]
        if now is None:
            raise NoResponseError("nobody is there")
        return now

    patience = WaitPolicy(PATIENCE_S if 5 in reported else 0.03, 0.001)
    context = ApplyContext(SimulatedCluster().admin, patience, 1.0, lambda progress: None)
    is_seen = await context.wait_for_proof(Proof(5, read))
    return evaluate_evidence(
        ChangeEvidence(lost, is_seen, done="It is 5.", unknown="Is it?", unconfirmed="Not yet.")
    )


async def test_change_is_reported_as_done_once_the_requested_value_is_read_back() -> None:
    assert await outcome_after(None, 1, None, 5) == ChangeOutcome(OutcomeState.DONE, "It is 5.")
    assert await outcome_after(LOST, None, 1, 5) == ChangeOutcome(
        OutcomeState.DONE, "It is 5.", notes=(LOST,)
    )


@pytest.mark.parametrize("read_back", [1, None])
async def test_change_stays_unconfirmed_if_reading_it_back_fails_or_returns_another_value(
    read_back: int | None,
) -> None:
    assert await outcome_after(None, read_back) == ChangeOutcome(OutcomeState.INCOMPLETE, "Not yet.")
    with pytest.raises(UnknownOutcomeError, match=r"The connection was lost\. Is it\?"):
        await outcome_after(LOST, read_back)


@pytest.mark.parametrize("is_seen", [True, False])
def test_partly_applied_change_is_reported_as_incomplete(is_seen: bool) -> None:
    evidence = ChangeEvidence(
        None, is_seen, pending=OutcomeState.QUEUED, is_complete=False, notes=("One was refused.",)
    )
    outcome = evaluate_evidence(evidence)
    assert (outcome.state, outcome.notes) == (OutcomeState.INCOMPLETE, ("One was refused.",))


def test_error_for_an_unknown_change_outcome_mentions_a_leftover_throttle() -> None:
    with pytest.raises(UnknownOutcomeError, match=r"lost\. Is it\? The throttle stays on\.$"):
        evaluate_evidence(ChangeEvidence(LOST, False, unknown="Is it?", notes=("The throttle stays on.",)))


async def test_polling_returns_the_first_matching_result_or_the_last_result_on_timeout() -> None:
    seen: list[int] = []

    async def read_next() -> int:
        seen.append(len(seen))
        await asyncio.sleep(0)
        return seen[-1]

    assert await WaitPolicy(10.0, 0.0).poll_until(read_next, lambda number: number == 3) == 3
    assert await WaitPolicy(0.0, 0.0).poll_until(read_next, lambda number: False) == 4
