"""Whether nodes may be stopped: frozen values without a text."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from enum import StrEnum
from typing import Final

from ktui.frozen import frozen


class ReasonKind(StrEnum):
    """From worst to least."""

    OFFLINE = "offline"
    """No copy in sync would be left."""
    REFUSES_WRITES = "refuses-writes"
    """Fewer copies in sync than the minimum. Readers get nothing new either."""
    MAY_BE_THE_CURE = "may-be-the-cure"
    """Too few are in sync already, and this broker could come back in sync."""
    NO_MAJORITY = "no-majority"
    """Too few controllers would be left, or nobody leads them now: then no partition gets a new leader."""
    NO_ZOOKEEPER = "no-zookeeper"
    """ZooKeeper does not respond, so no leader is elected and no ISR shrinks."""
    MOVING = "moving"
    """A move brings a copy to this broker, which is not in sync yet."""
    UNKNOWN = "unknown"
    """Something that has to be known is not; `Reason.unseen` says what."""
    NO_MARGIN = "no-margin"
    """Enough would be in sync, but fewer above the minimum than were asked for."""


class Role(StrEnum):
    BROKER = "broker"
    CONTROLLER = "controller"
    BOTH = "both"


class Unseen(StrEnum):
    """What is not known."""

    BROKERS = "brokers"
    """Living ones do not answer us."""
    MINIMUM = "minimum"
    """`min.insync.replicas` of topics: a block where they lack a copy already, else a warning."""
    TOPICS = "topics"
    """There are, or may be, topics that the principal cannot describe."""
    CONTROLLERS = "controllers"
    """Who they are, or how far their logs are."""
    ZOOKEEPER = "zookeeper"
    """Whether ZooKeeper is up."""
    REPLICAS = "replicas"
    """The server returns partitions without replica lists."""
    REASSIGNMENTS = "reassignments"
    """Whether the broker's out-of-sync replicas belong to a reassignment."""
    METADATA = "metadata"
    """Part of the cluster state was not read in time."""
    CONFIRMATION = "confirmation"
    """The node has only just appeared, and has not been checked twice."""


class Precondition(StrEnum):
    """What must be verified before a node may be stopped."""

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
    """No partition goes offline or below min ISR, except those in the warnings."""


class Status(StrEnum):
    """The result of checking one precondition."""

    VERIFIED = "verified"
    VIOLATED = "violated"
    UNVERIFIED = "unverified"


class Answer(StrEnum):
    """Whether a stop is safe."""

    YES = "yes"
    NO = "no"
    UNKNOWN = "unknown"


_BY_KIND: Final = {
    ReasonKind.NO_MAJORITY: Precondition.QUORUM,
    ReasonKind.NO_ZOOKEEPER: Precondition.ZOOKEEPER,
    ReasonKind.MOVING: Precondition.REASSIGNMENTS,
}
_BY_UNSEEN: Final = {
    Unseen.BROKERS: Precondition.BROKERS,
    Unseen.MINIMUM: Precondition.PARTITIONS,
    Unseen.TOPICS: Precondition.TOPICS,
    Unseen.CONTROLLERS: Precondition.CONTROLLER,
    Unseen.ZOOKEEPER: Precondition.ZOOKEEPER,
    Unseen.REPLICAS: Precondition.REPLICA_LISTS,
    Unseen.REASSIGNMENTS: Precondition.REASSIGNMENTS,
    Unseen.METADATA: Precondition.METADATA,
    Unseen.CONFIRMATION: Precondition.METADATA,
}
_DEPENDS_ON: Final = {
    Precondition.QUORUM: (Precondition.CONTROLLER,),
    Precondition.PARTITIONS: (Precondition.METADATA, Precondition.TOPICS, Precondition.REPLICA_LISTS),
}
"""Finding no harm proves nothing while one of these is not verified."""
_SYMPTOMS: Final = (Unseen.BROKERS, Unseen.MINIMUM, Unseen.CONTROLLERS)
"""Gaps that come with a visible fault: a silent broker, an out-of-sync replica, a controller election."""


@frozen
class Reason:
    """One kind of harm, with all partitions that it would do it to."""

    kind: ReasonKind
    total: int = 0
    """Partitions."""
    by_topic: Sequence[tuple[str, tuple[int, ...]]] = ()
    """All of them: topics by name, each with the indexes of its partitions."""
    waits_for: tuple[int, ...] = ()
    """Nodes that have to come back, or back in sync. Empty: no one helps, but fewer may be stopped at once."""
    ready_in_s: float | None = None
    """Until then, at the present pace; None: not known."""
    unseen: Unseen | None = None
    is_so_now: bool = False
    """Whether it is so already, whatever is stopped."""
    detail: str | None = None
    """The underlying error, if any."""
    is_permanent: bool = False
    """Whether waiting cannot help, as with a missing permission."""

    @property
    def precondition(self) -> Precondition:
        if self.unseen is not None:
            return _BY_UNSEEN[self.unseen]
        if self.kind is ReasonKind.NO_MAJORITY and self.is_so_now:
            return Precondition.CONTROLLER
        return _BY_KIND.get(self.kind, Precondition.PARTITIONS)

    @property
    def status(self) -> Status:
        """What this reason makes of its precondition when it blocks a stop."""
        is_observed = self.kind is not ReasonKind.UNKNOWN or self.unseen is Unseen.BROKERS
        return Status.VIOLATED if is_observed else Status.UNVERIFIED

    @property
    def is_inconclusive(self) -> bool:
        """Whether evidence is missing without any sign of a fault in the cluster."""
        return self.kind is ReasonKind.UNKNOWN and (self.is_permanent or self.unseen not in _SYMPTOMS)

    @property
    def partitions(self) -> Iterator[tuple[str, int]]:
        return ((topic, index) for topic, indexes in self.by_topic for index in indexes)


@frozen
class Verdict:
    """What the stop of one node would do, alone or together with the others that were asked about."""

    id: int
    role: Role
    blocks: tuple[Reason, ...] = ()
    """What goes away when one waits, the worst first."""
    warnings: tuple[Reason, ...] = ()
    """What happens at every restart of this node."""
    leaders: int = 0
    """Partitions that it leads now: others take them over."""
    one_from_refusing: int = 0
    """Partitions that would have just as many copies in sync as they need: after one more loss they refuse writes."""
    one_from_offline: int = 0
    """Partitions that would have one copy in sync left, though they have more copies."""
    is_away: bool = False
    """It is stopped already. Nothing speaks against a start."""
    is_active: bool = False
    """It is the controller that decides: it should be the last of them."""
    controllers_left: tuple[int, int] | None = None
    """Of a controller: how many would stay that have the log, and of how many."""
    checked: frozenset[Precondition] = frozenset()
    """The preconditions that apply to this node. Each one that is not verified has a reason in `blocks`."""

    @property
    def may_stop(self) -> bool:
        return not self.blocks

    @property
    def answer(self) -> Answer:
        return _answer(self.blocks)

    @property
    def preconditions(self) -> Mapping[Precondition, Status]:
        """The status of every precondition that applies, in a fixed order."""
        found = dict.fromkeys(self.checked, Status.VERIFIED)
        for reason in self.blocks:
            if found.get(reason.precondition) is not Status.VIOLATED:
                found[reason.precondition] = reason.status
        for dependent, inputs in _DEPENDS_ON.items():
            lacks_input = any(found.get(each, Status.VERIFIED) is not Status.VERIFIED for each in inputs)
            if lacks_input and found.get(dependent) is Status.VERIFIED:
                found[dependent] = Status.UNVERIFIED
        return {each: found[each] for each in Precondition if each in found}

    @property
    def unverified(self) -> tuple[Precondition, ...]:
        return tuple(each for each, status in self.preconditions.items() if status is Status.UNVERIFIED)


@frozen
class Judgement:
    """The verdicts, brokers and controllers by id."""

    verdicts: tuple[Verdict, ...] = ()
    are_together: bool = False
    """Whether all of them would be stopped at once; otherwise each alone."""

    @property
    def may_stop(self) -> bool:
        return all(verdict.may_stop for verdict in self.verdicts)

    @property
    def blocks(self) -> tuple[Reason, ...]:
        return tuple(reason for verdict in self.verdicts for reason in verdict.blocks)

    @property
    def answer(self) -> Answer:
        return _answer(self.blocks)

    def of(self, node: int) -> Verdict | None:
        return next((verdict for verdict in self.verdicts if verdict.id == node), None)


def _answer(blocks: Sequence[Reason]) -> Answer:
    if not blocks:
        return Answer.YES
    return Answer.UNKNOWN if all(reason.is_inconclusive for reason in blocks) else Answer.NO
