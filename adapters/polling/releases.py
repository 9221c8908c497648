"""Infers a node's Kafka release from its API versions, since nodes do not report the release itself.

Each release raised the highest version of some request. Source: the message schemas in kafka-clients 2.4.1 to
4.4.0, excluding versions marked as unstable.

Other servers implement their own selection of requests and versions. They are never given a release.
"""

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.cluster.compatible import KAFKA_COMPATIBLE

_VOTE: Final = 52
"""The API key of Vote, which only controllers serve."""
_CONTROL_PLANE_APIS: Final = (ApiKey.LEADER_AND_ISR, ApiKey.DESCRIBE_QUORUM)
"""Apache Kafka brokers offer one of these: the first in ZooKeeper mode, the second in KRaft mode."""
_RELEASES_HIDING_QUORUM: Final = ("3.0", "3.1", "3.2")
"""The releases in which a broker omits DescribeQuorum while it is also the active controller (KAFKA-13228)."""
_CORE_APIS: Final = (
    ApiKey.PRODUCE,
    ApiKey.FETCH,
    ApiKey.METADATA,
    ApiKey.LIST_GROUPS,
    ApiKey.CREATE_TOPICS,
    ApiKey.DESCRIBE_CONFIGS,
    ApiKey.DESCRIBE_LOG_DIRS,
    ApiKey.INCREMENTAL_ALTER_CONFIGS,
)
"""APIs that every broker has offered since 2.4, however it is configured, and that no release plans to remove."""


class ReleaseMarker(NamedTuple):
    """The first Kafka release that supports version `highest` of an API."""

    release: str
    api_key: int
    highest: int


_BROKER_MARKS: Final = (
    ReleaseMarker("2.4", 0, 8),
    ReleaseMarker("2.5", 9, 7),
    ReleaseMarker("2.6", 32, 3),
    ReleaseMarker("2.7", 1, 12),
    ReleaseMarker("2.8", 3, 11),
    ReleaseMarker("3.0", 2, 7),
    ReleaseMarker("3.1", 3, 12),
    ReleaseMarker("3.2", 35, 3),
    ReleaseMarker("3.3", 35, 4),
    ReleaseMarker("3.5", 1, 15),
    ReleaseMarker("3.6", 24, 4),
    ReleaseMarker("3.7", 1, 16),
    ReleaseMarker("3.8", 0, 11),
    ReleaseMarker("3.9", 1, 17),
    ReleaseMarker("4.0", 3, 13),
    ReleaseMarker("4.1", 1, 18),
    ReleaseMarker("4.2", 2, 11),
    ReleaseMarker("4.3", 35, 5),
    ReleaseMarker("4.4", 18, 5),
)
_CONTROLLER_MARKS: Final = (
    ReleaseMarker("2.8", 1, 12),
    ReleaseMarker("3.0", 67, 0),
    ReleaseMarker("3.1", 1, 13),
    ReleaseMarker("3.2", 56, 1),
    ReleaseMarker("3.3", 56, 2),
    ReleaseMarker("3.4", 62, 1),
    ReleaseMarker("3.5", 1, 15),
    ReleaseMarker("3.6", 38, 3),
    ReleaseMarker("3.7", 1, 16),
    ReleaseMarker("3.9", 1, 17),
    ReleaseMarker("4.0", 57, 2),
    ReleaseMarker("4.1", 1, 18),
    ReleaseMarker("4.2", 80, 1),
    ReleaseMarker("4.3", 63, 2),
    ReleaseMarker("4.4", 18, 5),
)
_UNMARKED: Final[Mapping[str, str]] = {"3.3": "3.3-3.4"}
"""The releases whose KRaft brokers report identical API versions."""
_UNMARKED_CONTROLLERS: Final[Mapping[str, str]] = {"3.7": "3.7-3.8"}
_ZOOKEEPER_3_4: Final = ReleaseMarker("3.4", ApiKey.LEADER_AND_ISR, 7)
_NEWEST: Final[Mapping[int, int]] = {
    0: 13,
    1: 18,
    2: 11,
    3: 13,
    18: 5,
    19: 7,
    20: 6,
    32: 4,
    35: 5,
    55: 2,
    60: 2,
}
"""The highest versions of frequently changing APIs in the newest known release."""
_NEWEST_KEY: Final = 94


def infer_release(ranges: Mapping[int, VersionRange]) -> str | None:
    """Return the Kafka release that matches the API version ranges, or None if there are no ranges.

    The result looks like "4.4", "before 2.4" or "newer than 4.4", or "3.3-3.4" if two releases are
    indistinguishable. It is `KAFKA_COMPATIBLE` if no release matches.
    """
    if not ranges:
        return None
    if _VOTE not in ranges and not _is_apache_broker(ranges):
        return KAFKA_COMPATIBLE
    is_controller = _VOTE in ranges and ApiKey.METADATA not in ranges
    marks = _CONTROLLER_MARKS if is_controller else _BROKER_MARKS
    if _is_newer_than_known(ranges):
        return f"newer than {marks[-1].release}"
    release = _newest_matching_release(marks, ranges)
    if release is None:
        return f"before {marks[0].release}"
    if is_controller:
        return _UNMARKED_CONTROLLERS.get(release, release)
    if release == "3.3" and ApiKey.LEADER_AND_ISR in ranges:
        return _ZOOKEEPER_3_4.release if _satisfies_marker(_ZOOKEEPER_3_4, ranges) else release
    return _UNMARKED.get(release, release)


def _is_apache_broker(ranges: Mapping[int, VersionRange]) -> bool:
    """Return whether an Apache Kafka broker of some release, known or newer, could offer these API versions."""
    if not (any(key in ranges for key in _CONTROL_PLANE_APIS) or _may_hide_quorum(ranges)):
        return False
    reached = [_satisfies_marker(mark, ranges) for mark in _BROKER_MARKS if mark.api_key in ranges]
    reached.append(_is_newer_than_known(ranges))
    if not any(reached):
        return ApiKey.LEADER_AND_ISR in ranges  # before 2.4
    # Highest versions only grow, so a release that reaches a marker also reaches all earlier ones.
    return reached == sorted(reached, reverse=True) and all(key in ranges for key in _CORE_APIS)


def _may_hide_quorum(ranges: Mapping[int, VersionRange]) -> bool:
    """Return whether this may be a combined node of `_RELEASES_HIDING_QUORUM`, which still has inter-broker APIs."""
    release = _newest_matching_release(_BROKER_MARKS, ranges)
    return release in _RELEASES_HIDING_QUORUM and ApiKey.WRITE_TXN_MARKERS in ranges


def _newest_matching_release(
    marks: Sequence[ReleaseMarker], ranges: Mapping[int, VersionRange]
) -> str | None:
    """Return the newest release whose marker the API versions satisfy, or None if they satisfy none."""
    return next((mark.release for mark in reversed(marks) if _satisfies_marker(mark, ranges)), None)


def _satisfies_marker(mark: ReleaseMarker, ranges: Mapping[int, VersionRange]) -> bool:
    """Return whether the node supports at least the API version that the marker requires."""
    offered = ranges.get(mark.api_key)
    return offered is not None and offered.highest >= mark.highest


def _is_newer_than_known(ranges: Mapping[int, VersionRange]) -> bool:
    """Return whether the node supports an API or a version that the newest known release lacks."""
    return any(
        offered.highest > _NEWEST.get(key, offered.highest) or _NEWEST_KEY < key < _FIRST_VENDOR_KEY
        for key, offered in ranges.items()
    )


_FIRST_VENDOR_KEY: Final = 1000
"""The first API key that vendors use for their own requests."""

_LEVELS: Final = (
    *("3.0-IV1", "3.1-IV0", "3.2-IV0", "3.3-IV0", "3.3-IV1", "3.3-IV2", "3.3-IV3", "3.4-IV0"),
    *("3.5-IV0", "3.5-IV1", "3.5-IV2", "3.6-IV0", "3.6-IV1", "3.6-IV2"),
    *("3.7-IV0", "3.7-IV1", "3.7-IV2", "3.7-IV3", "3.7-IV4", "3.8-IV0", "3.9-IV0"),
    *("4.0-IV0", "4.0-IV1", "4.0-IV2", "4.0-IV3", "4.1-IV0", "4.1-IV1", "4.2-IV0", "4.2-IV1"),
    *("4.3-IV0", "4.4-IV0", "4.4-IV1", "4.4-IV2"),
)
"""The names of the metadata.version feature levels, starting at level 1 (`MetadataVersion.java`)."""


def metadata_version_text(level: int) -> str:
    """Return Kafka's name for a metadata.version level, such as "4.4-IV2" for 33, or "level 40" if it is unknown."""
    return _LEVELS[level - 1] if 1 <= level <= len(_LEVELS) else f"level {level}"
