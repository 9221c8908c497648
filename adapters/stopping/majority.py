"""What the stop of controllers does to those who decide. Pure."""

from __future__ import annotations

from typing import Final

from ktui.adapters.cluster.model import ClusterSnapshot, Mode, QuorumReplica
from ktui.adapters.cluster.problems.controllers import majority, surely_gone
from ktui.adapters.cluster.problems.quorum_lag import has_log
from ktui.adapters.stopping.model import Reason, ReasonKind, Unseen
from ktui.frozen import frozen

FRESH_S: Final = 2.0
"""A controller that had all of the log within this time counts: after as long others look for another leader."""
CONTROLLERS_UNSEEN: Final = Reason(ReasonKind.UNKNOWN, unseen=Unseen.CONTROLLERS)


@frozen
class Controllers:
    """Those of a KRaft cluster; without any elsewhere."""

    voters: frozenset[int] = frozenset()
    able: frozenset[int] = frozenset()
    """Those that have the log of the leader."""
    silent: frozenset[int] = frozenset()
    """Those that were asked by themselves and do not answer."""
    leader: int | None = None
    general: Reason | None = None
    """What speaks against any stop: nobody decides, or nobody tells who does."""
    are_all_known: bool = True
    """Whether a node that is not in `voters` is surely no voter."""

    def is_down(self, node: int) -> bool:
        """Return whether the node surely runs no controller that the quorum counts on."""
        if node in self.voters:
            return node in self.silent or (self.general is None and node not in self.able)
        return self.are_all_known

    def left_without(self, stopped: frozenset[int]) -> tuple[int, int]:
        """As `Verdict.controllers_left`."""
        return len(self.able - stopped), len(self.voters)

    def without(self, stopped: frozenset[int]) -> tuple[Reason, bool] | None:
        """What is wrong when these are stopped together, and whether it is so at every restart."""
        is_alone = len(stopped) == 1
        stopped &= self.voters
        needed = majority(len(self.voters))
        if not stopped or len(self.able - stopped) >= needed:
            return None
        others = self.voters - stopped
        behind = others - self.able
        is_unavoidable = is_alone and not behind and len(self.voters) - 1 < needed
        helps = behind if len(others) >= min(needed, len(self.voters) - 1) else ()
        return Reason(ReasonKind.NO_MAJORITY, waits_for=tuple(sorted(helps))), is_unavoidable


def controllers_of(snapshot: ClusterSnapshot) -> Controllers:
    asked = frozenset(each.id for each in snapshot.controllers if each.id is not None)
    gone = frozenset(each.id for each in surely_gone(snapshot.controllers) if each.id is not None)
    if snapshot.has_no_controller:
        nobody_decides = Reason(ReasonKind.NO_MAJORITY, waits_for=tuple(sorted(gone)), is_so_now=True)
        are_all_known = snapshot.mode is Mode.ZOOKEEPER or 0 < len(asked) == len(snapshot.controllers)
        return Controllers(asked, silent=gone, general=nobody_decides, are_all_known=are_all_known)
    quorum = snapshot.quorum
    if quorum is None:
        is_hidden = snapshot.mode in (Mode.KRAFT, Mode.MIGRATING)
        return Controllers(general=CONTROLLERS_UNSEEN if is_hidden else None, are_all_known=not is_hidden)
    able = frozenset(
        voter.id for voter in quorum.voters if voter.id == quorum.leader_id or _is_able(snapshot, voter)
    )
    voters = frozenset(voter.id for voter in quorum.voters)
    # A leader that has lost its followers keeps responding for a while (before Kafka 3.7, indefinitely).
    lost = Reason(ReasonKind.NO_MAJORITY, waits_for=tuple(sorted(voters - able)), is_so_now=True)
    general = lost if len(able) < majority(len(voters)) else None
    return Controllers(voters, able, gone - able, quorum.leader_id, general)


def _is_able(snapshot: ClusterSnapshot, voter: QuorumReplica) -> bool:
    if voter.caught_up_age_s is not None:
        return voter.caught_up_age_s <= FRESH_S
    return has_log(snapshot, voter) is True
