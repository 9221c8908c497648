from ktui.adapters.cluster.events import ControllerChanged
from ktui.adapters.cluster.model import Controller
from ktui.tui.text.chart_data import SPANS, ChartQuery, chart_data
from ktui.tui.text.chart_marks import timeline_markers
from ktui.widgets.text.cells import Tone
from tests.tui.builders import NOW, small
from tests.tui.rate_builders import busy
from tests.tui.states import _broker_2_dies, _broker_2_returns, _controller_moves, _history, _topic_is_created

HISTORY = _history(_topic_is_created, _controller_moves, _broker_2_dies)


def test_chart_marks_broker_outages_and_controller_changes_but_not_new_topics() -> None:
    assert [(each.words, each.tone) for each in timeline_markers(HISTORY)] == [
        ("controller 101 → 102", Tone.MUTED),
        ("broker 2 down", Tone.WARN),
    ]


def test_controller_that_wins_again_is_marked_as_re_elected() -> None:
    def wins_again(scripted) -> None:
        scripted.apply(ControllerChanged(scripted.stamp(), Controller(102, 9, "quorum")))

    assert timeline_markers(_history(_controller_moves, wins_again))[-1].words == "controller 102 re-elected"


def test_chart_marks_both_ends_of_an_outage() -> None:
    mark, back = timeline_markers(_history(_broker_2_dies, _broker_2_returns))
    assert (back.words, back[0] > mark[0]) == ("broker 2 joined", True)
    assert mark == (NOW - 780, "broker 2 down", Tone.MUTED)


def test_chart_shows_event_markers_only_for_events_within_its_time_range() -> None:
    hour, minutes = (
        chart_data(ChartQuery(None, span=span), busy(), small(), NOW, HISTORY).happened
        for span in (SPANS[1], SPANS[0])
    )
    assert (len(hour), len(minutes)) == (2, 0)
