from ktui.adapters.events.event_group import EMPTY_TIMELINE
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.quorum.leader_history import LeaderTerm, leader_history_lines, leader_terms
from ktui.widgets.text.cells import plain
from tests.tui.builders import NOW, small
from tests.tui.states import no_quorum

UTC = TimeFormatter(is_utc=True)
KNOWN = (LeaderTerm(101, None, NOW - 720), LeaderTerm(102, NOW - 720, NOW - 12), LeaderTerm(None, NOW - 12))


def test_quorum_leader_history_is_reconstructed_from_recorded_events() -> None:
    state = no_quorum()
    assert tuple(leader_terms(state.timeline, state.snapshot)) == KNOWN


def test_quorum_leader_history_is_hidden_if_the_leader_never_changed() -> None:
    assert leader_terms(EMPTY_TIMELINE, small()) == [LeaderTerm(101, None)]
    assert leader_history_lines([LeaderTerm(101, None)], None, UTC, NOW, 80, 9) == ()


def test_narrow_leader_history_lists_the_newest_terms_that_fit() -> None:
    lines = [plain(line).split() for line in leader_history_lines(KNOWN, NOW - 900, UTC, NOW, 80, 3)]
    assert lines[1:] == [["13:59:48Z", "none", "12s"], ["13:48:00Z", "102", "11m"]]


def test_wide_leader_history_draws_the_terms_to_scale() -> None:
    _, first, second, nobody, times = map(plain, leader_history_lines(KNOWN, NOW - 900, UTC, NOW, 120, 9))
    assert [line.count("━") for line in (first, second, nobody)] == [20, 80, 1]
    assert nobody.index("━") == 12 + 20 + 80
    assert times.split()[0] == "13:45:00Z"
