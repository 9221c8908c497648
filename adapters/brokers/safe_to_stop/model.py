"""The immutable values that say whether nodes may be stopped. They hold no display text."""

from collections.abc import Iterator, Mapping, Sequence
from enum import StrEnum
from typing import Final

from ktui.frozen import frozen


class ReasonKind(StrEnum):
    """The kinds of reason against stopping a node, from most to least severe."""

    OFFLINE = "offline"
    """No in-sync replica would remain."""
    REFUSES_WRITES = "refuses-writes"
    """The ISR would fall below min ISR. Consumers would receive nothing new either."""
    MAY_BE_THE_CURE = "may-be-the-cure"
    """The ISR is already below min ISR, and this broker could rejoin it."""
    NO_MAJORITY = "no-majority"
    """Too few controllers would remain, or they have no leader now. No partition could then get a new leader."""
    NO_ZOOKEEPER = "no-zookeeper"
    """ZooKeeper does not respond, so no leader is elected and no ISR shrinks."""
    MOVING = "moving"
    """A reassignment is adding a replica to this broker, and the replica is not in sync yet."""
    UNKNOWN = "unknown"
    """Required information is missing. `UnsafeReason.unseen` says which."""
    NO_MARGIN = "no-margin"
    """The ISR would meet min ISR, but not the requested margin above it."""


class NodeRole(StrEnum):
    """The role of a node: broker, controller or both."""

    BROKER = "broker"
    CONTROLLER = "controller"
    BOTH = "both"


class MissingEvidence(StrEnum):
    """The kinds of missing information that prevent a verdict on a stop."""

    BROKERS = "brokers"
    """Some live brokers do not respond to ktui."""
    MINIMUM = "minimum"
    """The `min.insync.replicas` of some topics."""
    TOPICS = "topics"
    """There are, or may be, topics that the principal cannot describe."""
    CONTROLLERS = "controllers"
    """The identity of the controllers, or the position of their logs."""
    ZOOKEEPER = "zookeeper"
    """Whether ZooKeeper is up."""
    REPLICAS = "replicas"
    """The server returns partitions without replica lists."""
    REASSIGNMENTS = "reassignments"
    """Whether the broker's out-of-sync replicas belong to a reassignment."""
    METADATA = "metadata"
    """Part of the cluster state was not read in time or, with `is_so_now`, does not reach some brokers."""
    CONFIRMATION = "confirmation"
    """The node has only just appeared, and has not been checked twice."""


class Precondition(StrEnum):
    """A condition that must be verified before a node may be stopped."""

    METADATA = "metadata"
    """The cluster state was read completely."""
    CONTROLLER = "controller"
    """There is an active controller. In KRaft a majority of the voters follows it."""
    ZOOKEEPER = "zookeeper"
    """ZooKeeper responds. Applies in ZooKeeper mode and during a migration."""
    QUORUM = "quorum"
    """A majority of caught-up voters remains. Applies to KRaft controllers."""
    BROKERS = "brokers"
    """Every other live broker responds. This and the rest apply to brokers."""
    TOPICS = "topics"
    """No topic is hidden from the principal."""
    REPLICA_LISTS = "replica-lists"
    """Every partition has a replica list."""
    REASSIGNMENTS = "reassignments"
    """No reassignment is adding a replica to the broker."""
    PARTITIONS = "partitions"
    """No partition goes offline or below min ISR, except those whose outage is accepted."""


class PreconditionStatus(StrEnum):
    """The result of checking one precondition."""

    VERIFIED = "verified"
    VIOLATED = "violated"
    UNVERIFIED = "unverified"


class StopAnswer(StrEnum):
    """The answer to whether a stop is safe."""

    YES = "yes"
    NO = "no"
    UNKNOWN = "unknown"


_BY_KIND: Final = {
    ReasonKind.NO_MAJORITY: Precondition.QUORUM,
    ReasonKind.NO_ZOOKEEPER: Precondition.ZOOKEEPER,
    ReasonKind.MOVING: Precondition.REASSIGNMENTS,
}
_BY_UNSEEN: Final = {
    MissingEvidence.BROKERS: Precondition.BROKERS,
    MissingEvidence.MINIMUM: Precondition.PARTITIONS,
    MissingEvidence.TOPICS: Precondition.TOPICS,
    MissingEvidence.CONTROLLERS: Precondition.CONTROLLER,
    MissingEvidence.ZOOKEEPER: Precondition.ZOOKEEPER,
    MissingEvidence.REPLICAS: Precondition.REPLICA_LISTS,
    MissingEvidence.REASSIGNMENTS: Precondition.REASSIGNMENTS,
    MissingEvidence.METADATA: Precondition.METADATA,
    MissingEvidence.CONFIRMATION: Precondition.METADATA,
}
_DEPENDS_ON: Final = {
    Precondition.QUORUM: (Precondition.CONTROLLER,),
    Precondition.PARTITIONS: (Precondition.METADATA, Precondition.TOPICS, Precondition.REPLICA_LISTS),
}
"""The inputs of each precondition. Finding no harm proves nothing while one of them is not verified."""
_SYMPTOMS: Final = (MissingEvidence.BROKERS, MissingEvidence.MINIMUM, MissingEvidence.CONTROLLERS)
"""The missing evidence that comes with a visible fault: a silent broker, an out-of-sync replica or an election."""


@frozen
class UnsafeReason:
    """One reason against stopping a node, with all partitions that it affects."""

    kind: ReasonKind
    total: int = 0
    """The number of affected partitions."""
    by_topic: Sequence[tuple[str, tuple[int, ...]]] = ()
    """All affected partitions, as topic names with their partition indexes, sorted by name."""
    waits_for: tuple[int, ...] = ()
    """The nodes that must come back or catch up. If it is empty, no node helps, but stopping fewer at once may."""
    ready_in_s: float | None = None
    """The estimated seconds until those nodes catch up at the current rate, or None if unknown."""
    unseen: MissingEvidence | None = None
    is_so_now: bool = False
    """Whether the problem already exists, regardless of the stop."""
    detail: str | None = None
    """The underlying error, if any."""
    is_permanent: bool = False
    """Whether waiting cannot help, as with a missing permission."""
    replaced_voters: tuple[tuple[int, str], ...] = ()
    """The ID and old directory ID of each voter in `waits_for` that has a new disk, and so cannot catch up."""
    non_voters: tuple[int, ...] = ()
    """The running controllers that would keep the quorum's majority if they were added to the voters."""
    awaits_response: bool = False
    """Whether a broker in `waits_for` does not respond to ktui. Kafka may list it as in sync."""
    is_unavoidable: bool = False
    """Whether the harm occurs, or may occur, on every restart. Only then can the user accept it."""

    @property
    def precondition(self) -> Precondition:
        """Return the precondition that this reason concerns."""
        if self.unseen is not None:
            return _BY_UNSEEN[self.unseen]
        if self.kind is ReasonKind.NO_MAJORITY and self.is_so_now:
            return Precondition.CONTROLLER
        return _BY_KIND.get(self.kind, Precondition.PARTITIONS)

    @property
    def status(self) -> PreconditionStatus:
        """Return the status that this reason gives its precondition when it blocks a stop."""
        is_observed = (
            self.kind is not ReasonKind.UNKNOWN or self.is_so_now or self.unseen is MissingEvidence.BROKERS
        )
        return PreconditionStatus.VIOLATED if is_observed else PreconditionStatus.UNVERIFIED

    @property
    def is_inconclusive(self) -> bool:
        """Return whether evidence is missing without any sign of a fault in the cluster."""
        has_symptom = self.is_so_now or self.unseen in _SYMPTOMS
        return self.kind is ReasonKind.UNKNOWN and (
            self.is_permanent or self.is_unavoidable or not has_symptom
        )

    @property
    def partitions(self) -> Iterator[tuple[str, int]]:
        """Iterate over the affected partitions as topic and index."""
        return ((topic, index) for topic, indexes in self.by_topic for index in indexes)


@frozen
class StopVerdict:
    """The verdict on stopping one node, alone or together with the other assessed nodes."""

    id: int
    role: NodeRole
    blocks: tuple[UnsafeReason, ...] = ()
    """The reasons that block the stop, worst first. Waiting usually clears them."""
    warnings: tuple[UnsafeReason, ...] = ()
    """The unavoidable outages that the user has accepted."""
    leaders: int = 0
    """The number of partitions that the node leads now, which other brokers would take over."""
    one_from_refusing: int = 0
    """The number of partitions that would be at min ISR, and would reject writes after one more failure."""
    one_from_offline: int = 0
    """The number of replicated partitions that would have only one in-sync replica left."""
    is_away: bool = False
    """Whether the node is already stopped. Starting it is always safe."""
    is_active: bool = False
    """Whether the node is the active controller, which should be stopped last."""
    controllers_left: tuple[int, int] | None = None
    """For a controller, the number of caught-up voters that would remain and the total number of voters."""
    checked: frozenset[Precondition] = frozenset()
    """The preconditions that apply to this node. Each one that is not verified has a reason in `blocks`."""

    @property
    def may_stop(self) -> bool:
        """Return whether nothing blocks the stop."""
        return not self.blocks

    @property
    def has_avoidable_blocks(self) -> bool:
        """Return whether the stop would be blocked even if the user accepted every unavoidable outage."""
        return not all(reason.is_unavoidable for reason in self.blocks)

    @property
    def outages(self) -> tuple[UnsafeReason, ...]:
        """Return the harm that occurs on every restart of this node, whether or not it is accepted."""
        return (*(reason for reason in self.blocks if reason.is_unavoidable), *self.warnings)

    def is_worse_than(self, other: StopVerdict) -> bool:
        """Return whether only this verdict blocks the stop, or only this one has avoidable blocks."""
        return (other.may_stop and not self.may_stop) or (
            self.has_avoidable_blocks and not other.has_avoidable_blocks
        )

    @property
    def answer(self) -> StopAnswer:
        """Return yes if nothing blocks the stop, unknown if all blocks are inconclusive, and otherwise no."""
        return _answer_for_blocks(self.blocks)

    @property
    def preconditions(self) -> Mapping[Precondition, PreconditionStatus]:
        """Return the status of every precondition that applies, in a fixed order."""
        statuses = dict.fromkeys(self.checked, PreconditionStatus.VERIFIED)
        for reason in self.blocks:
            if statuses.get(reason.precondition) is not PreconditionStatus.VIOLATED:
                statuses[reason.precondition] = reason.status
        for dependent, inputs in _DEPENDS_ON.items():
            lacks_input = any(
                statuses.get(required, PreconditionStatus.VERIFIED) is not PreconditionStatus.VERIFIED
                for required in inputs
            )
            if lacks_input and statuses.get(dependent) is PreconditionStatus.VERIFIED:
                statuses[dependent] = PreconditionStatus.UNVERIFIED
        return {
            precondition: statuses[precondition] for precondition in Precondition if precondition in statuses
        }

    @property
    def unverified(self) -> tuple[Precondition, ...]:
        """Return the preconditions that lack evidence."""
        return tuple(
            precondition
            for precondition, status in self.preconditions.items()
            if status is PreconditionStatus.UNVERIFIED
        )


@frozen
class StopAssessment:
    """The stop verdicts for a set of nodes, with brokers before controllers and each sorted by ID."""

    verdicts: tuple[StopVerdict, ...] = ()
    are_together: bool = False
    """Whether the nodes would be stopped at the same time, rather than one at a time."""

    @property
    def may_stop(self) -> bool:
        """Return whether every node may be stopped."""
        return all(verdict.may_stop for verdict in self.verdicts)

    @property
    def blocks(self) -> tuple[UnsafeReason, ...]:
        """Return the blocking reasons of all verdicts."""
        return tuple(reason for verdict in self.verdicts for reason in verdict.blocks)

    @property
    def answer(self) -> StopAnswer:
        """Return the overall answer for all nodes."""
        return _answer_for_blocks(self.blocks)

    def verdict_for(self, node: int) -> StopVerdict | None:
        """Return the verdict for a node, or None if it was not assessed."""
        return next((verdict for verdict in self.verdicts if verdict.id == node), None)


def _answer_for_blocks(blocks: Sequence[UnsafeReason]) -> StopAnswer:
    """Return yes if there are no blocks, unknown if all are inconclusive, and otherwise no."""
    if not blocks:
        return StopAnswer.YES
    return StopAnswer.UNKNOWN if all(reason.is_inconclusive for reason in blocks) else StopAnswer.NO
