"""`--dry-run` changes nothing on any command, and `--if-exists` and `--if-not-exists` skip what is not needed."""

import asyncio
import sys
import time
from collections.abc import AsyncIterator, Callable, Coroutine
from contextlib import asynccontextmanager
from importlib import import_module
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import AsyncMock

import click
import pytest

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.operations import delete_topic
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import AdapterError, GuardError, WrongClusterError
from ktui.tui.cli import options
from ktui.tui.cli.changes.change_command import ChangeCommand
from ktui.tui.cli.changes.run_change import execute_change
from ktui.tui.cli.context_keys import TARGET
from ktui.tui.cli.exits import exit_code_for
from ktui.tui.cli.root import command_line
from ktui.tui.cli.topics import changing
from tests.adapters.changes.examples import EXAMPLES
from tests.adapters.changes.scenarios import topic_changes, with_groups
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.tui.cli.changes.change_runner import executor_for, run
from tests.tui.cli.command_tree import COMMANDS, flags_of

DOCUMENTED = {
    command.partition(" --")[0]
    for operation in OPERATIONS_BY_NAME.values()
    for use in operation.documented_changes
    for command in use.commands
}
CHANGING = sorted(
    DOCUMENTED
    | {
        path
        for path, command in COMMANDS.items()
        if isinstance(command, ChangeCommand) and command.makes_changes
    }
)
"""Every command that changes something. Each operation must document its commands, so none can be missed."""


class StoppedError(Exception):
    """Ends a command once its target is known."""


def minimal_args(path: str) -> list[str]:
    """Return the command with a placeholder for each required parameter."""
    command = COMMANDS[path]
    args = path.split()
    for param in command.get_params(click.Context(command)):
        if param.required:
            args += ["1"] if isinstance(param, click.Argument) else [param.opts[0], "1"]
    return [*args, "-b", "127.0.0.1:1"]


@pytest.mark.parametrize("path", CHANGING)
def test_every_change_command_passes_the_dry_run_flag_to_its_connection_config(
    path: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert "--dry-run" in flags_of(path), "add dry_run_option to the command"
    assert "--json" in flags_of(path)
    targets: list[ConnectionConfig] = []

    def log_in() -> None:  # The last step before the command receives its target.
        targets.append(click.get_current_context().meta[TARGET])
        raise StoppedError

    tunnel: Any = SimpleNamespace(log_in=log_in)
    monkeypatch.setattr(options, "prepare_target", lambda _: ConnectionConfig(via=tunnel))
    for extra in ([], ["--dry-run"]):
        with pytest.raises(StoppedError):
            command_line().main([*minimal_args(path), *extra], standalone_mode=False)
    assert [target.is_dry_run for target in targets] == [False, True]
    if "--execute" in flags_of(path):
        with pytest.raises(click.UsageError, match="--dry-run and --execute cannot be used together"):
            command_line().main([*minimal_args(path), "--execute", "--dry-run"], standalone_mode=False)


@pytest.mark.parametrize("name", OPERATIONS_BY_NAME)
async def test_no_operation_is_applied_in_a_dry_run(
    name: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    kafka = SimulatedCluster()
    EXAMPLES[name].prepare(kafka)
    executor = executor_for(kafka, ConnectionConfig(is_dry_run=True), tmp_path)
    plan = await executor.plan(EXAMPLES[name].change)
    assert await execute_change(executor, plan, confirmed=plan.confirmation.expected) == 0
    assert capsys.readouterr().out.startswith(f"Would send {plan.request}\n")
    with pytest.raises(GuardError) as refused:
        await executor.apply(plan, typed=plan.confirmation.expected)
    assert refused.value.guard is GuardName.DRY_RUN
    assert (topic_changes(kafka), kafka.changes, (tmp_path / "audit.jsonl").exists()) == ([], [], False)


async def test_cluster_id_mismatch_is_written_to_the_audit_log_except_in_a_dry_run(tmp_path: Path) -> None:
    paths = ChangePaths(tmp_path / "audit.jsonl", tmp_path / "deleted")
    verify = AsyncMock(side_effect=WrongClusterError("broker 1 belongs to another cluster"))
    for is_dry_run in (True, False):
        target = ConnectionConfig(is_dry_run=is_dry_run)
        executor = ChangeExecutor(SimulatedCluster().admin, target, paths=paths, verify_cluster=verify)
        with pytest.raises(GuardError):
            await executor.plan(EXAMPLES["delete-topic"].change)
        assert paths.audit.exists() is not is_dry_run


@pytest.fixture
def kafka(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> SimulatedCluster:
    """Run commands in this process, against a cluster with the topics `orders` and `others` and two groups."""
    kafka = SimulatedCluster()
    with_groups(kafka).groups["audit"] = {}

    @asynccontextmanager
    async def open_cluster(target: ConnectionConfig, **_: bool) -> AsyncIterator[Any]:
        executor = executor_for(kafka, target, tmp_path)
        yield SimpleNamespace(operator=executor, wait_until_reachable=AsyncMock(), snapshot=AsyncMock())

    def run_command(work: Callable[[], Coroutine[Any, Any, int]]) -> None:
        try:
            sys.exit(asyncio.run(work()))
        except AdapterError as error:
            sys.exit(exit_code_for(error))

    for name in ("changes.run_change", "topics.changing", "topics.creating", "records.produce_runner"):
        monkeypatch.setattr(import_module(f"ktui.tui.cli.{name}"), "open_cluster", open_cluster)
    for name in (
        "changes.change_command",
        "topics.changing",
        "topics.creating",
        "groups.deleting",
        "records.produce",
    ):
        monkeypatch.setattr(import_module(f"ktui.tui.cli.{name}"), "run_command", run_command)
    return kafka


@pytest.mark.parametrize(
    "line",
    ["topic delete orders others", "group delete billing audit", "group delete billing", "produce orders"],
)
def test_a_dry_run_needs_no_confirmation_or_input(
    kafka: SimulatedCluster, line: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(f"{line} --dry-run --read-only") == 0
    output = capsys.readouterr()
    assert output.out.startswith("Would send ")
    assert "would be blocked: Changes are disabled in read-only mode" in output.err
    assert kafka.changes == []


@pytest.mark.slow
def test_topic_deletion_warns_about_recent_writes_in_a_dry_run_and_in_its_prompt(
    kafka: SimulatedCluster, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    warning = "Records were written within the last hour."
    monkeypatch.setattr(
        delete_topic, "fetch_last_write", AsyncMock(return_value=int(time.time() - 600) * 1000)
    )
    assert run("topic delete orders --dry-run") == 0
    assert f"note: {warning}" in capsys.readouterr().err
    monkeypatch.setattr(changing, "check_confirmed_names", lambda *_: None)  # It requires a terminal.
    monkeypatch.setattr(changing, "prompt_line", prompt := AsyncMock(return_value="no"))
    assert run("topic delete orders") == 3
    assert warning in prompt.call_args.args[0]


@pytest.mark.parametrize(
    "line",
    [
        "produce orders -b 127.0.0.1:1 --key --dry-run",
        "produce --topic orders -b 127.0.0.1:1 --key --dry-run",
        "quota set -b 127.0.0.1:1 --producer-rate 1M --user --dry-run",
        "group reset -b 127.0.0.1:1 --to-latest --execute -- -billing --dry-run",
        "quota set -b 127.0.0.1:1 --producer-rate 1M --user --validate-only",
        "topic create orders -b 127.0.0.1:1 --config --validate-only",
    ],
)
def test_dry_run_flag_in_the_position_of_a_value_is_a_usage_error(line: str) -> None:
    with pytest.raises(click.UsageError, match=f"{line.split()[-1]} was read as a value"):
        command_line().main(line.split(), standalone_mode=False)


def test_dry_run_flag_is_treated_as_plain_text_if_it_follows_an_equals_sign(kafka: SimulatedCluster) -> None:
    assert run("group delete billing --confirm=--dry-run") == 3


@pytest.mark.parametrize(
    ("line", "flag"),
    [
        ("topic create orders", "--if-not-exists"),
        ("topic alter missing --partitions 3", "--if-exists"),
        ("topic delete missing --confirm missing", "--if-exists"),
    ],
)
def test_if_exists_and_if_not_exists_options_exit_0_when_there_is_nothing_to_do(
    kafka: SimulatedCluster, line: str, flag: str
) -> None:
    assert (run(line), run(f"{line} {flag}")) == (1, 0)
    assert kafka.changes == []


@pytest.mark.slow
def test_if_exists_option_skips_missing_topics_but_still_reports_other_errors(
    kafka: SimulatedCluster,
) -> None:
    assert run("topic alter orders --partitions 1 --if-exists") == 1
    assert run("topic delete missing orders --confirm missing --confirm orders --if-exists") == 0
    assert asyncio.run(kafka.admin.topic("orders")) is None
