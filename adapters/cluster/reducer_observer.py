"""Defines the callbacks that a reducer invokes while it applies events."""

from collections.abc import Iterable, Mapping, Sequence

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
from ktui.adapters.cluster.model import ClusterSnapshot, Controller, Mode, Quorum
from ktui.adapters.cluster.source_topics import TopicDiff
from ktui.adapters.cluster.topics import TopicMap, TopicSettings

type TopicChangesBySource = Mapping[SourceName, tuple[TopicMap, Sequence[TopicDiff]]]
"""For each source, all topics before an event, and the topics that the event changed."""


class ReducerObserver:
    """A base observer whose callbacks do nothing. The timeline's observer overrides them all."""

    @property
    def unclean_elections(self) -> UncleanByTopic:
        """Return the unclean leader elections observed so far."""
        return {}

    def topics(
        self,
        stamp: Stamp,
        steps: TopicChangesBySource,
        *,
        is_fresh: bool = False,
        unclean: Sequence[tuple[str, int]] = (),
    ) -> None:
        """Observe changed topics."""

    def moves_listed(self, stamp: Stamp) -> None:
        """Observe that the reassignments were listed."""

    def eligible_leaders(self, candidates: CandidatesByTopic) -> None:
        """Observe the eligible leader replicas."""

    def brokers(self, stamp: Stamp, mode: Mode, *, is_fresh: bool) -> None:
        """Observe a list of brokers."""

    def brokers_forgotten(self, brokers: Iterable[int]) -> None:
        """Observe that these brokers no longer belong to the cluster."""

    def controller(self, stamp: Stamp, controller: Controller | None, *, is_absent: bool) -> None:
        """Observe the controller, as the best source reports it."""

    def quorum(self, stamp: Stamp, quorum: Quorum) -> None:
        """Observe the quorum, as its leader reports it."""

    def leaderless(self, since: float) -> None:
        """Observe that the quorum has had no leader since this time."""

    def source(self, event: SourceState, mode: Mode) -> None:
        """Observe that a source failed or recovered."""

    def settings(
        self, stamp: Stamp, before: Mapping[str, TopicSettings], reported: Mapping[str, TopicSettings]
    ) -> None:
        """Observe topic configs."""

    def identity(self, stamp: Stamp, before: ClusterSnapshot, after: ClusterSnapshot) -> None:
        """Observe the cluster's ID, mode and metadata version."""

    def cluster_replaced(self, stamp: Stamp) -> None:
        """Observe that another cluster responds at the same address."""

    def other(self, event: ConfigsChanged | AclsChanged | FeaturesChanged | Gap) -> None:
        """Observe an event that does not affect the snapshot."""

    def settle(self, snapshot: ClusterSnapshot) -> None:
        """Observe that a batch is complete, or that time has passed."""
