"""Releases, feature levels, and which steps can be undone."""

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.polling.releases import metadata_version_text
from ktui.adapters.upgrades.levels import (
    LEVELS,
    NEWEST,
    is_reversible,
    parse_release,
    pending_updates,
    protocol_level,
)


def test_each_kafka_release_maps_to_its_highest_metadata_version() -> None:
    for release, level in LEVELS.items():
        assert metadata_version_text(level).startswith(f"{release}-")
        assert not metadata_version_text(level + 1).startswith(f"{release}-")


@pytest.mark.parametrize("text", ["", "4", "3.10", "2.8", "4.x", "4.4-IV2", "4.4 ", "9" * 5_000 + ".0"])
def test_release_parser_rejects_text_that_is_not_a_kafka_release(text: str) -> None:
    with pytest.raises(ConfigError, match="not a Kafka release"):
        parse_release(text)


@pytest.mark.parametrize(
    ("text", "level"), [("3.9", 21), ("3.9.2", 21), ("3.7-IV2", 17), ("2.8-IV1", 0), ("0.10", 0)]
)
def test_inter_broker_protocol_version_maps_to_a_metadata_version_level(text: str, level: int) -> None:
    assert protocol_level(text) == level


@pytest.mark.parametrize(
    ("level", "release", "expected"),
    [
        (19, "3.9", True),
        (25, "4.2", True),
        (14, "3.7", False),
        (21, "4.0", False),
        (29, "4.3", False),
        (30, "4.4", False),
    ],
)
def test_upgrade_is_reversible_only_without_a_metadata_format_change(
    level: int, release: str, expected: bool
) -> None:
    assert is_reversible(pending_updates({"metadata.version": level}, parse_release(release))) is expected


def test_upgrade_never_lowers_a_feature_level() -> None:
    finalized = {update.feature: update.after for update in pending_updates({}, NEWEST)}
    assert pending_updates(finalized, parse_release("4.2")) == ()
