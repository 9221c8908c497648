"""Words a diagnosis of broker latency, for `ktui broker why` and the console."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from ktui.adapters.brokers.latency.diagnosis import unchecked_causes
from ktui.adapters.brokers.latency.model import Activity, BrokerLatency, Cause, Doubt
from ktui.adapters.common.formats import name_brokers
from ktui.adapters.common.suggestions import suggest
from ktui.adapters.rates.request_counters import Phase
from ktui.tui.text.formats import age, first_few
from ktui.tui.text.sanitise import safe

PHASE_TITLES: Final = {
    Phase.TOTAL: "PRODUCE",
    Phase.REQUEST_QUEUE: "QUEUE",
    Phase.LOCAL: "LOCAL",
    Phase.REMOTE: "REMOTE",
    Phase.RESPONSE_QUEUE: "RESP QUEUE",
    Phase.RESPONSE_SEND: "SEND",
}
MEDIANS_NOTE: Final = "~ marks a median of the last few minutes, because the endpoint exports no sums."
_DOUBTS: Final = {
    Doubt.STEADILY_HIGH: "its response time is steadily high, so it is either far away or always slow",
    Doubt.NO_FAST_PEER: "no other broker is clearly faster, so the network or a shared host may cause the delay",
    Doubt.SUSPECTED_FOLLOWER: "other brokers seem to wait for it, but it has no Produce metrics to compare",
}
_CHECK_NAMES: Final = {
    Cause.GC: "GC",
    Cause.HANDLERS_BUSY: "request handlers",
    Cause.NETWORK_THREADS_BUSY: "network threads",
    Cause.SLOW_LOCAL: "disk writes",
    Cause.WAITS_FOR_FOLLOWERS: "replication",
    Cause.THROTTLED: "quotas",
}
_MAX_NAMES: Final = 3
_MIN_SHARE: Final = 0.05


def milliseconds(ms: float | None) -> str:
    """Format a latency, such as `<1ms`, `170ms` or `2.4s`, or return `?` for None."""
    if ms is None:
        return "?"
    return "<1ms" if ms <= 0.5 else f"{ms:.0f}ms" if ms < 999.5 else f"{ms / 1000:.1f}s"


def phase_text(activity: Activity | None, phase: Phase) -> str:
    """Format the time of one phase of Produce requests."""
    if activity is not None and activity.produce_requests == 0:
        return "no requests" if phase is Phase.TOTAL else "-"
    if activity is None or phase not in activity.produce_ms:
        return "?"
    ms = activity.produce_ms[phase]
    return f"~{ms:.0f}ms" if activity.uses_medians else milliseconds(ms)


def status_text(latency: BrokerLatency) -> str:
    """Return the verdict on a broker in one word."""
    if latency.is_slow is not False:
        return "slow" if latency.is_slow else "unknown"
    if Cause.WAITS_FOR_FOLLOWERS in latency.causes:
        return "waiting"
    return "throttling" if Cause.THROTTLED in latency.causes else "ok"


def slow_brokers_text(latencies: Iterable[BrokerLatency]) -> str:
    """Name the slow brokers, or return an empty string if there are none."""
    slow = [each.broker for each in latencies if each.is_slow]
    return f"{name_brokers(slow)} {'is' if len(slow) == 1 else 'are'} slow" if slow else ""


def verdict_text(latency: BrokerLatency) -> str:
    """Return the verdict on a broker as a sentence, with the reason if it is unknown."""
    if latency.doubt is Doubt.NOT_MEASURED:
        return f"Broker {latency.broker} was not measured: {_response_gap(latency)}."
    if latency.doubt is not None:
        return f"Cannot tell whether broker {latency.broker} is slow: {_DOUBTS[latency.doubt]}."
    if latency.is_slow:
        return f"Broker {latency.broker} is slow."
    if latency.causes:
        return f"Broker {latency.broker} is not slow itself."
    return f"Broker {latency.broker} {'is not slow' if latency.activity else 'responds promptly'}."


def explain_cause(cause: Cause, latency: BrokerLatency) -> str:
    """Describe a cause with its evidence, and say what to check."""
    activity = latency.activity or Activity()
    response = latency.response
    match cause:
        case Cause.STALLS:
            assert response is not None
            return (
                f"It stalls: a quarter of its responses take {milliseconds(response.upper_quartile_ms)} or more, and "
                f"its fastest took {milliseconds(response.baseline_ms)}. Check its host for CPU throttling, GC "
                "pauses, swapping and packet loss."
            )
        case Cause.GC:
            return f"Garbage collection pauses it {activity.gc_share:.0%} of the time. Check its heap size and GC log."
        case Cause.HANDLERS_BUSY:
            evidence = _describe_threads(
                "request handlers", activity.handler_idle, activity, Phase.REQUEST_QUEUE
            )
            return f"{evidence} Move load away, or raise num.io.threads if it has spare CPU."
        case Cause.NETWORK_THREADS_BUSY:
            evidence = _describe_threads(
                "network threads", activity.network_idle, activity, Phase.RESPONSE_QUEUE
            )
            return f"{evidence} Move load away, or raise num.network.threads if it has spare CPU."
        case Cause.SLOW_LOCAL:
            load = "" if Cause.HANDLERS_BUSY in latency.causes else describe_load(activity)
            local = phase_text(activity, Phase.LOCAL)
            return f"Appending a write takes {local}. Check its disks and CPU. {load}".rstrip()
        case Cause.SLOW_FOLLOWER:
            return (
                "It is the only follower that the waiting brokers share, and its own writes replicate in "
                f"{phase_text(activity, Phase.REMOTE)}. Check its disks, network and num.replica.fetchers."
            )
        case Cause.WAITS_FOR_FOLLOWERS:
            suspects = f", probably for {name_brokers(latency.waits_for)}" if latency.waits_for else ""
            return f"Its writes wait {phase_text(activity, Phase.REMOTE)} for followers{suspects}."
        case Cause.THROTTLED:
            clients = first_few([*map(safe, activity.throttled_clients)], _MAX_NAMES) or "some clients"
            delay = f" ({milliseconds(activity.throttle_ms)} per request)" if activity.throttle_ms else ""
            return f"A quota throttles {clients}{delay}. See `{suggest('quota', 'list')}`."


def _describe_threads(threads: str, idle: float | None, activity: Activity, queue: Phase) -> str:
    state = "saturated" if idle is None else f"{idle:.0%} idle"
    waiting = (
        f", and writes queue {phase_text(activity, queue)} for them" if queue in activity.produce_ms else ""
    )
    return f"Its {threads} are {state}{waiting}. {describe_load(activity)}".rstrip()


def describe_load(activity: Activity) -> str:
    """Name the topics and clients with the most incoming bytes, or return an empty string if they are unknown."""
    messages = []
    for noun, shares in (("topic", activity.topic_shares), ("client", activity.client_shares)):
        named = [f"{safe(name)} {share:.0%}" for name, share in shares[:_MAX_NAMES] if share >= _MIN_SHARE]
        if named:
            messages.append(f"Bytes in by {noun}: {', '.join(named)}.")
    return " ".join(messages)


def not_checked(latencies: Iterable[BrokerLatency]) -> list[str]:
    """List what could not be checked and why. Brokers with the same gap share an entry."""
    brokers: defaultdict[tuple[str, str], list[int]] = defaultdict(list)
    for latency in latencies:
        for gap in _gaps(latency):
            brokers[gap].append(latency.broker)
    return [f"{what} on {name_brokers(affected)}: {reason}" for (what, reason), affected in brokers.items()]


def _gaps(latency: BrokerLatency) -> Iterator[tuple[str, str]]:
    if latency.response is None:
        yield "response time", _response_gap(latency)
    if (activity := latency.activity) is None:
        yield "disk writes, replication, thread usage, GC and quotas", _metrics_gap(latency)
    elif causes := unchecked_causes(activity):
        for unchecked, reason in _split_by_reason(causes, activity):
            yield ", ".join(_CHECK_NAMES[cause] for cause in unchecked), reason


def _split_by_reason(causes: Sequence[Cause], activity: Activity) -> Iterator[tuple[list[Cause], str]]:
    need_traffic = [
        cause
        for cause, phase in ((Cause.SLOW_LOCAL, Phase.LOCAL), (Cause.WAITS_FOR_FOLLOWERS, Phase.REMOTE))
        if cause in causes and activity.produce_requests is not None and phase not in activity.untimed_phases
    ]
    if need_traffic:
        yield need_traffic, "too few timed Produce requests"
    if others := [cause for cause in causes if cause not in need_traffic]:
        yield others, "the endpoint exports no usable metric"


def _response_gap(latency: BrokerLatency) -> str:
    return safe(latency.response_error or "too few responses so far")


def _metrics_gap(latency: BrokerLatency) -> str:
    if latency.metrics_error:
        return safe(latency.metrics_error)
    if latency.metrics_wait_s is None:
        return "response times do not show them. Use --broker-metrics, or set `metrics` in the profile"
    return f"two readings of the metrics are needed. {describe_wait(latency.metrics_wait_s)}"


def describe_wait(wait_s: float) -> str:
    """Say when an endpoint is scraped next, and why not sooner."""
    if not wait_s:
        return "A scrape is running"
    return f"The next scrape is in {age(wait_s)}: ktui keeps an endpoint busy for at most a tenth of the time"
