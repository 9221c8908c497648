"""Retention limits, from the configs of a topic."""

from __future__ import annotations

from collections.abc import Mapping

import pytest

from ktui.adapters.groups.causes._jumps import Jump
from ktui.adapters.groups.causes.facts import OffsetMove, Roster
from ktui.adapters.groups.causes.history import GroupPartitionHistory
from ktui.adapters.groups.causes.inspector import RetentionLimits, parse_retention_limits
from ktui.adapters.groups.causes.rules import diagnose_lag
from tests.adapters.groups.causes.fact_builders import NOW, group, part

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


@pytest.mark.parametrize(
    ("start", "retention_s", "skipped"),
    [(800, None, 745), (800, 3_600, 745), (800, 60, 0), (805, None, 0), (0, None, 0)],
    ids=["unknown retention", "long retention", "expired after a burst", "purged", "nothing deleted"],
)
def test_commit_that_jumps_over_the_log_start_is_a_loss(start, retention_s, skipped) -> None:
    history = GroupPartitionHistory(0.0)
    offsets = [*range(0, 55, 5), *range(805, 855, 5)]
    history.take_past(OffsetMove(NOW - 100 + 5 * number, offset) for number, offset in enumerate(offsets))
    jump = history._jumps.over(start, NOW)
    facts = group(part(moves=history.moves, start=start, end=850, retention_s=retention_s, _jump=jump))

    assert sum(found.evidence.count for found in diagnose_lag(facts)) == skipped


@pytest.mark.parametrize(("returned_s", "skipped"), [(10, 0), (-10, 745)], ids=["reset", "restart"])
def test_jump_while_the_members_are_stopped_is_a_reset(returned_s, skipped) -> None:
    jump, members = Jump(NOW - 50, 50, 805, 5.0), {"m": "client"}
    rosters = (Roster(NOW - 600, members), Roster(NOW - 200, {}), Roster(jump.at + returned_s, members))
    facts = group(part(committed=850, start=800, end=850, _jump=jump), rosters=rosters)

    assert sum(found.evidence.count for found in diagnose_lag(facts)) == skipped
