"""The metric names that widely used JMX exporter rules produce."""

from collections.abc import Callable

import pytest

from ktui.adapters.brokers.latency.activity import ActivityLog
from ktui.adapters.brokers.latency.model import Activity, BrokerLatency
from ktui.adapters.rates.metrics_text import parse_prometheus
from ktui.adapters.rates.request_counters import Phase
from ktui.tui.text.latency import not_checked

POOL = "kafka_server_kafkarequesthandlerpool_"
IDLE = f"{POOL}requesthandleravgidlepercent"
BYTES = "kafka_server_brokertopicmetrics_bytesinpersec"
TIMES = "kafka_network_requestmetrics_"


def activity_of(scrape: Callable[[int], list[str]]) -> Activity:
    """Return the activity between the scrapes at 100 and 110 seconds of uptime."""
    log = ActivityLog()
    for uptime_s in (100, 110):
        log.add(parse_prometheus(scrape(uptime_s)), uptime_s, 10)
    activity = log.current(110)
    assert activity is not None
    return activity


@pytest.mark.parametrize("drift", [1e-5, -1e-5])
@pytest.mark.parametrize("ratio_suffix", ["_total", "_oneminuterate", ""])
def test_handler_idle_counter_is_distinguished_from_the_idle_ratio_by_its_magnitude(
    ratio_suffix: str, drift: float
) -> None:
    activity = activity_of(lambda s: [f"{IDLE} {0.9e9 * s}", f"{IDLE}{ratio_suffix} {0.95 + s * drift}"])
    assert activity.handler_idle == pytest.approx(0.9)


@pytest.mark.parametrize("name", [f"{IDLE}_total 95.0", f"{IDLE} 95.0", f"{IDLE}_created 1.7e9"])
def test_percentage_or_timestamp_metric_is_not_read_as_a_handler_idle_counter(name: str) -> None:
    assert activity_of(lambda _: [name]).handler_idle is None


@pytest.mark.parametrize("order", [1, -1])
def test_latency_metrics_ignore_control_plane_threads(order: int) -> None:
    activity = activity_of(
        lambda s: [
            f"{IDLE}_count {0.02e9 * s}",
            f"{POOL}controlplanerequesthandleravgidlepercent_count {0.99e9 * s}",
            'kafka_network_SocketServer_Value{name="NetworkProcessorAvgIdlePercent"} 0.1',
            'kafka_network_SocketServer_Value{name="ControlPlaneNetworkProcessorAvgIdlePercent"} 1.0',
        ][::order]
    )
    assert (activity.handler_idle, activity.network_idle) == pytest.approx((0.02, 0.1))


def test_latency_metric_without_a_suffix_or_quantile_is_read_as_the_request_count() -> None:
    activity = activity_of(
        lambda s: [
            f'{TIMES}totaltimems{{quantile="0.99",request="Produce"}} 80.0',
            f'{TIMES}totaltimems{{request="Produce"}} {24 * s}.0',
            f'{TIMES}totaltimems{{quantile="0.50",request="Produce"}} 26.5',
        ]
    )
    assert (activity.produce_requests, activity.produce_ms) == (240, {Phase.TOTAL: 26.5})


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        ([f'{BYTES}{{topic="a"}} 44640.0', f'{BYTES}{{topic="b"}} 0.0'], 44640),
        ([f'{BYTES}{{topic="a"}} 446.4', f'{BYTES}{{topic="b"}} 0.0'], None),
        ([f"{BYTES}_count 900.0", f"{BYTES} 0.0"], 900),
    ],
    ids=["counters", "rates", "explicit-counter"],
)
def test_ambiguous_throughput_metric_is_treated_as_a_counter_only_if_its_values_are_integers(
    lines: list[str], expected: int | None
) -> None:
    assert parse_prometheus(lines).bytes_in == expected


@pytest.mark.parametrize(("has_times", "reason"), [(False, "endpoint"), (True, "too few")])
def test_latency_diagnosis_says_why_disk_writes_were_not_checked(has_times: bool, reason: str) -> None:
    suffixes = ("count", "sum") if has_times else ("count",)
    lines = [
        f'{TIMES}{p}timems_{each}{{request="Produce"}} 5' for p in ("total", "local") for each in suffixes
    ]
    gaps = not_checked([BrokerLatency(1, activity=activity_of(lambda _: lines))])
    assert reason in next(gap for gap in gaps if "disk writes" in gap)
