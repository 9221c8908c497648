import asyncio
from unittest.mock import Mock

import pytest

from ktui.adapters.client.requests.api_versions import ApiVersions
from ktui.adapters.cluster.events import ClusterIdentified
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.errors import ConnectError, ConnectStep, FailureKind
from ktui.adapters.polling import mode_and_log_dirs
from ktui.adapters.polling.mode_and_log_dirs import ModePoller
from tests.adapters.polling.poll_states import UnconnectedLink, state
from tests.tui.builders import broker, kraft, partition, topic


async def test_using_cached_api_versions_does_not_count_as_a_broker_response(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    is_up = True

    async def respond(_: object) -> ApiVersions:
        if not is_up:
            raise ConnectError("h:1", ConnectStep.CONNECT, "refused", FailureKind.REFUSED)
        return ApiVersions({})

    monkeypatch.setattr(mode_and_log_dirs, "api_versions", respond)
    monkeypatch.setattr(mode_and_log_dirs, "infer_broker_release", lambda _: "4.4")
    monkeypatch.setattr(mode_and_log_dirs, "detect_mode", lambda _: Mode.KRAFT)
    shared, _ = state()
    poller = ModePoller(shared)
    await poller.poll()
    heard_at = shared.heard_at
    is_up = False
    await poller.poll()
    assert shared.heard_at == heard_at


async def test_api_versions_are_requested_again_only_from_brokers_that_did_not_respond(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    queried: list[object] = []
    silent = {2}

    async def respond(link: UnconnectedLink) -> ApiVersions:
        queried.append(link.node)
        if link.node in silent:
            raise ConnectError("h:1", ConnectStep.CONNECT, "refused", FailureKind.REFUSED)
        return ApiVersions({})

    monkeypatch.setattr(mode_and_log_dirs, "api_versions", respond)
    monkeypatch.setattr(mode_and_log_dirs, "detect_mode", lambda _: Mode.KRAFT)
    shared, events = state()
    poller = ModePoller(shared)
    await poller.poll()
    assert (queried, poller.period_s()) == ([1, 2, 3], mode_and_log_dirs.RETRY_INTERVAL_S)
    await poller.poll()
    assert (queried, poller.period_s()) == ([1, 2, 3, 2], 2 * mode_and_log_dirs.RETRY_INTERVAL_S), (
        "who stays silent can wait"
    )
    silent.clear()
    await poller.poll()
    assert (queried, poller.period_s()) == ([1, 2, 3, 2, 2], mode_and_log_dirs.MODE_PERIOD_S)
    assert events.reasons("broker versions") == ["h:1: connect: refused", None]


async def test_api_versions_poll_reports_no_response_yet_until_a_slow_broker_responds(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    may_respond = asyncio.Event()

    async def respond(link: UnconnectedLink) -> ApiVersions:
        if link.node == 2:
            await may_respond.wait()
        return ApiVersions({})

    monkeypatch.setattr(mode_and_log_dirs, "api_versions", respond)
    monkeypatch.setattr(mode_and_log_dirs, "detect_mode", lambda _: Mode.KRAFT)
    monkeypatch.setattr(mode_and_log_dirs, "LATE_S", 0.0)
    shared, events = state()
    task = asyncio.create_task(ModePoller(shared).poll())
    async with asyncio.timeout(10):
        while not events.reasons("broker versions"):  # noqa: ASYNC110 - set by another task
            await asyncio.sleep(0)
    assert shared.fault_locations("broker versions") == ["broker 2"]
    may_respond.set()
    await task
    assert events.reasons("broker versions") == ["no response yet", None]


@pytest.mark.parametrize("is_retired", [False, True], ids=["returns-in-kraft-mode", "retired"])
async def test_migration_does_not_end_because_the_last_zookeeper_mode_broker_is_down(
    is_retired: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    modes = {1: Mode.KRAFT, 2: Mode.ZOOKEEPER}
    shared, events = state(Mode.MIGRATING)
    poller = ModePoller(shared)

    async def respond(link: UnconnectedLink) -> Mock:
        return Mock(mode=modes[link.node], ranges={}, finalized_features={}, is_migrating=False)

    async def mode_with(up: tuple[int, ...], replicas: tuple[int, ...] = (1, 2)) -> Mode:
        shared.brokers = {each: broker(each) for each in up}
        poller._snapshot = lambda: kraft([topic("orders", [partition(0, replicas, up)])])
        await poller.poll()
        return events.last(ClusterIdentified).mode

    monkeypatch.setattr(mode_and_log_dirs, "api_versions", respond)
    monkeypatch.setattr(mode_and_log_dirs, "detect_mode", lambda versions: versions.mode)

    assert [await mode_with(up) for up in ((1, 2), (1,), (1,))] == [Mode.MIGRATING] * 3
    modes[2] = Mode.KRAFT
    assert await (mode_with((1,), replicas=(1,)) if is_retired else mode_with((1, 2))) is Mode.KRAFT
