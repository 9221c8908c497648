"""Every suggested command can be pasted, and names the cluster that it is meant for."""

import ast
import re
import shlex
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from functools import cache
from pathlib import Path

import click
import pytest

from ktui.adapters.changes.reassignments.batched.advice import how_to_continue
from ktui.adapters.changes.reassignments.throttle import CLEAR_THROTTLE_COMMAND
from ktui.adapters.client.connections.cluster_options import cluster_options, options_with_zookeeper
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.suggestions import naming_cluster, split_commands, suggest
from ktui.adapters.problems.model import Problem, ProblemKind, ProblemSubject, Severity, SuggestedAction
from ktui.tui.cli.connect_option import with_connect
from ktui.tui.cli.fitting.prose import wrap
from ktui.tui.cli.options import connection_options
from ktui.tui.cli.watch.output import alert_annotations
from ktui.tui.problems.document import problem_document
from ktui.tui.text.console_commands import for_console
from ktui.widgets.text.cells import line, plain
from tests.adapters.changes.examples import EXAMPLES
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.tui.cli.changes.change_runner import executor_for
from tests.tui.cli.example_parser import parse

ROOT = Path(__file__).parents[3]
ADDRESS = Address("127.0.0.1", 1)
TARGETS = {
    ("profile", "eu. staging"): ConnectionConfig(name="eu. staging"),
    ("bootstrap_server", str(ADDRESS)): ConnectionConfig(bootstrap_servers=(ADDRESS,)),
    ("bootstrap_controller", str(ADDRESS)): ConnectionConfig(bootstrap_controllers=(ADDRESS,)),
    ("zookeeper", f"{ADDRESS}/kafka"): ConnectionConfig(zookeeper=f"{ADDRESS}/kafka"),
}
SUBJECT = ProblemSubject(
    broker=1, controller=3, topic="-a", group="-b c", connector="d", place="0", start_offset=4, directory_id="e"
)  # fmt: skip


@cache
def options_of(command: str) -> Mapping[str, object]:
    return parse(shlex.split(command)[1:]).params


def option_of(command: str, name: str) -> object:
    return options_of(command)[name]


def complete_commands(prose: str) -> list[str]:
    """Return the commands that would run if they were pasted, as opposed to the names of commands."""
    found = []
    for words in re.findall(r"\bktui ([a-z]+(?: [\w=:-]+)*)", prose):
        with suppress(click.ClickException):
            found += [] if isinstance(parse(words.split()).command, click.Group) else [words]
    return found


@pytest.mark.slow
@pytest.mark.parametrize(("option", "value"), TARGETS)
def test_commands_of_problems_name_their_cluster_beside_the_released_field(option, value):
    options = cluster_options(TARGETS[option, value])
    commands = []
    for action in SuggestedAction:
        problem = Problem(ProblemKind.HANGING_TRANSACTION, SUBJECT, Severity.RED, next=action)
        with naming_cluster(options):
            document = problem_document(problem)
        command = document["next_command"]
        assert value not in document["next"]
        assert (command is not None) == document["next"].startswith("ktui ")
        assert alert_annotations(None, problem, options=options).get("next_command") == command
        commands += command.split(" && ") if command else []
    assert len(commands) > 10
    assert {option_of(command, option) for command in commands} == {value}


@pytest.mark.slow
@pytest.mark.parametrize(("option", "value"), [*TARGETS][:2])
@pytest.mark.parametrize("name", EXAMPLES)
async def test_commands_of_plans_and_outcomes_name_their_cluster(name, option, value, tmp_path):
    EXAMPLES[name].prepare(kafka := SimulatedCluster())
    executor = executor_for(kafka, TARGETS[option, value], tmp_path)
    plan = await executor.plan(EXAMPLES[name].change)
    outcome = await executor.apply(plan, typed=plan.confirmation.expected)
    texts = (plan.command, plan.undo, *plan.facts, *plan.warnings, *outcome.notes, outcome.rollback_command)
    parts = [part for text in texts for part in split_commands(text or "")]
    assert {option_of(text, option) for _, text, _ in parts if text} == {value}
    assert [words for prose, _, _ in parts for words in complete_commands(prose)] == []


@pytest.mark.slow
@pytest.mark.parametrize("servers", [(ADDRESS,), ()], ids=["with-brokers", "alone"])
@pytest.mark.parametrize("name", EXAMPLES)
async def test_commands_of_plans_and_outcomes_keep_the_zookeeper_options(name, servers, tmp_path):
    EXAMPLES[name].prepare(kafka := SimulatedCluster())
    target = ConnectionConfig(servers, zookeeper=f"{ADDRESS}/kafka", zk_config="zk.properties")
    executor = executor_for(kafka, target, tmp_path)
    plan = await executor.plan(EXAMPLES[name].change)
    outcome = await executor.apply(plan, typed=plan.confirmation.expected)
    texts = (plan.command, plan.undo, *plan.facts, *plan.warnings, *outcome.notes, outcome.rollback_command)
    commands = [command for text in texts for _, command, _ in split_commands(text or "") if command]
    found = {(options["zookeeper"], options["zk_config"]) for options in map(options_of, commands)}
    assert found == {(target.zookeeper, target.zk_config)}


@pytest.mark.slow
def test_no_message_of_a_change_tells_users_to_run_a_command_without_its_cluster():
    for path in (ROOT / "adapters/changes").rglob("*.py"):
        source = path.read_text()
        assert not re.search(r"run:? ktui |ktui partition \w+ --", source), path
        for node in ast.parse(source).body:  # A constant would keep the cluster of its first import.
            if isinstance(node, ast.Assign | ast.AnnAssign):
                assert not re.search(r"suggest\(|\{(\w+_COMMAND|STATUS)\}", ast.unparse(node)), path


def test_running_command_names_its_cluster_until_it_ends():
    command = click.command()(connection_options(lambda target: suggest("status")))
    suggested = command.main(["-b", str(ADDRESS)], standalone_mode=False)
    assert (option_of(suggested, "bootstrap_server"), suggest("status")) == (str(ADDRESS), "ktui status")


def test_commands_for_an_unfinished_run_are_set_apart_from_the_punctuation():
    assert re.findall("`(.+?)`", how_to_continue()) == [
        "ktui partition balance --resume",
        "ktui partition balance --cancel",
    ]


def test_commands_are_wrapped_whole():
    with naming_cluster(("--profile", "eu. staging")):
        both = f"$ {CLEAR_THROTTLE_COMMAND} && {suggest('status')}"
    assert [text.strip() for text in wrap(f"Run {both} and wait.", 40)] == ["Run", both, "and wait."]


@pytest.mark.parametrize(("key", "action"), [("F9", "press F9"), ("", "run :clear-throttle")])
def test_console_shows_the_bound_key_and_keeps_other_commands(key, action):
    with naming_cluster(("--profile", "eu. staging")):
        texts = (f"Then run: {CLEAR_THROTTLE_COMMAND}", how_to_continue(), f"Then run {suggest('status')}")
    throttle, balance, status = map(plain, for_console(map(line, texts), lambda _: key))
    assert throttle == f"Then {action} in :reassignments."
    assert re.findall(r"run (\S+)\.", balance) == [":balance", ":cancel-balance"]
    assert status == texts[-1]


@pytest.mark.slow
@pytest.mark.parametrize("twin_at", [None, "http://b:8083"])
def test_only_the_command_for_a_connector_repeats_the_typed_connect_workers(twin_at):
    target = with_connect(ConnectionConfig((ADDRESS,)), "http://ann:hunter2@a:8083,http://b:8083")
    workers = set()
    for action in SuggestedAction:
        problem = Problem(
            ProblemKind.TASK_FAILED, replace(SUBJECT, connect=twin_at), Severity.RED, next=action
        )
        commands = alert_annotations(None, problem, options=options_with_zookeeper(target)).get(
            "next_command"
        )
        for command in commands.split(" && ") if commands else ():
            workers.add(parse(shlex.split(command)[1:]).params.get("connect"))
    assert workers == {None, twin_at or "http://a:8083,http://b:8083"}
