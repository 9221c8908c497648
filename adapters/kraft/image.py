"""Apply metadata log batches in order, and build cluster events from each batch or from the complete state.

The image reads no clock and does no I/O, so the live follower, the segment reader and tests share it. Pass each
batch to `MetadataImage.apply_batch`.

A snapshot is loaded batch by batch into a new image. `full_state_events` then reports the complete state, or
`events_since` reports its differences from an older image. In both cases, the log continues at the snapshot's
end offset.
"""

from typing import Final

from ktui.adapters.client.requests.api_versions import METADATA_VERSION
from ktui.adapters.cluster.events import (
    AclsChanged,
    BrokersChanged,
    ClusterEvent,
    ClusterIdentified,
    ConfigsChanged,
    ControllerChanged,
    FeaturesChanged,
    SettingsChanged,
    SourceName,
    Stamp,
    TopicsReplaced,
)
from ktui.adapters.cluster.model import Controller
from ktui.adapters.cluster.topics import UNKNOWN_SETTINGS, TopicSettings
from ktui.adapters.common.steps import Steps, StepTimer, run_steps_sync
from ktui.adapters.kraft.decoding.batch_decoder import decode_metadata_batch
from ktui.adapters.kraft.decoding.batches import LogBatch
from ktui.adapters.kraft.decoding.records import (
    LeaderElected,
    MetadataChange,
    TransactionMark,
    UnreadableRecord,
)
from ktui.adapters.kraft.journal import BatchJournal, ConfigResource
from ktui.adapters.kraft.state import MetadataState
from ktui.adapters.kraft.topics_image import TopicsChange
from ktui.adapters.polling.releases import metadata_version_text

_CLOCK_CHECK_INTERVAL: Final = 256
"""The number of changes applied between checks of the time slice."""


class MetadataImage:
    """A state machine that applies metadata log batches and returns cluster events. `state` is the result so far."""

    def __init__(self, *, defaults: TopicSettings = UNKNOWN_SETTINGS, protocol: str | None = None) -> None:
        """Create an empty image.

        `defaults` are the topic settings from the static broker configs. `protocol` is the security protocol of
        the listener to report for each broker.
        """
        self.state: Final = MetadataState(defaults, protocol)
        self._transaction: list[MetadataChange] | None = None
        """The changes buffered in the open transaction, or None outside a transaction."""

    def apply_batch(self, batch: LogBatch, *, seen_at: float) -> list[ClusterEvent]:
        """Apply a batch and return its events, stamped with its offsets and time. `seen_at` is in seconds since
        the epoch.
        """
        return run_steps_sync(self.apply_batch_in_steps(batch, seen_at=seen_at))

    def apply_batch_in_steps(self, batch: LogBatch, *, seen_at: float) -> Steps[list[ClusterEvent]]:
        """Apply a batch and return its events, yielding to the event loop."""
        at = batch.timestamp_ms / 1000
        yield from self._apply(batch, at)
        topics = yield from self.state.topics.finish()
        stamp = Stamp(SourceName.METADATA_LOG, seen_at, at, batch.last_offset, batch.base_offset)
        return build_events(stamp, self._drain_journal(), self.state, topics)

    def load_batch(self, batch: LogBatch, *, is_snapshot: bool = True) -> Steps[None]:
        """Apply a batch of a snapshot, or of the log after it, without producing events. Yields to the event loop."""
        yield from self._apply(batch, None if is_snapshot else batch.timestamp_ms / 1000)

    def full_state_events(self, stamp: Stamp) -> Steps[list[ClusterEvent]]:
        """Finish loading and return the events that describe the complete state, yielding to the event loop."""
        yield from self.state.topics.finish()
        self._drain_journal()
        journal, topics = initial_changes(self.state)
        return build_events(stamp, journal, self.state, topics, is_complete=True)

    def events_since(self, older: MetadataImage, stamp: Stamp) -> Steps[list[ClusterEvent]]:
        """Finish loading and return the events for the differences from an older image, yielding to the event loop."""
        yield from self.state.topics.finish()
        self._drain_journal()
        journal, topics = diff_states(older.state, self.state)
        return build_events(stamp, journal, self.state, topics, is_complete=True)

    def set_defaults(self, defaults: TopicSettings, stamp: Stamp) -> list[ClusterEvent]:
        """Update the topic defaults from the static broker configs, and return the resulting settings events."""
        if not self.state.settings.set_defaults(defaults):
            return []
        return build_events(stamp, BatchJournal(has_new_defaults=True), self.state, TopicsChange())

    def _drain_journal(self) -> BatchJournal:
        """Return the current journal and replace it with an empty one."""
        journal = self.state.journal
        self.state.journal = BatchJournal()
        return journal

    def _apply(self, batch: LogBatch, at: float | None) -> Steps[None]:
        """Decode a batch and apply its changes to the state, yielding to the event loop."""
        changes = yield from decode_metadata_batch(batch)
        pace = StepTimer()
        for number, change in enumerate(changes):
            self._apply_change(change, batch.epoch, at)
            if number % _CLOCK_CHECK_INTERVAL == 0 and pace.is_over():
                yield
                pace.restart()

    def _apply_change(self, change: MetadataChange, epoch: int, at: float | None) -> None:
        """Apply one change, or buffer it until the open transaction ends. An aborted transaction is discarded."""
        if isinstance(change, TransactionMark):
            buffered = self._transaction
            self._transaction = [] if change is TransactionMark.BEGIN else None
            if change is TransactionMark.END:
                for pending in buffered or ():
                    self.state.apply(pending, epoch, at)
        elif self._transaction is not None and not isinstance(change, LeaderElected | UnreadableRecord):
            self._transaction.append(change)
        else:
            self.state.apply(change, epoch, at)


def build_events(
    stamp: Stamp,
    journal: BatchJournal,
    state: MetadataState,
    topics: TopicsChange,
    *,
    is_complete: bool = False,
) -> list[ClusterEvent]:
    """Return the cluster events for a journal and a set of topic changes. Settings come before their topics."""
    events: list[ClusterEvent] = []
    if journal.has_new_mode or METADATA_VERSION in journal.features:
        events.append(build_identity_event(stamp, state))
    if journal.features:
        events.append(FeaturesChanged(stamp, journal.features))
    if journal.has_new_leader:
        events.append(ControllerChanged(stamp, active_controller(state)))
    if journal.has_new_brokers:
        events.append(BrokersChanged(stamp, state.members.list_brokers(), is_complete=True))
    # A topic's configs come and go with it.
    new_or_gone = {*topics.created, *topics.removed} if journal.configs else ()
    events.extend(
        ConfigsChanged(stamp, kind, name, changes)
        for (kind, name), changes in journal.configs.items()
        if kind != "topic" or name not in new_or_gone
    )
    if journal.acls_added or journal.acls_removed:
        events.append(AclsChanged(stamp, journal.acls_added, journal.acls_removed))
    affected = _topics_with_new_settings(journal, state, topics)
    if affected:
        events.append(SettingsChanged(stamp, state.settings.resolve_all(affected)))
    if topics or is_complete:
        replaced = TopicsReplaced(
            stamp, topics.changed, topics.removed, is_complete, topics.unclean, topics.steps
        )
        events.append(replaced)
    return events


def build_identity_event(stamp: Stamp, state: MetadataState) -> ClusterIdentified:
    """Return the event that reports the cluster's mode and metadata version. The log has no cluster ID."""
    level = state.features.get(METADATA_VERSION)
    return ClusterIdentified(stamp, None, state.mode, metadata_version_text(level) if level else None)


def active_controller(state: MetadataState) -> Controller | None:
    """Return the most recently elected controller, or None if no election was seen."""
    if state.leader is None:
        return None
    node, epoch = state.leader
    return Controller(node, epoch, "quorum", state.members.controller_endpoint(node), state.elected_at)


def initial_changes(state: MetadataState) -> tuple[BatchJournal, TopicsChange]:
    """Return the changes that describe a complete state, for the first load.

    Configs, ACLs and features are omitted, because their initial values are not changes.
    """
    journal = BatchJournal(
        has_new_brokers=True,
        has_new_leader=state.leader is not None,
        has_new_mode=True,
    )
    states = list(state.topics.by_id.values())
    return journal, TopicsChange(states, created=[topic.name for topic in states])


def diff_states(older: MetadataState, newer: MetadataState) -> tuple[BatchJournal, TopicsChange]:
    """Return the changes between two metadata states, for when the records between them are unavailable."""
    journal = BatchJournal(
        has_new_brokers=True,
        has_new_leader=newer.leader is not None and newer.leader != older.leader,
        has_new_mode=newer.migration_state != older.migration_state,
        has_new_defaults=True,
        features={
            name: newer.features.get(name, 0)
            for name in older.features.keys() | newer.features.keys()
            if older.features.get(name, 0) != newer.features.get(name, 0)
        },
        configs=_diff_configs(older.configs, newer.configs),
        acls_added=[acl for key, acl in newer.acls.items() if key not in older.acls],
        acls_removed=[acl for key, acl in older.acls.items() if key not in newer.acls],
    )
    old_topics = older.topics.by_id
    names = {topic.name for topic in newer.topics.by_id.values()}
    changed = [topic for key, topic in newer.topics.by_id.items() if old_topics.get(key) != topic]
    removed = [topic.name for topic in old_topics.values() if topic.name not in names]
    created = [topic.name for topic in changed if topic.id not in old_topics]
    return journal, TopicsChange(changed, removed, created)


def _diff_configs(
    older: dict[ConfigResource, dict[str, str]], newer: dict[ConfigResource, dict[str, str]]
) -> dict[ConfigResource, dict[str, str | None]]:
    """Return the changed config values by resource, with None for removed values."""
    by_resource: dict[ConfigResource, dict[str, str | None]] = {}
    for resource in older.keys() | newer.keys():
        old_values = older.get(resource, {})
        new_values = newer.get(resource, {})
        changes = {
            name: new_values.get(name)
            for name in old_values.keys() | new_values.keys()
            if old_values.get(name) != new_values.get(name)
        }
        if changes:
            by_resource[resource] = changes
    return by_resource


def _topics_with_new_settings(journal: BatchJournal, state: MetadataState, topics: TopicsChange) -> list[str]:
    """Return the names of the topics whose effective settings may have changed."""
    if journal.has_new_defaults:
        return [topic.name for topic in state.topics.by_id.values()]
    named = [name for kind, name in journal.configs if kind == "topic"]
    return [*topics.created, *named]
