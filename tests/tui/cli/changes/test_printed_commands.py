"""The command that a refusal prints works at once, and lifts no safeguard that the user has not lifted."""

import asyncio
import json
import re
import shlex

import pytest

from ktui.adapters.changes.operations.alter_config import AlterConfig
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.changes.topic_spec import parse_configs
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.client.connections.cluster_options import options_for_changes, options_with_zookeeper
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.cli.exits import ExitCode
from tests.adapters.changes.unmeasured.cluster_rows import CLUSTER_ROWS
from tests.adapters.changes.unmeasured.record_rows import RECORD_ROWS
from tests.adapters.changes.unmeasured.row import Stage
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.tui.cli.changes.simulated_shell import shell_for

CONNECTIONS = pytest.mark.parametrize("connection", ["-p dev", "-p prod --allow-writes"], ids=["dev", "prod"])
ROWS = CLUSTER_ROWS | {"send-back": RECORD_ROWS["dead letter sent back twice"]}
HARMFUL = [name for name, row in ROWS.items() if row.kind]


@pytest.mark.slow
@CONNECTIONS
@pytest.mark.parametrize("name", HARMFUL)
def test_printed_command_makes_the_refused_change(name, connection, tmp_path, monkeypatch, capsys):
    cluster = SimulatedCluster()
    change = asyncio.run(ROWS[name].set_up(Stage(cluster, tmp_path, True)))
    cluster.on_change = lambda: None  # No consumer overwrites a reset.
    run = shell_for(cluster, tmp_path, monkeypatch, capsys)
    typed = shlex.join(operation_for(change).command_args(change))

    refused = run(f"{typed} {connection}")
    assert (refused.code, cluster.changes) == (3, []), refused.err
    command = refused.printed_command
    overrides = r"--(?:allow(?!-principal)|ignore|assume)-\S+"
    assert re.findall(overrides, command) == re.findall(overrides, connection), refused.err

    accepted = run(command)
    assert accepted.code == ExitCode.DONE, accepted.err
    assert cluster.changes


@pytest.mark.slow
@CONNECTIONS
def test_printed_command_creates_all_topics_and_still_skips_existing_ones(
    connection, tmp_path, monkeypatch, capsys
):
    cluster = SimulatedCluster(topics={"old": 1})
    run = shell_for(cluster, tmp_path, monkeypatch, capsys)
    refused = run(
        f"topic create a old b --if-not-exists --config segment.ms=7 --config retention.ms=30s {connection}"
    )
    assert (refused.code, set(cluster.topics)) == (3, {"old"})
    assert "retention.ms=30s" in refused.printed_command
    assert [run(refused.printed_command).code for _ in range(2)] == [0, 0]
    assert set(cluster.topics) == {"old", "a", "b"}


@pytest.mark.slow
@CONNECTIONS
@pytest.mark.parametrize("name", ["rollback of a running reassignment", "superset of a running reassignment"])
def test_printed_cancellation_lets_the_refused_reassignment_run(
    name, connection, tmp_path, monkeypatch, capsys
):
    cluster = SimulatedCluster()
    change = asyncio.run(ROWS[name].set_up(Stage(cluster, tmp_path, True)))
    run = shell_for(cluster, tmp_path, monkeypatch, capsys)
    typed = f"{shlex.join(operation_for(change).command_args(change))} {connection}"
    refused = run(typed)
    assert (refused.code, cluster.changes) == (3, []), refused.err
    cancelled = run(refused.err.partition("first cancel it with:")[2].strip())
    assert (cancelled.code, cluster.moving) == (0, {}), cancelled.err
    assert run(typed).code == ExitCode.DONE


@pytest.mark.slow
def test_undo_command_gives_a_doubtful_old_value_its_unit(tmp_path, monkeypatch, capsys):
    cluster = SimulatedCluster(topics={"a": 1, "b": 1})
    for name in "ab":
        cluster.configs[name]["segment.ms"] = "100"
    run = shell_for(cluster, tmp_path, monkeypatch, capsys)
    changed = run("config set --topic a --topic b segment.ms=1h --json -p dev")
    undone = run(json.loads(changed.out)["changes"][0]["plan"]["undo"].partition("ktui ")[2])
    assert (undone.code, cluster.configs["a"]["segment.ms"]) == (0, "100"), undone.err


@pytest.mark.slow
def test_command_of_a_broker_change_keeps_its_unit(tmp_path, monkeypatch, capsys):
    change = AlterConfig(ConfigOwner.all_brokers(), parse_configs(["log.roll.ms=500ms"]))
    cluster = SimulatedCluster(topics={"a": 1})
    cluster.properties["log.roll.ms"] = "3600000"
    run = shell_for(cluster, tmp_path, monkeypatch, capsys)
    ended = run(f"{shlex.join(operation_for(change).command_args(change))} -p dev")
    assert ended.code == ExitCode.DONE, ended.err


@pytest.mark.slow
def test_wrong_phrase_for_a_pattern_is_answered_with_the_right_one(tmp_path, monkeypatch, capsys):
    cluster = SimulatedCluster(topics={"tmp.a": 1, "tmp.b": 1})
    run = shell_for(cluster, tmp_path, monkeypatch, capsys)
    refused = run("topic delete --match 'tmp.*' --confirm yes -p dev")
    assert refused.code == 3
    assert "does not match 'delete 2 topics'" in refused.err


def test_allow_writes_is_repeated_only_for_changes_and_only_if_it_was_given():
    given = ConnectionConfig(name="prod", allows_writes=True)
    of_profile = ConnectionConfig(name="prod", allows_writes=True, profile_allows_writes=True)
    assert options_for_changes(given) == ["--profile", "prod", "--allow-writes"]
    assert options_for_changes(of_profile) == options_with_zookeeper(given) == ["--profile", "prod"]
