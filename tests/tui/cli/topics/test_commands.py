import asyncio
import io
import itertools
import json
import os
import shlex
import sys
import time
from collections.abc import Mapping
from contextlib import nullcontext
from functools import partial
from pathlib import Path
from unittest.mock import AsyncMock, patch

import click
import pytest

from ktui.adapters.changes.outdated_plans import outdated_plan_error
from ktui.adapters.changes.preconditions import Precondition
from ktui.adapters.changes.topic_spec import CreateTopic, DeleteTopic
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.requests.config_values import ConfigSource, ConfigValue
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.model import Mode, ReadFailure
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import ConfigError, GuardError, NoResponseError, RequestError
from ktui.adapters.polling.topic_details import TopicDetails
from ktui.adapters.topics.users.model import Check, Gap, Role, TopicUser, TopicUsers, UserKind
from ktui.tui.cli.changes import run_change
from ktui.tui.cli.topics import creating, describing
from ktui.tui.cli.topics.changing import delete_topics
from ktui.tui.cli.topics.commands import create_topic
from ktui.tui.cli.topics.describing import describe_topics
from ktui.tui.cli.topics.reading import TopicListOptions, list_topics
from tests.adapters.changes.scenarios import topic_changes
from tests.support.network.non_kafka_servers import closed_port
from tests.support.programs.commands import run_command
from tests.tui.cli.topics.topic_stage import ID, Stage, stage

__all__ = ["stage"]

ROOT = Path(__file__).resolve().parents[4]


async def test_topic_list_json_includes_each_topic_and_the_data_that_could_not_be_read(
    stage: Stage, capsys: pytest.CaptureFixture[str]
) -> None:
    assert await list_topics(stage.target, TopicListOptions(as_json=True)) == 0
    document = json.loads(capsys.readouterr().out)
    assert [topic["name"] for topic in document["topics"]] == ["__consumer_offsets", "orders", "short"]
    assert document["topics"][1] == {
        "name": "orders",
        "id": "AAECAwQFBgcICQoLDA0ODw",
        "internal": False,
        "partitions": 2,
        "replication_factor": 3,
        "max_replication_factor": 3,
        "min_isr": 2,
        "health": "ok",
        "state": "ok",
        "size_bytes": 5000,
        "rates": None,
    }
    assert document["topics"][2]["health"] == "offline"
    assert document["topics"][2]["size_bytes"] is None
    assert document["faults"] == [
        {
            "what": "log dirs",
            "where": "broker 3",
            "reason": "needs Describe on Cluster",
            "since": "1970-01-01T00:00:01.500Z",
        }
    ]


async def test_topic_list_prints_a_table_to_stdout_and_read_failures_to_stderr(
    stage: Stage, capsys: pytest.CaptureFixture[str]
) -> None:
    assert await list_topics(stage.target, TopicListOptions(exclude_internal=True)) == 0
    captured = capsys.readouterr()
    assert captured.out.splitlines() == [
        "TOPIC   PARTITIONS  RF  MIN ISR   SIZE  HEALTH",
        "orders           2   3        2  4.9Ki  ok",
        "short            4   3        2      ?  1 offline",
    ]
    assert captured.err == "ktui: could not read log dirs (broker 3): needs Describe on Cluster\n"


@pytest.mark.parametrize(
    ("question", "found"),
    [
        (
            TopicListOptions(under_replicated=True),
            [("short", 3), ("short", 1), ("short", 2), ("__consumer_offsets", 0)],
        ),
        (
            TopicListOptions(under_replicated=True, exclude_internal=True),
            [("short", 3), ("short", 1), ("short", 2)],
        ),
        (TopicListOptions(unavailable=True), [("short", 3)]),
        (TopicListOptions(under_min_isr=True), [("short", 1)]),
        (TopicListOptions(at_min_isr=True), [("short", 2)]),
        (TopicListOptions(at_min_isr=True, under_min_isr=True), [("short", 1), ("short", 2)]),
    ],
)
async def test_topic_list_shows_only_the_partitions_that_match_the_given_health_filter(
    stage: Stage, capsys: pytest.CaptureFixture[str], question: TopicListOptions, found: list[tuple[str, int]]
) -> None:
    await list_topics(stage.target, question)
    lines = capsys.readouterr().out.splitlines()[1:]
    assert [(line.split()[0], int(line.split()[1])) for line in lines] == found


async def test_topic_list_json_with_the_under_min_isr_option_lists_only_affected_partitions(
    stage: Stage, capsys: pytest.CaptureFixture[str]
) -> None:
    await list_topics(stage.target, TopicListOptions(under_min_isr=True, as_json=True))
    document = json.loads(capsys.readouterr().out)
    assert [topic["name"] for topic in document["topics"]] == ["short"]
    (problem,) = document["problems"]
    assert (problem["topic"], problem["partition"], problem["class"]) == ("short", 1, "under-min-isr")


async def fake_details(pool: object, topics: list[Topic], *, timeout_s: float) -> list[TopicDetails]:
    configs = (
        ConfigValue("a.secret", None, ConfigSource.TOPIC, True, False, None, None),
        ConfigValue("retention.ms", "1\x1b[31m", ConfigSource.TOPIC, False, False, None, None),
        ConfigValue("segment.ms", "7", ConfigSource.DEFAULT, False, False, None, None),
    )
    eligible: Mapping[int, tuple[int, ...]] = {0: (2,)}
    details = TopicDetails(
        {0: 0}, {0: 1234}, eligible, configs, (ReadFailure("offsets", "orders, broker 2", "hung", 1.0),)
    )
    return [details] * len(topics)


async def test_topic_describe_json_includes_partitions_and_configs_and_any_failed_requests(
    stage: Stage, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(describing, "fetch_details_of_topics", fake_details)
    assert await describe_topics(stage.target, ["orders", "orders"], as_json=True) == 0
    document = json.loads(capsys.readouterr().out)
    (topic,) = document["topics"]
    assert topic["partitions"][0] == {
        "state": "ok",
        "partition": 0,
        "leader": 1,
        "leader_epoch": 4,
        "replicas": [1, 2, 3],
        "isr": [1, 2, 3],
        "offline_replicas": [],
        "eligible_leaders": [2],
        "earliest": 0,
        "latest": 1234,
    }
    assert topic["partitions"][1]["latest"] is None
    assert topic["configs"][0] == {
        "name": "a.secret",
        "value": None,
        "source": str(ConfigSource.TOPIC),
        "sensitive": True,
    }
    assert [fault["what"] for fault in document["faults"]] == ["log dirs", "offsets"]


async def test_topic_describe_escapes_control_characters_and_hides_secrets(
    stage: Stage, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(describing, "fetch_details_of_topics", fake_details)
    assert await describe_topics(stage.target, ["orders", "no\x1bcpe"], as_json=False) == 1
    captured = capsys.readouterr()
    assert "1,234" in captured.out
    assert r"retention.ms=1\x1b[31m" in captured.out
    assert "a.secret=(hidden)" in captured.out
    assert "\x1b" not in captured.out + captured.err
    assert r"no\x1bcpe" in captured.err


async def test_topic_describe_names_the_streams_application_that_owns_the_topic(
    stage: Stage, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(describing, "fetch_details_of_topics", fake_details)
    gaps = (Gap(Check.SCHEMA_REGISTRY, "refused"),)
    owner = TopicUser(UserKind.STREAMS, Role.OWNER, "app\x1b", "the topic's name", True, "changelog")
    stage.users |= {"orders": TopicUsers((owner,), gaps), "short": TopicUsers((), gaps)}
    assert await describe_topics(stage.target, ["orders", "short"], as_json=False) == 0
    text, notes = capsys.readouterr()
    assert text.count(r"owned by Kafka Streams application app\x1b (changelog, a guess)") == 1
    assert (text.count("refused"), notes.count("Schema Registry (refused)")) == (0, 1)
    assert await describe_topics(stage.target, ["orders"], as_json=True) == 0
    (topic,) = json.loads(capsys.readouterr().out)["topics"]
    assert topic["users_not_checked"] == [{"check": "schema-registry", "reason": "refused"}]
    assert topic["users"] == [
        {
            "kind": "kafka-streams",
            "role": "owner",
            "name": "app\x1b",
            "holds": "changelog",
            "running": None,
            "evidence": "the topic's name",
            "guess": True,
        }
    ]


async def create(stage: Stage, words: str) -> int:
    """Run `ktui topic create` with these arguments."""
    given = create_topic.make_context("create", words.split()).params
    changes = creating.build_creations(given)
    with patch.object(creating, "open_cluster", run_change.open_cluster):
        return await creating.create_topics(
            stage.target, changes, if_not_exists=False, validates_only=given["validate_only"]
        )


async def test_topic_create_sends_the_request_and_prints_the_outcome(
    stage: Stage, capsys: pytest.CaptureFixture[str]
) -> None:
    assert await create(stage, "new --partitions 2 --replication-factor 3 --config a=b") == 0
    assert topic_changes(stage.kafka) == [CreateTopic("new", 2, 3, {"a": "b"})]
    assert capsys.readouterr().out == "Created new: 2 partitions, replication factor 3.\n"


async def test_topic_create_with_validate_only_creates_nothing(
    stage: Stage, capsys: pytest.CaptureFixture[str]
) -> None:
    stage.kafka.properties["num.partitions"] = "6"
    assert await create(stage, "new --validate-only") == 0
    assert stage.kafka.changes == []
    assert "can be created with 6 partitions and replication factor 3. Nothing" in capsys.readouterr().out


async def test_topic_create_refuses_a_name_that_collides_with_an_existing_topic(stage: Stage) -> None:
    with pytest.raises(RequestError, match="collides"):
        await create(stage, "..consumer.offsets")


@pytest.mark.slow
async def test_topic_create_exits_4_if_a_new_partition_gets_no_leader(
    stage: Stage, capsys: pytest.CaptureFixture[str]
) -> None:
    stage.kafka.on_change = lambda: asyncio.get_running_loop().call_soon(
        partial(stage.kafka.edit, "new", leader=-1)
    )
    assert await create(stage, "new --partitions 1 --replication-factor 1") == 4
    captured = capsys.readouterr()
    assert captured.out == ""
    assert "no leader" in captured.err


async def test_topic_create_refuses_invalid_options(stage: Stage) -> None:
    with pytest.raises(ConfigError, match="NAME=VALUE"):
        await create(stage, "new --config a")
    with pytest.raises(ConfigError, match="cannot be combined with a partition count"):
        await create(stage, "new --partitions 1 --replica-assignment 1:2")
    with pytest.raises(click.UsageError, match="--partitions: must be at least 1"):
        await create(stage, "new --partitions 0")


@pytest.fixture
def two(stage: Stage) -> Stage:
    stage.kafka.put("a", ((1, 2),))[0].size = 4096
    stage.kafka.put("b", ((1, 2),), topic_id=bytes(range(16, 32)))
    return stage


@pytest.mark.slow
async def test_topic_delete_succeeds_when_each_name_is_confirmed(
    two: Stage, capsys: pytest.CaptureFixture[str]
) -> None:
    assert await delete_topics(two.target, ["a", "b"], ["b", "a"]) == 0
    assert two.kafka.topics == {}
    assert capsys.readouterr().out == "Deleted a.\nDeleted b.\n"


async def test_topic_delete_with_a_backup_prints_the_restore_command(
    two: Stage, tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    back_up = AsyncMock(return_value=())
    monkeypatch.setattr("ktui.adapters.changes.operations.delete_topic.back_up_first", back_up)
    target = ConnectionConfig(name="dev")
    assert await delete_topics(target, ["a"], ["a"], backup_directory=tmp_path / "my backups") == 0
    _, (change,) = back_up.call_args.args
    command = shlex.split(capsys.readouterr().err.rpartition("run: ")[2])
    assert command == [
        "ktui",
        "topic",
        "restore",
        str(change.backup.path),
        "--all-groups",
        "--profile",
        "dev",
    ]


@pytest.mark.slow
async def test_multi_topic_delete_stops_at_the_first_failure_and_lists_the_remaining_topics(
    two: Stage, capsys: pytest.CaptureFixture[str]
) -> None:
    two.kafka.put("c", ((1, 2),))
    delete = two.kafka.admin.delete

    async def only_a(spec: DeleteTopic, *, timeout_s: float, before_retry=None) -> ChangeResult:
        if spec.name == "a":
            return await delete(spec, timeout_s=timeout_s)
        raise NoResponseError("no controller")

    two.kafka.admin.delete = only_a  # type: ignore[method-assign]
    with pytest.raises(NoResponseError, match="b was not deleted: no controller"):
        await delete_topics(two.target, ["a", "b", "c"], ["a", "b", "c"])
    captured = capsys.readouterr()
    assert captured.out == "Deleted a.\n"
    assert captured.err.splitlines()[-1] == "ktui: not deleted: b, c"


@pytest.mark.slow
@pytest.mark.parametrize(("confirmed", "kept"), [(["a", "b"], []), (["a"], ["b"])])
async def test_slow_multi_topic_delete_refuses_an_outdated_plan_only_after_a_prompt(
    two: Stage, confirmed: list[str], kept: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sys, "stdin", io.StringIO("b\n"))
    monkeypatch.setattr(run_change, "is_interactive", lambda: True)
    monkeypatch.setattr(time, "time", partial(next, itertools.count(time.time(), 2)))
    outdated = AsyncMock(side_effect=outdated_plan_error("it has received records"))
    monkeypatch.setattr(Precondition, "verify", outdated)
    with pytest.raises(GuardError) if kept else nullcontext():
        await delete_topics(two.target, ["a", "b"], confirmed)
    assert list(two.kafka.topics) == kept


@pytest.mark.parametrize("confirmed", [[], ["a"], ["a", "x"], ["a", "B"]])
async def test_topic_delete_without_a_terminal_deletes_nothing_unless_every_topic_is_confirmed(
    two: Stage, confirmed: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sys, "stdin", io.StringIO(""))
    with pytest.raises(GuardError, match="Nothing was deleted"):
        await delete_topics(two.target, ["a", "b"], confirmed)
    assert two.kafka.changes == []


@pytest.mark.slow
@pytest.mark.parametrize("typed", ["a\nb\n", "a\nb"])
async def test_topic_delete_asks_for_each_name_on_a_terminal(
    two: Stage, typed: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(sys, "stdin", io.StringIO(typed))
    monkeypatch.setattr(run_change, "is_interactive", lambda: True)
    assert await delete_topics(two.target, ["a", "b"], []) == 0
    prompt = capsys.readouterr().err
    assert "a  id AAECAwQFBgcICQoLDA0ODw  1 partition  RF 2  size 4.0 KiB  on cluster cluster-a" in prompt
    assert prompt.count("Type the topic name") == 2


@pytest.mark.slow
@pytest.mark.parametrize("typed", ["a\nbb\n", "a\n", "", "a\nyes\n"])
async def test_multi_topic_delete_deletes_nothing_if_a_name_is_mistyped(
    two: Stage, typed: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sys, "stdin", io.StringIO(typed))
    monkeypatch.setattr(run_change, "is_interactive", lambda: True)
    with pytest.raises(GuardError):
        await delete_topics(two.target, ["a", "b"], [])
    assert two.kafka.changes == []


@pytest.mark.slow
async def test_multi_topic_delete_deletes_nothing_if_a_topic_is_protected(two: Stage) -> None:
    with pytest.raises(GuardError, match="b is protected"):
        await delete_topics(ConnectionConfig(protected_topics=("b",)), ["a", "b"], ["a", "b"])
    assert two.kafka.changes == []


async def test_multi_topic_delete_deletes_nothing_if_a_topic_does_not_exist(two: Stage) -> None:
    with pytest.raises(RequestError, match="Topic c does not exist"):
        await delete_topics(two.target, ["a", "c"], ["a", "c"])
    assert two.kafka.changes == []


@pytest.mark.slow
async def test_topic_delete_exits_4_if_a_zookeeper_cluster_only_queues_the_deletion(
    two: Stage, capsys: pytest.CaptureFixture[str]
) -> None:
    two.kafka.mode = Mode.ZOOKEEPER
    two.kafka.marked_for_deletion.add("a")
    assert await delete_topics(two.target, ["a"], ["a"]) == 4
    captured = capsys.readouterr()
    assert captured.out == ""
    assert "queued" in captured.err
    assert "definition was saved to" in captured.err


def test_topic_description_lists_its_leaderless_partitions() -> None:
    seen = TopicDescription("a", ID, False, (Partition(0, -1, 0, (1,), (), (), -1),))
    assert seen.leaderless == (0,)


@pytest.mark.slow
@pytest.mark.extended(unless=["words[029]-*"])
@pytest.mark.parametrize(
    ("words", "code", "message"),
    [
        (["topic", "delete", "orders", "-b", closed_port()], 3, "was not confirmed"),
        (["topic", "delete", "orders", "--confirm", "order", "-b", closed_port()], 3, "does not match any"),
        (["topic", "create", "a b", "-b", closed_port()], 2, "Found: space"),
        (["topic", "create", "a", "--config", "x", "-b", closed_port()], 2, "NAME=VALUE"),
        (["topic", "create", "a", "--replica-assignment", "1;2", "-b", closed_port()], 2, "with colons"),
        (["topic", "create", "a", "--partitions", "many", "-b", closed_port()], 2, "must be a whole number"),
        (
            ["topic", "create", "a", "--partitions", "0", "-b", closed_port()],
            2,
            "--partitions: must be at least 1",
        ),
        (["topic", "list"], 2, "no cluster specified"),
        (["topic", "describe", "-b", closed_port()], 2, "TOPIC..."),
        (["topic", "list", "-b", closed_port(), "--timeout", "3"], 2, ": connect: "),
    ],
)
def test_failed_topic_command_prints_a_one_line_error_and_exits_nonzero(
    words: list[str], code: int, message: str
) -> None:
    done = run_command(
        [sys.executable, "-m", "ktui", *words], env={**os.environ, "PYTHONPATH": str(ROOT / "src")}
    )
    assert done.returncode == code, done.stderr
    assert message in done.stderr
    assert done.stdout == ""
    assert len(done.stderr.splitlines()) == 1
