"""The requests and versions that each Kafka release offers."""

import json
from collections.abc import Mapping
from functools import cache
from pathlib import Path
from typing import Final

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.cluster.model import Mode

_HIGHEST: Final = json.loads((Path(__file__).parents[3] / "adapters/polling/api_ranges.json").read_text())
RELEASES: Final = tuple(_HIGHEST)


def _role(mode: Mode) -> str:
    return "zookeeper" if mode is Mode.ZOOKEEPER else "broker"


@cache
def newest_release(mode: Mode) -> str:
    return [release for release in RELEASES if _role(mode) in _HIGHEST[release]][-1]


@cache
def offered_versions(release: str, mode: Mode) -> Mapping[int, VersionRange]:
    """Return a broker's versions by API key."""
    versions = {int(key): VersionRange(0, highest) for key, highest in _HIGHEST[release][_role(mode)].items()}
    if mode is Mode.UNKNOWN:  # A server other than Apache Kafka shows neither mode.
        versions.pop(ApiKey.DESCRIBE_QUORUM, None)
    return versions
