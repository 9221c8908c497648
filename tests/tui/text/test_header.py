import re
from dataclasses import replace
from itertools import product

import pytest

from ktui.adapters.client.connections.config import COLORS
from ktui.adapters.cluster.model import NO_BROKER, BrokerState, ClusterSnapshot, ReadFailure
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.tui.problems.verdict import health_verdict
from ktui.tui.text.header import BADGES, HeaderContext, age_line, header_segments, stale_age
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.brokers.rows import rows
from ktui.tui.views.overview.broker_panel import broker_panel
from ktui.tui.views.overview.facts import OverviewFacts
from ktui.widgets.lines.segments import StatusSegment, arrange
from ktui.widgets.text.cells import Tone, plain
from ktui.widgets.text.cells import line as text_line
from tests.support.naming import LONG_NAMINGS, Naming, renamed
from tests.tui.builders import NOW, broker, kraft, partition, small, topic, without_broker_2

OK = topic("orders", 2)


def shown(snapshot: ClusterSnapshot, width: int = 80, **around: object) -> str:
    judged = health_verdict(
        snapshot, ProblemDetector().check(snapshot, now=NOW), times=TimeFormatter(is_utc=True), now=NOW
    )
    surroundings = HeaderContext("local", verdict=judged, age=age_line(0.1, 1.0), **around)  # type: ignore[arg-type]
    return plain(arrange(header_segments(snapshot, surroundings), width)).rstrip()


def test_header_is_live_without_brokers_only_if_another_source_has_the_metadata() -> None:
    unanswered = replace(small(), faults=(ReadFailure(*NO_BROKER, "silent", NOW, blocks=True),))
    assert "live" not in shown(unanswered, 160)
    assert "live" in shown(replace(unanswered, sources=("poll", "zookeeper")), 160)


def test_header_reports_all_brokers_unreachable_if_only_the_controllers_respond() -> None:
    unanswered = replace(small(), faults=(ReadFailure(*NO_BROKER, "silent", NOW, blocks=True),))
    line = shown(unanswered)
    assert "✕ All 3 brokers unreachable since 14:00:00" in line
    assert "?/3 brokers" in line
    assert "controller" not in shown(unanswered, 160).partition("?/3")[2]
    around = HeaderContext("local", age=age_line(0.1, 1.0))
    assert Tone.GOOD not in {run.tone for part in header_segments(unanswered, around) for run in part.runs}
    seen = OverviewFacts(unanswered, NOW)
    assert all("not responding" in plain(row.line) for row in broker_panel(seen, 60, 3).rows)
    assert {plain(row.cells[3]) for row in rows(unanswered, TimeFormatter(is_utc=True), NOW)} == {
        "not responding"
    }


def test_header_shows_the_status_and_size_of_a_healthy_cluster() -> None:
    named = f"controller {small().controller.id}"
    assert shown(small(), 100).endswith(f"3/3 brokers  {named}  5 topics  30 partitions  ● live")
    assert shown(small(), 52).split() == f"local ● OK 3/3 brokers {named} ● live".split()
    assert "controller" not in shown(replace(small(), controller=None), 160).partition("3/3")[2]


def test_the_header_shows_a_dead_broker_and_its_impact() -> None:
    line = shown(without_broker_2(small()))
    assert "2/3 brokers" in line
    assert "✕ broker 2 is down: orders is under min ISR" in line


@pytest.mark.parametrize("width", range(60, 120, 3))
def test_header_shows_the_worst_problem_and_the_broker_count_at_every_width(width: int) -> None:
    line = shown(without_broker_2(small()), width, environment="production")
    for part in ("2/3 brokers", "✕ broker 2", "live"):
        assert part in line
    assert "under min ISR" in line or "blocked" in line or width < 66


@pytest.mark.slow
@pytest.mark.parametrize("naming", LONG_NAMINGS)
@pytest.mark.parametrize(("unlocked_s", "lock"), [(None, "locked"), (850.0, "UNLOCKED 14m")])
def test_header_keeps_the_cluster_the_badge_the_lock_and_the_fact_with_long_names(
    naming: Naming, unlocked_s: float | None, lock: str
) -> None:
    snapshot = renamed(without_broker_2(small()), naming, frozenset({"orders"}))
    context = HeaderContext(
        "payments-platform-core-eu-west-1-primary-blue",
        "production",
        is_locked=unlocked_s is None,
        unlocked_s=unlocked_s,
        age=age_line(0.1, 1.0),
        verdict=health_verdict(snapshot, ProblemDetector().check(snapshot, now=NOW)),
    )
    tail = StatusSegment(text_line("tailing"), grow_right=True)
    for width in range(60, 200):
        line = plain(arrange((*header_segments(snapshot, replace(context, width=width)), tail), width))
        name, badge, *_ = line.split()
        assert (name[:6], name[-6:], badge[:4].lower(), len(line)) == ("paymen", "y-blue", "prod", width)
        assert lock in line
        assert "broker 2" in line or width < 80
        assert "under min ISR" in line or "blocked" in line or width < 74


@pytest.mark.parametrize("name", ["127.0.0.1:39211", "payments-platform-eu-west-1"])
@pytest.mark.parametrize(("safeguards", "is_tailing"), list(product(["", "locked"], [False, True])))
def test_header_keeps_the_impact_of_an_outage_beside_other_indicators(
    name: str, safeguards: str, is_tailing: bool
) -> None:
    snapshot = without_broker_2(small())
    context = HeaderContext(
        name,
        "production",
        is_locked=safeguards == "locked",
        age=age_line(0.1, 1.0),
        verdict=health_verdict(snapshot, ProblemDetector().check(snapshot, now=NOW)),
    )
    tail = [StatusSegment(text_line("tailing"), grow_right=True)] * is_tailing
    for width in range(80, 130):
        line = plain(arrange((*header_segments(snapshot, replace(context, width=width)), *tail), width))
        assert re.search(r"broker 2( is)?( down)?: .*(blocked|under min ISR)", line)
        assert safeguards in line
        assert "2/3" in line
        assert "101" in line or (width < 100 and (safeguards or is_tailing))


@pytest.mark.parametrize("name", ["127.0.0.1:39211", "payments-platform-eu-west-1"])
def test_dialog_header_keeps_the_whole_name_with_the_cause_and_the_impact(name: str) -> None:
    snapshot = without_broker_2(small())
    verdict = health_verdict(snapshot, ProblemDetector().check(snapshot, now=NOW))
    context = HeaderContext(
        name, "production", unlocked_s=850, age=age_line(0.1, 1.0), verdict=verdict, width=80
    )
    line = plain(arrange(header_segments(snapshot, context, keeps_name=True), 80))
    assert re.search(rf"{name} .* broker 2( down)?: 6 blocked .*UNLOCKED", line)


def test_crowded_header_does_not_blame_one_broker_for_the_partitions_of_two() -> None:
    topics = [topic(f"only-on-{node}", [partition(0, [node], [node], leader=-1)]) for node in (2, 3)]
    missing = [broker(node, BrokerState.MISSING) for node in (2, 3)]
    snapshot = kraft(topics, brokers=(broker(1), *missing))
    verdict = health_verdict(snapshot, ProblemDetector().check(snapshot, now=NOW))
    context = HeaderContext(
        "127.0.0.1:39211", "production", is_read_only=True, age=age_line(0.1, 1.0), verdict=verdict, width=80
    )
    tail = StatusSegment(text_line("tailing"), grow_right=True)
    line = plain(arrange((*header_segments(snapshot, context), tail), 80))
    assert ("✕ 2 offline" in line, "1/3 brokers" in line) == (True, True)


def test_narrow_header_drops_its_least_important_details_first() -> None:
    wide = shown(small(), 120, environment="production", is_read_only=True)
    whole = "local production ● OK read-only 3/3 brokers controller 101 5 topics 30 partitions ● live"
    assert " ".join(wide.split()) == whole
    assert "partitions" not in shown(small(), 78, environment="production", is_read_only=True)
    assert "topics" not in shown(small(), 64, environment="production", is_read_only=True)
    assert shown(small(), 60, environment="production").startswith(" local ")


@pytest.mark.parametrize(
    ("color", "environment", "tones"),
    [
        (None, None, [Tone.TITLE]),
        (None, "staging", [Tone.ACCENT, Tone.ACCENT]),
        (None, "production", [Tone.BADGE_RED, Tone.BADGE_RED]),
        ("cyan", "production", [Tone.BADGE_CYAN, Tone.BADGE_CYAN]),
        ("green", None, [Tone.BADGE_GREEN]),
    ],
)
def test_cluster_name_in_the_header_is_coloured_by_the_profile_colour_or_environment(
    color: str | None, environment: str | None, tones: list[Tone]
) -> None:
    around = HeaderContext("prod-eu", environment, color, age=age_line(0.1, 1.0))
    runs = [segment.runs[0] for segment in header_segments(small(), around)][: len(tones)]
    assert [run.text.strip() for run in runs] == ["prod-eu", *([environment] if environment else [])]
    assert [run.tone for run in runs] == tones


def test_header_has_a_badge_style_for_every_colour_that_a_profile_can_set() -> None:
    assert tuple(BADGES) == COLORS


def test_an_unknown_broker_count_is_not_shown_as_zero() -> None:
    assert "? brokers" in shown(replace(small(), brokers=(), brokers_loaded=False))


def test_header_shows_the_age_of_the_data_after_two_missed_polls() -> None:
    assert [plain(age_line(s, 1.0)) for s in (0.0, 1.9, 2.0, 14.0)] == [
        "● live",
        "● live",
        "2s old",
        "14s old",
    ]
    assert age_line(None, 1.0) == ()
    assert plain(age_line(0.0, 1.0, paused_s=5.0)) == "PAUSED 5s"
    assert age_line(3.0, 1.0)[0].tone is Tone.WARN
    assert stale_age(3.0, 1.0) is None
    assert stale_age(14.0, 1.0) == 14.0
    assert stale_age(None, 1.0) is None
