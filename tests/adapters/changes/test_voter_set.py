"""The fault tolerance of a quorum, and the voters that count as live."""

import asyncio
from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.brokers.safe_to_stop.majority import MAX_CAUGHT_UP_AGE_S
from ktui.adapters.changes.quorum import voter_set
from ktui.adapters.changes.quorum.voter_set import VoterSet, confirm_live_voters
from ktui.adapters.cluster.model import Quorum, QuorumReplica
from tests.support.virtual_time import run_virtual


@pytest.mark.parametrize(("voters", "live", "tolerated"), [(1, 1, 0), (4, 4, 1), (5, 5, 2), (5, 1, -2)])
def test_quorum_tolerates_failures_down_to_its_majority(voters, live, tolerated) -> None:
    assert VoterSet(frozenset(range(voters)), frozenset(range(live))).tolerated_failures == tolerated


def test_repeating_a_change_of_voters_changes_nothing() -> None:
    voters = VoterSet(frozenset({1, 2}), frozenset({1}))
    assert voters.with_voter(1) == voters.without(3) == voters


@pytest.mark.parametrize(
    ("fetch_age_s", "read_times", "live"),
    [
        (0, [], {1, 2}),
        (0.3, [0.2, 0.4], {1, 2}),
        (None, [MAX_CAUGHT_UP_AGE_S], {1}),
        (None, [0.2, MAX_CAUGHT_UP_AGE_S + 1], {1}),
    ],
)
async def test_quorum_is_read_until_each_caught_up_voter_has_fetched(
    monkeypatch, fetch_age_s, read_times, live
) -> None:
    voters = [Mock(id=1, fetch_age_s=None), Mock(id=2, fetch_age_s=fetch_age_s), Mock(id=3, fetch_age_s=0)]
    response = Mock(quorum=Mock(leader_id=1, voters=voters))
    loop = Mock(time=Mock(side_effect=[1 + time for time in (0, *read_times)]))
    monkeypatch.setattr(voter_set, "asyncio", Mock(get_running_loop=lambda: loop, sleep=AsyncMock()))
    monkeypatch.setattr(voter_set, "controller_quorum", lambda _: Mock(able={1, 2}))
    monkeypatch.setattr(voter_set, "read_quorum", read := AsyncMock(return_value=response))
    state = await confirm_live_voters(Mock(), response)
    assert (state.voter_set.live, read.call_count) == (live, len(read_times))


def test_wait_for_a_fetch_neither_floods_the_leader_nor_delays_the_plan(monkeypatch) -> None:
    voters = tuple(QuorumReplica(node, 5, 0, 0.5, fetch_age_s=0.5) for node in (1, 2))
    response = Mock(quorum=Quorum(1, 1, 5, voters, ()))
    monkeypatch.setattr(voter_set, "read_quorum", AsyncMock(side_effect=[response] * 5))
    state = run_virtual(asyncio.wait_for(confirm_live_voters(Mock(), response), 1), monkeypatch)
    assert state.voter_set.live == {1, 2}
