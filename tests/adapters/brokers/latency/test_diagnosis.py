"""Which broker is blamed for which measurements, and when that becomes a warning."""

from typing import Any

import pytest

from ktui.adapters.brokers.latency.model import Activity, Cause, LatencySnapshot, SlowBroker
from ktui.adapters.brokers.latency.problems import SlowBrokerTracker
from ktui.tui.text.latency import explain_cause, not_checked, verdict_text
from tests.adapters.brokers.latency.measurements import FAR, FAST, STALLING, activity, diagnosed, responses

WAITING = activity(remote=300)
CASES = {
    "one stalls": ((FAST, STALLING, FAST), [False, True, False]),
    "two stall": ((STALLING, STALLING, FAST), [True, True, False]),
    "all stall": ((STALLING,) * 3, [None] * 3),
    "busy host": (((2.0, 80.0) * 10, STALLING, (2.0, 60.0) * 10), [False, None, False]),
    "no peer": ((STALLING,), [None]),
    "one pause": ((FAST, (*FAST, 1_900.0)), [False, False]),
    "recovered": ((FAST, STALLING + FAST), [False, False]),
    "unreachable": ((FAST, ()), [False, None]),
    "distant": ((FAST, FAR), [False, None]),
    "distant with metrics": ((FAST, (FAR, activity())), [False, False]),
    "distant and stalling": ((FAST, tuple(ms + 150 for ms in STALLING)), [False, True]),
    "slower than its past": ((FAST, FAST + FAR), [False, True]),
    "rerouted": ((FAST, (FAST + FAR, activity())), [False, False]),
    "always queueing": ((FAST, (FAR, activity(request_queue=150, handler_idle=None))), [False, True]),
    "too few writes": ((activity(), activity(local=500, produce_requests=2)), [False, False]),
    "all disks slow": ((activity(local=200),) * 3, [None] * 3),
    "idle peer": ((activity(produce_requests=0), activity(local=200)), [False, None]),
    "peer not scraped yet": ((FAST, activity(local=200)), [False, None]),
    "slow disk on the only broker": ((activity(local=200),), [True]),
    "trailing gauge": ((FAST, activity(network_idle=0.0)), [False, False]),
    "cached scrape": ((FAST, activity(handler_idle=0.0, produce_requests=0)), [False, False]),
    "stuck handlers": ((FAST, ((), activity(handler_idle=0.0, produce_requests=0))), [False, True]),
    "quota": ((FAST, activity(throttle_ms=900)), [False, False]),
    "shared follower": ((WAITING, activity(), WAITING), [False, True, False]),
    "follower without metrics": ((WAITING, FAST, WAITING), [False, None, False]),
    "stretched cluster": ((WAITING,) * 3, [False] * 3),
    "one leader waits": ((WAITING, activity(), activity()), [False] * 3),
}


@pytest.mark.parametrize(("brokers", "expected"), CASES.values(), ids=CASES)
def test_slow_brokers_are_identified_from_response_times_and_metrics(
    brokers: Any, expected: list[bool | None]
) -> None:
    verdicts = diagnosed(*brokers).values()
    assert [each.is_slow for each in verdicts] == expected
    assert [verdict_text(each).endswith("is slow.") for each in verdicts] == [*map(bool, expected)]


@pytest.mark.parametrize(
    ("values", "cause", "evidence"),
    [
        ({"handler_idle": 0.03, "topic_shares": (("clicks", 0.84),)}, Cause.HANDLERS_BUSY, "clicks 84%"),
        ({"network_idle": 0.02, "response_queue": 140}, Cause.NETWORK_THREADS_BUSY, "140ms"),
        ({"local": 250}, Cause.SLOW_LOCAL, "250ms"),
        ({"gc_share": 0.4}, Cause.GC, "40%"),
    ],
)
def test_diagnosis_of_a_slow_broker_names_the_cause_and_quotes_the_metric(
    values: Any, cause: Cause, evidence: str
) -> None:
    verdicts = diagnosed(WAITING, activity(**values), activity())
    assert (verdicts[2].is_slow, verdicts[2].causes) == (True, (cause,))
    assert evidence in explain_cause(cause, verdicts[2])
    assert (verdicts[1].is_slow, verdicts[1].waits_for, verdicts[3].causes) == (False, (2,), ())


def test_latency_diagnosis_lists_the_checks_skipped_for_lack_of_traffic_or_metrics() -> None:
    quiet, not_exported = not_checked(diagnosed(Activity(produce_requests=0)).values())
    assert quiet.startswith("disk writes, replication on broker 1")
    assert not_exported.startswith("GC, request handlers, network threads, quotas on broker 1")


def test_measured_response_delay_is_high_even_if_long_stalls_are_rare() -> None:
    assert responses(((2.0,) * 10 + (1_500.0,)) * 3, period_s=0.15).delay_ms > 500


def test_slow_broker_warning_ignores_brief_slowdowns_and_brief_recoveries() -> None:
    tracker = SlowBrokerTracker()
    slow = diagnosed(FAST, STALLING)
    fast = diagnosed(FAST, FAST)
    steps = {0: slow, 58: fast, 60: slow, 119: slow, 120: slow, 125: fast, 130: slow, 150: fast}
    warnings = [tracker.update(verdicts, clock, 1_000 + clock) for clock, verdicts in steps.items()]
    assert warnings == [()] * 4 + [(SlowBroker(2, 1_060, Cause.STALLS),)] * 3 + [()]


def test_broker_is_not_considered_recovered_if_it_stalls_or_has_no_latency_samples() -> None:
    snapshot = LatencySnapshot(diagnosed(FAST, (), STALLING, FAR))
    assert [*map(snapshot.has_recovered, range(1, 6))] == [True, False, False, True, False]
