from ktui.adapters.cluster.model import ReadFailure
from ktui.tui.text.read_failures import MAX_FAILURE_LINES, read_failure_lines
from ktui.widgets.text.cells import plain
from tests.tui.builders import NOW
from tests.tui.states import zookeeper_lost

WITHHELD = (
    ReadFailure("configs", "cluster", "DescribeConfigs not sent: ZooKeeper is down", NOW - 5),
    ReadFailure("quotas", "cluster", "DescribeClientQuotas not sent: ZooKeeper is down", NOW - 9),
)


def test_failed_cluster_reads_with_the_same_cause_are_shown_on_one_line() -> None:
    assert list(map(plain, read_failure_lines(WITHHELD, NOW))) == [
        "▲ configs, quotas: ZooKeeper is down (9s)"
    ]


def test_long_list_of_brokers_with_the_same_error_is_shortened_except_on_the_problems_screen() -> None:
    failures = [ReadFailure("log dirs", f"broker {n}", "timed out", NOW) for n in range(1, 6)]
    assert "broker 3 and 2 more:" in plain(read_failure_lines(failures, NOW)[0])
    assert "broker 4, broker 5:" in plain(read_failure_lines(failures, NOW, MAX_FAILURE_LINES)[0])


def test_read_failures_caused_by_a_zookeeper_outage_share_one_line() -> None:
    (line,) = map(plain, read_failure_lines((*WITHHELD, *zookeeper_lost().snapshot.faults), NOW))
    assert "10.0.0.21:2181: connect: connection refused" in line
    assert len(line) <= 80


def test_requests_that_wait_for_one_broker_share_a_line_in_plain_words() -> None:
    failures = (
        ReadFailure("throughput", "broker 2", "h:9092: not responding", NOW),
        ReadFailure("log dirs", "broker 2", "h:9092: connected, but no response within 2 s", NOW - 1),
        ReadFailure("reassignments", "cluster", "h:9093: not responding", NOW),
    )
    assert list(map(plain, read_failure_lines(failures, NOW))) == [
        "▲ broker 2 has not responded for 3s to requests for throughput, log dirs",
        "▲ the cluster has not responded yet to requests for reassignments",
    ]
