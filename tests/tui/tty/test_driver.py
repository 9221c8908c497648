import os
import threading
from collections.abc import Sequence
from queue import SimpleQueue

import pytest
from textual import events
from textual.message import Message

from ktui.tui.tty import driver as own_driver
from ktui.tui.tty.driver import BlockingInputDriver, _SelectableEvent
from tests.support.patience import PATIENCE_S


def test_input_thread_stops_reading_when_the_terminal_is_closed(monkeypatch: pytest.MonkeyPatch) -> None:
    reads = list[bytes]()
    read = os.read
    driver = BlockingInputDriver.__new__(BlockingInputDriver)
    driver.fileno, keyboard = os.pipe()
    driver.exit_event = _SelectableEvent()
    driver._debug = False

    def noted(source: int, most: int) -> bytes:
        data = read(source, most)
        if source == driver.fileno:
            reads.append(data)
            driver.exit_event.set()
        return data

    monkeypatch.setattr(own_driver.os, "read", noted)
    os.close(keyboard)
    driver.run_input_thread()
    assert reads == [b""]
    os.close(driver.fileno)


def _reading(keyboard: bytes, monkeypatch: pytest.MonkeyPatch) -> tuple[list[str], list[Exception]]:
    """Feed bytes to the driver, and return the resulting keys and fatal errors."""
    driver = BlockingInputDriver.__new__(BlockingInputDriver)
    keys = list[str]()
    errors = list[Exception]()
    driver.fileno, end = os.pipe()
    driver.exit_event = _SelectableEvent()
    driver._debug = False
    driver._report_error = errors.append

    def take(event: Message) -> None:
        assert isinstance(event, events.Key)
        keys.append(event.character or "")
        if event.character == "!":
            raise LookupError(event.character)
        if event.character == ".":
            driver.exit_event.set()

    monkeypatch.setattr(driver, "process_message", take)
    os.write(end, keyboard)
    driver.run_input_thread()
    os.close(end)
    os.close(driver.fileno)
    return keys, errors


def test_input_byte_that_is_invalid_utf8_is_read_as_a_replacement_character(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    assert _reading("aöb.".encode("latin-1"), monkeypatch) == (["a", "\ufffd", "b", "."], [])


def test_an_error_in_the_input_thread_ends_the_application(monkeypatch: pytest.MonkeyPatch) -> None:
    _, (error,) = _reading(b"a!", monkeypatch)
    assert isinstance(error, LookupError)


@pytest.mark.slow
def test_the_input_thread_wakes_only_for_keys_and_shutdown(monkeypatch: pytest.MonkeyPatch) -> None:
    waits = list[float | None]()
    select = own_driver.select

    def noted(sources: Sequence[int], _: object, __: object, patience_s: float | None) -> object:
        waits.append(patience_s)
        return select(sources, [], [], patience_s)

    monkeypatch.setattr(own_driver, "select", noted)
    driver = BlockingInputDriver.__new__(BlockingInputDriver)
    came = SimpleQueue[Message]()
    driver.fileno, keyboard = os.pipe()
    driver.exit_event = _SelectableEvent()
    driver._debug = False
    monkeypatch.setattr(driver, "process_message", came.put)

    def pressed(data: bytes) -> str:
        os.write(keyboard, data)
        event = came.get(timeout=PATIENCE_S)
        assert isinstance(event, events.Key)
        return event.key

    reading = threading.Thread(target=driver.run_input_thread, daemon=True)
    reading.start()
    assert [pressed(data) for data in (b"a", b"\x1b[A", "é".encode())] == ["a", "up", "é"]
    assert waits[:3] == [None] * 3
    assert pressed(b"\x1b") == "escape"
    assert len(waits) <= 7, "the first wait, one for each key, and for what may follow an escape"
    driver.exit_event.set()
    reading.join(PATIENCE_S)
    assert not reading.is_alive()
    assert came.empty()
    driver.exit_event.clear()
    for end in (driver.fileno, keyboard):
        os.close(end)
