"""Forward the reducer's steps to the timeline, so that each change is reported once, by the source that owns
the field.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace

from ktui.adapters.cluster.broker_shares import Shares
from ktui.adapters.cluster.elections import CandidatesByTopic, UncleanByTopic
from ktui.adapters.cluster.events import (
    AclsChanged,
    ConfigsChanged,
    FeaturesChanged,
    Gap,
    SourceName,
    SourceState,
    Stamp,
)
from ktui.adapters.cluster.health import PartitionClass
from ktui.adapters.cluster.model import ClusterSnapshot, Controller, Mode, Quorum
from ktui.adapters.cluster.problems.replica_deficits import count_deficits
from ktui.adapters.cluster.reducer_observer import ReducerObserver, TopicChangesBySource
from ktui.adapters.cluster.source_states import SOURCE_PRIORITY, SourceStateStore
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.events.timeline import Timeline
from ktui.adapters.polling.settings import REFRESH_INTERVAL_S


@dataclass
class TimelineFeed(ReducerObserver):
    """A reducer observer that forwards changes to the timeline."""

    sources: SourceStateStore
    timeline: Timeline
    _stale: set[SourceName] = field(default_factory=set)
    _config_sources: set[SourceName] = field(default_factory=set)

    @property
    def unclean_elections(self) -> UncleanByTopic:
        """Return the recorded unclean elections by topic and partition."""
        return self.timeline.elections.unclean

    def eligible_leaders(self, candidates: CandidatesByTopic) -> None:
        """Store the eligible leader replicas that are used to classify elections."""
        self.timeline.elections.candidates = candidates

    def brokers_forgotten(self, brokers: Iterable[int]) -> None:
        """End the open incidents of brokers that no longer belong to the cluster."""
        self.timeline.brokers_forgotten(brokers)

    def controller(self, stamp: Stamp, controller: Controller | None, *, is_absent: bool) -> None:
        """Forward the current controller to the timeline."""
        self.timeline.controller_changed(stamp, controller, is_absent=is_absent)

    def quorum(self, stamp: Stamp, quorum: Quorum) -> None:
        """Forward the current voters to the timeline."""
        self.timeline.quorum_observed(stamp, quorum)

    def leaderless(self, since: float) -> None:
        """Forward the start of an election to the timeline."""
        self.timeline.leaderless(since)

    def cluster_replaced(self, stamp: Stamp) -> None:
        """Record on the timeline that a different cluster is now responding."""
        self.timeline.cluster_replaced(stamp)

    def settle(self, snapshot: ClusterSnapshot) -> None:
        """Close healed incidents, report entries that are due, and publish the timeline's snapshot."""
        self.timeline.date_outages(snapshot.brokers)
        self.timeline.settle(_recoverable_shares(snapshot) if snapshot.is_loaded else {})

    def topics(
        self,
        stamp: Stamp,
        steps: TopicChangesBySource,
        *,
        is_fresh: bool = False,
        unclean: Sequence[tuple[str, int]] = (),
    ) -> None:
        """Forward the topic changes of the source that owns topics.

        `is_fresh` means that the event's source has just reported all of its topics.
        """
        owner = self.sources.topics_owner(self.sources.loaded)
        if owner is None:
            return
        now = self.sources.views[owner].topics
        before, pairs = steps.get(owner, (now, ()))
        previous_owner = self.timeline.topics_source
        is_better = previous_owner is not None and SOURCE_PRIORITY.index(owner) < SOURCE_PRIORITY.index(
            previous_owner
        )
        self.timeline.topics_changed(
            stamp, owner, before, now, pairs,
            may_take_over=is_better or owner is previous_owner or (is_fresh and stamp.source is owner),
            unclean=unclean if stamp.source is owner else (),
        )  # fmt: skip

    def moves_listed(self, stamp: Stamp) -> None:
        """Notify the timeline that polling has read the list of reassignments."""
        view = self.sources.views.get(SourceName.POLL)
        if view is not None:
            self.timeline.reassignments_listed(stamp, view.topics)

    def brokers(self, stamp: Stamp, mode: Mode, *, is_fresh: bool) -> None:
        """Forward the broker list of the source that owns brokers.

        `is_fresh` means that the event's source has just reported its brokers.
        """
        owner = self.sources.brokers_owner(mode)
        if owner is not None and (stamp.source in (owner, SourceName.POLL) or not is_fresh):
            self.timeline.brokers_changed(
                stamp, owner, self.sources.brokers_of(owner), is_fresh=is_fresh and owner is stamp.source
            )

    def source(self, event: SourceState, mode: Mode) -> None:
        """Record that a source became stale or resumed, and handle the resulting change in who owns topics and
        brokers.
        """
        source = event.stamp.source
        is_stale = self.sources.is_stale(source, "topics") and bool(self.sources.in_use([source]))
        view = self.sources.views.get(source)
        # The end of one failure does not start an outage, even if another remains from before the first load.
        has_changed = not is_stale if source in self._stale else is_stale and event.reason is not None
        if has_changed and view is not None and view.is_complete:
            self._stale ^= {source}
            self.timeline.source_stale(event.stamp, event.reason if is_stale else None)
        self.topics(event.stamp, {})
        self.brokers(event.stamp, mode, is_fresh=False)

    def settings(
        self, stamp: Stamp, before: Mapping[str, TopicSettings], reported: Mapping[str, TopicSettings]
    ) -> None:
        """Forward polled topic settings (`reported`), unless a better source already reports config changes."""
        notes = (fault for fault in self.sources.faults.values() if fault.kind is FailureKind.NOT_REFRESHED)
        if any(stamp.seen_at - note.since > REFRESH_INTERVAL_S for note in notes):
            return  # A difference from saved values may be days old.
        owner = self.sources.topics_owner(self.sources.loaded)
        if owner is not None and owner not in self._config_sources:
            for name, settings in reported.items():
                self.timeline.settings_changed(stamp, name, before.get(name), settings)

    def identity(self, stamp: Stamp, before: ClusterSnapshot, after: ClusterSnapshot) -> None:
        """Forward a metadata version change reported by brokers, unless the metadata log reports it as a feature."""
        was = before.metadata_version
        now = after.metadata_version
        owner = self.sources.topics_owner(self.sources.loaded)
        if was and now and was != now and owner not in self._config_sources:
            self.timeline.metadata_version_changed(stamp, was, now)

    def other(self, event: ConfigsChanged | AclsChanged | FeaturesChanged | Gap) -> None:
        """Forward an event that no snapshot contains: a config, ACL or feature change, or a gap."""
        timeline = self.timeline
        if not timeline.is_watching:
            return
        match event:
            case ConfigsChanged(stamp=stamp, resource_type=resource_type, resource_name=name):
                self._config_sources.add(stamp.source)
                timeline.config_changed(stamp, resource_type, name, {}, event.changes)
            case AclsChanged():
                timeline.acls_changed(event.stamp, event.added, event.removed)
            case FeaturesChanged():
                self._config_sources.add(event.stamp.source)
                timeline.features_changed(event.stamp, event.levels)
            case Gap():
                timeline.gap(event.stamp, event.reason)


def _recoverable_shares(snapshot: ClusterSnapshot) -> Shares:
    """Return the brokers' shares without the replicas that wait for another broker to bring a partition online."""
    if not snapshot.topics.health.offline:
        return snapshot.shares  # Counting deficits would scan every unhealthy topic.
    shares = dict(snapshot.shares)
    for deficit, count in count_deficits(snapshot.topics).items():
        if deficit.which is PartitionClass.OFFLINE:
            for broker in shares.keys() & set(deficit.out).difference(deficit.last_in_sync):
                shares[broker] = replace(shares[broker], replicas=shares[broker].replicas - count)
    return shares
