"""`ktui partition balance` on a simulated cluster: its plan, its JSON, and starting, resuming and cancelling."""

import asyncio
import json
import sys
from collections.abc import AsyncIterator, Callable, Coroutine
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import AsyncMock

import click
import pytest

from ktui.adapters.changes.plan import ChangeProgress, ChangeStage
from ktui.adapters.changes.reassignments.batched.journal import BatchSettings, MoveJournal
from ktui.adapters.changes.reassignments.batched.journal_file import open_journal
from ktui.adapters.changes.reassignments.reassignment_file import read_reassignment_file
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.partitions.model import Move
from ktui.tui.cli.exits import _print_interruptions, exit_code_for, print_error
from ktui.tui.cli.partitions import balance
from ktui.tui.cli.partitions.balance_progress import LOG_INTERVAL_S, PlanningProgress, RunProgress
from ktui.tui.cli.root import command_line
from tests.adapters.changes.uneven_cluster import UnevenCluster
from tests.support.network.non_kafka_servers import closed_port

Capture = pytest.CaptureFixture[str]
INTERRUPTED = 130


@pytest.fixture
def cluster(monkeypatch: pytest.MonkeyPatch) -> UnevenCluster:
    """Run the command in this process, against a cluster whose fourth broker is empty."""
    cluster = UnevenCluster()

    @asynccontextmanager
    async def open_cluster(target: ConnectionConfig, **_: bool) -> AsyncIterator[Any]:
        snapshot = AsyncMock(side_effect=cluster.snapshot)
        yield SimpleNamespace(
            operator=cluster.executor(target), wait_until_reachable=AsyncMock(), snapshot=snapshot
        )

    def run_command(work: Callable[[], Coroutine[Any, Any, int]]) -> None:
        try:
            with suppress(asyncio.CancelledError):
                sys.exit(asyncio.run(work()))
            _print_interruptions()
            sys.exit(INTERRUPTED)
        except AdapterError as error:
            print_error(str(error))
            sys.exit(exit_code_for(error))

    monkeypatch.setattr(balance, "open_cluster", open_cluster)
    monkeypatch.setattr(balance, "run_command", run_command)
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setenv("KTUI_ASCII", "1")
    return cluster


def run(*options: str) -> object:
    with pytest.raises(SystemExit) as exited:
        command_line().main(["partition", "balance", *options, "-b", closed_port()], standalone_mode=False)
    return exited.value.code


def interrupt_a_balance(cluster: UnevenCluster) -> None:
    """Leave a balance unfinished, with one move in progress."""

    def interrupt() -> None:
        if cluster.copying and (task := asyncio.current_task()):
            cluster.on_tick = lambda: None
            task.cancel()

    cluster.stall()
    cluster.on_tick = interrupt
    assert run("--execute", "--max-moves", "1") == INTERRUPTED
    assert cluster.throttles


@pytest.mark.slow
@pytest.mark.parametrize("options", [(), ("--dry-run",), ("--read-only",)])
def test_balance_only_prints_its_plan_if_the_execute_flag_is_omitted(
    cluster: UnevenCluster, capsys: Capture, options: tuple[str, ...]
) -> None:
    assert run(*options) == 0
    out, err = capsys.readouterr()
    assert out.isascii()
    assert max(map(len, out.splitlines())) < 80
    assert "     4  ++++++++++............|....     0   0%  2.9Ki  38%  2.9Ki  38%    0 > " in out
    assert "orders: 2 of 6 replicas on broker" in out
    assert "Takes about 1 s at 50 MB/s per broker" in out
    assert "nothing was changed" in err
    assert "\r" not in err
    assert (cluster.started, cluster.throttles, cluster.audit(), cluster.journal()) == ([], {}, [], None)
    assert {path.name for path in cluster.state_directory.glob("*")} <= {"ktui.log"}


@pytest.mark.slow
def test_balance_json_and_saved_plan_file_contain_the_same_reassignments(
    cluster: UnevenCluster, capsys: Capture, tmp_path: Path
) -> None:
    assert run("--json", "--throttle", "100", "--save-plan", str(tmp_path / "plan.json")) == 0
    plan = json.loads(capsys.readouterr().out)
    stages = [[one[f"{stage}_bytes"] for stage in ("before", "peak", "after")] for one in plan["brokers"]]
    assert stages == [[4_000, 4_000, 3_000]] * 3 + [[0, 3_000, 3_000]]
    assert [one["before_leaders"] for one in plan["brokers"]] == [2, 2, 2, 0]
    assert sorted(one["after_leaders"] for one in plan["brokers"]) == [1, 1, 2, 2]
    assert plan["most_concentrated_topic"]["after"]["replicas"] == 2
    assert (plan["moved_bytes"], plan["reachable"], plan["why"], plan["estimated_s"]) == (
        3_000,
        True,
        None,
        30,
    )
    for move in plan["moves"]:
        assert (tuple(move["from"]), move["bytes"]) == (
            cluster.row((move["topic"], move["partition"])).replicas,
            1_000,
        )
    assert read_reassignment_file(tmp_path / "plan.json") == {
        (move["topic"], move["partition"]): tuple(move["to"]) for move in plan["moves"]
    }


@pytest.mark.slow
def test_save_plan_option_overwrites_an_earlier_plan_but_refuses_an_unrelated_file(
    cluster: UnevenCluster, capsys: Capture, tmp_path: Path
) -> None:
    path = tmp_path / "client.properties"
    path.write_text("security.protocol=SSL")
    assert run("--execute", "--save-plan", str(path)) == 2
    assert "is not a reassignment plan" in capsys.readouterr().err
    assert (path.read_text(), cluster.started) == ("security.protocol=SSL", [])
    path.write_text("")
    for options in (("--below", "90"), (), ()):
        assert run(*options, "--save-plan", str(path)) == 0
    assert len(read_reassignment_file(path)) == 3


@pytest.mark.slow
def test_resumed_balance_shows_the_bytes_to_move_as_unknown_if_a_partition_size_is_unknown(
    cluster: UnevenCluster, capsys: Capture
) -> None:
    async def save_journal() -> None:
        moves = [Move(("orders", 0), (1, 2), (4, 2), None)]
        async with open_journal(
            MoveJournal.create(cluster.state_directory, cluster.cluster_id, moves, BatchSettings(10**6))
        ):
            pass

    asyncio.run(save_journal())
    assert run("--resume", "--dry-run", "--json") == 0
    plan = json.loads(capsys.readouterr().out)
    assert (plan["moved_bytes"], plan["estimated_s"]) == (None, None)
    assert run("--resume", "--dry-run") == 0
    assert capsys.readouterr().out.endswith("1 partition of 1 topic, size unknown.\n")


@pytest.mark.slow
def test_executed_balance_evens_out_replicas_so_a_second_run_moves_nothing(
    cluster: UnevenCluster, capsys: Capture
) -> None:
    rates: set[str] = set()
    cluster.on_start = lambda _: rates.update(cluster.settings["4"].values())
    assert run("--execute", "--json") == 0
    assert len(json.loads(capsys.readouterr().out)["moves"]) == 3
    assert (cluster.replica_counts(), rates, cluster.throttles) == ([3, 3, 3, 3], {"50000000"}, {})
    assert run("--execute") == 0
    assert "Nothing to move: the brokers shown are balanced." in capsys.readouterr().out
    assert [(one["operation"], one.get("outcome")) for one in cluster.audit()] == [
        ("balance-disks", None),
        ("balance-disks", "done"),
    ]


def test_balance_warns_and_moves_nothing_if_disk_usage_cannot_get_under_the_limit(
    cluster: UnevenCluster, capsys: Capture
) -> None:
    assert run("--limit", "5%", "--execute") == 0
    out, err = capsys.readouterr()
    assert "no worthwhile move gets closer" in out
    assert "above the limit of 5%" in err
    assert cluster.started == []


@pytest.mark.slow
@pytest.mark.parametrize("options", [("--resume",), ("--resume", "--execute", "--throttle", "7M")])
def test_new_balance_is_refused_until_the_interrupted_balance_is_resumed(
    cluster: UnevenCluster, capsys: Capture, options: tuple[str, ...]
) -> None:
    interrupt_a_balance(cluster)
    assert "--resume" in capsys.readouterr().err
    assert run("--execute") == 3
    out, err = capsys.readouterr()
    assert (out, "--resume" in err, "--cancel" in err) == ("", True, True)
    assert run("--resume", "--dry-run") == 0
    assert len(cluster.started) == 1
    cluster.unstall()
    rates: set[str] = set()
    cluster.on_start = lambda _: rates.update(cluster.settings["4"].values())
    assert run(*options) == 0
    assert rates == {"7000000" if "7M" in options else "50000000"}
    assert (cluster.replica_counts(), cluster.throttles, cluster.journal()) == ([3, 3, 3, 3], {}, None)
    first, *_, last = cluster.audit()
    assert (last["operation"], last["parameters"]["run"]) == ("resume-balance", first["parameters"]["run"])


@pytest.mark.slow
@pytest.mark.parametrize("flag", ["--resume", "--cancel"])
def test_read_only_mode_refuses_to_resume_or_cancel_an_interrupted_balance(
    cluster: UnevenCluster, flag: str
) -> None:
    interrupt_a_balance(cluster)
    assert run(flag, "--read-only") == 3
    assert cluster.audit()[-1]["phase"] == "refused"
    assert len(cluster.copying) == 1


@pytest.mark.slow
@pytest.mark.parametrize("flag", ["--resume", "--cancel"])
def test_interrupted_balance_cannot_be_resumed_or_cancelled_on_a_different_cluster(
    cluster: UnevenCluster, capsys: Capture, flag: str
) -> None:
    interrupt_a_balance(cluster)
    assert run(flag, "--expect-cluster-id", "another") == 3
    cluster.cluster_id = "another"
    assert run(flag) == 0
    assert "No unfinished balance" in capsys.readouterr().err
    assert (len(cluster.started), len(cluster.copying), bool(cluster.throttles)) == (1, 1, True)


@pytest.mark.slow
def test_cancelling_a_balance_removes_the_reassignment_and_the_throttle(
    cluster: UnevenCluster, capsys: Capture
) -> None:
    interrupt_a_balance(cluster)
    assert run("--cancel") == 0
    assert (cluster.replica_counts(), cluster.throttles, cluster.journal()) == ([4, 4, 4, 0], {}, None)
    assert cluster.audit()[-1]["operation"] == "cancel-balance"
    capsys.readouterr()
    assert run("--cancel") == run("--resume", "--json") == 0
    out, err = capsys.readouterr()
    assert (json.loads(out)["moves"], err.count("No unfinished balance")) == ([], 2)


@pytest.mark.parametrize(
    ("options", "message"),
    [
        *(
            (("--below", text), "--below: expected a percentage")
            for text in ("0", "0.8", "101", "nan", "-5", "8 0")
        ),
        (("--limit", "full"), "--limit: expected a percentage"),
        (("--limit", ""), "--limit: must not be empty"),
        (("--throttle", "0"), "--throttle: expected bytes per second"),
        (("--max-moves", "0"), "--max-moves: must be at least 1"),
        (("--to-broker", "x"), "--to-broker: must be a whole number"),
        (("--resume", "--below", "80"), "--resume and --below cannot be used together"),
        (("--resume", "--cancel"), "--cancel and --resume cannot be used together"),
    ],
)
@pytest.mark.usefixtures("cluster")
def test_invalid_balance_options_are_usage_errors(options: tuple[str, ...], message: str) -> None:
    with pytest.raises(click.UsageError, match=message):
        run(*options)


@pytest.mark.slow
def test_balance_exits_2_for_unusable_arguments_such_as_an_unknown_broker(
    cluster: UnevenCluster, capsys: Capture, tmp_path: Path
) -> None:
    assert run("--to-broker", "9") == 2
    assert "Broker 9 does not exist" in capsys.readouterr().err
    assert run("--execute", "--save-plan", str(tmp_path)) == 2
    assert "Cannot save the plan" in capsys.readouterr().err
    cluster.disk_bytes = -1
    assert run("--below", "80%") == 2
    assert "do not report the size of their disks" in capsys.readouterr().err
    assert run("--json") == 0
    assert json.loads(capsys.readouterr().out)["brokers"][0]["capacity_bytes"] is None
    assert cluster.started == []


def test_balance_erases_its_progress_line_when_planning_finishes(capsys: Capture) -> None:
    with PlanningProgress(is_terminal=True) as progress:
        progress.report(0.4)
    progress.report(0.5)
    out, err = capsys.readouterr()
    assert (out, "Planning: 40%" in err, err.split("\r")[-2].strip()) == ("", True, "")


@pytest.mark.parametrize(("is_terminal", "routine_lines"), [(False, 3), (True, 0)])
def test_balance_prints_progress_periodically_but_reports_a_pause_immediately(
    capsys: Capture, *, is_terminal: bool, routine_lines: int
) -> None:
    running = "Reassigning: {} of 99 partitions done, about 3 min left."
    paused = "Paused: broker 2 is down. ktui continues automatically. {} of 99 partitions done."
    now = 0.0
    with RunProgress(is_terminal=is_terminal, monotonic=lambda: now) as progress:
        for step, text in enumerate([running] * 8 + [paused] * 3 + [running] * 2):
            now = step * LOG_INTERVAL_S / 6
            progress.report(ChangeProgress(ChangeStage.WAITING, text.format(step)))
    err = capsys.readouterr().err
    assert (err.count("ktui: Reassigning"), err.count("ktui: Paused")) == (routine_lines, 1)
    assert err.count("\rReassigning") == (10 if is_terminal else 0)
