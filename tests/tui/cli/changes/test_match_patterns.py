"""The patterns that `--match` accepts, and the effect of the other options on the topics that they select."""

import json
import re
import sys
from contextlib import asynccontextmanager
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import AsyncMock

import click
import pytest

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.operations.alter_config import AlterConfig
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.tui.cli import exits
from ktui.tui.cli.changes import matching
from ktui.tui.cli.changes.matching import parse_patterns
from ktui.tui.cli.configs import commands as config_commands
from ktui.tui.cli.exits import ExitCode
from ktui.tui.cli.topics import changing
from ktui.tui.cli.topics.commands import delete_topics, export_topics
from tests.adapters.changes.destructive.scenario import BACKUPS, append, backed_up
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.tui.cli.changes.change_runner import executor_for, run

RECORDS = {"tmp.a": [[1, 2], [3]], "tmp.b": [[4]]}
"""The records in each partition of the topics that `tmp.*` matches."""
EVERY_TOPIC = {*RECORDS, "orders"}
BY_PATTERN = "topic delete --match tmp.* --confirm 'delete 2 topics'"
BY_NAME = "topic delete tmp.a tmp.b --confirm tmp.a --confirm tmp.b"
SET = "config set retention.ms=-1 --match tmp.* --confirm 'change 2 topics'"
UNSET = "config delete segment.ms --match tmp.* --confirm 'change 2 topics'"
OVERRIDES = {"segment.ms": "86400000"}
EITHER_SELECTION = pytest.mark.parametrize("deletion", [BY_PATTERN, BY_NAME], ids=["pattern", "names"])
EVERY_COMMAND = pytest.mark.parametrize("line", [BY_PATTERN, SET, UNSET], ids=["deletion", "set", "unset"])


@pytest.fixture
def kafka(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> SimulatedCluster:
    """Return the cluster that commands reach. Their working directory is empty."""
    cluster = SimulatedCluster(topics={"orders": 1})
    cluster.properties["log.retention.ms"] = "-1"
    for name, partitions in RECORDS.items():
        for log, numbers in zip(cluster.create(name, len(partitions)), partitions, strict=True):
            append(log, numbers)
    cluster.configs |= {name: dict(OVERRIDES) for name in EVERY_TOPIC}

    @asynccontextmanager
    async def open_cluster(target, **_):
        async with cluster.connected():
            executor = executor_for(cluster, target, tmp_path)
            yield SimpleNamespace(operator=executor, wait_until_reachable=AsyncMock())

    for module in (matching, changing):
        monkeypatch.setattr(module, "open_cluster", open_cluster)
    monkeypatch.setattr(exits, "exit_process", sys.exit)
    monkeypatch.chdir(tmp_path)
    return cluster


@pytest.fixture
def planned(kafka: SimulatedCluster, monkeypatch: pytest.MonkeyPatch) -> list[Change]:
    """Return the list of the changes that commands have passed to the executor."""
    changes: list[Change] = []
    plan = ChangeExecutor.plan

    def record_and_plan(executor: ChangeExecutor, change: Change):
        changes.append(change)
        return plan(executor, change)

    monkeypatch.setattr(ChangeExecutor, "plan", record_and_plan)
    return changes


@pytest.mark.parametrize("text", ["", " ", " *", "tmp.{a,b*,c}", "tmp.,*", "^tmp.*", "a|b", "$PREFIX*"])
def test_text_that_is_not_one_pattern_is_refused(text: str) -> None:
    with pytest.raises(click.UsageError, match="--match"):
        parse_patterns(["tmp.*", text])


def test_patterns_are_kept_as_typed_without_repeats() -> None:
    assert parse_patterns(["Tmp_a-[!0-4].?*", "b*", "b*"]) == ("Tmp_a-[!0-4].?*", "b*")


@pytest.mark.slow
@EITHER_SELECTION
def test_every_record_is_in_a_backup_before_its_topic_is_deleted(kafka, deletion) -> None:
    at_deletion = []
    kafka.on_change = lambda: at_deletion.append(backed_up())
    assert run(f"{deletion} --backup {BACKUPS}") == ExitCode.DONE
    assert set(kafka.topics) == {"orders"}
    assert at_deletion[0]["tmp.a"] == RECORDS["tmp.a"]
    assert at_deletion[1:] == [RECORDS]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("deletion", "kept"),
    [(BY_PATTERN, EVERY_TOPIC), (BY_NAME, {"tmp.b", "orders"})],
    ids=["pattern", "names"],
)
def test_topic_is_kept_if_its_records_cannot_be_backed_up(kafka, capsys, deletion, kept) -> None:
    kafka.denied.add("tmp.b")
    assert run(f"{deletion} --backup {BACKUPS}") != ExitCode.DONE
    assert set(kafka.topics) == kept
    assert "tmp.b was not deleted, because its backup failed" in capsys.readouterr().err


@pytest.mark.slow
@EITHER_SELECTION
def test_nothing_is_deleted_if_the_backup_directory_is_unusable(kafka, deletion) -> None:
    BACKUPS.touch()
    assert run(f"{deletion} --backup {BACKUPS}") == ExitCode.GUARDED
    assert kafka.changes == []


@pytest.mark.slow
@EITHER_SELECTION
@pytest.mark.parametrize(
    ("options", "fields"),
    [
        ("", {}),
        ("--backup d", {"backup_directory": Path("d")}),
        ("--backup d --assume-compacted", {"backup_directory": Path("d"), "assumes_compaction": True}),
        ("--ignore-disputed-metadata", {"ignores_dispute": True}),
        ("--ignore-tiered-storage", {"ignores_tiered_storage": True}),
    ],
)
def test_each_option_reaches_the_deletion_of_every_topic(planned, deletion, options, fields) -> None:
    assert run(f"{deletion} {options} --dry-run") == ExitCode.DONE
    deletions = planned[0].topics if deletion == BY_PATTERN else planned
    assert list(deletions) == [DeleteTopic(name, **fields) for name in RECORDS]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "fields", "configs"),
    [
        (SET, {"sets": {"retention.ms": "-1"}}, {**OVERRIDES, "retention.ms": "-1"}),
        (
            f"{SET} --delete-config segment.ms --ignore-elr",
            {"sets": {"retention.ms": "-1"}, "deletes": ("segment.ms",), "ignores_elr": True},
            {"retention.ms": "-1"},
        ),
        (UNSET, {"deletes": ("segment.ms",)}, {}),
        (f"{UNSET} --ignore-elr", {"deletes": ("segment.ms",), "ignores_elr": True}, {}),
    ],
)
def test_each_option_reaches_the_config_change_of_every_topic(kafka, planned, line, fields, configs) -> None:
    assert run(line) == ExitCode.DONE
    assert list(planned[0].topics) == [AlterConfig(ConfigOwner.topic(name), **fields) for name in RECORDS]
    assert kafka.configs == {"orders": OVERRIDES, "tmp.a": configs, "tmp.b": configs}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "code"),
    [
        *((f"{line} --dry-run", ExitCode.DONE) for line in (BY_PATTERN, SET, UNSET)),
        *((f"{line} --validate-only", ExitCode.DONE) for line in (SET, UNSET)),
        *((line.replace("2 topics", "3 topics"), ExitCode.GUARDED) for line in (BY_PATTERN, SET, UNSET)),
        *((f"{line} --match missing*", ExitCode.REFUSED) for line in (BY_PATTERN, SET, UNSET)),
        ("topic delete --match missing* --if-exists", ExitCode.DONE),
    ],
)
def test_trial_wrong_confirmation_or_unmatched_pattern_changes_nothing(kafka, line, code) -> None:
    assert run(line) == code
    assert set(kafka.topics) == EVERY_TOPIC
    assert kafka.configs == dict.fromkeys(EVERY_TOPIC, OVERRIDES)


@pytest.mark.slow
def test_if_exists_skips_only_the_pattern_that_matches_nothing(kafka) -> None:
    assert run(f"{BY_PATTERN} --match missing* --if-exists") == ExitCode.DONE
    assert set(kafka.topics) == {"orders"}


@pytest.mark.slow
@EVERY_COMMAND
def test_json_reports_the_change(kafka, capsys, line) -> None:
    assert run(f"{line} --json") == ExitCode.DONE
    assert json.loads(capsys.readouterr().out)["changed"] is True


@pytest.mark.parametrize(
    "line",
    [
        f"{BY_PATTERN} orders",
        f"{BY_PATTERN} --confirm orders",
        *(f"{SET} {other}" for other in ("--topic orders", "--broker 1", "--broker-defaults", "--group g")),
    ],
)
def test_second_selection_beside_a_pattern_is_refused(kafka, line) -> None:
    with pytest.raises(click.UsageError, match="--match"):
        run(line)
    assert kafka.log == []


@pytest.mark.parametrize("command", [delete_topics, config_commands.set_, config_commands.delete])
def test_every_option_of_a_command_with_match_appears_in_these_tests(command: click.Command) -> None:
    """A pattern has its own path from the options to the change, so a new option is easily left out there."""

    def flags(of: click.Command) -> set[str]:
        return {each.opts[0] for each in of.get_params(click.Context(of)) if each.opts[0].startswith("--")}

    tested = set(re.findall(r"--[a-z-]+", Path(__file__).read_text()))
    assert flags(command) - flags(export_topics) - tested == set()
