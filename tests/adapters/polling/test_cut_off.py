"""Brokers that respond to ktui, but that the quorum leader does not hear from."""

import asyncio
from collections.abc import Callable
from dataclasses import replace
from unittest.mock import Mock

import pytest

from ktui.adapters.client.requests.describe_quorum import QuorumResponse
from ktui.adapters.cluster.model import Quorum, QuorumReplica
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.polling import cut_off
from ktui.adapters.polling.cut_off import CutOffPoller
from tests.adapters.polling.poll_states import UnconnectedLink, state
from tests.support.broker_faults import replica
from tests.support.virtual_time import run_virtual

FOLLOWED = Quorum(101, 7, 5_000, (replica(101),), (replica(1), replica(2), replica(3)))
WITHOUT_3 = replace(FOLLOWED, observers=FOLLOWED.observers[:2])
STALE_3 = replace(FOLLOWED, observers=(*WITHOUT_3.observers, replica(3, age_s=40)))


class Brokers:
    """Brokers that respond, and that cannot forward a request unless `forwards` is set."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.responds = True
        self.forwards = False
        self.requests = 0
        self.state, _ = state()
        self.state.pool.learn({3: Address("host3", 9092)})
        self.state.pool.choice = self.choice = Mock()
        self._monkeypatch = monkeypatch
        monkeypatch.setattr(cut_off, "api_versions", self._api_versions)
        monkeypatch.setattr(cut_off, "describe_quorum", self._describe_quorum)

    async def _api_versions(self, link: UnconnectedLink) -> None:
        self.requests += 1
        if not self.responds:
            raise NoResponseError("timed out")

    async def _describe_quorum(self, link: UnconnectedLink) -> QuorumResponse:
        self.requests += 1
        if not self.forwards:
            await asyncio.sleep(cut_off.CONFIRM_S)
            raise NoResponseError("timed out")
        return QuorumResponse(WITHOUT_3, {})

    def reported(self, quorum_at: Callable[[int], Quorum]) -> list[list[str]]:
        """Poll for twenty seconds, and return the brokers that are reported after each."""

        async def follow() -> list[list[str]]:
            poller = CutOffPoller(self.state)
            reported = []
            running = asyncio.create_task(poller.run())
            for second in range(20):
                poller.learn(QuorumResponse(quorum_at(second), {}))
                await asyncio.sleep(1)
                reported.append(self.state.fault_locations(poller.what))
            running.cancel()
            return reported

        return run_virtual(follow(), self._monkeypatch)


@pytest.fixture
def brokers(monkeypatch: pytest.MonkeyPatch) -> Brokers:
    return Brokers(monkeypatch)


def test_no_broker_is_probed_while_all_brokers_fetch_from_the_quorum_leader(brokers: Brokers) -> None:
    assert not any(brokers.reported(lambda at: FOLLOWED))
    assert brokers.requests == 0


@pytest.mark.parametrize("quorum", [WITHOUT_3, STALE_3], ids=["unlisted", "stale"])
def test_broker_cut_off_from_the_quorum_is_reported_and_avoided_until_it_fetches_again(
    brokers: Brokers, quorum: Quorum
) -> None:
    reported = brokers.reported(lambda at: quorum if at < 15 else FOLLOWED)

    assert (reported[6], reported[14], reported[15]) == ([], ["broker 3"], [])
    brokers.choice.avoid.assert_any_call({Address("host3", 9092)})
    brokers.choice.avoid.assert_called_with(frozenset())


def test_broker_is_not_reported_as_cut_off_in_the_first_seconds_after_a_quorum_election(
    brokers: Brokers,
) -> None:
    assert not any(
        brokers.reported(lambda at: replace(WITHOUT_3, leader_epoch=7 + at // 6) if at < 12 else FOLLOWED)
    )


def test_unresponsive_broker_is_not_reported_as_cut_off_from_the_quorum(brokers: Brokers) -> None:
    brokers.responds = False

    assert not any(brokers.reported(lambda at: STALE_3))


def test_broker_is_not_reported_as_cut_off_if_it_can_forward_requests_to_the_quorum(
    brokers: Brokers,
) -> None:
    brokers.forwards = True

    assert not any(brokers.reported(lambda at: WITHOUT_3))
    assert brokers.requests == 2


@pytest.mark.parametrize(
    ("broker_3", "expected"),
    [
        pytest.param(replica(3), [], id="caught-up"),
        pytest.param(replace(replica(3), caught_up_age_s=20), ["broker 3"], id="catching-up"),
        pytest.param(replica(3, age_s=40), ["broker 3"], id="not-fetching"),
    ],
)
def test_stale_broker_is_cleared_before_the_next_comparison_once_the_leader_sees_it_caught_up(
    brokers: Brokers, broker_3: QuorumReplica, expected: list[str]
) -> None:
    poller = CutOffPoller(brokers.state)
    poller.set_stale({3})

    poller.learn(QuorumResponse(replace(FOLLOWED, observers=(*WITHOUT_3.observers, broker_3)), {}))

    assert brokers.state.fault_locations(poller.what) == expected
