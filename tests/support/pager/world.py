"""A model of consumers and brokers whose state is a function of time. It uses nothing from ktui.

Times are seconds since midnight of the first day. A position in a topic is measured in seconds of traffic.
"""

from bisect import bisect_right
from dataclasses import dataclass, field
from math import inf
from operator import attrgetter
from typing import Final, NamedTuple

MINUTE = 60
HOUR = 3_600
DAY = 86_400
EPOCH: Final = 1_800_000_000
BROKERS: Final = (1, 2, 3)
CATCH_UP_SPEED: Final = 4.0
REBALANCE_S: Final = 3
_BACKLOG_S: Final = 2 * DAY
_START: Final = attrgetter("start")


class Phase(NamedTuple):
    """A period in which a group's consumers behave the same way."""

    start: float
    member: str | None
    positions: tuple[float, ...]
    speeds: tuple[float, ...]
    """Each partition's consume rate, as a multiple of the produce rate."""
    is_rebalancing: bool = False


@dataclass
class Group:
    """A group and the topic of the same name that it reads."""

    name: str
    home: int
    """Its preferred coordinator, which also leads the topic."""
    partitions: int
    per_s: float
    commit_s: float
    busy_s: float = DAY
    """The part of each day that has traffic. The rest is a quiet night."""
    timestamp_shift_s: float = 0.0
    retention_s: float = inf
    allowance_s: float = 0.0
    phases: list[Phase] = field(default_factory=list)
    lifetimes: list[tuple[float, float]] = field(default_factory=lambda: [(-inf, inf)])

    def head(self, at: float) -> float:
        return _BACKLOG_S + at // DAY * self.busy_s + min(at % DAY, self.busy_s)

    def written_at(self, position: float) -> float:
        days, rest = divmod(position - _BACKLOG_S, self.busy_s)
        return days * DAY + rest

    def end(self, at: float) -> int:
        return int(self.per_s * self.head(at))

    def log_start(self, at: float) -> int:
        return 0 if self.retention_s == inf else self.end(at - self.retention_s)

    def timestamp_ms(self, offset: int) -> int:
        return round(1000 * (EPOCH + self.written_at((offset + 1) / self.per_s) + self.timestamp_shift_s))

    def exists(self, at: float) -> bool:
        return any(created <= at < deleted for created, deleted in self.lifetimes)

    def phase(self, at: float) -> Phase:
        return self.phases[bisect_right(self.phases, at, key=_START) - 1]

    def state(self, at: float) -> str:
        if (member := self.phase(at).member) is None:
            return "Empty"
        is_settled = self.phase(at - REBALANCE_S).member == member and not self.phase(at).is_rebalancing
        return "Stable" if is_settled else "PreparingRebalance"

    def positions(self, at: float) -> list[float]:
        """Return the committed position in each partition."""
        start, _, positions, speeds, _ = self.phase(at)
        ran_s = (at - start) // self.commit_s * self.commit_s
        head = self.head(start + ran_s)
        return [
            min(head, position + speed * ran_s) for position, speed in zip(positions, speeds, strict=True)
        ]

    def committed(self, at: float) -> list[int]:
        return [int(self.per_s * position) for position in self.positions(at)]

    def time_lag_s(self, at: float) -> float:
        return max(0.0, at - self.written_at(min(self.positions(at))))

    def run(
        self, at: float, speed: float = CATCH_UP_SPEED, *, joins: bool = True, is_stuck: bool = False
    ) -> None:
        """Start a consumer. With `is_stuck`, it never gets past a record in the first partition."""
        speeds = (0.0 if is_stuck else speed, *[speed] * (self.partitions - 1))
        member = (self.phase(at).member or f"member-{len(self.phases)}") if joins else None
        oldest = self.log_start(at) / self.per_s if speed else 0.0
        self.phases.append(Phase(at, member, tuple(max(oldest, each) for each in self.positions(at)), speeds))

    def stop(self, at: float) -> None:
        self.run(at, 0.0, joins=False)

    def block_rebalance(self, at: float) -> None:
        """Start a rebalance that waits for a hung member."""
        self.run(at, 0.0)
        self.phases[-1] = self.phases[-1]._replace(is_rebalancing=True)

    def reset(self, at: float, behind_s: float) -> None:
        count = self.partitions
        self.phases.append(Phase(at, None, (self.head(at) - behind_s,) * count, (0.0,) * count))


class Outage(NamedTuple):
    start: float
    end: float
    broker: int


class WatcherRun(NamedTuple):
    start: float
    end: float
    interval_s: float
    reads_commit_log: bool

    @property
    def tick_s(self) -> float:
        """Return how often alerts are evaluated. Doing so every second would take most of a simulation's time."""
        return max(5.0, self.interval_s / 3)


@dataclass
class World:
    groups: dict[str, Group] = field(default_factory=dict)
    restarts: list[Outage] = field(default_factory=list)
    """The periods in which a broker is down, and the next one stands in."""
    moves: list[Outage] = field(default_factory=list)
    """The periods in which no broker coordinates a broker's groups."""
    runs: list[WatcherRun] = field(default_factory=list)
    clock_skew_s: float = 0.0
    """How far the watcher's clock is ahead of the cluster's."""

    def down(self, at: float) -> int | None:
        return _affected(self.restarts, at)

    def coordinated_by(self, broker: int, at: float) -> set[int]:
        """Return the brokers whose groups this one coordinates."""
        down = self.down(at)
        return {home for home in BROKERS if stand_in(home, down) == broker} - {_affected(self.moves, at)}


def stand_in(broker: int, down: int | None) -> int:
    return broker % len(BROKERS) + 1 if broker == down else broker


def _affected(outages: list[Outage], at: float) -> int | None:
    index = bisect_right(outages, at, key=_START) - 1
    return outages[index].broker if index >= 0 and at < outages[index].end else None
