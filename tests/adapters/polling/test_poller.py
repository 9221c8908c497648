import asyncio

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.common.errors import ConnectError, ConnectStep, FailureKind, NoResponseError
from ktui.adapters.polling.poller import Poller, PollState, next_poll_time
from tests.adapters.polling.poll_states import state
from tests.support.patience import PATIENCE_S


class ScriptedPoller(Poller):
    what = "the weather"

    def __init__(self, shared: PollState, *outcomes: Exception | None) -> None:
        super().__init__(shared)
        self.outcomes = list(outcomes)
        self.is_over = asyncio.Event()
        self.rounds = 0

    def period_s(self) -> float:
        return 0.0

    async def poll(self) -> None:
        if not self.outcomes:
            self.is_over.set()
            await asyncio.Event().wait()
        self.rounds += 1
        outcome = self.outcomes.pop(0)
        if outcome is not None:
            raise outcome


async def run(poller: ScriptedPoller) -> None:
    task = asyncio.create_task(poller.run())
    async with asyncio.timeout(PATIENCE_S):
        await poller.is_over.wait()
    task.cancel()


async def test_poller_failure_is_reported_once_and_cleared_by_the_first_success() -> None:
    shared, events = state()
    refused = ConnectError("h:1", ConnectStep.CONNECT, "refused", FailureKind.REFUSED)
    await run(ScriptedPoller(shared, refused, refused, None, None))
    assert events.reasons("the weather") == ["h:1: connect: refused", None]


async def test_poller_reports_a_failure_only_after_two_consecutive_timeouts() -> None:
    shared, events = state()
    await run(ScriptedPoller(shared, NoResponseError("broker 1 is silent"), None))
    assert events.reasons("the weather") == []
    await run(ScriptedPoller(shared, NoResponseError("silent"), NoResponseError("silent"), None))
    assert events.reasons("the weather") == ["silent", None]


async def test_repeated_poller_failure_is_reported_again_only_if_its_urgency_changes() -> None:
    shared, events = state()
    for is_urgent in (False, False, True, True):
        shared.set_fault("certificate", "broker 1", "ends in 7 days", is_urgent=is_urgent)
    assert events.reasons("certificate") == ["ends in 7 days"] * 2


async def test_poll_errors_can_be_cleared_for_all_brokers_except_the_given_ones() -> None:
    shared, events = state()
    shared.set_fault("log dirs", "broker 1", "no answer")
    shared.set_fault("log dirs", "broker 2", "no answer")
    shared.clear_faults_except("log dirs", ["broker 2"])
    assert events.reasons("log dirs") == ["no answer", "no answer", None]


async def test_requesting_an_early_poll_interrupts_the_poller_sleep() -> None:
    shared, _ = state()
    poller = ScriptedPoller(shared)
    poller.hurry()
    async with asyncio.timeout(PATIENCE_S):
        await poller._sleep_unless_hurried(3600)


def test_poll_times_are_aligned_to_whole_seconds() -> None:
    assert [next_poll_time(started, 1.0) for started in (7.0, 7.003, 7.4, 7.85)] == [8.0] * 4
    assert next_poll_time(7.95, 1.0) == 9.0, "a loop that is late does not ask twice"
    assert [next_poll_time(7.4, period_s) for period_s in (1.5, 5.0, 8.5)] == [9.0, 13.0, 16.0], (
        "none too soon"
    )
    assert next_poll_time(7.4, 0.25) == 7.65, "who is in a hurry does not wait for others"


class HeavyPoller(Poller):
    """A poller that adds 1 MB to the counted traffic in each round."""

    what = "much"

    def __init__(self, shared: PollState, *, is_vital: bool = False) -> None:
        super().__init__(shared)
        self.is_vital = is_vital
        self.rounds = 0
        self.polled_again = asyncio.Event()

    def period_s(self) -> float:
        return 0.0

    async def poll(self) -> None:
        self.rounds += 1
        await self.state.pool.gate.send(Lane.WHOLE, 0, lambda: asyncio.sleep(0, bytes(1_000_000)))
        if self.rounds > 1:
            self.polled_again.set()
            await asyncio.Event().wait()


async def test_only_essential_polls_continue_while_the_traffic_limit_is_exceeded() -> None:
    pool = BrokerPool(())
    shared = PollState(ConnectionConfig(traffic_bytes_per_s=10_000), pool, pool, lambda events: None)
    patient = HeavyPoller(shared)
    vital = HeavyPoller(shared, is_vital=True)
    tasks = [asyncio.create_task(poller.run()) for poller in (patient, vital)]
    async with asyncio.timeout(PATIENCE_S):
        await patient.first_round.wait()
        await vital.polled_again.wait()
    assert patient.rounds == 1
    assert shared.pool.gate.wait_s() > 100
    for task in tasks:
        task.cancel()


async def test_repeated_poll_is_not_over_until_its_immediate_retry_is() -> None:
    class SlowPoller(ScriptedPoller):
        async def poll(self) -> None:
            await asyncio.sleep(0.001)
            await super().poll()

    poller = SlowPoller(state()[0], NoResponseError("timed out"), None)
    running = asyncio.create_task(run(poller))
    async with asyncio.timeout(PATIENCE_S):
        await poller.poll_again()

    assert poller.rounds == 2
    await running
