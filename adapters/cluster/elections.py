"""Models the leader candidates of offline partitions, and elections that may have lost records."""

from collections.abc import Mapping

from ktui.frozen import frozen


@frozen
class LeaderCandidates:
    """The replicas outside the ISR that the controller elects without an operator's consent (KIP-966)."""

    leader_epoch: int
    """The candidates are valid only for this leader epoch."""
    eligible: tuple[int, ...]
    """The eligible leader replicas (ELR), which hold every committed record."""
    last_known: tuple[int, ...] = ()
    """The last leader, which is elected when it returns if no eligible replica is left."""


@frozen
class UncleanElection:
    """The latest leader election of a partition that may have lost records."""

    seen_at: float
    is_certain: bool = True
    """False if the new leader may have rejoined the ISR unnoticed, or is the last leader returning from a crash."""


type CandidatesByTopic = Mapping[str, Mapping[int, LeaderCandidates]]
type UncleanByTopic = Mapping[str, Mapping[int, UncleanElection]]
