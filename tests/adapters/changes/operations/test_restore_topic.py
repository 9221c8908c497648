"""The options, permissions and preconditions of a restore."""

from dataclasses import replace
from pathlib import Path
from unittest.mock import Mock

import pytest

from ktui.adapters.changes.change import PermissionRequirement
from ktui.adapters.changes.operations.restore_topic import RestoreTopicOperation
from ktui.adapters.changes.plan import ChangeStage
from ktui.adapters.changes.restores.request import RestoreTopic
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.common.errors import ConfigError, GuardError, RequestError
from ktui.adapters.topics.backups.verification import verify_backup
from tests.adapters.changes.operations.group_stage import MEMBER
from tests.support.backups import stored, write_backup

OPERATION = RestoreTopicOperation()
COPY = RestoreTopic(Path("file"), "copy")


async def verified(directory: Path, **options) -> RestoreTopic:
    path = write_backup(directory / "file", [stored(0)], groups={"billing": {"0": 0}})
    return RestoreTopic(path, "copy", **options).with_backup(await verify_backup(path))


@pytest.mark.parametrize(("typed", "topic"), [(None, ""), ("copy", "copy")])
def test_restore_overrides_nothing_by_default(typed, topic) -> None:
    unset = {
        "groups": (),
        "all_groups": False,
        "replication_factor": None,
        "configs": (),
        "allows_gaps": False,
    }
    change = OPERATION.build_change({"file": COPY.file, "topic": typed, **unset})
    OPERATION.check(change)
    assert change == replace(COPY, topic=topic)


@pytest.mark.parametrize("change", [replace(COPY, topic="a b"), replace(COPY, topic="", backup=Mock())])
def test_invalid_topic_name_is_rejected(change) -> None:
    with pytest.raises(ConfigError):
        OPERATION.check(change)


@pytest.mark.parametrize(
    ("field", "option"), [("all_groups", "--all-groups"), ("allows_expiry", "--allow-expiry")]
)
def test_command_repeats_only_the_given_flag(field, option) -> None:
    assert OPERATION.command_args(replace(COPY, **{field: True}))[3:] == ("--as", "copy", option, "--execute")


@pytest.mark.parametrize("all_groups", [False, True])
async def test_only_restoring_groups_needs_read_permission(tmp_path, all_groups) -> None:
    needs = OPERATION.required_permissions(await verified(tmp_path, all_groups=all_groups))
    assert (PermissionRequirement.topic(AclOperation.READ, "copy") in needs) is all_groups


async def test_group_must_still_be_inactive(stage, tmp_path) -> None:
    change = await verified(tmp_path, all_groups=True)
    stage.cluster.members["billing"] = [MEMBER]
    with pytest.raises(RequestError, match="Cannot restore group billing"):
        await OPERATION.recheck(stage.cluster.admin, change)


@pytest.mark.parametrize("size", [0, 100_000])
async def test_file_must_not_change_after_it_was_verified(cluster, tmp_path, size) -> None:
    change = await verified(tmp_path)
    change.file.write_bytes(bytes(size))
    with pytest.raises(GuardError, match="has changed"):
        await OPERATION.recheck(cluster.admin, change)


@pytest.mark.parametrize(("point", "warns"), [(ChangeStage.CHECKING, False), (ChangeStage.WAITING, True)])
def test_interruption_warns_once_writing_has_begun(point, warns) -> None:
    assert ("may lack records" in OPERATION.interruption_message(COPY, point)) is warns
