"""Whether nodes may be stopped: frozen values without a text."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from enum import StrEnum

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
    """There are topics that we may not see."""
    CONTROLLERS = "controllers"
    """Who they are, or how far their logs are."""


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

    @property
    def may_stop(self) -> bool:
        return not self.blocks


@frozen
class Judgement:
    """The verdicts, brokers and controllers by id."""

    verdicts: tuple[Verdict, ...] = ()
    are_together: bool = False
    """Whether all of them would be stopped at once; otherwise each alone."""

    @property
    def may_stop(self) -> bool:
        return all(verdict.may_stop for verdict in self.verdicts)

    def of(self, node: int) -> Verdict | None:
        return next((verdict for verdict in self.verdicts if verdict.id == node), None)
