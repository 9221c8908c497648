"""Simulates brokers that fail and recover, and feeds the events to ktui's history without any servers."""

from dataclasses import replace
from typing import Final

from ktui.adapters.cluster.events import (
    ControllerChanged,
    QuorumObserved,
    SettingsChanged,
    SourceState,
    TopicState,
    VersionsInferred,
)
from ktui.adapters.cluster.model import Controller, Quorum, QuorumReplica
from ktui.adapters.cluster.partitions import Partition, partitions
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.events.timeline import Timeline
from ktui.adapters.live.reducer import TimelineReducer
from ktui.adapters.live.state_publisher import ClusterState, precompute_totals
from ktui.adapters.rates.store import RateStore, Tick
from ktui.adapters.rates.tracker import TopicRateTracker
from tests.adapters.cluster.clusters import partition
from tests.adapters.events.scripted_cluster import ScriptedCluster, topic, without
from tests.support.clusters.tables import build_table

BROKERS: Final = (1, 2, 3)
TOPICS: Final = 10
PARTITIONS: Final = 24
"""The number of partitions per topic."""
TICK_S: Final = 10.0


class FaultyCluster:
    """240 partitions with constant traffic. Each fault takes two minutes of simulated time."""

    def __init__(self, *, timeline_bytes: int, rates_bytes: int) -> None:
        self.scripted = scripted = ScriptedCluster()
        timeline = Timeline(clock=lambda: scripted.now, limit_bytes=timeline_bytes)
        scripted.reducer = TimelineReducer(timeline=timeline)
        self.rates = RateStore(memory_bytes=rates_bytes)
        rows = [partition(i, BROKERS[i % 3], replicas=_from(i % 3)) for i in range(PARTITIONS)]
        self._topics = [topic(f"topic-{number}", *rows) for number in range(TOPICS)]
        scripted.load(*self._topics)
        names = [state.name for state in self._topics]
        scripted.apply(
            SettingsChanged(scripted.stamp(), dict.fromkeys(names, TopicSettings(min_isr=2))),
            VersionsInferred(scripted.stamp(), dict.fromkeys(BROKERS, "4.4")),
        )
        self._tracks = {each.name: TopicRateTracker(each) for each in scripted.reducer.snapshot.topics}
        self.epoch = 1

    @property
    def state(self) -> ClusterState:
        """Return the state that the console would receive."""
        reducer = self.scripted.reducer
        now = self.scripted.now
        rates = self.rates.snapshot(now, now, own=None, active_period_s=1.0)
        return precompute_totals(ClusterState(reducer.snapshot, rates, timeline=reducer.timeline.view))

    def fault(self, number: int) -> None:
        """Make a broker fail, return, catch up and lead again. The controller fails over too."""
        scripted = self.scripted
        broker = BROKERS[number % len(BROKERS)]
        others = [each for each in BROKERS if each != broker]
        self._fail(broker, "connection refused")
        self._apply_topics([without(state, broker) for state in self._topics])
        scripted.apply(scripted.brokers(*others))
        self._move_controller(others[0])
        self._pass(4)
        scripted.apply(scripted.brokers(*BROKERS))
        self._fail(broker, None)
        self._apply_topics([_caught_up(state, broker) for state in self._topics])
        self._pass(4)
        self._apply_topics([_led_by_preferred(state) for state in self._topics])
        self._pass(4)
        scripted.entries.clear()

    def _apply_topics(self, states: list[TopicState]) -> None:
        self._topics = states
        self.scripted.now += 1
        self.scripted.apply(self.scripted.topics(*states, is_complete=True))
        for each in self.scripted.reducer.snapshot.topics:
            self._tracks[each.name].update_metadata(each)

    def _fail(self, broker: int, reason: str | None) -> None:
        self.scripted.apply(SourceState(self.scripted.stamp(), "log dirs", f"broker {broker}", reason))

    def _move_controller(self, to: int) -> None:
        self.epoch += 1
        stamp = self.scripted.stamp()
        end = int(self.scripted.now)
        voters = tuple(QuorumReplica(each, end, 0, 0.1) for each in BROKERS)
        self.scripted.apply(
            ControllerChanged(stamp, Controller(to, self.epoch, "quorum")),
            QuorumObserved(stamp, Quorum(to, self.epoch, end, voters, ())),
        )

    def _pass(self, ticks: int) -> None:
        """Advance the clock and write records."""
        for _ in range(ticks):
            began = self.scripted.now
            self.scripted.wait(TICK_S)
            now = self.scripted.now
            for track in self._tracks.values():
                indexes = range(PARTITIONS)
                track.record_offsets(indexes, [int(now) * (index + 1) for index in indexes], now - 0.1)
            tick = Tick(now, now, began, TICK_S, lambda _: 0.0, dict.fromkeys(BROKERS, True))
            for _ in self.rates.record_tick(tick, self._tracks):
                pass


def _from(first: int) -> tuple[int, ...]:
    return BROKERS[first:] + BROKERS[:first]


def _with(state: TopicState, rows: list[Partition]) -> TopicState:
    return replace(state, table=build_table(rows))


def _caught_up(state: TopicState, broker: int) -> TopicState:
    rows = partitions(state.table)
    return _with(state, [replace(row, isr=(*row.isr, broker), version=row.version + 1) for row in rows])


def _led_by_preferred(state: TopicState) -> TopicState:
    rows = partitions(state.table)
    return _with(
        state, [replace(row, leader=row.replicas[0], leader_epoch=row.leader_epoch + 1) for row in rows]
    )
