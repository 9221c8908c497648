"""The Kafka releases that ktui knows, and their feature levels.

Sources: `MetadataVersion.java` and the feature enums beside it, in Kafka 4.4.0.
"""

import re
from collections.abc import Mapping
from typing import Final, NamedTuple

from ktui.adapters.client.requests.api_versions import METADATA_VERSION
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.polling.releases import metadata_version_text

ELR_VERSION: Final = "eligible.leader.replicas.version"


class Release(NamedTuple):
    """A Kafka release without its patch number."""

    major: int
    minor: int

    def __str__(self) -> str:
        return f"{self.major}.{self.minor}"


LEVELS: Final[Mapping[Release, int]] = {
    Release(3, 3): 7,
    Release(3, 4): 8,
    Release(3, 5): 11,
    Release(3, 6): 14,
    Release(3, 7): 19,
    Release(3, 8): 20,
    Release(3, 9): 21,
    Release(4, 0): 25,
    Release(4, 1): 27,
    Release(4, 2): 29,
    Release(4, 3): 30,
    Release(4, 4): 33,
}
"""The highest production level of `metadata.version` in each release."""
OLDEST: Final = min(LEVELS)
NEWEST: Final = max(LEVELS)
BRIDGE: Final = Release(3, 9)
"""The last release that supports ZooKeeper."""

_FORMAT_CHANGES: Final = frozenset({7, 8, 11, 13, 14, 15, 17, 23, 30, 32, 33})
"""The `metadata.version` levels that change the format of metadata records. Kafka refuses to downgrade past them."""
_FEATURE_DEFAULTS: Final = (
    ("group.version", 1, 22),
    ("transaction.version", 2, 24),
    (ELR_VERSION, 1, 26),
    ("share.version", 1, 28),
    ("streams.version", 1, 29),
    ("share.version", 2, 31),
)
"""Each feature level, with the `metadata.version` from which it is the default.

`kraft.version` is left out. Raising it converts the quorum to a dynamic one, which also needs config changes.
"""
_VERSION: Final = re.compile(r"([0-9]{1,3})\.([0-9]{1,3})(?:\.[0-9]{1,3})?")


class FeatureUpdate(NamedTuple):
    """A change of one feature's finalized level."""

    feature: str
    before: int
    after: int


def parse_release(text: str) -> Release:
    """Parse a target such as `4.1` or `4.1.1`, which may be newer than any known release. Raises ConfigError."""
    match = _VERSION.fullmatch(text)
    release = Release(int(match[1]), int(match[2])) if match else None
    if release is None or (release not in LEVELS and release < NEWEST):
        raise ConfigError(
            f"{text!r} is not a Kafka release from {OLDEST} on. Use a version such as {NEWEST}."
        )
    return release


def release_for_level(level: int) -> Release | None:
    """Return the newest release whose `metadata.version` is at most `level`, or None if there is none."""
    return max((release for release, highest in LEVELS.items() if highest <= level), default=None)


def protocol_level(protocol_version: str) -> int:
    """Return the `metadata.version` level of an `inter.broker.protocol.version`, or 0 if it is older than 3.3."""
    for level in range(LEVELS[OLDEST], LEVELS[BRIDGE] + 1):
        if metadata_version_text(level) == protocol_version:
            return level
    match = _VERSION.fullmatch(protocol_version)
    return LEVELS.get(Release(int(match[1]), int(match[2])), 0) if match else 0


def level_text(feature: str, level: int) -> str:
    """Return a feature level as Kafka's tools show it, such as `4.0-IV3` or `1`."""
    return metadata_version_text(level) if feature == METADATA_VERSION and level else str(level)


def pending_updates(finalized: Mapping[str, int], release: Release) -> tuple[FeatureUpdate, ...]:
    """Return the updates that raise the finalized levels to a known release's defaults. No level is lowered."""
    target = LEVELS[release]
    levels = {METADATA_VERSION: target} | {
        name: level for name, level, since in _FEATURE_DEFAULTS if since <= target
    }
    updates = (FeatureUpdate(name, finalized.get(name, 0), level) for name, level in levels.items())
    return tuple(update for update in updates if update.before < update.after)


def is_reversible(updates: tuple[FeatureUpdate, ...]) -> bool:
    """Return whether Kafka would accept a downgrade to the levels from before these updates."""
    return bool(updates) and all(
        _FORMAT_CHANGES.isdisjoint(range(before + 1, after + 1))
        for feature, before, after in updates
        if feature == METADATA_VERSION
    )
