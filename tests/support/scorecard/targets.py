"""The scores that each shape must reach over twenty seeds."""

from math import inf
from typing import Final, NamedTuple

from tests.support.scorecard.scores import Score


class Target(NamedTuple):
    """The worst acceptable value of each column of a `Score`."""

    figure: float
    delay: float = inf
    drawn: float = 90
    false: float = 0
    marked: float = 95
    dating: float = 5
    new_drawn: float = 90
    new_marked: float = 95
    new_false: float = 0


_BATCHED_PAST: Final = 0
"""A step of the backfill holds a varying number of batches, and its few steps do not show their size."""
_HIDDEN_IN_PAST: Final = 0
"""A step of the backfill can hide a short outage, and the backfill ends 15 minutes ago."""
_PROVEN_GAP: Final = 85
"""If the offsets prove that a short gap had no records, it is drawn as measured: its catch-up fills the cell."""
_TWO_IN_TWENTY: Final = 2.5
"""A new console is watched for 150 seconds, so one false mark in twenty runs is 1.2 per hour."""
_JOB_IN_COARSE_PAST: Final = 12.5
"""Half of the runs have a backfill with steps of a minute, after which a job's next run or pause is marked."""

TARGETS: Final = {
    "steady 0.3": Target(22, drawn=85, false=0.5, new_drawn=70, new_false=_TWO_IN_TWENTY),
    "steady 2": Target(10),
    "steady 20": Target(3),
    "steady 1,000": Target(3),
    "regular 0.3": Target(3),
    "regular 1,000": Target(3),
    "flush every 3 s": Target(3),
    "flush every 10 s": Target(3, new_drawn=_BATCHED_PAST),
    "flush every 45 s": Target(36),
    "flush every 120 s": Target(105),
    "5 s burst every 30 s": Target(3, new_drawn=_BATCHED_PAST),
    "batch and trickle": Target(3, new_drawn=_BATCHED_PAST),
    "cron, 50 s in 180": Target(12, false=4, new_false=_JOB_IN_COARSE_PAST),
    "cron on a trickle": Target(10, false=4, new_false=_JOB_IN_COARSE_PAST),
    "clumps": Target(31, drawn=25, false=0.7, new_drawn=5, new_false=_TWO_IN_TWENTY),
    "wandering": Target(19, drawn=55, false=0.7, new_drawn=40, new_false=_TWO_IN_TWENTY),
    "on 5 s, off 20 s": Target(75, false=1.5, new_false=_TWO_IN_TWENTY),
    "pause as the console opens": Target(3),
    "daily drift": Target(3),
    "stop of 20": Target(5, 37),
    "stop of 2": Target(10, 37),
    "stop of 5 s flushes": Target(12, 37),
    "stop of 60 s flushes": Target(45, 180),
    "stop of clumps": Target(28, 75, false=0.7, new_marked=85, new_false=_TWO_IN_TWENTY),
    "stop 16 min ago": Target(5, new_marked=_HIDDEN_IN_PAST),
    "start at 2": Target(6, 32),
    "start at 100": Target(5, 32),
    "60 to 45": Target(15),
    "60 to 75": Target(15),
    "10,000 to 7,500": Target(5),
    "10 to 20": Target(10, 32),
    "100 to 50": Target(6, 32),
    "20 to 200": Target(5, 32),
    "60 to 6": Target(11, 32),
    "wandering 200 to 20": Target(8, 40, false=1, new_false=_TWO_IN_TWENTY),
    "trickle ends, batches stay": Target(45),
    "ramp 40 to 2": Target(7, 320),
    "ramp 5 to 40": Target(8, 95),
    "young, then 40 to 2": Target(9, 32, new_marked=70),
    "100 s of 50, then a stop": Target(5, 37, new_marked=70),
    "3 min of 0.5, then a stop": Target(32, 60),
    "100 s of 200, then 40": Target(9, 32, new_marked=40),
    "3 min of 400, then 160": Target(9, 32, new_marked=70),
    "3 min of 5, then 15": Target(12, 32, new_marked=70),
    "400 to 160, later to 40": Target(9, 32, new_marked=85),
    "seeded, then a trickle": Target(5, marked=85, new_marked=30),
    "cron, 100 s in 300": Target(8, false=7, new_false=_JOB_IN_COARSE_PAST),
    "cron, 240 s in 480": Target(5, false=13, new_false=2 * _JOB_IN_COARSE_PAST),
    "5 s spike": Target(8),
    "spike, then 20 to 2": Target(9, 32, new_marked=70),
    "end of a 90 s surge": Target(8),
    "40 s pause": Target(6, new_marked=_HIDDEN_IN_PAST),
    "40 s pause, catch-up": Target(8, new_drawn=35, new_marked=_HIDDEN_IN_PAST),
    "2 min pause, slow catch-up": Target(6, new_marked=_HIDDEN_IN_PAST),
    "11 s stall, catch-up": Target(8, drawn=70, new_drawn=_HIDDEN_IN_PAST),
    "failover gap, catch-up": Target(7, new_drawn=_HIDDEN_IN_PAST),
    "short failover gap, catch-up": Target(7, drawn=_PROVEN_GAP, new_drawn=_HIDDEN_IN_PAST),
    "40 to one in 5 s": Target(8, 32),
    "40 to one in 15 s": Target(8, 32),
    "40 to one in 45 s": Target(8, 32),
}
_PERCENTAGES: Final = ("drawn", "marked", "new drawn", "new marked")


def misses(score: Score, target: Target) -> dict[str, tuple[float, float]]:
    """Return the value and the limit of each column that misses its target."""
    limits = {field.replace("_", " "): limit for field, limit in target._asdict().items()}
    return {
        column: (round(score[column], 1), limit)
        for column, limit in limits.items()
        if column in score and (score[column] < limit if column in _PERCENTAGES else score[column] > limit)
    }


def for_one_seed(target: Target) -> Target:
    """Return limits that a single run can keep, although the targets are medians and shares."""
    shares = {
        name: 0
        for name in Target._fields
        if name.replace("_", " ") in _PERCENTAGES and getattr(target, name) < 90
    }
    false = target.false and 4 * max(1, target.false)
    new_false = target.new_false and 10 * _TWO_IN_TWENTY
    return target._replace(
        figure=2.5 * target.figure,
        delay=1.5 * target.delay,
        dating=15,
        false=false,
        new_false=new_false,
        **shares,
    )
