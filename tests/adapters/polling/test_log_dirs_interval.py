import pytest

from ktui.adapters.client.requests.log_dirs import LogDirs
from ktui.adapters.cluster.events import LogDirsObserved
from ktui.adapters.polling import mode_and_log_dirs
from ktui.adapters.polling.mode_and_log_dirs import LogDirsPoller
from tests.adapters.polling.poll_states import state


@pytest.mark.parametrize(
    ("size", "period_s"), [(0, 30.0), (100_000, 30.0), (220_000, 66.0), (4_400_000, 120.0)]
)
async def test_log_dirs_are_polled_less_often_as_the_response_grows(
    size: int, period_s: float, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def respond(*_: object) -> LogDirs:
        return LogDirs((), {}, size)

    monkeypatch.setattr(mode_and_log_dirs, "describe_log_dirs", respond)
    poller = LogDirsPoller(state()[0])
    await poller.poll()
    assert poller.period_s() == pytest.approx(period_s)


async def test_unchanged_replica_sizes_are_kept_only_once(monkeypatch: pytest.MonkeyPatch) -> None:
    busy_sizes = iter((1, 1, 2))

    async def respond(*_: object) -> LogDirs:
        return LogDirs((), {"idle": {0: 7}, "busy": {0: next(busy_sizes)}})

    monkeypatch.setattr(mode_and_log_dirs, "describe_log_dirs", respond)
    poll_state, events = state(brokers=(1,))
    poller = LogDirsPoller(poll_state)
    for _ in range(3):
        await poller.poll()
    first, same, grown = (event.replica_bytes for event in events if isinstance(event, LogDirsObserved))
    assert same is first
    assert grown == {"idle": {0: 7}, "busy": {0: 2}}
    assert grown["idle"] is first["idle"]
