"""A broker is reported as silent only after two failed requests, and only for real silence."""

import time

import pytest

from ktui.adapters.common.errors import AdapterError, ConnectError, ConnectStep, FailureKind, NoResponseError
from ktui.adapters.polling import liveness
from ktui.adapters.polling.liveness import ROUTINE_EVERY, LivenessPoller
from tests.adapters.polling.poll_states import UnconnectedLink, state

TIMEOUT = NoResponseError("no response")
REFUSED = ConnectError("host2:9092", ConnectStep.CONNECT, "connection refused", FailureKind.REFUSED)
REJECTED = ConnectError("host2:9092", ConnectStep.SASL, "wrong password", FailureKind.SASL)


class Brokers:
    """Three brokers, of which broker 2 fails with `error` and has been silent for `silence_s`."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, error: AdapterError | None, silence_s: float) -> None:
        self.state = state()[0]
        self.error = error
        self.probed = []
        self.poller = LivenessPoller(self.state, lambda: None)
        monkeypatch.setattr(liveness, "ping", self._respond)
        monkeypatch.setattr(self.state.pool, "silence_s", lambda node: silence_s * (node == 2), raising=False)

    async def _respond(self, link: UnconnectedLink) -> None:
        self.probed.append(link.node)
        if link.node == 2 and self.error is not None:
            raise self.error


@pytest.mark.parametrize(
    ("error", "silence_s", "silent"),
    [(TIMEOUT, 2, {2}), (REFUSED, 0, {2}), (TIMEOUT, 0, set()), (REJECTED, 0, set()), (None, 2, set())],
    ids=["hung", "dead", "slow-link-or-pause", "rejected-login", "one-timeout"],
)
async def test_hung_or_dead_broker_is_marked_unresponsive_until_it_responds_again(
    monkeypatch, error, silence_s, silent
) -> None:
    brokers = Brokers(monkeypatch, error, silence_s)
    for _ in range(4 * ROUTINE_EVERY):
        await brokers.poller.poll()
    assert brokers.state.silent.keys() == silent
    brokers.error = None
    await brokers.poller.poll()
    assert not brokers.state.silent


async def test_one_failed_request_does_not_mark_a_broker_unresponsive(monkeypatch) -> None:
    brokers = Brokers(monkeypatch, REFUSED, 0)
    while 2 not in brokers.probed:
        await brokers.poller.poll()
    assert not brokers.state.silent
    assert (await brokers.poller.confirm([2])).keys() == {2}


async def test_liveness_check_probes_healthy_brokers_round_robin(monkeypatch) -> None:
    brokers = Brokers(monkeypatch, None, 0)
    for _ in range(3 * ROUTINE_EVERY):
        await brokers.poller.poll()
    assert sorted(brokers.probed) == [1, 2, 3]


async def test_inconclusive_probe_does_not_end_a_silence(monkeypatch) -> None:
    brokers = Brokers(monkeypatch, TIMEOUT, 0)
    brokers.state.silent = {2: 100.0}
    await brokers.poller.poll()
    assert (brokers.probed, brokers.state.silent) == ([2], {2: 100.0})


async def test_probe_that_was_lost_in_a_network_outage_is_repeated_before_the_broker_is_blamed(
    monkeypatch,
) -> None:
    async def time_out_after_the_recovery(_: UnconnectedLink) -> None:
        brokers.state.recovered_at = time.monotonic()
        raise TIMEOUT

    brokers = Brokers(monkeypatch, TIMEOUT, 2)
    with monkeypatch.context() as outage:
        outage.setattr(liveness, "ping", time_out_after_the_recovery)
        await brokers.poller.poll()
    assert not brokers.state.silent
    await brokers.poller.poll()
    assert brokers.state.silent.keys() == {2}
