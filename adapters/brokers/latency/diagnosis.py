"""Decides which brokers are slow, and why.

A delay blames a broker only if its peers are much faster. Exhausted threads and garbage collection need no comparison.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.brokers.latency.model import SLOW_MS, Activity, BrokerLatency, Cause, Doubt, ResponseTimes
from ktui.adapters.cluster.partitions import Column, joined_columns
from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.rates.request_counters import Phase

_PEER_FACTOR: Final = 5
"""How many times its peers' delay a broker must have. A delay that they share points to the network or the load."""
_MIN_DELAYED_RESPONSES: Final = 3
_MIN_REQUESTS: Final = 5
_EXHAUSTED_IDLE: Final = 0.1
"""The idle ratio below which request handlers have so little reserve that no other evidence is needed."""
_LOW_IDLE: Final = 0.3
"""The idle ratio below which threads are blamed if a queue builds up too. Alone, it only shows a busy broker."""
_MAX_GC_SHARE: Final = 0.25
"""The share of time in garbage collection that makes a broker slow by itself, since pauses delay every request."""
_NOTICEABLE_MS: Final = 10.0
"""The delay that counts if other evidence agrees. A request that waits holds back the rest of its connection, which
the broker does not time, so a mean understates stalls.
"""


def diagnose(measured: Sequence[BrokerLatency], topics: TopicMap) -> dict[int, BrokerLatency]:
    """Add a verdict and its causes to each broker's measurements."""
    measured = [*map(_without_frozen_idle, measured)]
    verdicts = {
        each.broker: _judge(each, [peer for peer in measured if peer is not each]) for each in measured
    }
    return _trace_replication(verdicts, topics)


def unchecked_causes(activity: Activity) -> list[Cause]:
    """Return the causes that the exported metrics and the traffic give no evidence about."""
    evidence = {
        Cause.GC: activity.gc_share,
        Cause.HANDLERS_BUSY: activity.handler_idle,
        Cause.NETWORK_THREADS_BUSY: activity.network_idle,
        Cause.SLOW_LOCAL: _phase_ms(activity, Phase.LOCAL),
        Cause.WAITS_FOR_FOLLOWERS: _phase_ms(activity, Phase.REMOTE),
        Cause.THROTTLED: activity.throttle_ms,
    }
    return [cause for cause, value in evidence.items() if value is None]


def _without_frozen_idle(latency: BrokerLatency) -> BrokerLatency:
    """Drop an idle time that did not grow at all although the broker responds: the endpoint served a cached scrape."""
    response = latency.response
    activity = latency.activity
    if activity is None or activity.handler_idle != 0 or activity.produce_requests:
        return latency
    if response is None or latency.response_error or response.delay_ms >= SLOW_MS:
        return latency
    return replace(latency, activity=replace(activity, handler_idle=None))


def _judge(latency: BrokerLatency, peers: Sequence[BrokerLatency]) -> BrokerLatency:
    """Judge a broker by everything except replication."""
    response = latency.response
    activity = latency.activity or Activity()
    stalls = response is not None and _stalls(response, activity)
    is_blamed_for = dict.fromkeys(_exhausted_resources(activity, stalls=stalls), True)
    if response and stalls and not is_blamed_for:
        delays = [peer.response.delay_ms for peer in peers if peer.response]
        is_blamed_for[Cause.STALLS] = bool(delays) and _is_outlier(response.delay_ms, delays)
    if (local_ms := _phase_ms(activity, Phase.LOCAL) or 0) >= SLOW_MS:
        others = [ms for peer in peers if (ms := _phase_ms(peer.activity, Phase.LOCAL)) is not None]
        is_blamed_for[Cause.SLOW_LOCAL] = _is_outlier(local_ms, others) if others else not peers
    is_throttled = (activity.throttle_ms or 0) >= 1 or activity.throttled_clients
    latency = replace(latency, causes=(*is_blamed_for, *([Cause.THROTTLED] if is_throttled else ())))
    if any(is_blamed_for.values()):
        return replace(latency, is_slow=True)
    if response is None:
        return replace(latency, doubt=Doubt.NOT_MEASURED)
    if is_blamed_for:
        return replace(latency, doubt=Doubt.NO_FAST_PEER)
    if response.median_ms >= SLOW_MS and not _has_spare_capacity(activity):
        return replace(latency, doubt=Doubt.STEADILY_HIGH)
    return replace(latency, is_slow=False)


def _stalls(response: ResponseTimes, activity: Activity) -> bool:
    """Return whether a broker often responds much later than it can. A longer path is allowed more jitter."""
    limit_ms = max(SLOW_MS, response.baseline_ms / 2)
    if response.upper_quartile_ms - response.fastest_ms < limit_ms and _has_spare_capacity(activity):
        return False  # A constant delay that the broker does not see comes from the route.
    return response.delayed >= _MIN_DELAYED_RESPONSES and response.delay_ms >= limit_ms


def _has_spare_capacity(activity: Activity) -> bool:
    """Return whether the metrics show that requests do not queue in the broker."""
    if (queued_ms := _phase_ms(activity, Phase.REQUEST_QUEUE)) is not None:
        return queued_ms + (_phase_ms(activity, Phase.RESPONSE_QUEUE) or 0) < SLOW_MS / 2
    return (activity.handler_idle or 0) >= _LOW_IDLE


def _exhausted_resources(activity: Activity, *, stalls: bool) -> Iterator[Cause]:
    def is_backed_up(queue: Phase, idle: float | None) -> bool:
        queued_ms = _phase_ms(activity, queue) or 0
        if idle is None:
            return queued_ms >= SLOW_MS and (stalls or not activity.uses_medians)
        return idle < _LOW_IDLE and (stalls or queued_ms >= SLOW_MS) and queued_ms >= _NOTICEABLE_MS

    if (activity.gc_share or 0) >= _MAX_GC_SHARE:
        yield Cause.GC
    idle = activity.handler_idle
    if (idle is not None and idle < _EXHAUSTED_IDLE) or is_backed_up(Phase.REQUEST_QUEUE, idle):
        yield Cause.HANDLERS_BUSY
    # This idle ratio is a gauge that trails by up to a minute, so it does not count alone.
    if is_backed_up(Phase.RESPONSE_QUEUE, activity.network_idle):
        yield Cause.NETWORK_THREADS_BUSY


def _trace_replication(verdicts: dict[int, BrokerLatency], topics: TopicMap) -> dict[int, BrokerLatency]:
    """Mark the leaders whose writes wait for followers, and name the follower where the evidence allows."""
    slow = {broker for broker, verdict in verdicts.items() if verdict.is_slow}
    unexplained: dict[int, set[int]] = {}
    for broker, verdict in verdicts.items():
        remote_ms = _phase_ms(verdict.activity, Phase.REMOTE) or 0
        if verdict.activity is None or broker in slow or remote_ms < (_NOTICEABLE_MS if slow else SLOW_MS):
            continue
        followers = _followers(broker, verdict.activity, topics)
        if followers & slow or remote_ms >= SLOW_MS:
            causes = (*verdict.causes, Cause.WAITS_FOR_FOLLOWERS)
            verdicts[broker] = replace(verdict, causes=causes, waits_for=tuple(sorted(followers & slow)))
            if not followers & slow:
                unexplained[broker] = followers
    return verdicts | _blame_shared_follower(verdicts, unexplained)


def _blame_shared_follower(
    verdicts: Mapping[int, BrokerLatency], followers_by_leader: Mapping[int, set[int]]
) -> dict[int, BrokerLatency]:
    """Return new verdicts if the waiting leaders have exactly one follower in common.

    One leader alone may itself be slow to serve its followers. The follower's own writes must replicate quickly,
    which rules out distance and a slow network.
    """
    shared = set(verdicts).intersection(*followers_by_leader.values())
    if len(followers_by_leader) < 2 or len(shared) != 1:
        return {}
    suspect = verdicts[shared.pop()]
    leaders = {
        broker: replace(verdicts[broker], waits_for=(suspect.broker,)) for broker in followers_by_leader
    }
    own_ms = _phase_ms(suspect.activity, Phase.REMOTE)
    if own_ms is None:
        suspect = replace(suspect, is_slow=None, doubt=suspect.doubt or Doubt.SUSPECTED_FOLLOWER)
    elif all(_is_outlier(_phase_ms(each.activity, Phase.REMOTE) or 0, [own_ms]) for each in leaders.values()):
        suspect = replace(suspect, is_slow=True, doubt=None, causes=(Cause.SLOW_FOLLOWER, *suspect.causes))
    else:
        return {}
    return leaders | {suspect.broker: suspect}


def _followers(leader: int, activity: Activity, topics: TopicMap) -> set[int]:
    """Return the in-sync followers of a broker's busiest topics, or of all its topics if those are unknown."""
    busiest = [topic for name, _ in activity.topic_shares if (topic := topics.get(name)) is not None]
    tables = [topic.table for topic in busiest or topics]
    rows = set(zip(joined_columns(tables, Column.LEADER), joined_columns(tables, Column.ISR), strict=True))
    return {replica for broker, isr in rows if broker == leader for replica in lookup_replicas(isr)} - {
        leader
    }


def _phase_ms(activity: Activity | None, phase: Phase) -> float | None:
    """Return the time of a phase of Produce requests, or None if there were too few to judge by."""
    if activity is None or (activity.produce_requests or 0) < _MIN_REQUESTS:
        return None
    return activity.produce_ms.get(phase)


def _is_outlier(ms: float, peers_ms: Sequence[float]) -> bool:
    return ms >= _PEER_FACTOR * sorted(peers_ms)[(len(peers_ms) - 1) // 2]
