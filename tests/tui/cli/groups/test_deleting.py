"""`ktui group delete` with several groups."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import ConfigError, GuardError, RequestError
from ktui.tui.cli.changes import run_change
from ktui.tui.cli.groups.deleting import delete_groups
from tests.adapters.changes.operations.group_stage import MEMBER
from tests.adapters.changes.scenarios import with_groups
from tests.support.clusters.simulated.cluster import SimulatedCluster

BOTH = ("billing", "audit")
TARGET = ConnectionConfig()


@pytest.fixture
def kafka(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> SimulatedCluster:
    kafka = SimulatedCluster()
    with_groups(kafka)
    kafka.groups["audit"] = {("others", 0): 1}

    @asynccontextmanager
    async def open_cluster(target: ConnectionConfig, **_: bool) -> AsyncIterator[Any]:
        paths = ChangePaths(tmp_path / "audit.jsonl", tmp_path / "deleted")
        executor = ChangeExecutor(kafka.admin, target, paths=paths, patience=WaitPolicy(0.02, 0.005))
        yield SimpleNamespace(operator=executor, wait_until_reachable=AsyncMock())

    monkeypatch.setattr(run_change, "open_cluster", open_cluster)
    return kafka


@pytest.mark.slow
async def test_group_delete_deletes_several_groups_if_each_name_is_confirmed(
    kafka: SimulatedCluster, capsys: pytest.CaptureFixture[str]
) -> None:
    assert await delete_groups(TARGET, (*BOTH, "audit"), BOTH) == 0
    assert (capsys.readouterr().out, kafka.groups) == ("Deleted 2 groups.\n", {})


@pytest.mark.slow
async def test_group_delete_shows_every_group_in_one_prompt(
    kafka: SimulatedCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(run_change, "is_interactive", lambda: True)
    monkeypatch.setattr(run_change, "prompt_line", prompt := AsyncMock(return_value="delete 2 groups"))
    assert await delete_groups(TARGET, BOTH, ("billing",)) == 0
    prompt.assert_awaited_once_with(
        "billing: 2 offsets on 1 topic will be deleted (orders)\n"
        "audit: 1 offset on 1 topic will be deleted (others)\n"
        "Type delete 2 groups to continue: "
    )
    assert not kafka.groups


@pytest.mark.parametrize("confirmed", [(), ("billing",), (*BOTH, "other"), ("delete 2 groups",)])
async def test_group_delete_requires_confirmation_of_every_group(
    kafka: SimulatedCluster, confirmed: tuple[str, ...]
) -> None:
    with pytest.raises(GuardError, match="Nothing was deleted"):
        await delete_groups(TARGET, BOTH, confirmed)
    assert len(kafka.groups) == 2


@pytest.mark.slow
async def test_group_delete_deletes_nothing_if_one_group_is_missing_active_or_protected(
    kafka: SimulatedCluster,
) -> None:
    with pytest.raises(GuardError, match="others is protected"):
        await delete_groups(ConnectionConfig(protected_topics=("others",)), BOTH, BOTH)
    with pytest.raises(RequestError, match="Group typo does not exist"):
        await delete_groups(TARGET, (*BOTH, "typo"), (*BOTH, "typo"))
    with pytest.raises(ConfigError, match="2 to 50 groups, not 51"):
        await delete_groups(TARGET, [str(number) for number in range(51)], ())
    kafka.members["audit"] = [MEMBER]
    with pytest.raises(RequestError, match="audit was not deleted"):
        await delete_groups(TARGET, BOTH, BOTH)
    assert len(kafka.groups) == 2


@pytest.mark.slow
async def test_group_delete_exits_4_if_only_some_groups_were_deleted(
    kafka: SimulatedCluster, capsys: pytest.CaptureFixture[str]
) -> None:
    kafka.reject_next(ApiKey.DELETE_GROUPS, ErrorCode.NON_EMPTY_GROUP)
    assert await delete_groups(TARGET, BOTH, BOTH) == 4
    (kept,) = kafka.groups
    errors = capsys.readouterr().err
    assert "Deleted 1 of 2 groups." in errors
    assert f"{kept} was not deleted: it now has active members." in errors
