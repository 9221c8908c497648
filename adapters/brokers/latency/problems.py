"""Turns a broker that stays slow into a warning."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from ktui.adapters.brokers.latency.model import BrokerLatency, Cause, SlowBroker
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.problems.model import Problem, ProblemKind, ProblemSubject, Severity, SuggestedAction

WARN_AFTER_S: Final = 60.0
_CLEAR_AFTER_S: Final = 15.0
_REASONS: Final = {
    Cause.GC: "garbage collection pauses it",
    Cause.HANDLERS_BUSY: "its request handlers are saturated",
    Cause.NETWORK_THREADS_BUSY: "its network threads are saturated",
    Cause.STALLS: "its responses stall",
    Cause.SLOW_LOCAL: "it is slow to append records",
    Cause.SLOW_FOLLOWER: "other brokers wait for it to replicate",
}


class SlowBrokerTracker:
    """Remembers how long each broker has been slow. A warning needs an unbroken minute, but outlasts short breaks."""

    def __init__(self) -> None:
        self._slow_since: dict[int, float] = {}
        self._warnings: dict[int, tuple[SlowBroker, float]] = {}

    def update(
        self, verdicts: Mapping[int, BrokerLatency], clock: float, now: float
    ) -> tuple[SlowBroker, ...]:
        """Return the brokers to warn about. `clock` is monotonic, and `now` is in seconds since the epoch."""
        slow = [broker for broker, verdict in verdicts.items() if verdict.is_slow]
        self._slow_since = {broker: self._slow_since.get(broker, clock) for broker in slow}
        for broker, started in self._slow_since.items():
            previous = self._warnings.get(broker)
            if previous or clock - started >= WARN_AFTER_S:
                since = previous[0].since if previous else now - (clock - started)
                self._warnings[broker] = SlowBroker(broker, since, verdicts[broker].causes[0]), clock
        self._warnings = {
            broker: (warning, seen_at)
            for broker, (warning, seen_at) in self._warnings.items()
            if clock - seen_at < _CLEAR_AFTER_S
        }
        return tuple(warning for warning, _ in self._warnings.values())


def check_slow_brokers(slow_brokers: Sequence[SlowBroker], snapshot: ClusterSnapshot) -> Iterator[Problem]:
    """Yield a warning for each slow broker, unless it is down or silent, which is a problem of its own."""
    for slow in slow_brokers:
        broker = snapshot.broker(slow.broker)
        if broker is not None and broker.state is BrokerState.UP and broker.silent_since is None:
            yield Problem(
                ProblemKind.SLOW_BROKER,
                ProblemSubject(broker=slow.broker),
                Severity.AMBER,
                slow.since,
                next=SuggestedAction.DIAGNOSE_BROKER,
                reason=_REASONS[slow.cause],
            )
