"""Turns a range of metadata records into event groups, without knowing the state before it."""

from math import inf
from typing import Final

from ktui.adapters.cluster.events import SourceName, Stamp
from ktui.adapters.cluster.model import BrokerState
from ktui.adapters.common.steps import Steps
from ktui.adapters.events.entries import TimelineEntry
from ktui.adapters.events.event_group import TimelineSnapshot
from ktui.adapters.events.incident_tracker import CONTROLLER, MAX_GAP_S, TOPICS
from ktui.adapters.events.kinds import EventKind
from ktui.adapters.events.partition_changes import NO_CAUSES, PossibleCauses
from ktui.adapters.events.past.log_partitions import BatchBrokers, PartitionEvents
from ktui.adapters.events.timeline import QUORUM, Timeline, format_topic_id
from ktui.adapters.kraft.decoding import records
from ktui.adapters.kraft.decoding.batch_decoder import decode_metadata_batch
from ktui.adapters.kraft.decoding.batches import LogBatch

_LIMIT_BYTES: Final = 10 << 20
_CHANGES_PER_STEP: Final = 64
_OUT_OF_SERVICE: Final = (BrokerState.FENCED, BrokerState.MISSING)


class LogEvents:
    """A timeline that is fed batches in log order. `skew_s` is how far the controller's clock is ahead."""

    def __init__(self, partitions: PartitionEvents, skew_s: float) -> None:
        self._partitions = partitions
        self._skew_s = skew_s
        self._now = -inf
        self._timeline = Timeline(clock=lambda: self._now, limit_bytes=_LIMIT_BYTES)
        self._incidents = self._timeline.incidents
        self._brokers: dict[int, BrokerState] = {}
        self._incarnations: dict[int, bytes] = {}
        self._controller: int | None = None
        self._acls: dict[bytes, str] = {}
        self._transaction: list[records.MetadataChange] | None = None
        self._has_unreadable = False

    @property
    def unknown(self) -> tuple[str, ...]:
        """Return what these records in particular do not show."""
        return (*self._partitions.unknown, *(("unsupported records",) if self._has_unreadable else ()))

    def add(self, batch: LogBatch) -> Steps[None]:
        """Add the events of the next batch."""
        at = batch.timestamp_ms / 1000
        stamp = Stamp(SourceName.METADATA_LOG, at - self._skew_s, at, batch.last_offset, batch.base_offset)
        self._now = max(self._now, stamp.seen_at)
        self._incidents.settle()
        changes = self._committed((yield from decode_metadata_batch(batch)))
        fenced = frozenset(broker for broker, state in self._brokers.items() if state in _OUT_OF_SERVICE)
        self._partitions.brokers = BatchBrokers(_departing_brokers(changes), fenced)
        for number, change in enumerate(changes):
            self._add_change(change, stamp, batch.epoch)
            if number % _CHANGES_PER_STEP == 0 or isinstance(change, records.PartitionChangeRun):
                yield
        self._incidents.add_changes(self._partitions.take_blocks(stamp))
        self._incidents.end_reassignments(self._partitions.take_deleted())
        self._incidents.close_healed(self._partitions.shares())

    def finish(self) -> TimelineSnapshot:
        """Return the timeline, with the changes that still wait for a cause."""
        self._now = inf
        self._incidents.settle()
        return self._incidents.store.snapshot()

    def _committed(self, changes: list[records.MetadataChange]) -> list[records.MetadataChange]:
        """Return the changes that take effect now. Those of a transaction wait for its end."""
        ready: list[records.MetadataChange] = []
        for change in changes:
            if isinstance(change, records.TransactionMark):
                if change is records.TransactionMark.END:
                    ready += self._transaction or ()
                self._transaction = [] if change is records.TransactionMark.BEGIN else None
            elif self._transaction is None or isinstance(change, records.LeaderElected):
                ready.append(change)
            else:
                self._transaction.append(change)
        return ready

    def _add_change(self, change: records.MetadataChange, stamp: Stamp, epoch: int) -> None:
        match change:
            case records.BrokerRegistered():
                self._add_registration(change, stamp)
            case records.BrokerStateChanged():
                self._add_broker_state(change, stamp)
            case records.BrokerUnregistered(id=broker):
                self._set_state(TimelineEntry(EventKind.BROKER_LEFT, stamp, broker, detail="unregistered"))
                self._incidents.end_brokers([broker])
            case records.LeaderElected(id=leader):
                self._add_election(leader, stamp, epoch)
            case records.ConfigSet(resource_type="topic") if change.resource_name in self._partitions.created:
                pass  # A topic's first configs are part of its creation.
            case records.ConfigSet():
                values = {change.name: change.value}
                self._timeline.config_changed(stamp, change.resource_type, change.resource_name, {}, values)
            case records.FeatureSet():
                self._timeline.features_changed(stamp, {change.name: change.level})
            case records.AclAdded():
                self._acls[change.id] = change.description
                self._timeline.acls_changed(stamp, [change.description], ())
            case records.AclRemoved():
                removed = self._acls.pop(change.id, f"ID {format_topic_id(change.id)}")
                self._timeline.acls_changed(stamp, (), [removed])
            case records.TopicRemoved():
                name = self._partitions.remove(change.id)
                detail = None if name else f"ID {format_topic_id(change.id)}"
                entry = TimelineEntry(EventKind.TOPIC_DELETED, stamp, topic=name, detail=detail)
                self._incidents.add(entry, TOPICS, joins_s=MAX_GAP_S / 2)
            case records.UnreadableRecord():
                self._has_unreadable = True
            case _:
                self._partitions.add(change)

    def _add_election(self, leader: int, stamp: Stamp, epoch: int) -> None:
        before = self._controller
        self._controller = leader
        entry = TimelineEntry(
            EventKind.CONTROLLER_MOVED,
            stamp,
            before=before,
            after=leader,
            detail=f"epoch {epoch}",
            lacks_before=before is None,
        )
        causes = (
            PossibleCauses(away=(before,)) if before in self._brokers and before is not None else NO_CAUSES
        )
        self._incidents.add_with_causes(entry, causes, CONTROLLER, opened=QUORUM)

    def _add_registration(self, change: records.BrokerRegistered, stamp: Stamp) -> None:
        """Add a new incarnation of a broker, which always starts fenced.

        The same process can amend its record, or retry its registration. Older controllers give a retry a new epoch.
        """
        is_amendment = not change.is_fenced or self._incarnations.get(change.id) == change.incarnation
        self._incarnations[change.id] = change.incarnation
        if not is_amendment:
            is_first = change.id not in self._brokers
            kind = EventKind.BROKER_JOINED if is_first else EventKind.BROKER_RESTARTED
            self._set_state(
                TimelineEntry(kind, stamp, change.id, detail=f"epoch {change.epoch}", lacks_before=is_first)
            )

    def _add_broker_state(self, change: records.BrokerStateChanged, stamp: Stamp) -> None:
        """Add a change of state. The controller can write the same one twice."""
        before = self._brokers.get(change.id)
        if change.is_fenced is not None:
            kind = EventKind.BROKER_FENCED if change.is_fenced else EventKind.BROKER_UNFENCED
        elif change.is_shutting_down and before is not BrokerState.FENCED:
            kind = EventKind.BROKER_SHUTTING_DOWN
        else:
            return
        if before is not _STATES[kind]:
            self._set_state(TimelineEntry(kind, stamp, change.id))

    def _set_state(self, entry: TimelineEntry) -> None:
        assert entry.broker is not None
        state = self._brokers[entry.broker] = _STATES[entry.kind]
        self._incidents.add_broker_event(entry, state)


def _departing_brokers(changes: list[records.MetadataChange]) -> tuple[int, ...]:
    """Return the brokers that a batch fences, shuts down, unregisters or replaces with a new process."""
    return tuple(
        change.id
        for change in changes
        if isinstance(change, records.BrokerUnregistered)
        or (isinstance(change, records.BrokerRegistered) and change.is_fenced)
        or (isinstance(change, records.BrokerStateChanged) and (change.is_fenced or change.is_shutting_down))
    )


_STATES: Final = {
    EventKind.BROKER_JOINED: BrokerState.FENCED,
    EventKind.BROKER_RESTARTED: BrokerState.FENCED,
    EventKind.BROKER_FENCED: BrokerState.FENCED,
    EventKind.BROKER_UNFENCED: BrokerState.UP,
    EventKind.BROKER_SHUTTING_DOWN: BrokerState.SHUTTING_DOWN,
    EventKind.BROKER_LEFT: BrokerState.MISSING,
}
"""The state in which each event leaves a broker."""
