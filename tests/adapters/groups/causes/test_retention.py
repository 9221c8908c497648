"""What the settings of a topic keep."""

from __future__ import annotations

from collections.abc import Mapping

import pytest

from ktui.adapters.groups.causes.closer import Kept, kept

SEGMENT = {"segment.bytes": "100"}


@pytest.mark.parametrize(
    ("settings", "told"),
    [
        ({"cleanup.policy": "delete", "retention.ms": "60000", "retention.bytes": "-1"}, Kept(60.0, None)),
        (
            {"cleanup.policy": "compact,delete", "retention.ms": "-1", "retention.bytes": "500"},
            Kept(None, 600),
        ),
        ({"cleanup.policy": "compact", "retention.ms": "60000", "retention.bytes": "500"}, Kept()),
        ({}, Kept()),
    ],
)
def test_by_age_and_by_size(settings: Mapping[str, str], told: Kept) -> None:
    assert kept({**SEGMENT, **settings}) == told
