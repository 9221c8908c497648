"""The interval between redraws on a busy machine."""

from types import SimpleNamespace
from unittest.mock import Mock

from ktui.tui.views.draw_throttle import MAX_DRAW_INTERVAL_S, DrawThrottle
from ktui.widgets.output.ordered_keys import OrderedKeysApp
from tests.tui.scripted_feed import Clocks


def test_redraw_interval_doubles_up_to_the_maximum_while_timers_fire_late() -> None:
    clocks = Clocks()
    timers = []
    intervals = []
    owner = SimpleNamespace(app=None, set_timer=lambda *timer: timers.append(timer))
    throttle = DrawThrottle(owner, lambda: False, clocks.monotonic)
    throttle.draw_now()
    for _ in range(5):
        throttle.request_draw()
        delay_s, fire = timers.pop()
        clocks.passed += delay_s + 1
        fire()
        intervals.append(throttle.gap_s)
    assert intervals == [0.2, 0.4, 0.8, 1.6, MAX_DRAW_INTERVAL_S]


def test_redraw_waits_once_for_a_key_that_is_being_handled() -> None:
    timers = []
    draws = []
    app = Mock(OrderedKeysApp, is_handling_input=True)
    owner = SimpleNamespace(app=app, set_timer=lambda _, fire: timers.append(fire) or fire)
    throttle = DrawThrottle(owner, lambda: draws.append(1), Clocks().monotonic)
    throttle.request_draw()
    throttle.request_draw()
    assert (len(draws), len(timers)) == (0, 1)
    timers.pop()()
    assert (len(draws), len(timers)) == (1, 0)
