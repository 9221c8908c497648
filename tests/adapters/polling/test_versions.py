from __future__ import annotations

import asyncio

import pytest

from ktui.adapters.client.requests.api_versions import ApiVersions
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.errors import ConnectError, ConnectStep
from ktui.adapters.polling import mode_and_log_dirs
from ktui.adapters.polling.mode_and_log_dirs import ModePoller
from tests.adapters.polling.poll_states import UnconnectedLink, state


async def test_using_cached_api_versions_does_not_count_as_a_broker_response(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    is_up = True

    async def respond(_: object) -> ApiVersions:
        if not is_up:
            raise ConnectError("h:1", ConnectStep.CONNECT, "refused")
        return ApiVersions({})

    monkeypatch.setattr(mode_and_log_dirs, "api_versions", respond)
    monkeypatch.setattr(mode_and_log_dirs, "infer_release", lambda _: "4.4")
    monkeypatch.setattr(mode_and_log_dirs, "detect_mode", lambda _: Mode.KRAFT)
    shared, _ = state()
    poller = ModePoller(shared)
    await poller.poll()
    heard_at, is_up = shared.heard_at, False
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
            raise ConnectError("h:1", ConnectStep.CONNECT, "refused")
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
