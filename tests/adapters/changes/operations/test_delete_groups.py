"""Deleting several groups with one plan."""

from __future__ import annotations

import pytest

from ktui.adapters.changes.operations.delete_group import DeleteGroup
from ktui.adapters.changes.operations.delete_groups import DeleteGroups
from ktui.adapters.changes.plan import ChangeOutcome, OutcomeState
from ktui.adapters.common.errors import RequestError
from tests.adapters.changes.operations.group_stage import Stage

BOTH = DeleteGroups((DeleteGroup("billing"), DeleteGroup("audit")))


@pytest.mark.parametrize(
    ("topics", "ending"), [("", "deleted"), ("a", "(a)"), ("abc", "(a, b, c)"), ("abcd", "(a, b, c, ...)")]
)
async def test_plan_names_the_first_topics_of_each_group(stage: Stage, topics, ending) -> None:
    stage.groups.offsets["audit"] = {(name, 0): 1 for name in topics}
    assert (await stage.plan(BOTH)).facts[1].endswith(ending)


async def test_no_group_is_deleted_if_one_commits_on_a_new_topic(stage: Stage) -> None:
    stage.groups.offsets["audit"] = {}
    plan = await stage.plan(BOTH)
    stage.groups.offsets["audit"] = {("a", 0): 1, ("b", 0): 1}
    with pytest.raises(RequestError, match="offsets on a since"):
        await stage.operator.apply(plan, typed="delete 2 groups")
    assert stage.admin.link.changes == []


async def test_groups_are_deleted_even_if_offsets_expired_after_planning(stage: Stage) -> None:
    stage.groups.offsets["audit"] = {}
    plan = await stage.plan(BOTH)
    stage.offsets.clear()
    outcome = await stage.operator.apply(plan, typed="delete 2 groups")
    assert (outcome, stage.groups.offsets) == (ChangeOutcome(OutcomeState.DONE, "Deleted 2 groups."), {})


async def test_groups_that_are_still_listed_do_not_count_as_deleted(stage: Stage) -> None:
    stage.groups.offsets["audit"], stage.groups.takes_effect = {}, False
    outcome = await stage.do(BOTH)
    assert (outcome.state, outcome.sentence) == (OutcomeState.INCOMPLETE, "Deleted 0 of 2 groups.")
    assert ["still listed" in note for note in outcome.notes] == [True, True]
