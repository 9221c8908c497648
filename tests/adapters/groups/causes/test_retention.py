"""Retention limits, from the configs of a topic."""

from __future__ import annotations

from collections.abc import Mapping

import pytest

from ktui.adapters.groups.causes.inspector import RetentionLimits, parse_retention_limits

SEGMENT = {"segment.bytes": "100"}


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        (
            {"cleanup.policy": "delete", "retention.ms": "60000", "retention.bytes": "-1"},
            RetentionLimits(60.0, None),
        ),
        (
            {"cleanup.policy": "compact,delete", "retention.ms": "-1", "retention.bytes": "500"},
            RetentionLimits(None, 600),
        ),
        ({"cleanup.policy": "compact", "retention.ms": "60000", "retention.bytes": "500"}, RetentionLimits()),
        ({}, RetentionLimits()),
    ],
)
def test_retention_limits_by_age_and_size_are_parsed(
    settings: Mapping[str, str], expected: RetentionLimits
) -> None:
    assert parse_retention_limits({**SEGMENT, **settings}) == expected
