"""Apply metadata log batches in order, and build cluster events from each batch or from the complete state.

The image reads no clock and does no I/O, so the live follower, the segment reader and tests share it. Pass each
batch to `MetadataImage.apply_batch`.

A snapshot is loaded batch by batch into a new image. `full_state_events` then reports the complete state, or
`events_since` reports its differences from an older image. In both cases, the log continues at the snapshot's
end offset.
"""

from __future__ import annotations

from typing import Final

from ktui.adapters.cluster.events import ClusterEvent, SourceName, Stamp
from ktui.adapters.cluster.topics import UNKNOWN_SETTINGS, TopicSettings
from ktui.adapters.common.steps import Steps, StepTimer, run_steps_sync
from ktui.adapters.metadata_log.decoding.batch_decoder import decode_metadata_batch
from ktui.adapters.metadata_log.decoding.batches import LogBatch
from ktui.adapters.metadata_log.decoding.records import (
    LeaderElected,
    MetadataChange,
    TransactionMark,
    UnreadableRecord,
)
from ktui.adapters.metadata_log.event_maker import build_events, diff_states, initial_changes
from ktui.adapters.metadata_log.journal import BatchJournal
from ktui.adapters.metadata_log.state import MetadataState
from ktui.adapters.metadata_log.topics_image import TopicsChange
from ktui.aliases import method_aliases

_CLOCK_CHECK_INTERVAL: Final = 256
"""The number of changes applied between checks of the time slice."""


@method_aliases(
    loading="load_batch",
    since="events_since",
    take="apply_batch",
    taking="apply_batch_in_steps",
    whole="full_state_events",
)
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
        journal, self.state.journal = self.state.journal, BatchJournal()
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
            buffered, self._transaction = self._transaction, [] if change is TransactionMark.BEGIN else None
            if change is TransactionMark.END:
                for pending in buffered or ():
                    self.state.apply(pending, epoch, at)
        elif self._transaction is not None and not isinstance(change, LeaderElected | UnreadableRecord):
            self._transaction.append(change)
        else:
            self.state.apply(change, epoch, at)
