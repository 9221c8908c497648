from __future__ import annotations

from ktui.adapters.rates.activity import ActivityChange, ActivityTracker, TopicActivity


class Script:
    """One topic with one rate sample per second."""

    def __init__(self, name: str = "t", changes: ActivityTracker | None = None) -> None:
        self.changes = changes or ActivityTracker()
        self._name, self._motion, self._second = name, TopicActivity(), 0

    def play(self, *numbers: float) -> ActivityTracker:
        for number in numbers:
            self._second += 1
            self.changes.add_sample(self._name, self._motion, number, 1e9 + self._second, self._second)
        return self.changes


def test_steady_topic_that_goes_idle_is_reported_as_stopped() -> None:
    script = Script()
    assert script.play(*[10] * 5, 3, 0, 0).stopped() == ()
    assert script.play(0).stopped() == (ActivityChange("t", 1e9 + 6, 10),)
    assert script.play(*[0] * 5).stopped() == (ActivityChange("t", 1e9 + 6, 10),)
    assert script.play(4).stopped() == ()


def test_sporadic_topic_is_not_reported_as_stopped() -> None:
    assert Script().play(*[1, 0, 0, 0, 0] * 9).stopped() == ()


def test_bursty_topic_is_reported_as_stopped_only_after_an_unusually_long_pause() -> None:
    script = Script()
    every_other_second = [1, 0, 1, 0, 0, 1, 0, 1, 0, 0, 0] * 4
    assert script.play(*every_other_second).stopped() == ()
    assert script.play(*[0] * 10).stopped() == ()
    assert [change.topic for change in script.play(*[0] * 30).stopped()] == ["t"]


def test_a_sporadic_topic_is_reported_as_started_only_once() -> None:
    script = Script()
    first = script.play(*[0] * 12, 1).began()
    assert script.play(*([0] * 12 + [1]) * 5).began() == first


def test_idle_topic_is_reported_as_started_when_records_arrive() -> None:
    script = Script()
    assert script.play(*[0] * 11, 5, 5).began() == (ActivityChange("t", 1e9 + 12, 0.0),)
    assert script.play(*[5] * 20, 0, 0, 0).began() == ()


def test_topic_that_was_active_at_the_first_poll_is_not_reported_as_started() -> None:
    assert Script().play(5, 5, 0, 0, 5).began() == ()


def test_activity_tracker_keeps_only_the_latest_100_changes() -> None:
    changes = ActivityTracker()
    for number in range(130):
        Script(f"t{number}", changes).play(*[0] * 11, 5)
    assert len(changes.began()) == 100
    assert changes.began()[0].topic == "t129"
    changes.forget("t129")
    assert changes.began()[0].topic == "t128"
