from __future__ import annotations

from ktui.adapters.rates.activity import ActivityChange, ActivityTracker, TopicActivity


def test_released_tracker_reports_starts_and_stops() -> None:
    tracker = ActivityTracker()
    for name, before, after in (("stops", 10, 0), ("starts", 0, 10), ("steady", 10, 10)):
        activity = TopicActivity()
        for second in range(1, 140):
            tracker.add_sample(name, activity, before if second <= 20 else after, second, second)
    assert tracker.stopped() == (ActivityChange("stops", 20, 10),)
    assert tracker.began() == (ActivityChange("starts", 21, 0),)
    tracker.forget("stops")
    assert tracker.stopped() == ()
