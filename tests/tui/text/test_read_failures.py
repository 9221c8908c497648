from __future__ import annotations

from ktui.adapters.cluster.model import ReadFailure
from ktui.tui.text.read_failures import read_failure_lines
from ktui.widgets.text.cells import plain
from tests.tui.builders import NOW
from tests.tui.states import zookeeper_lost

WITHHELD = (
    ReadFailure("configs", "cluster", "DescribeConfigs not sent: ZooKeeper is down", NOW - 5),
    ReadFailure("quotas", "cluster", "DescribeClientQuotas not sent: ZooKeeper is down", NOW - 9),
)


def test_failures_with_one_cause_share_a_line() -> None:
    assert list(map(plain, read_failure_lines(WITHHELD, NOW))) == [
        "▲ configs, quotas: ZooKeeper is down (9s)"
    ]


def test_a_zookeeper_outage_and_its_consequences_take_one_row() -> None:
    (line,) = map(plain, read_failure_lines((*WITHHELD, *zookeeper_lost().snapshot.faults), NOW))
    assert "10.0.0.21:2181: connect: connection refused" in line
    assert len(line) <= 80
