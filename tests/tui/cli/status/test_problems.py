"""`ktui status` lists problems first, and exits 1 for any critical problem."""

import json
import re
import shlex
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from types import SimpleNamespace

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import ClusterSnapshot, DiskSizes, LogDirUsage, Mode, ReadFailure
from ktui.adapters.common.addresses import Address
from ktui.adapters.groups.snapshot import EMPTY_GROUPS, GroupsSnapshot
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.problems.model import SuggestedAction
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.tui.cli.status.command import _print_report, _run_status, _unchecked_areas, status
from ktui.tui.cli.status.groups import DEFAULT_OBSERVATION_S
from ktui.tui.cli.status.problems import problem_list_lines
from tests.tui.builders import NOW, kraft, partition, small, topic, without_broker_2
from tests.tui.cli.example_parser import parse


def lines_of(snapshot: ClusterSnapshot, limit: int | None = None, now: float = NOW) -> list[str]:
    return list(problem_list_lines(ProblemDetector().check(snapshot, now=now), now, limit=limit))


def test_status_shows_the_duration_impact_and_next_step_of_each_problem() -> None:
    first, titles, row, end = lines_of(without_broker_2(small()))
    assert (first, end) == ("1 problem", "")
    assert [*map(str.strip, filter(str.strip, titles.split("  ")))] == [
        "PROBLEM",
        "DURATION",
        "IMPACT",
        "NEXT",
    ]
    assert re.split(" {2,}", row)[1:] == [
        "critical",
        "broker 2 is down",
        "41s",
        "6 partitions under min ISR, 24 at min ISR, 30 under-replicated",
        "start broker 2",
    ]


def test_status_headline_says_which_data_could_not_be_read() -> None:
    assert lines_of(small()) == ["No problems found", ""]
    silent = ReadFailure("ZooKeeper", "cluster", "silent", NOW, blocks=True)
    known = lines_of(replace(small(), faults=(silent,)))
    assert known[0] == "No problems found in the available data; unknown: ZooKeeper"
    late = lines_of(replace(small(), is_partial=True))
    assert late[0] == "No problems found in the available data; unknown: data that timed out"


def test_status_says_how_many_problems_were_omitted_from_a_long_list() -> None:
    offline = [partition(0, (1, 2, 3), (1, 2), leader=-1)]
    lines = lines_of(kraft([topic(f"t{number:02}", offline) for number in range(30)]), limit=20)
    assert lines[0] == "30 problems, worst first"
    assert lines[-2] == "  and 10 more (use --all to list them)"


def test_failed_log_directory_is_named() -> None:
    lost = DiskSizes(1, {}, {1: (LogDirUsage("/data/second", "KafkaStorageException", None, None),)})
    assert "/data/second" in lines_of(replace(small(), sizes=lost))[2]


@pytest.fixture
def failed_disk(monkeypatch: pytest.MonkeyPatch) -> None:
    """Simulate a critical problem that leaves all partitions healthy."""
    lost = DiskSizes(1, {}, {1: (LogDirUsage("/a", "KafkaStorageException", None, None),)})
    cluster = SimpleNamespace(connection_error=None)

    async def snapshot(needs: object) -> ClusterSnapshot:
        return replace(small(), sizes=lost)

    @asynccontextmanager
    async def open_cluster(_: ConnectionConfig, **__: object) -> AsyncIterator[SimpleNamespace]:
        yield cluster

    cluster.has_checked_ensemble = False
    cluster.snapshot = snapshot
    monkeypatch.setattr("ktui.tui.cli.status.command.open_cluster", open_cluster)


@pytest.mark.usefixtures("failed_disk")
async def test_status_exits_1_for_any_critical_problem(capsys: pytest.CaptureFixture[str]) -> None:
    target = ConnectionConfig()
    assert await _run_status(target, as_json=True, limit=None, watch_s=None) == 1
    document = json.loads(capsys.readouterr().out)
    assert [(each["key"], each["severity"]) for each in document["wrong"]] == [
        ("log-directory-failed:1:/a", "red")
    ]
    assert document["not_looked_at"] == ["groups", "connectors"]
    assert document["not_known"] == []
    assert document["problems"] == []
    assert await _run_status(target, as_json=False, limit=None, watch_s=None, is_strict=True) == 1
    first, *rest = capsys.readouterr().out.splitlines()
    assert first == "1 problem"
    assert (
        "Not checked: groups (--groups), connectors (--kafka-connect URL), MirrorMaker, hanging transactions"
        in rest
    )
    assert any(line.startswith("Partitions  30 in 5 topics") for line in rest)


@pytest.mark.parametrize(
    ("mode", "zookeeper", "is_listed"),
    [(Mode.ZOOKEEPER, None, True), (Mode.ZOOKEEPER, "zk:2181", False), (Mode.KRAFT, None, False)],
)
def test_status_lists_zookeeper_as_not_checked_if_no_zookeeper_address_is_given(
    mode: Mode, zookeeper: str | None, is_listed: bool
) -> None:
    unchecked = _unchecked_areas(ClusterSnapshot(mode=mode), zookeeper=zookeeper is not None)
    assert ("zookeeper" in unchecked) is is_listed


@pytest.mark.usefixtures("failed_disk")
async def test_status_monitors_consumer_groups_for_the_duration_given_in_the_groups_option(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    durations_s: list[float] = []

    async def fake_check_groups(_: object, __: ClusterSnapshot, seconds: float) -> GroupsSnapshot:
        durations_s.append(seconds)
        return EMPTY_GROUPS

    monkeypatch.setattr("ktui.tui.cli.status.check.check_groups", fake_check_groups)
    assert await _run_status(ConnectionConfig(), as_json=True, limit=None, watch_s=None, groups_s=45.0) == 1
    assert json.loads(capsys.readouterr().out)["not_looked_at"] == ["connectors"]
    assert durations_s == [45.0]


@pytest.mark.parametrize(
    ("typed", "seconds"),
    [([], None), (["--groups", "--json"], DEFAULT_OBSERVATION_S), (["--groups", "2m"], 120.0)],
)
def test_groups_option_of_status_uses_a_default_duration_if_given_without_a_value(
    typed: list[str], seconds: float | None
) -> None:
    assert status.make_context("status", ["-b", "one:9092", *typed]).params["groups_s"] == seconds


def test_suggested_command_names_the_cluster() -> None:
    view = ProblemDetector().check(without_broker_2(small()), now=NOW)
    view = ProblemsSnapshot((replace(view.problems[0], next=SuggestedAction.ELECT),))
    _, _, row, _ = problem_list_lines(view, NOW, limit=None, target=ConnectionConfig(name="staging"))
    assert row.endswith("ktui partition elect --all-topic-partitions --profile staging")


@pytest.mark.parametrize(("limit", "shown"), [(1, "0"), (2, "05"), (4, "0125"), (None, "0123456")])
def test_effects_never_displace_a_separate_problem(limit: int | None, shown: str) -> None:
    offline = [partition(0, (1, 2, 3), (1, 2), leader=-1)]
    view = ProblemDetector().check(kraft([topic(f"t{number}", offline) for number in range(7)]), now=NOW)
    found = sorted(view.problems, key=lambda problem: problem.key)
    causes = [None, *[found[0].key] * 4, None, found[5].key]
    problems = tuple(replace(each, explained_by=cause) for each, cause in zip(found, causes, strict=True))
    text = "\n".join(problem_list_lines(ProblemsSnapshot(problems), NOW, limit=limit))
    assert re.findall(r"(?m)^.*?\bt(\d)\b", text) == [*shown]


@pytest.mark.parametrize("as_json", [False, True])
def test_suggested_command_keeps_zookeeper(as_json: bool, capsys: pytest.CaptureFixture[str]) -> None:
    target = ConnectionConfig(bootstrap_servers=(Address("b", 1),), zookeeper="z:2/k", zk_config=__file__)
    view = ProblemDetector().check(snapshot := without_broker_2(small()), now=NOW)
    view = ProblemsSnapshot((replace(view.problems[0], next=SuggestedAction.ELECT),))
    report = SimpleNamespace(snapshot=snapshot, connectors=None, wrong=view)
    _print_report(report, target, 1, (), as_json=as_json, limit=None)
    out = capsys.readouterr().out
    command = json.loads(out)["wrong"][0]["next_command"] if as_json else re.findall("ktui .*", out)[0]
    given = parse(shlex.split(command)[1:]).params
    assert (given["bootstrap_server"], given["zookeeper"], given["zk_config"]) == ("b:1", "z:2/k", __file__)
