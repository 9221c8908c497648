"""The real state of a partitioned cluster, as seen by a client that the firewall never blocks."""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from tests.support.partitions.faults import Faults, broker_name
from tests.support.partitions.probes import ACKNOWLEDGED, Leadership, Partition, View

BROKERS: Final = (1, 2, 3)


class Placement(NamedTuple):
    replicas: tuple[int, ...]
    min_isr: int


@dataclass(frozen=True)
class Truth:
    """One observation of every node."""

    faults: Faults
    placements: Mapping[Partition, Placement]
    is_kraft: bool
    quorum: tuple[str, ...]
    """The KRaft voters or ZooKeeper servers."""
    quorum_leader: str | None
    in_quorum: frozenset[str]
    """The quorum leader and the members that follow it."""
    controller: str | None
    views: Mapping[int, View]
    """The metadata of each broker that responds."""
    current: View
    """The controller's state or, if that cannot be read, the newest state that any broker has."""
    writes: Mapping[Partition, str] = field(default_factory=dict)
    """The outcome of an `acks=all` write to each partition's current leader."""

    @property
    def dropped(self) -> set[int]:
        """Return the brokers that are fenced, or no longer registered in ZooKeeper."""
        return set(BROKERS) - self.current.brokers

    @property
    def writable(self) -> set[Partition]:
        return {partition for partition, outcome in self.writes.items() if outcome == ACKNOWLEDGED}

    @property
    def authorities(self) -> Collection[str]:
        """Return the nodes at which a broker can renew its session."""
        return [self.controller] if self.is_kraft and self.controller else self.in_quorum

    def is_in_sync(self, view: View) -> bool:
        """Return whether a view has all brokers, and a leader and a full ISR for each partition."""
        return view.brokers == set(BROKERS) and all(
            (state := view.partitions.get(partition))
            and state.leader >= 0
            and state.isr == set(placement.replicas)
            for partition, placement in self.placements.items()
        )

    def is_healthy(self) -> bool:
        return (
            self.controller is not None
            and self.in_quorum == set(self.quorum)
            and self.is_in_sync(self.current)
            and all(self.views.get(broker) == self.current for broker in BROKERS)
            and self.writable == set(self.writes)
        )

    def pending_reactions(self) -> Iterator[str]:
        """Yield what Kafka is still bound to do about the faults."""
        reaches = self.faults.reaches
        if any(not reaches(member, self.quorum_leader) for member in self.in_quorum):
            yield "drop a member of the quorum"
        if self.controller is None:
            if self.in_quorum or self.can_elect(self.quorum):
                yield "elect a controller"
            return
        connected = {each for each in BROKERS if self.faults.reachable(broker_name(each), self.authorities)}
        if connected != self.current.brokers:
            yield f"register exactly the brokers {sorted(connected)}"
        for broker in connected:
            if self._is_informed(broker) and self.views.get(broker) != self.current:
                yield f"update broker {broker}"
        for partition, state in self.current.partitions.items():
            if connected and not self._is_final(partition, state):
                yield f"change the leader or ISR of {partition}"

    def can_elect(self, members: Collection[str]) -> bool:
        """Return whether one of these members has intact links with a majority of the quorum among them."""
        reaches = self.faults.reaches
        return any(
            2 * sum(reaches(one, other) and reaches(other, one) for other in members) > len(self.quorum)
            for one in members
        )

    def _is_informed(self, broker: int) -> bool:
        """Return whether a registered broker gets metadata. In ZooKeeper mode, the controller has to push it."""
        return self.is_kraft or self.faults.reaches(self.controller, broker_name(broker))

    def _is_final(self, partition: Partition, state: Leadership) -> bool:
        if state.leader not in self.current.brokers:
            return state.leader < 0 and state.isr.isdisjoint(self.current.brokers)
        leader = broker_name(state.leader)
        known = self.views.get(state.leader, self.current).partitions.get(partition, state)
        can_alter_isr = self.faults.reaches(leader, self.controller) and known.epoch == state.epoch
        if not can_alter_isr or partition not in self.writes:  # An idle follower never falls behind.
            return True
        replicas = self.current.brokers.intersection(self.placements[partition].replicas)
        fetching = {each for each in replicas if self.faults.reaches(broker_name(each), leader)}
        can_rejoin = filter(self._is_informed, fetching) if self._is_informed(state.leader) else ()
        return set(can_rejoin) <= state.isr <= fetching

    def __str__(self) -> str:
        failed = {
            f"{topic}-{index}": why for (topic, index), why in self.writes.items() if why != ACKNOWLEDGED
        }
        lines = [
            f"faults: {self.faults}",
            f"controller: {self.controller}; quorum: {sorted(self.in_quorum)}, led by {self.quorum_leader}",
            f"current (leader@epoch[ISR]): {self.current}",
            *(f"broker {each} reports: {view}" for each, view in self.views.items() if view != self.current),
            f"failed writes: {failed or 'none'}",
        ]
        return "\n".join(lines)


def newest_partitions(views: Collection[View]) -> dict[Partition, Leadership]:
    """Merge views by leader epoch. Within an epoch, faults only shrink the ISR."""
    rows = [row for view in views for row in view.partitions.items()]
    return dict(sorted(rows, key=lambda row: (row[1].epoch, -len(row[1].isr))))
