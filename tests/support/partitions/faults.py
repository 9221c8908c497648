"""Cut links and killed nodes, and what follows from them alone. Nodes have the sandbox's names."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from enum import StrEnum
from typing import Final, NamedTuple

from tests.support.network.firewall import Block

KTUI: Final = "ktui"


def broker_name(broker: int) -> str:
    return f"broker-{broker}"


class Direction(StrEnum):
    """The connections that a cut affects, by the side that opens them."""

    OUTGOING = "->"
    INCOMING = "<-"
    BOTH = "<->"


class Cut(NamedTuple):
    """The broken links between one node and some others."""

    node: str
    others: tuple[str, ...]
    direction: Direction = Direction.BOTH
    block: Block = Block.REFUSED

    def links(self) -> Iterator[tuple[str, str]]:
        """Yield the caller and the target of each link."""
        for other in self.others:
            if self.direction is not Direction.INCOMING:
                yield self.node, other
            if self.direction is not Direction.OUTGOING:
                yield other, self.node

    def __str__(self) -> str:
        return f"{self.node} {self.direction} {', '.join(self.others)} {self.block}"


@dataclass(frozen=True)
class Faults:
    """The faults that a cluster has at one time."""

    cuts: tuple[Cut, ...] = ()
    killed: tuple[str, ...] = ()

    @property
    def links(self) -> dict[tuple[str, str], Block]:
        return {link: cut.block for cut in self.cuts for link in cut.links()}

    def reaches(self, caller: str, target: str) -> bool:
        return caller not in self.killed and target not in self.killed and (caller, target) not in self.links

    def reachable(self, caller: str, targets: Iterable[str]) -> list[str]:
        return [target for target in targets if self.reaches(caller, target)]

    def __str__(self) -> str:
        return "; ".join([*map(str, self.cuts), *(f"{name} killed" for name in self.killed)]) or "none"
