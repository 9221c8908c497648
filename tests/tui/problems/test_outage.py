"""Outage summaries for hand-made snapshots: what works, what is blocked and what to do next."""

from dataclasses import replace

import pytest

from ktui.adapters.cluster.model import (
    NO_BROKER,
    NO_ZOOKEEPER,
    ClusterSnapshot,
    ControllerProbe,
    ReadFailure,
)
from ktui.adapters.common.errors import FailureKind
from ktui.tui.problems.outage import summarize_outage
from ktui.tui.text.times import TimeFormatter
from ktui.widgets.text.cells import plain
from tests.tui.builders import NOW, kraft, small, zookeeper
from tests.tui.states import no_quorum, zookeeper_lost

UTC = TimeFormatter(is_utc=True)
WIDE = 200


def outage_lines(snapshot: ClusterSnapshot, width: int = WIDE) -> list[str]:
    stopped = summarize_outage(snapshot, UTC)
    return [] if stopped is None else [stopped.headline, *map(plain, stopped.lines(width))]


def leaderless(*responding: bool | None) -> ClusterSnapshot:
    probes = (ControllerProbe(101 + at, f"c:{at}", each, NOW - at) for at, each in enumerate(responding))
    return kraft([], quorum=None, controller=None, has_no_controller=True, controllers=tuple(probes))


def test_a_healthy_cluster_has_no_outage_summary() -> None:
    assert outage_lines(small()) == outage_lines(zookeeper([])) == []


def test_lost_quorum_summary_shortens_its_advice_to_fit_80_columns() -> None:
    headline, goes_on, blocked_line, following = outage_lines(no_quorum().snapshot)
    assert headline == "The quorum has no majority: 1 of 3 controllers responding, 2 required."
    assert goes_on == "   Working    24 of 30 partitions, with the leaders as of 13:59:48Z"
    assert blocked_line.endswith("if a broker fails now, its partitions go offline")
    start = "   Next       start controller 101 or 102 (either is enough)"
    assert (
        following
        == f"{start}. Controller 101 has the newest log. Do not stop any broker: it would not rejoin."
    )
    assert outage_lines(no_quorum().snapshot, 80)[3] == start
    assert all(len(line) <= 80 for line in outage_lines(no_quorum().snapshot, 80))


@pytest.mark.parametrize(
    ("responding", "headline", "following"),
    [
        ((False, False, False), "No active controller: none of the 3 controllers is reachable from this host.",
         "start 2 of 101, 102 and 103"),
        ((True, True, True), "The quorum has no leader: 3 of 3 controllers responding.", "check the network"),
        ((False, False), "No active controller: none of the 2 controllers is reachable from this host.",
         "start controllers 101 and 102"),
        ((False,), "No active controller: the only controller is not responding.", "start controller 101"),
        ((), "No active controller.", "check that the controllers are running"),
    ],
    ids=str,
)  # fmt: skip
def test_advice_for_a_leaderless_quorum_depends_on_how_many_controllers_respond(
    responding: tuple[bool, ...], headline: str, following: str
) -> None:
    first, *_, last = outage_lines(leaderless(*responding))
    assert first == headline
    assert last.startswith(f"   Next       {following}")


def test_outage_summary_advises_starting_zookeeper_if_zookeeper_is_not_responding() -> None:
    headline, goes_on, _, following = outage_lines(zookeeper_lost().snapshot, 80)
    assert headline == "ZooKeeper is not responding."
    assert goes_on.endswith("with the leaders as of 13:59:27Z")
    assert following == "   Next       start ZooKeeper. Do not stop any broker: it would not rejoin."


def test_outage_summary_suggests_connecting_directly_to_a_broker_if_zookeeper_is_unreachable() -> None:
    silence = ReadFailure(*NO_ZOOKEEPER, "connection refused", NOW - 9, blocks=True, kind=FailureKind.REFUSED)
    _, goes_on, _, following = outage_lines(ClusterSnapshot(faults=(silence,)))
    assert goes_on == "   Working    unknown: the broker addresses are stored in ZooKeeper"
    assert "-b HOST:PORT" in following


def test_outage_summary_says_that_kafka_is_unusable_if_zookeeper_is_up_but_no_broker_is() -> None:
    seen = zookeeper([], brokers=(), controller=None, has_no_controller=True, sources=("zookeeper",))
    assert outage_lines(seen)[:3] == [
        "No broker is responding.",
        "   Working    only ZooKeeper is responding",
        "   Blocked    producing, consuming and all other requests",
    ]


def test_outage_summary_lists_the_controllers_as_working_if_only_the_brokers_are_down() -> None:
    silence = ReadFailure(*NO_BROKER, "connection refused", NOW - 9, blocks=True)
    headline, goes_on, *_ = outage_lines(replace(small(), faults=(silence,)))
    assert headline == "No broker is responding."
    assert goes_on == "   Working    the controllers: 3 of 3 up, led by 101"


@pytest.mark.parametrize(
    ("kind", "step"),
    [
        (FailureKind.TIMEOUT, "check the network"),
        (FailureKind.OTHER, "check the network"),
        (FailureKind.REFUSED, "start"),
    ],
)
def test_outage_summary_advises_starting_brokers_only_if_connections_are_refused(
    kind: FailureKind, step: str
) -> None:
    fault = ReadFailure(*NO_BROKER, "failed", NOW - 9, blocks=True, kind=kind)
    _, _, blocked, following = outage_lines(replace(small(), faults=(fault,)))
    assert following.split(maxsplit=1)[1].startswith(step)
    assert ("this machine" in blocked) is (kind is not FailureKind.REFUSED)


@pytest.mark.parametrize("reason", [None, "the port does not use TLS"])
def test_outage_summary_reports_no_lost_quorum_if_tls_to_the_controller_fails(reason: str | None) -> None:
    fault = ReadFailure(*NO_BROKER, "connection refused", NOW - 9, blocks=True)
    probe = ControllerProbe(101, "c:1", True, reason=reason)
    working = outage_lines(replace(leaderless(), faults=(fault,), controllers=(probe,)))[1]
    assert ("no quorum leader" in working) is (reason is None)


def test_failed_bootstrap_does_not_imply_that_another_broker_is_reachable() -> None:
    timeout = ReadFailure(*NO_BROKER, "timed out", NOW, blocks=True, kind=FailureKind.TIMEOUT)
    *_, advice = outage_lines(replace(zookeeper([]), faults=(timeout,), sources=("zookeeper",)))
    assert all(suspect in advice for suspect in ("-b", "network", "brokers"))
