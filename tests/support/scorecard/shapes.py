"""The catalogue of traffic, and what an operator needs to see of each shape."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from math import inf, pi, sin
from typing import Final

from tests.support.scorecard.traffic import (
    Rate,
    Traffic,
    at_random,
    clumps,
    cron,
    flushes,
    on_and_off,
    ramp,
    regular,
    steps,
    together,
    wandering,
)

JUDGED: Final = 255
"""The time at which drawings and marks are judged."""


@dataclass(frozen=True)
class Shape:
    """Some traffic, and what an operator needs to see of it."""

    name: str
    truth: Rate
    """The rate that the figure should show."""
    traffic: Traffic | None = None
    """How the records arrive. The default is at random, at the true rate."""
    follows: float | None = None
    """The time of a change that the figure must follow. Without one, the figure's mean error is scored."""
    within: float = 0.2
    """The figure has followed once it stays this close for ten seconds. A stopped topic must read 0."""
    looks: Sequence[tuple[str, float, float]] = (("flat", -inf, inf),)
    """What must be drawn between two times: flat, calm, lower, low (which may be zero), higher, dip, peak or zero."""
    usual: tuple[float, float] = (-640, -200)
    """The time with which `looks` compares."""
    mark: str | None = None
    began: tuple[float, float] = (0, 0)
    """The earliest and the latest right date of the mark."""
    tolerated: Sequence[str] = ()
    """The kinds of mark that may show for a while, but not when the row is judged."""
    unmeasured: tuple[float, float] = (inf, inf)
    """The time during which requests fail."""
    accepts_any_mark: bool = False
    """Whether a tolerated mark also ends the delay, because the first seconds cannot tell the two apart."""


def steady(
    name: str, rate: float, arrive: Callable[[Rate], Traffic] = at_random, look: str = "flat"
) -> Shape:
    return Shape(name, steps(rate), arrive(steps(rate)), looks=[(look, -inf, inf)] if look else [])


def step(name: str, before: float, after: float, mark: str | None, arrive=at_random, **more) -> Shape:
    truth = steps(before, (0, after))
    look = "zero" if not after else "higher" if after > before else "lower"
    return Shape(name, truth, arrive(truth), follows=0, looks=[(look, 0, JUDGED)], mark=mark, **more)


def young(name: str, lasted_s: float, before: float, after: float, mark: str, arrive=at_random) -> Shape:
    """Return a topic that was idle, and whose rate changes soon after a deployment has started it."""
    truth = steps(0, (-lasted_s, before), (0, after))
    return Shape(name, truth, arrive(truth), follows=0, looks=[], mark=mark, tolerated=["new"])


def flushed_every(every_s: float, lasting_s: float = 0.05) -> Callable[[Rate], Traffic]:
    return lambda rate: flushes(rate, every_s, lasting_s)


def heartbeat(every_s: float) -> Shape:
    """Return a topic whose application fails, and leaves only a record at intervals."""
    return Shape(
        f"40 to one in {every_s} s",
        steps(40, (0, 1 / every_s)),
        together(at_random(steps(40, (0, 0))), regular(steps(1 / every_s))),
        follows=0,
        within=every_s,
        looks=[("low", 0, JUDGED)],
        mark="drop",
        tolerated=["stop"],
        accepts_any_mark=True,
    )


SHAPES: Final = [
    steady("steady 0.3", 0.3),
    steady("steady 2", 2),
    steady("steady 20", 20),
    steady("steady 1,000", 1000),
    steady("regular 0.3", 0.3, regular),
    steady("regular 1,000", 1000, regular),
    steady("flush every 3 s", 100, flushed_every(3)),
    steady("flush every 10 s", 100, flushed_every(10)),
    steady("flush every 45 s", 100, flushed_every(45), look=""),
    steady("flush every 120 s", 100, flushed_every(120), look=""),
    steady("5 s burst every 30 s", 100, flushed_every(30, 5)),
    Shape("batch and trickle", steps(60), together(flushes(steps(40), 30), at_random(steps(20)))),
    Shape("cron, 50 s in 180", cron(200, 0, 50, 180), looks=[]),
    Shape("cron on a trickle", cron(200, 20, 50, 180), looks=[]),
    steady("clumps", 50, clumps, look="calm"),
    steady("wandering", 200, wandering, look="calm"),
    steady("on 5 s, off 20 s", 50, lambda rate: on_and_off(rate, 5, 20), look=""),
    Shape("daily drift", lambda at: 100 + 60 * sin(2 * pi * at / 86_400)),
    step("stop of 20", 20, 0, "stop"),
    step("stop of 2", 2, 0, "stop"),
    step("stop of 5 s flushes", 1000, 0, "stop", flushed_every(5)),
    step("stop of 60 s flushes", 100, 0, "stop", flushed_every(60), began=(-60, 0)),
    step("stop of clumps", 50, 0, "stop", clumps),
    Shape("stop 16 min ago", steps(20, (-705, 0)), follows=-705, looks=[], mark="stop", began=(-705, -705)),
    step("start at 2", 0, 2, "new", regular),
    step("start at 100", 0, 100, "new"),
    step("60 to 45", 60, 45, None, within=0.1),
    step("60 to 75", 60, 75, None, within=0.1),
    step("10,000 to 7,500", 10_000, 7_500, None, within=0.1),
    step("10 to 20", 10, 20, "surge"),
    step("100 to 50", 100, 50, "drop"),
    step("20 to 200", 20, 200, "surge"),
    step("60 to 6", 60, 6, "drop"),
    step("wandering 200 to 20", 200, 20, "drop", wandering, within=1.0),
    Shape(
        "trickle ends, batches stay",
        steps(60, (0, 40)),
        together(flushes(steps(40), 30), at_random(steps(20, (0, 0)))),
        follows=0,
        looks=[("lower", 0, JUDGED)],
    ),
    Shape(
        "ramp 40 to 2",
        ramp(40, 2, -420, 180),
        looks=[("lower", -150, JUDGED)],
        usual=(-640, -420),
        mark="drop",
        began=(-420, 180),
    ),
    Shape(
        "ramp 5 to 40",
        ramp(5, 40, -300, 180),
        looks=[("higher", -150, JUDGED)],
        usual=(-640, -300),
        mark="surge",
        began=(-300, 180),
    ),
    Shape(
        "young, then 40 to 2",
        steps(0, (-300, 40), (0, 2)),
        follows=0,
        within=0.5,
        looks=[("lower", 0, JUDGED)],
        usual=(-300, 0),
        mark="drop",
        tolerated=["new"],
    ),
    young("100 s of 50, then a stop", 100, 50, 0, "stop"),
    young("3 min of 0.5, then a stop", 180, 0.5, 0, "stop", regular),
    young("100 s of 200, then 40", 100, 200, 40, "drop"),
    young("3 min of 400, then 160", 180, 400, 160, "drop"),
    young("3 min of 5, then 15", 180, 5, 15, "surge"),
    Shape(
        "400 to 160, later to 40",
        steps(400, (-600, 160), (0, 40)),
        follows=0,
        looks=[],
        mark="drop",
        tolerated=["drop"],
    ),
    Shape(
        "seeded, then a trickle",
        steps(0, (-88, 0.05)),
        together(at_random(steps(0, (-100, 100), (-88, 0))), regular(steps(0, (-88, 0.05)))),
        follows=0,
        within=inf,
        looks=[],
        mark="new",
        began=(-130, -70),
    ),
    Shape("cron, 100 s in 300", cron(200, 0, 100, 300), looks=[]),
    Shape("cron, 240 s in 480", cron(200, 0, 240, 480), looks=[]),
    Shape("5 s spike", steps(20, (0, 400), (5, 20)), follows=5, looks=[("peak", 0, 5)]),
    Shape(
        "spike, then 20 to 2",
        steps(20, (-140, 200), (-120, 20), (0, 2)),
        follows=0,
        within=0.5,
        looks=[("peak", -140, -120), ("lower", 0, JUDGED)],
        mark="drop",
        tolerated=["surge"],
    ),
    Shape(
        "end of a 90 s surge",
        steps(15, (-90, 150), (0, 15)),
        follows=0,
        looks=[("peak", -90, 0)],
        tolerated=["surge"],
    ),
    Shape(
        "40 s pause",
        steps(30, (0, 0), (40, 30)),
        follows=40,
        looks=[("dip", 0, 40)],
        mark="pause",
        tolerated=["stop", "drop"],
    ),
    Shape(
        "40 s pause, catch-up",
        steps(30, (0, 0), (40, 30)),
        at_random(steps(30, (0, 0), (40, 630), (42, 30))),
        follows=42,
        looks=[("dip", 0, 40)],
        mark="pause",
        tolerated=["stop", "drop"],
    ),
    Shape(
        "2 min pause, slow catch-up",
        steps(30, (-120, 0), (0, 120), (40, 30)),
        follows=40,
        looks=[("dip", -120, 0), ("peak", 0, 40)],
        mark="pause",
        began=(-120, -120),
        tolerated=["stop", "drop", "surge"],
    ),
    Shape(
        "11 s stall, catch-up",
        steps(100),
        at_random(steps(100, (0, 0), (11, 650), (13, 100))),
        follows=13,
        looks=[("dip", 0, 11)],
    ),
    Shape(
        "failover gap, catch-up",
        steps(100),
        at_random(steps(100, (0, 0), (12, 700), (14, 100))),
        follows=14,
        looks=[("dip", 0, 12)],
        unmeasured=(0, 11),
    ),
    Shape(
        "short failover gap, catch-up",
        steps(100),
        at_random(steps(100, (0, 0), (9, 550), (11, 100))),
        follows=11,
        looks=[("dip", 0, 9)],
        unmeasured=(0, 8),
    ),
    Shape(
        "pause as the console opens", steps(20, (-815, 0), (-750, 20)), looks=[], tolerated=["stop", "pause"]
    ),
    heartbeat(5),
    heartbeat(15),
    heartbeat(45),
]
