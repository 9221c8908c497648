"""Determines how brokers treat a min.insync.replicas that exceeds a partition's replica count.

Since Kafka 3.7, brokers cap it at the replica count (KAFKA-15583, `effectiveMinIsr` in
kafka.cluster.Partition). Older brokers reject every acks=all write to such a partition. What a
Kafka-compatible server does is unknown.
"""

import re
from collections.abc import Iterable
from typing import Final

from ktui.adapters.cluster.compatible import KAFKA_COMPATIBLE

_FIRST_LENIENT_RELEASE: Final = (3, 7)
_RELEASE_PATTERN: Final = re.compile(r"(\d+)\.(\d+)")


def has_strict_min_isr(release: str | None) -> bool:
    """Return whether brokers of this release reject acks=all writes if min.insync.replicas exceeds the replica count.

    `release` has the format of `Broker.version`. An unknown release is not strict.
    """
    if release is None or release.startswith("newer"):
        return False
    numbers = _RELEASE_PATTERN.findall(release)
    return bool(numbers) and tuple(map(int, numbers[-1])) < _FIRST_LENIENT_RELEASE


def any_strict_min_isr(releases: Iterable[str | None]) -> bool:
    """Return whether any of these releases enforces a min.insync.replicas above the replica count.

    During an upgrade any broker may be the leader, so the oldest release decides.
    """
    return any(map(has_strict_min_isr, releases))


def min_isr_strictness(releases: Iterable[str | None]) -> bool | None:
    """Return `any_strict_min_isr`, or None if no release is known or a server is only Kafka-compatible."""
    distinct = set(releases) - {None}
    if any_strict_min_isr(distinct):
        return True
    return None if KAFKA_COMPATIBLE in distinct or not distinct else False
