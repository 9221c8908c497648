"""Reassignments whose new replicas do not grow."""

from ktui.adapters.cluster.disks.reassignment_progress import MAX_REPORT_AGE_S, STALLED_AFTER_S
from ktui.adapters.cluster.events import LogDirsObserved, MovingChanged, TopicsReplaced
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.live.reducer import TimelineReducer
from ktui.adapters.problems.model import Problem, ProblemKind
from tests.adapters.cluster.clusters import partition, stamp, state
from tests.support.clusters.tables import build_table

MOVED = build_table([partition(0), partition(1, replicas=(1, 2, 4), isr=(1, 2))])
"""Partition 1 gets a replica on broker 4."""


class Moves:
    """A reducer that receives the brokers' replica sizes every minute."""

    def __init__(self) -> None:
        self.reducer = TimelineReducer()
        self.at = 1_000.0
        self.reducer.apply(
            [
                TopicsReplaced(stamp(self.at), [state("orders", MOVED)], [], is_complete=True),
                MovingChanged(stamp(self.at), {"orders": (1,)}),
            ]
        )

    def advance(self, seconds: float, *, grows: int = 0, silent: int | None = None) -> list[Problem]:
        for _ in range(int(seconds // 60)):
            self.at += 60
            copied = int(self.at) * grows
            reported = {1: {0: 5, 1: 7 + int(self.at)}, 4: {1: copied}}
            self.reducer.apply(
                [
                    LogDirsObserved(stamp(self.at), broker, (), {"orders": sizes})
                    for broker, sizes in reported.items()
                    if broker != silent
                ]
            )
        found = ProblemDetector().check(self.reducer.snapshot, now=self.at).problems
        return [problem for problem in found if problem.kind is ProblemKind.MOVE_STUCK]


def test_replica_that_does_not_grow_for_ten_minutes_is_reported_as_stuck() -> None:
    moves = Moves()
    assert moves.advance(300, grows=1) == []
    grew_at = moves.at
    assert moves.advance(STALLED_AFTER_S) == []
    (stuck,) = moves.advance(120)
    assert (stuck.subject.topic, stuck.subject.partitions) == ("orders", (1,))
    assert stuck.since is not None
    assert 0 <= stuck.since - grew_at <= 60
    assert moves.advance(60, grows=1) == []


def test_reassignment_is_not_reported_as_stuck_if_the_target_broker_stops_reporting_sizes() -> None:
    moves = Moves()
    moves.advance(60)
    assert moves.advance(STALLED_AFTER_S + MAX_REPORT_AGE_S + 120, silent=4) == []


def test_stuck_reassignment_problem_clears_when_the_reassignment_finishes() -> None:
    moves = Moves()
    assert moves.advance(STALLED_AFTER_S + 120)
    moves.reducer.apply([MovingChanged(stamp(moves.at), {})])
    assert moves.advance(0) == []


def test_reassignment_is_not_reported_as_stuck_if_replica_sizes_are_unknown() -> None:
    moves = Moves()
    for _ in range(15):
        moves.at += 60
        moves.reducer.apply([LogDirsObserved(stamp(moves.at), broker, (), {}) for broker in (1, 4)])
    assert moves.advance(0) == []


def test_outage_of_the_whole_cluster_does_not_count_as_a_stalled_reassignment() -> None:
    moves = Moves()
    moves.advance(120)
    moves.at += 1_200
    assert moves.advance(120) == []
    assert moves.advance(STALLED_AFTER_S)
