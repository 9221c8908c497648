import asyncio
import signal
import sys
from collections.abc import Coroutine, Iterator
from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.changes.preconditions import unchanged
from ktui.adapters.changes.topic_checks import topic_recreated_error
from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.common.errors import RequestError
from ktui.tui.cli import exits


@pytest.fixture
def nohup() -> Iterator[None]:
    before = signal.signal(signal.SIGHUP, signal.SIG_IGN)
    yield
    signal.signal(signal.SIGHUP, before)


@pytest.mark.usefixtures("nohup")
def test_command_keeps_ignoring_sighup_when_started_under_nohup(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(exits, "exit_process", sys.exit)
    seen: list[object] = []

    async def work() -> None:
        seen.extend(map(signal.getsignal, (signal.SIGHUP, signal.SIGTERM)))

    with pytest.raises(SystemExit):
        exits.run_command(work)
    assert seen[0] is signal.SIG_IGN
    assert seen[1] is not signal.SIG_DFL


def test_second_signal_while_the_event_loop_closes_prints_no_traceback(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """`timeout` signals both the command and its process group."""
    ignored: list[object] = []
    monkeypatch.setattr(sys, "unraisablehook", ignored.append)
    monkeypatch.setattr(exits, "exit_process", sys.exit)

    async def work() -> None:
        loop = asyncio.get_running_loop()
        remove = loop.remove_signal_handler

        def signal_and_remove(number: int) -> bool:
            if number == signal.SIGTERM:
                signal.raise_signal(number)
            return remove(number)

        monkeypatch.setattr(loop, "remove_signal_handler", signal_and_remove)
        signal.raise_signal(signal.SIGTERM)
        await asyncio.Event().wait()

    with pytest.raises(SystemExit) as raised:
        exits.run_command(work)
    assert (raised.value.code, ignored) == (128 + signal.SIGTERM, [])


def test_ctrl_c_interrupts_the_lazy_import_of_a_command(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(exits, "exit_process", sys.exit)
    finish_import = AsyncMock()

    def load() -> Coroutine[Any, Any, None]:
        signal.raise_signal(signal.SIGINT)
        return finish_import()

    before = signal.signal(signal.SIGINT, signal.default_int_handler)  # A background job ignores SIGINT.
    try:
        with pytest.raises(KeyboardInterrupt):
            exits.run_command(load)
    finally:
        signal.signal(signal.SIGINT, before)
    finish_import.assert_not_called()


def test_wrong_kind_of_port_is_a_connection_error_and_not_a_rejection() -> None:
    codes = (ErrorCode.MISMATCHED_ENDPOINT_TYPE, ErrorCode.INVALID_REQUEST)
    assert [exits.exit_code_for(error_for_code(code)) for code in codes] == [2, 1]


def test_outdated_plan_exits_as_blocked_by_a_safeguard() -> None:
    recreated = topic_recreated_error("orders", b"1" * 16, Mock(TopicDescription, id=b"2" * 16))
    with pytest.raises(RequestError) as changed:
        unchanged("config", "old", AsyncMock(), "orders was not changed").check("new")
    assert [exits.exit_code_for(error) for error in (recreated, changed.value)] == [3, 3]
