"""Chooses a combination of faults from a seed and a number.

Nodes are chosen by their distance from the current controller or quorum leader. The topics are spread evenly, so a
rerun has the same shape whichever nodes hold those roles.
"""

from collections.abc import Callable, Sequence
from random import Random
from typing import Final, NamedTuple

from tests.support.network.firewall import Block
from tests.support.partitions.faults import KTUI, Cut, Direction, Faults, broker_name
from tests.support.partitions.truth import BROKERS, Truth

SECOND_CUT_CHANCE: Final = 0.35
KILL_CHANCE: Final = 0.2

Names = tuple[str, ...]


class Roles(NamedTuple):
    brokers: Names
    """The brokers, starting with the controller in ZooKeeper mode."""
    quorum: Names
    """The KRaft voters or ZooKeeper servers, starting with their leader."""
    controller: str


Shape = Callable[[Roles, Random], Cut]


def broker_loses_quorum(roles: Roles, chance: Random) -> Cut:
    return Cut(chance.choice(roles.brokers[1:]), roles.quorum)


def broker_loses_peers(roles: Roles, chance: Random) -> Cut:
    broker = chance.choice(roles.brokers)
    return Cut(broker, _without(roles.brokers, broker), chance.choice(list(Direction)))


def broker_loses_one_peer(roles: Roles, chance: Random) -> Cut:
    one, other = chance.sample(roles.brokers, 2)
    return Cut(one, (other,), chance.choice(list(Direction)))


def broker_loses_all(roles: Roles, chance: Random) -> Cut:
    broker = chance.choice(roles.brokers)
    others = _without(roles.brokers + roles.quorum, broker)
    return Cut(broker, others, chance.choice((Direction.OUTGOING, Direction.BOTH)))


def controller_loses_quorum(roles: Roles, chance: Random) -> Cut:
    return Cut(roles.controller, _without(roles.quorum, roles.controller))


def controller_loses_broker(roles: Roles, chance: Random) -> Cut:
    return Cut(roles.controller, (chance.choice(roles.brokers[1:]),))


def quorum_leader_loses_all(roles: Roles, chance: Random) -> Cut:
    return Cut(roles.quorum[0], roles.quorum[1:] + roles.brokers)


def follower_loses_quorum(roles: Roles, chance: Random) -> Cut:
    follower = chance.choice(roles.quorum[1:])
    return Cut(follower, _without(roles.quorum, follower))


def ktui_loses_brokers(roles: Roles, chance: Random) -> Cut:
    return Cut(KTUI, tuple(chance.sample(roles.brokers, chance.choice((1, 1, 2)))), Direction.OUTGOING)


def ktui_loses_quorum(roles: Roles, chance: Random) -> Cut:
    return Cut(KTUI, chance.choice((roles.quorum, roles.quorum[:1])), Direction.OUTGOING)


SHAPES: Final[Sequence[Shape]] = (
    broker_loses_quorum,
    broker_loses_peers,
    ktui_loses_brokers,
    controller_loses_quorum,
    quorum_leader_loses_all,
    broker_loses_one_peer,
    ktui_loses_quorum,
    broker_loses_all,
    controller_loses_broker,
    follower_loses_quorum,
)
"""The combinations take their first cut from these in turn, so any ten in a row include them all."""


class Combination(NamedTuple):
    seed: int
    number: int

    @property
    def shape(self) -> Shape:
        return SHAPES[self.number % len(SHAPES)]

    @property
    def uses_direct_source(self) -> bool:
        """Return whether ktui gets `-z` or `--live-log`. This alternates for each shape."""
        return (self.seed + sum(divmod(self.number, len(SHAPES)))) % 2 == 0

    @property
    def block(self) -> Block:
        """Return the kind of the first cut. A shape gets both in two turns, and both with each source in four."""
        turn, shape = divmod(self.number, len(SHAPES))
        return Random(f"{self.seed} {shape}").sample(list(Block), 2)[(turn + 1) // 2 % 2]

    def faults(self, healthy: Truth) -> Faults:
        chance = Random(f"{self.seed} {self.number} {healthy.is_kraft}")
        brokers = _starting_with(tuple(map(broker_name, BROKERS)), healthy.controller)
        roles = Roles(brokers, _starting_with(healthy.quorum, healthy.quorum_leader), healthy.controller)
        cuts = (self.shape(roles, chance)._replace(block=self.block),)
        if chance.random() < SECOND_CUT_CHANCE:
            second = chance.choice([shape for shape in SHAPES if shape is not self.shape])
            cuts += (second(roles, chance)._replace(block=chance.choice(list(Block))),)
        if chance.random() < KILL_CHANCE:
            faults = Faults(cuts, (chance.choice(_without(roles.brokers + roles.quorum, cuts[0].node)),))
            if faults.reachable(KTUI, brokers):
                return faults
        return Faults(cuts)

    def __str__(self) -> str:
        return f"n{self.number:02}_{self.shape.__name__}"


def _without(names: Names, name: str) -> Names:
    return tuple(each for each in names if each != name)


def _starting_with(names: Names, first: str | None) -> Names:
    at = names.index(first) if first in names else 0
    return names[at:] + names[:at]
