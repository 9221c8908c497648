"""A console that stays open holds no more at the end than halfway, however much comes and goes."""

import sys
from collections import Counter
from pathlib import Path

import pytest

from tests.benchmarks.counted.brokers import BOOTSTRAP
from tests.benchmarks.counted.churn import ChurningCluster, churn
from tests.benchmarks.counted.process import Process

pytestmark = [pytest.mark.slow, pytest.mark.skipif(sys.platform != "linux", reason="the harness needs Linux")]

ROUNDS = 32
"""They replace 256 topics and 128 groups, and open about 100 screens."""


def lasting_objects(ktui):
    """Count twice on the Overview, because requests and records are always on their way."""
    ktui.press("1")
    ktui.wait(4)
    ktui.expect("16 topics")
    first = Counter(ktui.live_objects())
    ktui.wait(1.3)
    return first & Counter(ktui.live_objects())


def test_nothing_grows_while_topics_groups_and_screens_come_and_go():
    cluster = ChurningCluster(ROUNDS + 1)
    with Process(Path(sys.executable), cluster, "nothing") as ktui:
        ktui.launch(is_piped=False)
        ktui.call("lower_limits")
        ktui.start("ktui", *BOOTSTRAP)
        ktui.wait_for("● live")
        counts = []
        for number in range(1, ROUNDS + 1):
            churn(ktui, cluster, number)
            if number in (ROUNDS // 2, ROUNDS * 3 // 4, ROUNDS):
                counts.append(lasting_objects(ktui))
    halfway, later, end = counts
    # Whatever is never released grows steadily, and doubles. The rest varies with the screens and the polls.
    grown = [name for name in end if halfway[name] < later[name] < end[name] > 1.5 * halfway[name] + 5]
    assert {name: [each[name] for each in counts] for name in grown} == {}
