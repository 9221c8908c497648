"""Expiring certificates and leftover throttles: source warnings reported as problems."""

from ktui.adapters.cluster.model import CERTIFICATE, THROTTLE, ClusterSnapshot, ReadFailure
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.problems.model import Problem, Severity
from ktui.tui.problems.descriptions import describe_effect, problem_title, shell_step
from tests.tui.builders import NOW, kraft, topic

DAY = 86_400.0


def problems(*faults: ReadFailure) -> tuple[Problem, ...]:
    snapshot: ClusterSnapshot = kraft([topic("orders")], faults=faults)
    return ProblemDetector().check(snapshot, now=NOW).problems


def expiring(where: str, days: float, *, is_urgent: bool = False) -> ReadFailure:
    return ReadFailure(CERTIFICATE, where, "expires", NOW, until=NOW + days * DAY, is_urgent=is_urgent)


def test_certificate_problem_shared_by_many_brokers_is_reported_once() -> None:
    soon, later = problems(
        expiring("one:9093", 20), expiring("two:9093", 20), expiring("of this client", 3, is_urgent=True)
    )
    assert (soon.severity, problem_title(soon), describe_effect(soon.impact)) == (
        Severity.RED,
        "certificate expiry: this client",
        "expires in 3d",
    )
    assert (later.severity, later.key) == (Severity.AMBER, "certificate-ends:2026-12-13")
    assert problem_title(later) == "certificate expiry: one:9093 and 1 more"


def test_certificate_problem_keeps_the_same_identifier_during_a_rolling_renewal() -> None:
    places = ("one:9093", "two:9093", "three:9093")
    keys = {problems(*(expiring(place, 20) for place in places[gone:]))[0].key for gone in range(3)}
    assert len(keys) == 1


def test_leftover_throttles_on_several_brokers_are_reported_as_one_problem() -> None:
    (left,) = problems(*(ReadFailure(THROTTLE, f"broker {number}", "slow", NOW) for number in (1, 2)))
    assert (left.key, left.severity) == ("throttle-left", Severity.AMBER)
    assert problem_title(left) == "leftover throttle on 2 brokers"
    assert shell_step(left) == "ktui partition reassignments --clear-throttle"
