"""The placement of event labels on a chart."""

import pytest

from ktui.widgets.charts.marks import ChartEvent, EventMarker, place_labels
from ktui.widgets.text.cells import Tone


@pytest.mark.parametrize(
    ("earlier", "curve", "labelled"),
    [("broker 2 down", "█", []), ("broker 1 down", "█", [20]), ("broker 2 down", " ", [55, 20])],
)
def test_repeated_event_is_not_labelled_only_at_its_earlier_time(
    earlier: str, curve: str, labelled: list[int]
) -> None:
    events = {20: earlier, 55: "broker 2 down"}
    marks = [EventMarker(at, ChartEvent(at, words, Tone.BAD)) for at, words in events.items()]
    (labels,) = place_labels(marks, 60, 1, [" " * 30 + curve * 30])
    assert [event.at for _, event in labels] == labelled
