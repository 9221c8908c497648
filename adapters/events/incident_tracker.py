"""Attribute changes to their causes, and decide how long a change waits for its cause.

Every change is displayed immediately, but reporting it to listeners waits briefly for its cause.
"""

from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import field
from typing import Final

from ktui.adapters.cluster.broker_shares import BrokerShare
from ktui.adapters.cluster.events import SourceName
from ktui.adapters.cluster.model import BrokerState
from ktui.adapters.events.changes import ChangeBlock
from ktui.adapters.events.entries import EntryBatch, TimelineEntry
from ktui.adapters.events.incident import Incident, IncidentItem, with_sequence
from ktui.adapters.events.incident_store import IncidentStore
from ktui.adapters.events.kinds import BROKER_DOWN_KINDS, BROKER_UP_KINDS, KIND_NUMBERS, EventKind
from ktui.adapters.events.partition_changes import NO_CAUSES, PossibleCauses
from ktui.frozen import mutable

HOLD_S: Final = {SourceName.METADATA_LOG: 1.5, SourceName.ZOOKEEPER: 2.0, SourceName.POLL: 2.5}
"""The minimum wait by source. Leaders may drop a dead follower before its session expires."""
ATTRIBUTION_WINDOW_S: Final = 10.0
"""Leader and replica changes up to this long before a broker is seen to be down are attributed to that broker."""
_HOLD_PER_CHANGE_S: Final = 0.001
"""A controller writes up to 10,000 changes per batch, and seconds can pass before it commits the next."""
GRACE_S: Final = 5.0
"""The time after a broker's return during which effects of its absence may still arrive."""
REBALANCE_S: Final = 330.0
"""Controllers elect preferred leaders every 300 seconds (leader.imbalance.check.interval.seconds)."""
MAX_GAP_S: Final = 2.0
"""The longest gap between changes without a known cause that still form one incident."""
MAX_DURATION_S: Final = 60.0
"""The maximum duration of an incident without a known cause."""

type EntryListener = Callable[[EntryBatch], None]
MOVING: Final = PossibleCauses(is_moving=True)
PARTITIONS: Final = "partitions"
TOPICS: Final = "topics"
REASSIGNMENT: Final = "reassignment"
_ENDS_WITHOUT_START: Final = "reassigned"
BROKER: Final = "broker"
CONTROLLER: Final = "controller"
UNCLEAN_ELECTIONS: Final = "unclean elections"


@mutable
class CauseWait:
    """A per-broker deadline that holds back a burst of changes until their cause can have arrived.

    A controller writes that a broker is fenced after all the resulting changes, which takes seconds in a large
    cluster. All changes that concern the broker wait while the burst continues, and then for as long again as
    it lasted, because writing or reading that many changes is slow. For the same reason, larger bursts wait longer.
    """

    _bursts: dict[int, tuple[float, float]] = field(default_factory=dict)
    """For each broker, when it started losing leaderships and ISR memberships, and until when those changes wait."""
    _sizes: dict[int, int] = field(default_factory=dict)
    """The number of changes in each broker's burst."""

    def extend(self, ties: PossibleCauses, source: SourceName, now: float, changes: int = 1) -> None:
        """Extend the deadline of each broker that may have caused new, unexplained changes."""
        for broker in ties.away:
            if broker in self._bursts and now > self._bursts[broker][1]:
                self.end(broker)
            since, _ = self._bursts.get(broker, (now, now))
            size = self._sizes[broker] = self._sizes.get(broker, 0) + changes
            by_size_s = min(ATTRIBUTION_WINDOW_S, size * _HOLD_PER_CHANGE_S)
            self._bursts[broker] = (since, now + max(HOLD_S[source], now - since, by_size_s))

    def deadline(self, ties: PossibleCauses, due: float) -> float:
        """Return when a change must be reported: at `due`, or later if a related burst continues."""
        return max((due, *(self._bursts[broker][1] for broker in ties.away if broker in self._bursts)))

    def end(self, broker: int) -> None:
        """Clear a broker's deadline, because the cause is now known."""
        self._bursts.pop(broker, None)
        self._sizes.pop(broker, None)


class IncidentTracker:
    """A tracker that groups timeline entries into incidents by cause, and reports them to listeners in causal order.

    It is not thread-safe. `clock` measures how long entries are held back.
    """

    def __init__(self, clock: Callable[[], float], limit_bytes: int) -> None:
        self.store = IncidentStore(limit_bytes)
        self.listeners: list[EntryListener] = []
        self._clock = clock
        self._seq = 0
        self._next_id = 1
        self._brokers: dict[int, Incident] = {}
        self._reassignments: dict[tuple[str, int], Incident] = {}
        """The incident of each partition's latest reassignment."""
        self._latest_by_group: dict[str, Incident] = {}
        self._waiting: list[tuple[Incident, IncidentItem]] = []
        self._cause_wait = CauseWait()

    # -- reporting --------------------------------------------------------------------------------------

    def _report(self, incident: Incident, item: IncidentItem) -> None:
        """Assign sequence numbers and a cause to a batch of entries, and pass it to the listeners."""
        item.due = None
        item.part = with_sequence(item.part, self._seq + 1, incident.cause_for(item))
        self._seq += item.part.size
        incident.frozen = None
        self.store.put(incident)
        for listener in self.listeners:
            listener(item.part)

    def _report_waiting(self, is_ready: Callable[[Incident, IncidentItem], bool]) -> None:
        """Report the held-back batches for which `is_ready` returns true."""
        ready: list[tuple[Incident, IncidentItem]] = []
        remaining: list[tuple[Incident, IncidentItem]] = []
        for pair in self._waiting:
            (ready if is_ready(*pair) else remaining).append(pair)
        self._waiting = remaining
        for incident, item in ready:
            self._report(incident, item)

    @property
    def due(self) -> float | None:
        """Return the clock time at which the next held-back batch must be reported, or None if there is none."""
        return min(map(self._deadline, self._waiting), default=None)

    def _deadline(self, waiting: tuple[Incident, IncidentItem]) -> float:
        """Return the clock time at which a held-back batch must be reported."""
        item = waiting[1]
        return self._cause_wait.deadline(item.ties, item.due or 0.0)

    def settle(self) -> None:
        """Report the batches whose deadline has passed, and trim the store to its memory limit."""
        if self._waiting:
            now = self._clock()
            self._report_waiting(lambda incident, item: self._deadline((incident, item)) <= now)
        self.store.trim()

    # -- single entries ---------------------------------------------------------------------------------

    def add(self, entry: TimelineEntry, group: str, *, joins_s: float = 0.0) -> Incident:
        """Report an entry that has no cause, and return its incident.

        The entry joins the latest incident of its group if that changed within `joins_s` seconds.
        """
        incident = self._latest_by_group.get(group)
        at = entry.stamp.seen_at
        if (
            incident is None
            or joins_s <= 0
            or not _is_within(joins_s, incident.last_seen_at, at)
            or not self.store.contains(incident)
        ):
            incident = self._latest_by_group[group] = self._create_incident(group)
        item = IncidentItem(entry)
        self._add_item(incident, item)
        self._report(incident, item)
        return incident

    def open(self, entry: TimelineEntry, group: str) -> None:
        """Report an entry as the start of an incident that stays open until `close`."""
        incident = self.add(entry, group)
        incident.head = incident.items[0]
        incident.is_open = True
        incident.frozen = None

    def close(self, entry: TimelineEntry, group: str) -> None:
        """Report an entry as the end of the group's open incident, or as a separate incident if none is open."""
        incident = self._latest_by_group.pop(group, None)
        if incident is None or not incident.is_open or not self.store.contains(incident):
            self.add(entry, group)
            return
        item = IncidentItem(entry, is_own=True)
        self._add_item(incident, item)
        incident.is_open = False
        incident.healed_at = entry.at
        self._report(incident, item)

    def is_open(self, group: str) -> bool:
        """Return whether a group has an open incident."""
        incident = self._latest_by_group.get(group)
        return incident is not None and incident.is_open

    def append_to_open(self, entry: TimelineEntry, group: str) -> None:
        """Report an independent entry as part of the group's open incident."""
        incident = self._latest_by_group[group]
        item = IncidentItem(entry, is_own=True)
        self._add_item(incident, item)
        self._report(incident, item)

    def add_with_causes(self, entry: TimelineEntry, ties: PossibleCauses, group: str, opened: str) -> None:
        """Add an entry to the open incident of the group `opened`, or to that of a broker that may have caused it.

        If neither exists, the entry starts an incident in `group`, and waits for a cause if `ties` lists any.
        """
        item = IncidentItem(entry, ties, self._clock() + HOLD_S[entry.stamp.source])
        incident = self._latest_by_group.get(opened) if self.is_open(opened) else None
        incident = incident or self._find_departure_incident(ties, entry.stamp.seen_at)
        must_wait = incident is None and ties != NO_CAUSES
        incident = incident or self._recent_or_new_incident(group, entry.stamp.seen_at, -1.0)
        self._add_item(incident, item)
        if must_wait:
            self._waiting.append((incident, item))
        else:
            self._report(incident, item)

    # -- brokers ----------------------------------------------------------------------------------------

    def add_broker_event(self, entry: TimelineEntry, state: BrokerState) -> None:
        """Record that a broker went down or came back, and attribute recent changes to it. `state` is its new state."""
        broker = entry.broker
        at = entry.stamp.seen_at
        assert broker is not None
        incident = self._brokers.get(broker)
        if incident is None or not incident.is_away or not self.store.contains(incident):
            if incident is not None:
                incident.is_open = False
                incident.frozen = None
                self.store.put(incident)
            incident = self._brokers[broker] = self._create_incident(BROKER)
            incident.is_open = True
        incident.is_away = state is not BrokerState.UP
        item = IncidentItem(entry)
        self._add_item(incident, item)
        if incident.head is None:
            incident.head = item
        elif entry.kind in BROKER_UP_KINDS:
            incident.back = item
        self._report(incident, item)
        self._attribute_to_broker(
            incident, broker, at, has_left=entry.kind in BROKER_DOWN_KINDS, back=entry.kind in BROKER_UP_KINDS
        )
        self._report_waiting(lambda owner, _: owner is incident)

    def date_outage(self, broker: int, failed_at: float) -> None:
        """Move the start of a broker's ongoing incident back to its first failure."""
        incident = self._brokers.get(broker)
        if incident is None or incident.head is None or not incident.is_away:
            return
        if failed_at < (incident.failed_at or incident.head.part.at) and self.store.contains(incident):
            incident.failed_at = failed_at
            incident.frozen = None
            self.store.put(incident)

    def set_missing(self, broker: int, *, is_missing: bool) -> None:
        """Note in a broker's ongoing incident whether the broker is down, or only fenced."""
        incident = self._brokers.get(broker)
        if (
            incident is not None
            and incident.is_away
            and incident.is_missing != is_missing
            and self.store.contains(incident)
        ):
            incident.is_missing = is_missing
            incident.frozen = None
            self.store.put(incident)

    def _attribute_to_broker(
        self, incident: Incident, broker: int, at: float, *, has_left: bool, back: bool
    ) -> None:
        """Move the recent or held-back changes that a broker's departure or return explains into its incident."""
        self._cause_wait.end(broker)
        adopted: set[int] = set()
        recent = [
            self._latest_by_group[group]
            for group in (PARTITIONS, CONTROLLER)
            if group in self._latest_by_group
        ]
        waiting = (owner for owner, _ in self._waiting if owner.group in (PARTITIONS, CONTROLLER))
        for unattributed in dict.fromkeys([*recent, *waiting]):
            if unattributed.is_open or not self.store.contains(unattributed):
                continue
            for item in list(unattributed.items):
                is_caused = (has_left and broker in item.ties.away) or (back and broker in item.ties.back)
                is_caused = is_caused or (
                    has_left and not item.ties.away and _restores_lost_leaders(incident, item.part)
                )
                is_recent = item.due is not None or _is_within(
                    ATTRIBUTION_WINDOW_S, item.part.stamp.seen_at, at
                )
                if is_caused and is_recent:
                    item.is_return = not has_left
                    unattributed.remove(item)
                    self._add_item(incident, item)
                    adopted.add(id(item))
            if unattributed.items:
                self.store.put(unattributed)
            else:
                self.store.remove(unattributed)
                if self._latest_by_group.get(unattributed.group) is unattributed:
                    del self._latest_by_group[unattributed.group]
        if has_left:
            adopted |= self._adopt_handovers(incident, broker, at)
        if adopted:
            self._waiting = [
                (incident if id(pending) in adopted else current, pending)
                for current, pending in self._waiting
            ]

    def _adopt_handovers(self, incident: Incident, broker: int, at: float) -> set[int]:
        """Move a controlled shutdown's leader moves into its incident, and return the `id` of each moved item.

        In a rolling restart, they first look like a preferred leader election after the previous broker's return.
        """
        adopted: set[int] = set()
        for other in self._brokers.values():
            if other is incident or not self.store.contains(other):
                continue
            for item in list(other.items):
                is_recent = _is_within(ATTRIBUTION_WINDOW_S, item.part.stamp.seen_at, at)
                if item.is_return and broker in item.ties.away and is_recent:
                    item.is_return = False
                    other.remove(item)
                    self.store.put(other)
                    self._add_item(incident, item)
                    adopted.add(id(item))
        return adopted

    def close_healed(self, shares: Mapping[int, BrokerShare]) -> None:
        """Close the incidents whose broker is back and has all of its replicas in sync."""
        for broker, incident in self._brokers.items():
            if incident.is_open and not incident.is_away:
                share = shares.get(broker)
                if share is None or share.in_sync >= share.replicas:
                    incident.is_open = False
                    incident.healed_at = incident.last_at
                    incident.frozen = None
                    self.store.put(incident)

    def end_brokers(self, brokers: Iterable[int]) -> None:
        """Close the incidents of brokers that are not expected to return."""
        for broker in brokers:
            incident = self._brokers.pop(broker, None)
            if incident is not None and incident.is_open:
                self._close_unhealed(incident)

    def _close_unhealed(self, incident: Incident) -> None:
        """Close an incident without marking it as healed."""
        incident.is_open = False
        incident.frozen = None
        if self.store.contains(incident):
            self.store.put(incident)

    # -- partitions -------------------------------------------------------------------------------------

    def add_changes(self, packed: Iterable[tuple[PossibleCauses, ChangeBlock]]) -> None:
        """Assign the change blocks of one event to incidents, according to their possible causes."""
        for causes, changes in sorted(packed, key=lambda pair: pair[0] != MOVING):
            if causes.is_unclean:
                self._add_unclean_elections(changes)
            elif causes == MOVING:
                self._add_reassignment_changes(changes)
            elif causes == NO_CAUSES:
                self._add_topic_changes(changes)
            elif causes.is_moving:
                for rows in self._by_reassignment(changes, range(changes.size)).values():
                    self._add_partition_changes(causes, changes.select(rows))
            else:
                self._add_partition_changes(causes, changes)

    def _add_unclean_elections(self, changes: ChangeBlock) -> None:
        """File unclean elections, and the ISR changes that follow them, in an incident of their own."""
        incident = self._recent_or_new_incident(UNCLEAN_ELECTIONS, changes.stamp.seen_at, MAX_GAP_S)
        item = IncidentItem(changes, is_own=True)  # the head may be another partition's election
        incident.head = incident.head or item
        self._add_item(incident, item)
        self._report(incident, item)

    def _add_partition_changes(self, causes: PossibleCauses, changes: ChangeBlock) -> None:
        """Add leader and ISR changes to the incident that explains them, or hold them back until a cause appears."""
        at = changes.stamp.seen_at
        item = IncidentItem(changes, causes, self._clock() + HOLD_S[changes.stamp.source])
        incident = self._find_departure_incident(causes, at) or (
            self._reassignments.get(changes.partition_key(0)) if causes.is_moving else None
        )
        must_wait = False
        if incident is None:
            incident = self._find_return_incident(causes, at)
            item.is_return = incident is not None
            # A broker's replicas can return before the broker is reported as up, so wait for that report.
            must_wait = incident is None or incident.is_away
        if incident is None and causes.back and not causes.away:
            lost_by = (
                candidate
                for candidate in self._brokers.values()
                if candidate.is_open and _restores_lost_leaders(candidate, changes)
            )
            incident = next(filter(self.store.contains, lost_by), None)
            must_wait = incident is None
        incident = incident or self._recent_or_new_incident(PARTITIONS, at, MAX_GAP_S)
        self._add_item(incident, item)
        if must_wait:
            self._cause_wait.extend(causes, changes.stamp.source, self._clock(), changes.size)
            self._waiting.append((incident, item))
        else:
            self._report(incident, item)

    def _find_departure_incident(self, causes: PossibleCauses, at: float) -> Incident | None:
        """Return the incident of a broker in `causes.away` that is down or has only just returned, or None."""
        for broker in causes.away:
            incident = self._brokers.get(broker)
            if incident is not None and self.store.contains(incident):
                returned = incident.back or incident.head
                is_fresh = returned is not None and _is_within(GRACE_S, returned.part.stamp.seen_at, at)
                if incident.is_away or (incident.is_open and is_fresh):
                    return incident
        return None

    def _find_return_incident(self, causes: PossibleCauses, at: float) -> Incident | None:
        """Return the incident of a broker in `causes.back` that is returning or has recently returned, or None."""
        for broker in causes.back:
            incident = self._brokers.get(broker)
            if incident is None or not self.store.contains(incident):
                continue
            if incident.is_open:
                return incident
            returned = incident.back or incident.head
            if (
                causes.away
                and returned is not None
                and _is_within(REBALANCE_S, returned.part.stamp.seen_at, at)
            ):
                return incident
        return None

    def _add_topic_changes(self, changes: ChangeBlock) -> None:
        """Report created and deleted topics and added partitions, grouping changes that are close in time."""
        incident = self._recent_or_new_incident(TOPICS, changes.stamp.seen_at, MAX_GAP_S / 2)
        item = IncidentItem(changes)
        self._add_item(incident, item)
        self._report(incident, item)

    def _add_reassignment_changes(self, changes: ChangeBlock) -> None:
        """Report ended reassignments in the incidents of their starts, and then the started ones."""
        started = KIND_NUMBERS[EventKind.REASSIGNMENT_STARTED]
        starts = [row for row, kind in enumerate(changes.kind) if kind == started]
        ends = [row for row, kind in enumerate(changes.kind) if kind != started]
        if starts:
            self._reassignments = {key: other for key, other in self._reassignments.items() if other.is_open}
        for incident, rows in self._by_reassignment(changes, ends).items():
            self._end_moves(incident, changes.select(rows))
        if starts:
            self._start_moves(changes.select(starts))

    def _by_reassignment(self, changes: ChangeBlock, rows: Iterable[int]) -> dict[Incident | None, list[int]]:
        """Group rows by the incident of their partition's latest reassignment."""
        groups: dict[Incident | None, list[int]] = {}
        for row in rows:
            groups.setdefault(self._reassignments.get(changes.partition_key(row)), []).append(row)
        return groups

    def _start_moves(self, changes: ChangeBlock) -> None:
        """Report started reassignments, in an incident that stays open until all of them have ended."""
        incident = self._recent_or_new_incident(REASSIGNMENT, changes.stamp.seen_at, MAX_GAP_S)
        if incident.items and not incident.is_open:
            incident = self._latest_by_group[REASSIGNMENT] = self._create_incident(REASSIGNMENT)
        item = IncidentItem(changes)
        incident.head = incident.head or item
        incident.is_open = True
        keys = list(map(changes.partition_key, range(changes.size)))
        incident.moving.update(keys)
        self._reassignments.update(dict.fromkeys(keys, incident))
        self._add_item(incident, item)
        self._report(incident, item)

    def _end_moves(self, incident: Incident | None, changes: ChangeBlock) -> None:
        """Report ended reassignments, and close their incident after the last. Without a start, they stand alone."""
        keys = list(map(changes.partition_key, range(changes.size)))
        if incident is None or incident.moving.isdisjoint(keys):
            incident = self._recent_or_new_incident(_ENDS_WITHOUT_START, changes.stamp.seen_at, MAX_GAP_S)
            for key in keys:
                self._reassignments.pop(key, None)
        incident.moving.difference_update(keys)
        if incident.is_open and not incident.moving:
            incident.is_open = False
            incident.healed_at = changes.at
        item = IncidentItem(changes)
        self._add_item(incident, item)
        self._report(incident, item)

    def end_reassignments(self, deleted: Collection[str]) -> None:
        """End the reassignments of deleted topics."""
        if not deleted:
            return
        names = set(deleted)
        for key in [key for key in self._reassignments if key[0] in names]:
            incident = self._reassignments.pop(key)
            incident.moving.discard(key)
            if incident.is_open and not incident.moving:
                self._close_unhealed(incident)

    # -- incidents --------------------------------------------------------------------------------------

    def _recent_or_new_incident(self, group: str, at: float, gap_s: float) -> Incident:
        """Return the group's latest incident if it changed within `gap_s` and is not too old, or else start a
        new one.
        """
        incident = self._latest_by_group.get(group)
        if (
            incident is None
            or not self.store.contains(incident)
            or not _is_within(gap_s, incident.last_seen_at, at)
            or not _is_within(MAX_DURATION_S, incident.first_seen_at, at)
        ):
            incident = self._latest_by_group[group] = self._create_incident(group)
        return incident

    def _create_incident(self, group: str) -> Incident:
        """Create an empty incident with the next ID."""
        incident = Incident(self._next_id, group)
        self._next_id += 1
        return incident

    def _add_item(self, incident: Incident, item: IncidentItem) -> None:
        """Add a batch of entries to an incident, and update the store."""
        incident.add(item)
        self.store.put(incident)


def _is_within(limit_s: float, then: float, now: float) -> bool:
    """Return whether two times differ by at most `limit_s` in either direction, since the clock may be set back."""
    return abs(now - then) <= limit_s


def _restores_lost_leaders(incident: Incident, batch: EntryBatch) -> bool:
    """Return whether a batch only elects leaders in topics that lost their leaders in this incident.

    ZooKeeper reports the loss and the election as separate steps.
    """
    if not isinstance(batch, ChangeBlock) or set(batch.counts) != {EventKind.LEADER_MOVED}:
        return False
    if not incident.counts[EventKind.LEADER_LOST]:
        return False
    lost = [item.part.leaderless for item in incident.items if isinstance(item.part, ChangeBlock)]
    return all(any(name in names for names in lost) for name in batch.topics)
