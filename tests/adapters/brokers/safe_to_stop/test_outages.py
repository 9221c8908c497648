"""An outage that every restart causes blocks the stop, unless the user has accepted it for that topic."""

from dataclasses import replace

import pytest

from ktui.adapters.brokers.safe_to_stop.judge import assess_stop, combine_verdicts
from ktui.adapters.brokers.safe_to_stop.model import StopAnswer
from ktui.adapters.brokers.safe_to_stop.stop_check import confirm_verdicts
from ktui.adapters.cluster.model import MIN_ISR, ReadFailure
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.problems.limits import NO_LIMITS, ProblemLimits
from tests.adapters.brokers.safe_to_stop.verdict_builders import YES, orders, reason_summary, verdict, voters
from tests.tui.builders import NOW, broker, kraft, partition, topic

TIGHT = orders((1, 2), (1, 2), 2)
SCRATCH = topic("scratch", [partition(0, (1,))])
ACCEPT_ALL = NO_LIMITS.with_accepted_outages(["*"])


@pytest.mark.parametrize(
    ("ignore", "answer"),
    [
        ((), StopAnswer.NO),
        (("one-copy:orders",), StopAnswer.YES),
        (("one-copy:ord*",), StopAnswer.YES),
        (("one-copy:order",), StopAnswer.NO),
        (("one-copy:ORDERS",), StopAnswer.NO),
        (("one-copy",), StopAnswer.NO),
        (("under-replicated:orders",), StopAnswer.NO),
    ],
)
def test_outage_is_accepted_only_if_its_topic_is_named(ignore: tuple[str, ...], answer: StopAnswer) -> None:
    assert verdict(kraft([TIGHT]), limits=ProblemLimits(ignore=ignore)).answer is answer


def test_accepting_one_topic_leaves_the_other_blocking() -> None:
    snapshot = kraft([SCRATCH, topic("audit", [partition(0, (1,)), partition(1, (1,))])])
    found = verdict(snapshot, limits=NO_LIMITS.with_accepted_outages(["scratch"]))
    assert [(each.total, each.by_topic) for each in found.blocks] == [(2, (("audit", (0, 1)),))]
    assert [(each.total, each.by_topic) for each in found.warnings] == [(1, (("scratch", (0,)),))]


def test_brokers_with_a_spare_replica_or_no_replicas_need_no_acceptance() -> None:
    snapshot = kraft([orders((1, 2, 3), (1, 2, 3), 2), SCRATCH], brokers=tuple(map(broker, (1, 2, 3, 4))))
    assert [reason_summary(verdict(snapshot, node)) for node in (2, 4, 101)] == [YES] * 3


def test_acceptance_does_not_cover_an_outage_that_can_be_avoided() -> None:
    lagging = kraft([orders((1, 2, 3), (1, 2), 2)])
    assert reason_summary(verdict(lagging, limits=ACCEPT_ALL)) == ("block refuses-writes 3",)
    assert not assess_stop(kraft([TIGHT]), (1, 2), limits=ACCEPT_ALL).may_stop


def test_outage_of_a_single_controller_is_accepted_as_that_of_the_metadata_log() -> None:
    snapshot = kraft([], quorum=voters(0))
    for name, expected in (("orders", "outage no-majority"), ("__cluster_metadata", "accepted no-majority")):
        found = verdict(snapshot, 101, limits=NO_LIMITS.with_accepted_outages([name]))
        assert reason_summary(found) == (expected,)


@pytest.mark.parametrize(
    ("kind", "is_permanent"),
    [(FailureKind.DENIED, True), (FailureKind.UNSUPPORTED, True), (FailureKind.TIMEOUT, False)],
)
def test_unknown_min_isr_is_worth_waiting_for_unless_it_is_refused(
    kind: FailureKind, is_permanent: bool
) -> None:
    fault = ReadFailure(MIN_ISR, "topics", "not read", NOW, kind=kind)
    found = verdict(replace(kraft([orders((1, 2, 3), (1, 2, 3), None)]), faults=(fault,)))
    assert (found.answer, [each.is_permanent for each in found.blocks]) == (
        StopAnswer.UNKNOWN,
        [is_permanent],
    )


def test_nodes_that_stop_together_keep_avoidable_and_unavoidable_outages_apart() -> None:
    together = combine_verdicts(assess_stop(kraft([TIGHT, SCRATCH]), (1, 2)))
    assert reason_summary(together) == ("block offline", "outage offline")


def test_unavoidable_outage_does_not_hide_a_block_from_the_previous_check() -> None:
    before, now = (
        assess_stop(kraft([orders((1, 2, 3), isr, 2), SCRATCH]), (1,)) for isr in ((1, 2), (1, 2, 3))
    )
    assert confirm_verdicts(before, now) == before
