"""The headline and the exit code of `ktui status` agree."""

from dataclasses import replace

import pytest

from ktui.adapters.cluster.model import (
    CLUSTER_MISMATCH,
    MIN_ISR,
    NEVER_REACHED,
    NO_BROKER,
    VERSIONS,
    BrokerState,
    ClusterSnapshot,
    Mode,
    ReadFailure,
)
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.groups.snapshot import EMPTY_GROUPS, GroupsSnapshot
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.problems.limits import ProblemLimits
from ktui.tui.cli.status.check import StatusReport
from ktui.tui.cli.status.problems import problem_list_lines
from tests.tui.builders import NOW, broker, kraft, partition, small, topic
from tests.tui.cli.status.exit_codes import status_exit_code

UP = (broker(1), broker(2), broker(3))
UNDER_MIN_ISR = kraft([topic("test-1", [partition(0, (1, 2, 3), (1,))])])
DECOMMISSIONED = kraft([topic("orders")], brokers=(*UP, broker(4, BrokerState.MISSING)))


def without_broker_3(replicas: tuple[int, ...], state: BrokerState = BrokerState.MISSING) -> ClusterSnapshot:
    in_sync = tuple(one for one in replicas if one != 3)
    return kraft([topic("orders", [partition(0, replicas, in_sync)])], brokers=(*UP[:2], broker(3, state)))


def report_for(snapshot: ClusterSnapshot, *ignore: str) -> StatusReport:
    watch = ProblemDetector()
    watch.limits = ProblemLimits(ignore=ignore)
    return StatusReport(snapshot, None, EMPTY_GROUPS, watch.check(snapshot, now=NOW))


@pytest.mark.parametrize("is_strict", [False, True])
@pytest.mark.parametrize(
    ("snapshot", "ignore", "code"),
    [
        pytest.param(UNDER_MIN_ISR, "", 1, id="under min ISR"),
        pytest.param(UNDER_MIN_ISR, "under-min-isr:test-*", 0, id="ignored topic"),
        pytest.param(UNDER_MIN_ISR, "under-min-isr:other", 1, id="another topic is ignored"),
        pytest.param(DECOMMISSIONED, "", 0, id="decommissioned broker"),
        pytest.param(without_broker_3((1, 2, 3)), "", 1, id="missing broker"),
        pytest.param(without_broker_3((1, 2, 3)), "broker-missing:3", 0, id="ignored broker"),
        pytest.param(without_broker_3((1, 3)), "broker-missing:3", 1, id="ignored broker stops writes"),
        pytest.param(without_broker_3((1, 3), BrokerState.FENCED), "", 1, id="fenced broker stops writes"),
    ],
)
def test_status_exits_nonzero_exactly_when_it_lists_a_problem(
    snapshot: ClusterSnapshot, ignore: str, code: int, is_strict: bool
) -> None:
    check = report_for(snapshot, ignore)
    assert check.code(is_strict=is_strict) == code
    assert next(problem_list_lines(check.wrong, NOW, limit=None)).startswith("No problems found") == (
        code == 0
    )


@pytest.mark.parametrize(
    ("snapshot", "code"),
    [
        (replace(small(), controller=None), 1),
        (replace(small(), is_partial=True), 2),
        (replace(small(), faults=(ReadFailure(*NO_BROKER, "silent", NOW, blocks=True),)), 2),
    ],
)
def test_status_says_that_health_could_not_be_confirmed_if_essential_data_is_missing(
    snapshot: ClusterSnapshot, code: int
) -> None:
    check = report_for(snapshot, "cluster-unreachable")
    assert check.code(is_strict=False) == code
    headline = next(problem_list_lines(check.wrong, NOW, limit=None, passes=False))
    assert headline.startswith("Health could not be confirmed; unknown: ")


def test_status_exits_2_on_a_cluster_id_mismatch() -> None:
    fault = ReadFailure(CLUSTER_MISMATCH, "host:9092", "belongs to cluster b, not a", NOW)
    assert status_exit_code(replace(small(), faults=(fault,))) == 2


@pytest.mark.parametrize(
    ("what", "kind", "code"),
    [
        ("groups", FailureKind.TIMEOUT, 2),
        ("some groups", FailureKind.OTHER, 2),
        ("list of groups", FailureKind.DENIED, 0),
        ("list of groups", FailureKind.UNSUPPORTED, 0),
        ("lag", None, 0),
    ],
)
def test_status_exits_2_if_a_coordinator_fails_but_not_if_it_denies_a_read(
    what: str, kind: FailureKind | None, code: int
) -> None:
    groups = GroupsSnapshot(faults=(ReadFailure(what, "broker 1", "no response", NOW, kind=kind),))
    assert report_for(small())._replace(groups=groups).code(is_strict=False) == code


@pytest.mark.parametrize(
    ("silent", "ignore", "faults", "code"),
    [
        pytest.param(3, "", (), 2, id="with replicas"),
        pytest.param(4, "", (), 0, id="without replicas"),
        pytest.param(3, "broker-not-responding:3", (), 0, id="ignored"),
        pytest.param(
            3, "", (ReadFailure(NEVER_REACHED, "broker 3", "unknown host", NOW),), 0, id="never reached"
        ),
        pytest.param(
            None, "", (ReadFailure(VERSIONS, "broker 3", "no response yet", NOW),), 0, id="short pause"
        ),
    ],
)
def test_status_exits_2_if_a_broker_with_replicas_has_stopped_responding(
    silent: int | None, ignore: str, faults: tuple[ReadFailure, ...], code: int
) -> None:
    brokers = tuple(
        replace(each, silent_since=NOW - 5) if each.id == silent else each for each in (*UP, broker(4))
    )
    snapshot = replace(kraft([topic("orders")], brokers=brokers), faults=faults)
    assert report_for(snapshot, ignore).code(is_strict=False) == code


@pytest.mark.parametrize(
    ("kind", "code"),
    [(FailureKind.WITHHELD, 2), (FailureKind.ZOOKEEPER_SUSPECTED, 2), (FailureKind.DENIED, 0)],
)
def test_strict_status_fails_while_zookeeper_keeps_min_isr_unknown(kind: FailureKind, code: int) -> None:
    fault = ReadFailure(MIN_ISR, "topics", "not read", NOW, kind=kind)
    check = report_for(replace(kraft([topic("orders")]), mode=Mode.ZOOKEEPER, faults=(fault,)))
    assert (check.code(is_strict=False), check.code(is_strict=True)) == (0, code)
