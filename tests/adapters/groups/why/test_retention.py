"""Retention limits, from the configs of a topic."""

import re
from collections.abc import Mapping
from itertools import accumulate

import pytest

from ktui.adapters.groups.activity.skips import Jump
from ktui.adapters.groups.why.facts import GroupFacts, OffsetMove, Roster
from ktui.adapters.groups.why.history import GroupPartitionHistory
from ktui.adapters.groups.why.inspector import RetentionLimits, parse_retention_limits
from ktui.adapters.groups.why.rules import diagnose_lag
from ktui.tui.cli.groups.why import diagnosis_document, diagnosis_lines
from tests.adapters.groups.why.fact_builders import NOW, group, part, unread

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


def after_jump(*starts: int, **given) -> GroupFacts:
    """Build a group whose commit went from 50 to 805, 45 s ago, and whose polls then saw these log starts."""
    history = GroupPartitionHistory(0.0)
    offsets = [*range(0, 55, 5), *range(805, 855, 5)]
    history.take_past(OffsetMove(NOW - 100 + 5 * number, offset) for number, offset in enumerate(offsets))
    for start in starts:
        history.take_start(start)
    return group(history.add_to(part(committed=850, start=starts[-1], **{"end": 850, **given}), NOW))


def doubts(facts: GroupFacts) -> list[str]:
    found = diagnose_lag(facts)
    unknown = diagnosis_document(facts, found)["unknown"]
    assert all(doubt in " ".join(diagnosis_lines(facts, found)) for doubt in unknown)
    return unknown


@pytest.mark.parametrize(
    ("start", "given", "skipped"),
    [(800, {"retention_s": 120}, 745), (840, {"retention_s": 120}, 750), (800, {"fullness": 0.9}, 745)],
    ids=["by age", "log start past the jump", "by size"],
)
def test_jump_of_a_group_at_the_retention_limit_is_a_loss(start, given, skipped) -> None:
    facts = after_jump(start, end=2_000, unread=unread(850, 150), **given)

    assert [found.evidence.count for found in diagnose_lag(facts)] == [skipped]
    assert doubts(facts) == []


@pytest.mark.parametrize("retention_s", [None, 30, 120, 604_800])
@pytest.mark.parametrize("start", [53, 800, 805, 840])
@pytest.mark.parametrize("lag", [0, 2])
def test_jump_over_deleted_offsets_alone_is_neither_a_loss_nor_denied(start, retention_s, lag) -> None:
    facts = after_jump(start, retention_s=retention_s, end=850 + lag, unread=unread(850, 1) if lag else None)

    (doubt,) = doubts(facts)
    assert diagnose_lag(facts) == ()
    assert all(text in doubt for text in ("cannot be ruled out", "orders-0", "50 to 805", str(start)))


def test_possible_loss_is_shown_beside_another_cause() -> None:
    facts = after_jump(840, end=845)

    assert [found.cause for found in diagnose_lag(facts)] == ["beyond-end"]
    assert len(doubts(facts)) == 1


@pytest.mark.parametrize(
    "starts", [(0,), (50,), (0, 800)], ids=["none", "earlier", "seen to exist afterwards"]
)
def test_jump_over_records_that_outlived_the_commit_is_no_loss(starts) -> None:
    facts = after_jump(*starts)
    assert (diagnose_lag(facts), doubts(facts)) == ((), [])


@pytest.mark.parametrize(("returned_s", "count"), [(10, 0), (-10, 1)], ids=["reset", "restart"])
def test_jump_while_the_members_are_stopped_is_a_reset(returned_s, count) -> None:
    jump = Jump(NOW - 50, 50, 805, 5.0)
    members = {"m": "client"}
    rosters = (Roster(NOW - 600, members), Roster(NOW - 200, {}), Roster(jump.at + returned_s, members))
    facts = group(part(committed=850, start=800, end=850, jump=jump), rosters=rosters)

    assert (diagnose_lag(facts), len(doubts(facts))) == ((), count)


def test_current_size_is_no_evidence_for_a_jump_that_the_log_start_has_passed() -> None:
    facts = after_jump(840, end=2_000, unread=unread(850, 150), fullness=0.9)

    assert [found.evidence.count for found in diagnose_lag(facts)] == [0]
    assert len(doubts(facts)) == 1


def test_possible_loss_does_not_replace_the_lag() -> None:
    text = " ".join(diagnosis_lines(after_jump(840), ()))
    assert ("is not lagging" in text, "cannot be ruled out" in text) == (True, True)


@pytest.mark.parametrize(
    ("steps", "every_s", "expected"),
    [((1, 1, 5), 5, []), ((1, 1, 5), 120, ["2 to 7"]), ((1, 1, 500, *[1] * 12, 5), 5, ["2 to 502"])],
    ids=["light traffic", "after a pause", "after a large jump"],
)
def test_few_records_between_regular_commits_raise_no_doubt(steps, every_s, expected) -> None:
    history = GroupPartitionHistory(0.0)
    offsets = [0, *accumulate(steps)]
    history.take_past(OffsetMove(NOW - 600 + every_s * number, each) for number, each in enumerate(offsets))
    end = offsets[-1]
    facts = group(history.add_to(part(committed=end, start=end, end=end), NOW))

    assert [jump for doubt in doubts(facts) for jump in re.findall(r"\d+ to \d+", doubt)] == expected
