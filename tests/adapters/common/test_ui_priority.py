import itertools
from contextlib import closing
from types import SimpleNamespace

import pytest

from ktui.adapters.common import ui_priority
from ktui.adapters.common.idle_ui import wait_for_idle_ui
from ktui.adapters.common.ui_priority import MAX_PAUSE_S, MIN_RUN_S, ScreenPriority


def test_background_work_proceeds_while_the_ui_is_idle() -> None:
    way = ScreenPriority()
    assert list(way.iterate(range(3))) == [0, 1, 2]


def test_background_work_waits_while_the_ui_is_busy(monkeypatch: pytest.MonkeyPatch) -> None:
    way = ScreenPriority()
    done = list[int]()
    way.is_taken = True
    done_at_each_pause = list[int]()

    def pause(seconds: float) -> None:
        done_at_each_pause.append(len(done))
        way.is_taken = len(done_at_each_pause) < 3

    monkeypatch.setattr(ui_priority, "time", SimpleNamespace(monotonic=lambda: 0.0, sleep=pause))
    done.extend(way.iterate(range(1)))
    assert done_at_each_pause == [0, 0, 0]
    assert done == [0]


def test_permanently_busy_ui_does_not_starve_background_work(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    way = ScreenPriority()
    way.is_taken = True
    waited = list[float]()
    clock = itertools.count(0.0, MIN_RUN_S / 4)
    monkeypatch.setattr(
        ui_priority, "time", SimpleNamespace(monotonic=lambda: next(clock), sleep=waited.append)
    )
    way.wait()
    first = len(waited)
    assert first * MIN_RUN_S / 4 >= MAX_PAUSE_S - MIN_RUN_S
    way.wait()
    assert len(waited) == first, "the others have their part"
    for _ in range(4):
        next(clock)
    way.wait()
    assert len(waited) > first, "it is over"


@pytest.mark.parametrize(("busy_polls", "expected"), [(0, 0), (2, 2), (99, 4)])
def test_task_waits_briefly_for_the_ui_of_its_loop(busy_polls, expected, monkeypatch) -> None:
    ui = ScreenPriority()
    polls = []
    ui.is_taken = busy_polls > 0

    async def sleep(seconds):
        polls.append(seconds)
        ui.is_taken = len(polls) < busy_polls

    monkeypatch.setattr("asyncio.sleep", sleep)
    with closing(ui_priority.create_yielding_loop(ui)) as loop:
        loop.run_until_complete(wait_for_idle_ui())
    assert len(polls) == expected
