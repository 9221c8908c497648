"""The diagnosis gives advice only with evidence, and names the condition that raised the alert."""

from __future__ import annotations

import pytest

from ktui.adapters.groups.causes.rules import diagnose_lag
from ktui.tui.views.causes.explanations import no_cause_message
from tests.adapters.groups.causes.fact_builders import NOW, commits, group, part, unread


@pytest.mark.parametrize(
    ("every_s", "committed_s", "written_s", "is_advised"),
    [(5, 3, 2, False), (5, 3, 3.5, False), (60, 40, 41, False), (5, 40, 38, False), (5, 40, 40.1, True)],
    ids=["between commits", "not yet fetched", "rare commits", "written after the commit", "off by one"],
)
def test_off_by_one_advice_needs_an_offset_that_rests_on_an_older_record(
    every_s, committed_s, written_s, is_advised
) -> None:
    moves = commits(every_s, 0.5, until=NOW - committed_s)
    facts = group(*(part(index, moves=moves, end=151, unread=unread(150, written_s)) for index in (0, 1)))

    assert diagnose_lag(facts) == ()
    assert ("plus one" in no_cause_message(facts)) == is_advised
