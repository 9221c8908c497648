"""Alerts and `group why` differ only by their policy, and the diagnosis is never the slower one."""

from itertools import accumulate
from random import Random

import pytest

from ktui.adapters.groups.activity.progress import Interruptions, Progress
from ktui.adapters.groups.stall_policy import ALERTS, DIAGNOSIS, diagnosis_timeout_s
from ktui.adapters.groups.why.facts import OffsetMove, PartitionFacts
from ktui.adapters.groups.why.history import GroupPartitionHistory
from tests.support.seeds import chosen_seed


@pytest.mark.parametrize(
    ("pause_s", "alert_s", "diagnosis_s"),
    [(None, 300, 30), (1, 60, 10), (5, 60, 15), (30, 60, 60), (100, 200, 180), (3_600, 7_200, 7_180)],
)
def test_timeout_follows_the_usual_pause(pause_s, alert_s, diagnosis_s) -> None:
    assert (ALERTS.timeout_s(pause_s), diagnosis_timeout_s(pause_s, 0)) == (alert_s, diagnosis_s)


@pytest.mark.parametrize(("pause_s", "eviction_s", "timeout_s"), [(5, 51, 51), (5, 306, 60), (None, 306, 75)])
def test_diagnosis_waits_for_a_session_to_expire_only_as_long_as_alerts_do(
    pause_s, eviction_s, timeout_s
) -> None:
    assert diagnosis_timeout_s(pause_s, eviction_s) == timeout_s


@pytest.mark.parametrize(
    ("moved_at", "for_alerts", "for_diagnosis"),
    [
        ([0], None, None),
        ([0, 5], None, None),
        ([0, 100], None, 100),
        ([0, 200], 200, 200),
        ([0, 5, 10, 910], 300, 5),
        ([0, 40, 80, 120, 160, 210, 260, 340], 80, 50),
        ([0, 6, 12, 18, 24, 224, 424, 624], 200, 9),
        ([-900, 0, 5, 10], 5, 5),
    ],
)
def test_usual_pause_in_the_commit_log(moved_at, for_alerts, for_diagnosis) -> None:
    assert [each.logged_pause_s(moved_at, 0) for each in (ALERTS, DIAGNOSIS)] == [for_alerts, for_diagnosis]


@pytest.mark.slow
def test_diagnosis_is_never_slower_after_any_logged_and_observed_commits() -> None:
    random = Random(chosen_seed())
    for _ in range(300):
        pauses = [
            random.choice((1, 5, 30, 100, 900)) * random.uniform(1, 2) for _ in range(random.randint(4, 30))
        ]
        moves = [OffsetMove(at, offset) for offset, at in enumerate(accumulate(pauses))]
        logged = random.randint(3, len(moves))
        history = GroupPartitionHistory(0.0)
        history.take_past(moves[:logged])
        history.take_end(OffsetMove(0.0, 1_000))
        watched = Progress(Interruptions())
        watched.learn(moves[logged - 1].at, ALERTS.logged_pause_s([move.at for move in moves[:logged]], 0.0))
        for at, offset in moves[logged:]:
            for seen in (offset - 1, offset):
                history.take_committed(at, seen)
                watched.observe(at, seen, had_work=True)

        pause_s = history.add_to(PartitionFacts("orders", 0), moves[-1].at).usual_pause_s
        assert diagnosis_timeout_s(pause_s, random.uniform(0, 900)) <= ALERTS.timeout_s(watched.pause_s), (
            pauses
        )
