"""Decides whether a difference makes the target a weaker home for a topic's records and clients."""

from math import inf
from typing import Final

from ktui.adapters.cluster.topics import ReplicaCounts
from ktui.adapters.topics.diff.compare import Difference, DifferenceKind

_LOWER_IS_WEAKER: Final = frozenset(
    {"min.insync.replicas", "retention.ms", "retention.bytes", "delete.retention.ms", "max.message.bytes"}
)
_ANY_CHANGE_IS_WEAKER: Final = frozenset({"cleanup.policy", "message.timestamp.type"})


def is_weaker(difference: Difference) -> bool:
    """Return whether the target lacks the topic or partitions, or can lose or reject records that the source keeps."""
    _, kind, config, source, target = difference
    if kind in (DifferenceKind.MISSING, DifferenceKind.EXTRA):
        return kind is DifferenceKind.MISSING
    if isinstance(source, ReplicaCounts) and isinstance(target, ReplicaCounts):
        return target.fewest < source.fewest or target.most < source.most
    if config == "unclean.leader.election.enable":
        return target == "true"
    if config is None or config in _LOWER_IS_WEAKER:
        return _limit(target) < _limit(source)
    return config in _ANY_CHANGE_IS_WEAKER


def _limit(value: object) -> float:
    """Parse a count or a limit. Anything but a number from zero up, such as -1, is unlimited."""
    return int(text) if (text := str(value)).isdecimal() else inf
