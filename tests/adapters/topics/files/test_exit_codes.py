"""The exit codes of `ktui topic diff`, which a drift check in CI relies on."""

import json
import sys
from pathlib import Path
from unittest.mock import Mock

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import RequestError, WrongClusterError
from ktui.adapters.topics.diff.side import Side
from ktui.adapters.topics.files.model import DeclaredTopic
from ktui.adapters.topics.files.writing import format_topics
from ktui.tui.cli import exits
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.tui.builders import kraft, topic
from tests.tui.cli.changes.change_runner import run

EQUAL = DeclaredTopic("orders", 3, 3)
DIFFERENT = DeclaredTopic("orders", 6, 3)
MISSING = DeclaredTopic("payments")
HIDDEN = DeclaredTopic("hidden")
UNKNOWN_CONFIG = DeclaredTopic("orders", configs={"retention.sm": "1"})


@pytest.fixture(autouse=True)
def kafka(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> SimulatedCluster:
    cluster = SimulatedCluster(topics={"orders": 3, "hidden": 1})
    cluster.hidden.add("hidden")

    async def open_side(stack, name, target, **_) -> Side:
        return Side(name, cluster.pool, kraft([topic("orders")]), target.timeout_s)

    monkeypatch.setattr("ktui.tui.cli.two_clusters.open_side", open_side)
    monkeypatch.setattr(exits, "exit_process", sys.exit)
    monkeypatch.chdir(tmp_path)
    return cluster


def diff(*topics: DeclaredTopic, options: str = "") -> object:
    Path("topics.yaml").write_text(format_topics(topics, None))
    return run(f"topic diff --source-file topics.yaml {options}")


@pytest.mark.parametrize("output", ["", "--json"])
@pytest.mark.parametrize(
    ("topics", "options", "code"),
    [
        pytest.param([EQUAL], "", 0, id="equal"),
        pytest.param([DIFFERENT], "", 1, id="different"),
        pytest.param([EQUAL, MISSING], "", 1, id="missing"),
        pytest.param([HIDDEN], "ord*", 1, id="in no file"),
        pytest.param([EQUAL, HIDDEN], "", 2, id="hidden"),
        pytest.param([UNKNOWN_CONFIG], "", 1, id="unknown config"),
        pytest.param([EQUAL], "orders pay*", 2, id="unmatched pattern"),
        pytest.param([DIFFERENT, HIDDEN], "", 1, id="different and hidden"),
        pytest.param([EQUAL, HIDDEN], "--allow-incomplete", 0, id="gap allowed"),
        pytest.param([DIFFERENT, HIDDEN], "--allow-incomplete", 1, id="gap allowed but different"),
    ],
)
def test_file_diff_exits_1_for_a_difference_and_otherwise_2_for_a_gap(topics, options, code, output) -> None:
    assert diff(*topics, options=f"{options} {output}") == code


def test_file_diff_is_incomplete_while_a_template_contains_topics(capsys) -> None:
    Path("more.yaml").write_text("kind: Template\nobjects: [{kind: KafkaTopic, metadata: {name: a}}]")
    Path("topics.yaml").write_text(format_topics([EQUAL], None))
    assert run("topic diff --source-file .") == 2
    printed = capsys.readouterr()
    assert printed.out == ""
    assert "could not check the topics inside the Template in more.yaml, line 1" in printed.err


def test_pattern_does_not_report_an_unmanaged_topic_as_in_no_file(capsys) -> None:
    exempt = 'metadata:\n  annotations: {strimzi.io/managed: "false"}'
    text = format_topics([DIFFERENT], "a").replace("metadata:", exempt)
    Path("topics.yaml").write_text(text + format_topics([MISSING], "a") + format_topics([HIDDEN], "b"))
    assert run("topic diff '*' --source-file topics.yaml --strimzi-cluster a --json") == 1
    assert [each["topic"] for each in json.loads(capsys.readouterr().out)["differences"]] == ["payments"]


def test_file_diff_does_not_call_topics_equal_whose_configs_it_cannot_read(kafka, capsys) -> None:
    kafka.reject(ApiKey.DESCRIBE_CONFIGS, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    assert diff(EQUAL) == 2
    printed = capsys.readouterr()
    assert printed.out == ""
    assert "could not check" in printed.err


@pytest.mark.parametrize(
    ("error", "code"),
    [
        (RequestError(31, "CLUSTER_AUTHORIZATION_FAILED", "denied"), 2),
        (WrongClusterError("another cluster"), 3),
    ],
)
def test_file_diff_never_exits_1_for_a_cluster_that_it_cannot_open(monkeypatch, error, code) -> None:
    monkeypatch.setattr("ktui.tui.cli.two_clusters.open_side", Mock(side_effect=error))
    assert diff(DIFFERENT) == code
