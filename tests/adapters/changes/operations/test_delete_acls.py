"""The commands and warnings in a plan to delete ACLs."""

from dataclasses import replace

import pytest

from ktui.adapters.changes.operations.delete_acls import DeleteAcls
from ktui.adapters.changes.registry import operation_for
from tests.adapters.changes.operations.group_stage import Stage
from tests.adapters.changes.scenarios import READ


@pytest.mark.parametrize("permission", ["Allow", "Deny"])
async def test_only_deleting_a_deny_acl_can_grant_access(stage: Stage, permission) -> None:
    stage.cluster.acls = [replace(READ, permission=permission)]
    assert ("restores any access" in await stage.warnings(DeleteAcls(tuple(stage.cluster.acls)))) == (
        permission == "Deny"
    )


@pytest.mark.parametrize(
    ("other", "commands"),
    [
        (replace(READ, operation="Write"), 1),
        (replace(READ, principal="User:bob", name="others", operation="Write"), 2),
    ],
)
def test_acls_share_a_command_only_if_it_matches_nothing_else(other, commands) -> None:
    change = DeleteAcls((READ, other))
    assert len(operation_for(change).split_into_commands(change)) == commands


async def test_commands_repeat_a_requested_acl_that_does_not_exist(stage: Stage) -> None:
    plan = await stage.plan(DeleteAcls((READ, replace(READ, operation="Write"))))
    assert (plan.change.entries, "Write" in plan.command, "Write" in plan.kafka_command) == (
        (READ,),
        True,
        True,
    )
