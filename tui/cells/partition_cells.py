"""Table cells for a partition's leader, replicas, ISR and health."""

from collections.abc import Collection, Mapping
from dataclasses import field, replace
from enum import StrEnum

from ktui.adapters.cluster.displaced_leaders import has_displaced_leader
from ktui.adapters.cluster.elections import CandidatesByTopic
from ktui.adapters.cluster.health import PartitionClass
from ktui.adapters.cluster.model import Broker, BrokerState, ClusterSnapshot
from ktui.adapters.cluster.partition_states import State, certain_first, partition_state
from ktui.adapters.cluster.partitions import NO_LEADER, Partition
from ktui.adapters.cluster.problems.node_states import NodeCondition, brokers_in
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.topics import Topic
from ktui.frozen import frozen
from ktui.tui.text.formats import UNKNOWN, ids
from ktui.tui.text.node_states import stall_label
from ktui.widgets.text.cells import Cell, TextRun, Tone

GONE = "✕"
"""The suffix for a replica whose broker is not up, or whose log directory has failed."""
LAGS = "!"
"""The suffix for an out-of-sync replica that is alive."""
SILENT = "?"
"""The suffix for a replica whose broker is not responding."""
NOT_PREFERRED = "*"
"""The suffix for a leader that is not the preferred replica."""


class ReplicaState(StrEnum):
    """The state that is shown for one replica."""

    DOWN = "down"
    SILENT = "silent"
    IN_SYNC = "in-sync"
    ADDING = "adding"
    LAGGING = "lagging"


_REPLICA_MARKS = {
    ReplicaState.DOWN: (GONE, Tone.BAD),
    ReplicaState.SILENT: (SILENT, Tone.WARN),
    ReplicaState.IN_SYNC: ("", Tone.MUTED),
    ReplicaState.ADDING: (LAGS, Tone.MUTED),
    ReplicaState.LAGGING: (LAGS, Tone.WARN),
}


class ChangedPart(StrEnum):
    """A partition attribute that is highlighted when it changes."""

    LEADER = "leader"
    REPLICAS = "replicas"
    ISR = "isr"
    EPOCH = "epoch"


@frozen
class BrokerStates:
    """The broker liveness and leader candidates needed to describe partitions. `up` is None if liveness is unknown."""

    up: frozenset[int] | None = None
    candidates: CandidatesByTopic = field(default_factory=dict, hash=False)
    """The brokers that may lead the partitions that have an empty ISR."""
    silent: frozenset[int] = frozenset()
    stopping: frozenset[int] = frozenset()
    stalls: Stalls | None = None
    lacks: str | None = None
    """What the cluster needs before it can elect a leader, if anything."""
    has_saved_configs: bool = False

    @staticmethod
    def from_snapshot(snapshot: ClusterSnapshot) -> BrokerStates:
        """Build the broker states and leader candidates from a cluster snapshot."""
        states = BrokerStates.from_brokers(snapshot.brokers, is_loaded=snapshot.brokers_loaded)
        lacks = "a controller" if snapshot.has_no_controller else "ZooKeeper"
        return replace(
            states,
            up=states.up and states.up | brokers_in(snapshot, NodeCondition.NO_LISTENER),
            candidates=snapshot.leader_candidates,
            silent=brokers_in(snapshot, NodeCondition.NOT_RESPONDING),
            stopping=brokers_in(snapshot, NodeCondition.SHUTTING_DOWN),
            stalls=Stalls.from_snapshot(snapshot),
            lacks=lacks if snapshot.is_metadata_frozen else None,
            has_saved_configs=snapshot.configs_read_at is not None,
        )

    @staticmethod
    def from_brokers(brokers: Collection[Broker], *, is_loaded: bool) -> BrokerStates:
        """Build the states from a list of brokers. Liveness is unknown unless `is_loaded` is set."""
        if not is_loaded:
            return BrokerStates()
        return BrokerStates(frozenset(broker.id for broker in brokers if broker.state is BrokerState.UP))

    def stall(self, topic: str, index: int) -> TextRun | None:
        """Return the health of a partition that waits for a silent or dead broker, and otherwise None."""
        return next(
            (stall_label(each) for each in certain_first(self.stalls) if each.includes(topic, index)), None
        )

    def is_down(self, broker: int) -> bool:
        """Return whether the broker is known not to be up."""
        return self.up is not None and broker not in self.up


@frozen
class RecentChanges:
    """The partition attributes that changed recently, keyed by topic name and partition index."""

    parts: Mapping[tuple[str, int], frozenset[ChangedPart]] = field(default_factory=dict)

    def for_partition(self, topic: str, index: int) -> frozenset[ChangedPart]:
        """Return the attributes of one partition that changed recently."""
        return self.parts.get((topic, index), frozenset())


def changed_parts(before: Partition, now: Partition) -> frozenset[ChangedPart]:
    """Return the attributes that differ between two states of a partition."""
    return frozenset(
        part
        for part, old, new in (
            (ChangedPart.LEADER, before.leader, now.leader),
            (ChangedPart.REPLICAS, before.replicas, now.replicas),
            (ChangedPart.ISR, frozenset(before.isr), frozenset(now.isr)),
            (ChangedPart.EPOCH, before.leader_epoch, now.leader_epoch),
        )
        if old != new
    )


def leader_cell(partition: Partition, changed: frozenset[ChangedPart] = frozenset()) -> TextRun:
    """Format a partition's leader ID as a cell, highlighted if it changed recently or there is no leader."""
    if not partition.is_loaded:
        return TextRun(UNKNOWN, Tone.MUTED)
    if partition.leader == NO_LEADER:
        return TextRun("none", Tone.BAD, value=NO_LEADER)
    tone = Tone.CHANGED if ChangedPart.LEADER in changed else Tone.NORMAL
    return TextRun(str(partition.leader), tone, value=partition.leader)


def leader_column_cell(partition: Partition, changed: frozenset[ChangedPart] = frozenset()) -> Cell:
    """Format a leader for a right-aligned column, with a mark if it is not preferred and a gap before the replicas."""
    mark = f"{NOT_PREFERRED} " if has_displaced_leader(partition) else "  "
    return leader_cell(partition, changed), TextRun(mark, Tone.WARN)


def replica_state(
    partition: Partition, broker: int, states: BrokerStates, topic: Topic | None
) -> ReplicaState:
    """Return the state that is shown for one replica of a loaded partition."""
    # Kafka keeps the last member in the ISR even when it is dead.
    is_handing_over = broker in states.stopping and broker in partition.isr
    if (states.is_down(broker) and not is_handing_over) or broker in (partition.offline or ()):
        return ReplicaState.DOWN
    if broker in states.silent:
        return ReplicaState.SILENT
    if broker in partition.isr:
        return ReplicaState.IN_SYNC
    return ReplicaState.ADDING if _is_copying(topic, partition) else ReplicaState.LAGGING


def replicas_cell(partition: Partition, states: BrokerStates, topic: Topic | None = None) -> Cell:
    """Format the replicas in assignment order, such as `1 2✕ 3!`. In-sync replicas are gray, and the others are
    marked.
    """
    if not partition.is_loaded or not partition.replicas:
        return TextRun(UNKNOWN, Tone.MUTED)
    runs: list[TextRun] = []
    for position, broker in enumerate(partition.replicas):
        gap = " " if position else ""
        suffix, tone = _REPLICA_MARKS[replica_state(partition, broker, states, topic)]
        runs.append(TextRun(f"{gap}{broker}{suffix}", tone))
    return TextRun(runs[0].text, runs[0].tone, value=partition.replicas), *runs[1:]


def isr_cell(
    partition: Partition,
    changed: frozenset[ChangedPart] = frozenset(),
    topic: Topic | None = None,
    states: BrokerStates | None = None,
) -> TextRun:
    """Format the number of in-sync replicas out of all replicas as a cell, such as `2/3`."""
    if not partition.is_loaded or not partition.replicas:
        return TextRun(UNKNOWN, Tone.MUTED)
    in_sync = len(partition.isr)
    if partition.leader == NO_LEADER and states is not None:  # Kafka keeps the last ISR, even if it is dead.
        in_sync -= sum(map(states.is_down, partition.isr))
    short = in_sync < len(partition.replicas)
    tone = _lagging_tone(topic, partition) if short else Tone.MUTED
    text = f"{in_sync}/{len(partition.replicas)}"
    return TextRun(text, Tone.CHANGED if ChangedPart.ISR in changed else tone, value=len(partition.isr))


def _lagging_tone(topic: Topic | None, partition: Partition) -> Tone:
    """Return the tone for replicas outside the ISR, which are no problem if a reassignment is adding them."""
    return Tone.MUTED if _is_copying(topic, partition) else Tone.WARN


def _is_copying(topic: Topic | None, partition: Partition) -> bool:
    """Return whether a partition lacks only the replicas that a reassignment is adding."""
    return topic is not None and partition_state(topic, partition, None) is State.REASSIGNING


def epoch_cell(partition: Partition) -> TextRun:
    """Format a partition's leader epoch as a cell, with `?` if it is unknown."""
    if not partition.is_loaded or partition.leader_epoch < 0:
        return TextRun(UNKNOWN, Tone.MUTED)
    return TextRun(str(partition.leader_epoch), Tone.MUTED)


def min_isr_cell(topic: Topic) -> TextRun:
    """Format a topic's min ISR as a cell, with `?` if it is unknown."""
    return TextRun(UNKNOWN if topic.settings.min_isr is None else str(topic.settings.min_isr), Tone.MUTED)


def describe_cause(partition: Partition, which: PartitionClass, states: BrokerStates, topic: str = "") -> str:
    """Describe which replicas are down, offline or lagging, or which must return to bring an offline partition back."""
    if which is PartitionClass.OFFLINE:
        return _describe_needed_brokers(partition, states, topic)
    out_of_sync = [broker for broker in partition.replicas if broker not in partition.isr]
    down = [broker for broker in out_of_sync if states.is_down(broker)]
    offline = [broker for broker in out_of_sync if broker not in down and broker in (partition.offline or ())]
    lagging = [broker for broker in out_of_sync if broker not in down and broker not in offline]
    if not out_of_sync:
        return "RF below min ISR"
    if offline == out_of_sync:
        return f"{'replica' if len(offline) == 1 else 'replicas'} {ids(offline)} offline"
    causes = {
        label: brokers
        for label, brokers in (("down", down), ("offline", offline), ("lagging", lagging))
        if brokers
    }
    name = _format_brokers if len(causes) == 1 else ids
    return ", ".join(f"{name(brokers)} {label}" for label, brokers in causes.items())


def describe_impact(
    partition: Partition, which: PartitionClass, states: BrokerStates, topic: str = ""
) -> str:
    """Describe what a partition's health class means for clients now or after the next failure."""
    if which is PartitionClass.OFFLINE:
        return describe_cause(partition, which, states, topic)
    if which is PartitionClass.UNDER_MIN_ISR:
        return "probably rejects writes" if states.has_saved_configs else "acks=all writes rejected"
    if states.stall(topic, partition.index):
        return "acks=all writes time out" if states.lacks else "acks=all writes may stall"
    if which is PartitionClass.AT_MIN_ISR:
        return "next failure: offline" if len(partition.isr) == 1 else "next failure blocks writes"
    if which is PartitionClass.UNDER_REPLICATED and len(partition.isr) == 1:
        return "may reject writes"  # With a known min ISR, the partition would be at or under it.
    return "replica out of sync" if which is PartitionClass.UNDER_REPLICATED else ""


def _describe_needed_brokers(partition: Partition, states: BrokerStates, topic: str) -> str:
    """Describe the brokers that can lead an offline partition cleanly, and the running brokers that cannot."""
    if not partition.replicas:
        return "no replica left"
    needed = partition.isr or (partition.replicas if len(partition.replicas) == 1 else ())
    known = states.candidates.get(topic, {}).get(partition.index)
    after_crash: set[int] = set()
    if not needed and known is not None and known.leader_epoch == partition.leader_epoch:
        needed = known.eligible or known.last_known
        # A broker leaves the ELR when it returns from a crash. Kafka elects the last leader once none is left.
        after_crash = {*known.eligible, *known.last_known} if known.eligible else set()
    if not needed:
        return "needs an eligible leader"
    text = f"needs broker {needed[0]}" if len(needed) == 1 else f"needs {ids(needed[:-1])} or {needed[-1]}"
    alive = (states.up or frozenset()).difference(partition.offline or ())
    alive -= states.silent
    if not alive.isdisjoint(needed):
        return f"needs {states.lacks or 'a leader election'}"
    if len(absent := sorted(after_crash - alive)) > 1:
        exception = "one that" if set(needed) == set(absent) else f"{' or '.join(map(str, needed))} if it"
        text = f"needs {ids(absent[:-1])} and {absent[-1]}, or {exception} shut down cleanly"
    stale = [broker for broker in partition.replicas if broker not in needed and broker in alive]
    if not stale:
        return text
    return f"{text}; {ids(stale)} {'is' if len(stale) == 1 else 'are'} up but out of sync"


def _format_brokers(broker_ids: list[int]) -> str:
    """Format broker IDs as `broker 3` for a single broker, or as a plain list for several."""
    return f"broker {broker_ids[0]}" if len(broker_ids) == 1 else ids(broker_ids)
