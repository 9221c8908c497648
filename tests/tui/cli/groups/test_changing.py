"""`ktui group reset`: several groups, and offsets in files."""

from collections.abc import AsyncIterator, Iterable
from contextlib import asynccontextmanager
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import click
import pytest

from ktui.adapters.acls.model import ResourceKind
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import AuthorizationError, RequestError
from ktui.tui.cli.exits import ExitCode
from ktui.tui.cli.groups import changing
from ktui.tui.cli.groups.changing import build_resets, export_offsets, has_reset_target, reset_groups
from ktui.tui.cli.printing import print_lines
from tests.adapters.changes.operations.group_stage import MEMBER
from tests.adapters.changes.scenarios import with_groups
from tests.support.clusters.simulated.cluster import SimulatedCluster

NO_TARGET = {
    "to_earliest": False, "to_latest": False, "to_offset": None, "to_time": None, "shift_by": None,
    "skip_record": False, "from_file": None, "only": (),
}  # fmt: skip


@pytest.fixture
def kafka(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> SimulatedCluster:
    """Return the groups `billing` and `audit`, both at offsets 3 and 4."""
    kafka = SimulatedCluster()
    with_groups(kafka)
    kafka.groups["audit"] = dict(kafka.groups["billing"])
    paths = ChangePaths(tmp_path / "audit.jsonl", tmp_path / "deleted")
    operator = ChangeExecutor(kafka.admin, ConnectionConfig(), paths=paths, patience=WaitPolicy(0.02, 0.005))

    async def reached() -> None:
        return None

    @asynccontextmanager
    async def open_cluster(target: ConnectionConfig, **_: bool) -> AsyncIterator[Any]:
        yield SimpleNamespace(operator=operator, wait_until_reachable=reached)

    monkeypatch.setattr(changing, "open_cluster", open_cluster)
    return kafka


@pytest.mark.parametrize(
    "given", [{"to_offset": 0}, {"shift_by": 0}, {"to_latest": True}, {"from_file": "a"}]
)
def test_offset_reset_accepts_zero_for_to_offset_and_shift_by(given: dict[str, object]) -> None:
    assert has_reset_target({**NO_TARGET, **given})
    assert not has_reset_target(NO_TARGET)


def test_offset_reset_requires_exactly_one_target_option_such_as_to_latest(tmp_path: Path) -> None:
    file = tmp_path / "offsets.csv"
    file.write_text("orders,0,1\n")
    for given in ({}, {"to_offset": 0, "to_latest": True}, {"from_file": str(file), "to_offset": 0}):
        with pytest.raises(click.UsageError, match="Specify exactly one of"):
            build_resets(["billing"], **{**NO_TARGET, **given})


async def test_offset_export_prints_current_or_planned_offsets_without_changing_them(
    kafka: SimulatedCluster, capsys: pytest.CaptureFixture[str]
) -> None:
    kafka.members["billing"] = [MEMBER]
    assert await export_offsets(ConnectionConfig(), ["billing"], ["orders:1"]) == 0
    assert capsys.readouterr().out == "orders,1,4\n"
    changes = build_resets(["audit"], **{**NO_TARGET, "to_offset": 4})
    assert await reset_groups(ConnectionConfig(), changes, exports=True, executes=False) == 0
    assert capsys.readouterr().out == "orders,0,4\norders,1,4\n"
    assert kafka.groups["audit"] == {("orders", 0): 3, ("orders", 1): 4}


async def test_offset_export_fails_if_acls_hide_the_offsets_of_a_consumed_topic(
    kafka: SimulatedCluster, capsys: pytest.CaptureFixture[str]
) -> None:
    """A reset from the incomplete file would lose those offsets."""
    kafka.members["billing"] = [MEMBER]
    kafka.hidden = {"orders"}
    assert await export_offsets(ConnectionConfig(), ["audit", "billing"], []) == ExitCode.REFUSED
    assert "some offsets of billing are unknown: its committed offsets on orders" in capsys.readouterr().err
    with pytest.raises(
        AuthorizationError, match="The offsets of audit were not exported: you are not authorized"
    ):
        await export_offsets(ConnectionConfig(), ["audit"], ["orders"])


@pytest.mark.slow
async def test_offset_export_and_reset_warn_that_acls_may_hide_offsets(
    kafka: SimulatedCluster, capsys: pytest.CaptureFixture[str]
) -> None:
    """Brokers omit the offsets of hidden topics, so the result looks complete."""
    kafka.hidden = {"__consumer_offsets"}
    assert await export_offsets(ConnectionConfig(), ["audit"], []) == 0
    captured = capsys.readouterr()
    assert captured.out == "orders,0,3\norders,1,4\n"
    assert (
        "the export for audit omits any offsets on topics that you are not authorized to describe"
        in captured.err
    )
    changes = build_resets(["audit"], **{**NO_TARGET, "to_offset": 9})
    assert await reset_groups(ConnectionConfig(), changes, exports=False, executes=True) == 0
    assert "topics that you are not authorized to describe will not be reset" in capsys.readouterr().err


@pytest.mark.slow
async def test_exported_offsets_can_be_used_as_the_input_file_of_a_later_reset(
    kafka: SimulatedCluster, capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    changes = build_resets(["audit"], **{**NO_TARGET, "to_offset": 9})
    assert await reset_groups(ConnectionConfig(), changes, exports=True, executes=True) == 0
    printed = capsys.readouterr()
    assert printed.out == "orders,0,9\norders,1,9\n"
    assert printed.err.startswith("ktui: Reset the offsets of audit")
    saved = tmp_path / "saved.csv"
    saved.write_text(printed.out)
    (again,) = build_resets(["audit"], **{**NO_TARGET, "from_file": str(saved)})
    assert again.listed == {("orders", 0): 9, ("orders", 1): 9}


@pytest.mark.slow
async def test_multi_group_reset_changes_nothing_if_any_group_has_members(
    kafka: SimulatedCluster, capsys: pytest.CaptureFixture[str]
) -> None:
    changes = build_resets(["audit", "billing"], **{**NO_TARGET, "to_offset": 9})
    assert await reset_groups(ConnectionConfig(), changes, exports=False, executes=False) == 0
    assert capsys.readouterr().out.splitlines()[:2] == [
        "audit:",
        "orders 0   3 → 9   new lag 1   next: 1970-01-01 00:00:00.009 UTC",
    ]
    kafka.members["billing"] = [MEMBER]
    with pytest.raises(RequestError, match="Stop the consumer first"):
        await reset_groups(ConnectionConfig(), changes, exports=False, executes=True)
    assert kafka.groups["audit"] == {("orders", 0): 3, ("orders", 1): 4}
    kafka.members.clear()
    assert await reset_groups(ConnectionConfig(), changes, exports=False, executes=True) == 0
    assert kafka.groups["audit"] == kafka.groups["billing"] == {("orders", 0): 9, ("orders", 1): 9}


@pytest.mark.slow
async def test_multi_group_reset_changes_nothing_if_permission_on_one_group_is_missing(
    kafka: SimulatedCluster, capsys: pytest.CaptureFixture[str]
) -> None:
    kafka.granted[ResourceKind.GROUP, "billing"] = frozenset({AclOperation.DESCRIBE})
    changes = build_resets(["audit", "billing"], **{**NO_TARGET, "to_offset": 9})
    with pytest.raises(AuthorizationError, match="billing"):
        await reset_groups(ConnectionConfig(), changes, exports=False, executes=True)
    assert kafka.groups["audit"] == {("orders", 0): 3, ("orders", 1): 4}
    assert capsys.readouterr().err.endswith("ktui: not changed: audit\n")


@pytest.mark.slow
async def test_failed_offset_reset_lists_the_groups_left_unchanged(
    kafka: SimulatedCluster, capsys: pytest.CaptureFixture[str]
) -> None:
    kafka.reject_next(ApiKey.OFFSET_COMMIT, ErrorCode.GROUP_AUTHORIZATION_FAILED)
    with pytest.raises(AuthorizationError):
        await reset_groups(
            ConnectionConfig(),
            build_resets(["audit", "billing"], **{**NO_TARGET, "to_offset": 9}),
            exports=False,
            executes=True,
        )
    assert capsys.readouterr().err.endswith("ktui: not changed: billing\n")


async def test_offset_export_accepts_the_same_topic_twice_with_different_partitions(
    kafka: SimulatedCluster, capsys: pytest.CaptureFixture[str]
) -> None:
    assert await export_offsets(ConnectionConfig(), ["audit"], ["orders:0", "orders:1"]) == 0
    assert capsys.readouterr().out == "orders,0,3\norders,1,4\n"


async def test_offset_reset_applies_the_printed_plan_despite_a_concurrent_commit(
    kafka: SimulatedCluster, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    def print_and_move_on(lines: Iterable[str]) -> None:
        print_lines(lines)
        kafka.groups["audit"] = {("orders", 0): 5, ("orders", 1): 6}

    monkeypatch.setattr(changing, "print_lines", print_and_move_on)
    changes = build_resets(["audit"], **{**NO_TARGET, "shift_by": -1})
    assert await reset_groups(ConnectionConfig(), changes, exports=True, executes=True) == 0
    assert capsys.readouterr().out == "orders,0,2\norders,1,3\n"
    assert kafka.groups["audit"] == {("orders", 0): 2, ("orders", 1): 3}


@pytest.mark.slow
async def test_resets_that_are_not_yet_checked_are_reported_if_a_later_one_fails(
    kafka: SimulatedCluster, capsys: pytest.CaptureFixture[str]
) -> None:
    kafka.hidden = {"__consumer_offsets"}
    kafka.on_change = lambda: kafka.members.update(billing=[MEMBER])
    changes = build_resets(["audit", "billing"], **{**NO_TARGET, "to_offset": 9})
    with pytest.raises(RequestError):
        await reset_groups(ConnectionConfig(), changes, exports=False, executes=True)
    assert capsys.readouterr().out == "Reset the offsets of audit in 2 partitions.\n"
