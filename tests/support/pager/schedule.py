"""Generates routine work and incidents from a seed, with the alerts that the manual promises for them."""

from collections import Counter
from collections.abc import Callable, Sequence
from itertools import count, cycle
from random import Random
from typing import Final, NamedTuple

from tests.support.pager.world import BROKERS, DAY, HOUR, MINUTE, Group, Outage, WatcherRun, World

THRESHOLD_S = PENDING_S = 5 * MINUTE
STALL_NOTICE_S: Final = 90
"""The least time between finding a stall and its alert."""
TREND_S = CHURN_S = 4 * MINUTE
LOSS_LISTED_S: Final = 15 * MINUTE
SESSION_TIMEOUT_S: Final = 45
_LONGEST_EVENT_S: Final = 70 * MINUTE
_POLLS_PER_RUN: Final = 150


class Expected(NamedTuple):
    """An alert that must fire once and resolve. The times are those of a watcher that polls continuously."""

    incident: str
    group: Group
    key: str
    severity: str
    began_at: float
    fires: tuple[float, float]
    recovers: tuple[float, float]
    """When the fault was repaired, and when the time lag was back under the threshold."""


class Schedule:
    """A world, and the alerts that it must cause. `pause_s` is the mean time between two events of one group."""

    def __init__(
        self, seed: int, seconds: float, groups: int, intervals: Sequence[float], pause_s: float
    ) -> None:
        self._random = Random(seed)
        self._seconds = seconds
        self._pause_s = pause_s
        self._between = self._random.uniform
        self.world = World(clock_skew_s=7 * MINUTE * (seed % 3 - 1))
        self.expected: list[Expected] = []
        self.counts: Counter[str] = Counter()
        self._service_events = cycle((
            self._maintenance, self._dead_consumer, self._deployment, self._crash_loop, self._offset_reset,
            self._stuck_partition, self._maintenance, self._slow_consumer, self._deployment, self._hung_consumer,
            self._stuck_rebalance,
        ))  # fmt: skip
        roles = (
            *[self._service] * 5,
            self._short_retention,
            self._job,
            self._flink,
            self._export,
            self._console,
        )
        for number, role in zip(range(groups), cycle(roles)):
            role(self._add_group(f"{role.__name__[1:]}-{number}"))
        self._add_broker_events()
        self._add_watcher_runs(intervals)

    def _add_group(self, name: str) -> Group:
        pick = self._random.choice
        group = Group(
            name, pick(BROKERS), pick((1, 2)), pick((0.5, 10, 300)), pick((1, 5, 5, 15, 30, 45, 60))
        )
        group.timestamp_shift_s = pick((0, 0, 0, -15 * MINUTE))
        group.reset(-2 * HOUR, 0)
        self.world.groups[name] = group
        return group

    def _add_broker_events(self) -> None:
        at = 0.0
        world = self.world
        for number in count():
            if (at := at + self._between(10, 30) * MINUTE) > self._seconds:
                return
            if number % 12 != 2:
                self.counts["coordinator_move"] += 1
                world.moves.append(Outage(at, at + self._between(4, 45), self._random.choice(BROKERS)))
                continue
            self.counts["rolling_restart"] += 1
            for broker in BROKERS:
                back_at = at + self._between(20, 45)
                world.restarts.append(Outage(at, back_at, broker))
                world.moves += [Outage(each, each + self._between(1, 15), broker) for each in (at, back_at)]
                at = back_at + 2 * MINUTE

    def _add_watcher_runs(self, intervals: Sequence[float]) -> None:
        at = 0.0
        while at < self._seconds:
            interval_s = self._random.choice(intervals)
            end = min(
                self._seconds, at + max(20 * MINUTE, self._between(0.5, 1.5) * _POLLS_PER_RUN * interval_s)
            )
            self.world.runs.append(WatcherRun(at, end, interval_s, self._random.random() < 0.5))
            self.counts["watcher_start"] += 1
            at = end + self._between(2, 60)

    def _repeat(self, group: Group, next_event: Callable[[], Callable[[Group, float], float]]) -> None:
        """Fill the group's time with events, each of which returns its end."""
        at = 0.0
        while (
            at := at + 8 * MINUTE + self._between(0, 2 * self._pause_s)
        ) < self._seconds - _LONGEST_EVENT_S:
            is_quiet = group.head(at + _LONGEST_EVENT_S) - group.head(at) < _LONGEST_EVENT_S - 1
            event = self._night_stop if is_quiet else next_event()
            self.counts[event.__name__[1:]] += 1
            at = _caught_up_at(group, event(group, at), group.commit_s + 1)

    def _expect(
        self, incident: str, group: Group, alert: str, times: tuple[float, float, float, float]
    ) -> None:
        """Expect an alert. The times are the incident's start, the earliest and latest alert, and the repair."""
        severity, kind = alert.split()
        began_at, earliest, latest, repaired_at = times
        recovers = repaired_at, _caught_up_at(group, repaired_at, THRESHOLD_S - group.commit_s)
        key = f"{kind}:{group.name}"
        self.expected.append(Expected(incident, group, key, severity, began_at, (earliest, latest), recovers))

    # Kinds of groups

    def _service(self, group: Group) -> None:
        group.busy_s = self._random.choice((DAY, 16 * HOUR))
        group.run(-HOUR)
        self._repeat(group, lambda: next(self._service_events))

    def _short_retention(self, group: Group) -> None:
        group.retention_s = 20 * MINUTE
        group.run(-HOUR)
        events = cycle((self._lost_records, self._maintenance))
        self._repeat(group, lambda: next(events))

    def _job(self, group: Group) -> None:
        """Run a job on a schedule. Now and then it misses several runs."""
        period_s = self._random.choice((10, 30, 60)) * MINUTE
        group.allowance_s = 1.5 * period_s
        group.reset(-MINUTE, 0)
        at = self._between(0, period_s)
        failed_at = None
        while at < self._seconds:
            group.run(at, 60)
            if failed_at is not None:
                due_at = failed_at + group.allowance_s + PENDING_S
                self._expect(
                    "missed runs", group, "red group-behind", (failed_at, due_at, due_at + MINUTE, at)
                )
            group.stop(left_at := _caught_up_at(group, at + 2 * MINUTE, group.commit_s + 1))
            fails = self._random.random() < 0.03 and at + 6 * period_s < self._seconds
            self.counts["missed_runs" if fails else "scheduled_run"] += 1
            at, failed_at = (at + 4 * period_s, left_at) if fails else (at + period_s, None)

    def _flink(self, group: Group) -> None:
        group.run(-HOUR, joins=False)
        self._repeat(group, lambda: self._slow_consumer)

    def _export(self, group: Group) -> None:
        group.lifetimes = []
        self._repeat(group, lambda: self._one_off_export)

    def _console(self, group: Group) -> None:
        del self.world.groups[group.name]
        group.name = group.name.replace("console", "console-consumer")
        group.lifetimes = []
        self.world.groups[group.name] = group
        self._repeat(group, lambda: self._console_session)

    # Routine

    def _stop(self, group: Group, at: float) -> float:
        """Stop or kill the consumer, and return when the group is empty."""
        if self._random.random() < 0.5:
            group.run(at, 0.0)
            at += SESSION_TIMEOUT_S
        group.stop(at)
        return at

    def _resume(self, group: Group, at: float) -> float:
        """Start a healthy consumer, and perhaps deploy again while it catches up."""
        group.run(at, speed := self._between(2.5, 10))
        if self._random.random() < 0.3:
            group.stop(at := at + self._between(70, 200))
            group.run(at := at + self._between(5, 40), speed)
        return at

    def _deployment(self, group: Group, at: float) -> float:
        return self._resume(group, self._stop(group, at) + self._between(2, 90))

    def _maintenance(self, group: Group, at: float) -> float:
        return self._resume(group, self._stop(group, at) + self._between(4, 8) * MINUTE)

    def _night_stop(self, group: Group, at: float) -> float:
        is_idle = group.head(at - 2 * MINUTE) == group.head(at + HOUR)
        return self._resume(group, self._stop(group, at) + (50 * MINUTE if is_idle else 20))

    def _offset_reset(self, group: Group, at: float) -> float:
        group.stop(at)
        group.reset(at + 30, self._between(0, HOUR))
        return self._resume(group, at + self._between(40, 180))

    def _one_off_export(self, group: Group, at: float) -> float:
        group.reset(at, self._between(3, 6) * HOUR)
        group.run(at + 1, self._between(3, 10), joins=False)
        return self._abandon(group, at, at + self._between(3, 15) * MINUTE)

    def _console_session(self, group: Group, at: float) -> float:
        group.reset(at, 0)
        group.run(at + 1)
        return self._abandon(group, at, at + self._between(1, 10) * MINUTE)

    def _abandon(self, group: Group, created_at: float, at: float) -> float:
        group.stop(at)
        group.lifetimes.append((created_at, deleted_at := at + self._between(0.5, 3) * HOUR))
        group.reset(deleted_at, 0)
        return deleted_at

    # Incidents

    def _dead_consumer(self, group: Group, at: float, least_s: float = 20 * MINUTE) -> float:
        due_at = self._stop(group, at) + THRESHOLD_S + PENDING_S
        end = self._resume(group, repaired_at := at + least_s + self._between(0, 10 * MINUTE))
        self._expect("dead consumer", group, "red group-behind", (at, due_at, due_at, repaired_at))
        return end

    def _lost_records(self, group: Group, at: float) -> float:
        end = self._dead_consumer(group, at, group.retention_s + 15 * MINUTE)
        due_at = at + group.retention_s + PENDING_S
        repaired_at = self.expected[-1].recovers[0]
        self._expect("retention", group, "red group-losing-records", (at, due_at, due_at, repaired_at))
        return end

    def _crash_loop(self, group: Group, at: float) -> float:
        """Restart a consumer that never commits, with the backoff of Kubernetes or a fixed one."""
        began_at = at
        returns = []
        backoff_s, factor = self._random.choice(((10, 2), (70, 1)))
        while at < began_at + 25 * MINUTE:
            group.run(at, 0.0)
            group.stop(at := at + SESSION_TIMEOUT_S + self._between(20, 40))
            at += backoff_s
            returns += [at] if backoff_s > MINUTE else []  # A shorter absence can fall between two polls.
            backoff_s = min(factor * backoff_s, 5 * MINUTE)
        end = self._resume(group, at)
        times = began_at, began_at + PENDING_S, returns[2] + STALL_NOTICE_S, at
        self._expect("crash loop", group, "red group-stuck", times)
        return end

    def _hung_consumer(self, group: Group, at: float) -> float:
        """Hang until `max.poll.interval.ms` removes the member. Polls a minute apart cannot resolve a shorter limit."""
        group.run(at, 0.0)
        group.stop(at + self._random.choice((300, 345, 600)))
        end = self._resume(group, repaired_at := at + self._between(20, 30) * MINUTE)
        self._expect(
            "hung consumer", group, "red group-stuck", (at, at + PENDING_S, at + PENDING_S, repaired_at)
        )
        return end

    def _stuck_rebalance(self, group: Group, at: float) -> float:
        group.run(at, 0.0)
        group.block_rebalance(at + self._between(5, 200))
        end = self._resume(group, repaired_at := at + self._between(20, 30) * MINUTE)
        times = at, at + PENDING_S, at + CHURN_S + STALL_NOTICE_S, repaired_at
        self._expect("stuck rebalance", group, "red group-stuck", times)
        return end

    def _stuck_partition(self, group: Group, at: float) -> float:
        group.run(at, is_stuck=True)
        latest = at + PENDING_S
        if self._random.random() < 0.5:  # Someone tries a restart.
            group.stop(stopped_at := at + self._between(1, 15) * MINUTE)
            group.run(stopped_at + 20, is_stuck=True)
            latest = stopped_at + 20 + PENDING_S if stopped_at < latest + 3 * MINUTE else latest
        end = self._resume(group, repaired_at := at + self._between(20, 30) * MINUTE)
        self._expect("stuck partition", group, "red group-stuck", (at, at + PENDING_S, latest, repaired_at))
        return end

    def _slow_consumer(self, group: Group, at: float) -> float:
        joins = group.phase(at).member is not None
        speed = self._between(0.2, 0.5)
        group.run(at, speed, joins=joins)
        delay_s = 0.0 if joins else 3 * group.commit_s
        if joins and self._random.random() < 0.5:
            group.stop(stopped_at := at + self._between(1, 30) * MINUTE)
            group.run(stopped_at + 20, speed)
            delay_s = TREND_S + 2 * group.commit_s
        group.run(repaired_at := at + 45 * MINUTE, joins=joins)
        first = next(each for each in count(at, 1) if group.time_lag_s(each) >= THRESHOLD_S)
        times = at, first + PENDING_S, at + THRESHOLD_S / (1 - speed) + PENDING_S + delay_s, repaired_at
        self._expect(
            "slow consumer" if joins else "slow without membership", group, "amber group-behind", times
        )
        return repaired_at


def _caught_up_at(group: Group, since: float, lag_s: float) -> float:
    """Return when the time lag is at most `lag_s`, after the last change of the group that is planned so far."""
    return next(at for at in count(max(since, group.phases[-1].start), 5) if group.time_lag_s(at) <= lag_s)
