"""What a script learns from a change: whether Kafka validated it, whether anything changed, and the old values."""

import asyncio
import json
import os
import signal
import sys
from contextlib import asynccontextmanager
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.cluster.compatible import KAFKA_COMPATIBLE
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.errors import ConfigError, ConnectionLostError
from tests.adapters.changes.scenarios import with_groups
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.tui.cli.changes.change_runner import executor_for, run


@pytest.fixture
def kafka(monkeypatch, tmp_path) -> SimulatedCluster:
    with_groups(kafka := SimulatedCluster(mode=Mode.KRAFT, release="3.9"))
    kafka.broker_configs |= {"1": {"sasl.password": "hunter2"}}

    @asynccontextmanager
    async def open_cluster(target, **_):
        done = AsyncMock(return_value=True)
        executor = executor_for(kafka, target, tmp_path)
        yield SimpleNamespace(
            operator=executor, wait_until_reachable=done, snapshot=done, reads_configs_safely=done
        )

    for name in ("changes.run_change", "topics.changing", "topics.creating", "groups.changing"):
        monkeypatch.setattr(f"ktui.tui.cli.{name}.open_cluster", open_cluster)
    monkeypatch.setattr("ktui.tui.cli.exits.exit_process", sys.exit)
    return kafka


@pytest.fixture
def report(kafka, capsys):
    def run_json(line: str, code: int = 0):
        assert run(f"{line} --json") == code
        output = capsys.readouterr()
        return SimpleNamespace(**json.loads(output.out), text=output.err)

    return run_json


@pytest.mark.slow
@pytest.mark.parametrize(
    "line",
    [
        "topic create new --if-not-exists",
        "topic alter orders --partitions 3",
        "topic delete orders --confirm orders --if-exists",
        "config set --topic orders retention.ms=5000",
        "config set --topic orders --topic others retention.ms=30d",
        "config delete --topic orders retention.ms",
        "group reset billing --to-offset 5 --execute",
    ],
)
def test_only_the_first_run_reports_a_change(report, line):
    first = report(line)
    second = report(line)
    assert (first.changed, first.changes[0]["outcome"]["state"]) == (True, "done")
    assert (second.changed, second.error, "Changed" in second.text) == (False, None, False)


@pytest.mark.slow
def test_refused_change_is_no_change_and_a_lost_one_is_unknown(report, kafka):
    refused = report("topic create new --read-only", 3)
    assert (refused.changed, refused.changes[0]["outcome"]["state"], bool(refused.error)) == (
        False,
        "refused",
        True,
    )
    kafka.admin.create = AsyncMock(side_effect=ConnectionLostError("reset"))
    assert report("topic create new", 4).changed is None


@pytest.mark.parametrize(
    ("response", "code"),
    [
        (0, 0),
        (ErrorCode.INVALID_CONFIG, 1),
        (ErrorCode.TOPIC_AUTHORIZATION_FAILED, 0),
        (ErrorCode.REQUEST_TIMED_OUT, 0),
    ],
)
def test_dry_run_fails_only_if_kafka_rejects_the_change(report, kafka, response, code):
    kafka.admin.create = AsyncMock(return_value=ChangeResult(response))
    result = report("topic create new --dry-run", code)
    assert (result.validated, result.changed, kafka.admin.create.call_args.kwargs["validate_only"]) == (
        not response,
        False,
        True,
    )
    assert ("not validated" in result.text) == bool(response and not code)


@pytest.mark.parametrize(
    ("mode", "option"), [(Mode.ZOOKEEPER, ""), (Mode.UNKNOWN, ""), (Mode.KRAFT, "--read-only")]
)
def test_dry_run_sends_no_validation_that_could_do_harm(report, kafka, mode, option):
    kafka.admin.create = AsyncMock()
    kafka.mode = mode
    result = report(f"topic create new --dry-run {option}")
    assert (result.validated, "not validated" in result.text, kafka.admin.create.called) == (
        False,
        True,
        False,
    )


@pytest.mark.slow
def test_existing_topic_is_compared_with_the_request(report):
    create = "topic create orders --if-not-exists --replication-factor 2"
    assert report(f"{create} --partitions 2 --config retention.ms=01000").differences == []
    drifted = report(f"{create} --partitions 3 --config retention.ms=5 --config typo=1")
    actual = {one["setting"]: one["actual"] for one in drifted.differences}
    assert actual == {"partitions": "2", "retention.ms": "1000", "typo": None}
    assert "retention.ms=1000" in drifted.text


@pytest.mark.parametrize("name", ["ord.*", "orders,others"])
def test_if_exists_refuses_a_pattern_or_list(report, name):
    assert "not expanded" in report(f"topic delete {name} --confirm {name} --if-exists", 2).text


@pytest.mark.slow
def test_audit_log_has_the_old_values_except_secrets(report, tmp_path):
    report("config set --topic orders retention.ms=5000")
    report("config delete --topic orders --topic others retention.ms")
    secret = report("config set --broker 1 sasl.password=hunter2")
    log = (tmp_path / "audit.jsonl").read_text()
    single, bulk, hidden = (json.loads(line)["parameters"]["old"] for line in log.splitlines()[::2])
    assert single == {"retention.ms": {"value": "1000", "override": True}}
    assert (bulk["orders"]["retention.ms"]["value"], bulk["others"]["retention.ms"]["override"]) == (
        "5000",
        False,
    )
    assert (hidden["sasl.password"]["value"], secret.changed, "hunter2" in f"{log}{secret}") == (
        "***",
        True,
        False,
    )


def test_dry_run_does_not_trust_a_compatible_server_to_only_validate(report, kafka):
    identity = replace(asyncio.run(kafka.admin.identity()), release=KAFKA_COMPATIBLE)
    kafka.admin.identity = AsyncMock(return_value=identity)
    kafka.admin.create = AsyncMock()
    assert (report("topic create new --dry-run").validated, kafka.admin.create.called) == (False, False)


def test_comparison_survives_a_closed_connection(report, kafka):
    topic = kafka.describe("orders")
    kafka.admin.topic = AsyncMock(side_effect=[topic, ConnectionLostError("closed"), topic])
    assert report("topic create orders --if-not-exists --partitions 2").differences == []


@pytest.mark.slow
@pytest.mark.parametrize(("release", "is_sent"), [("3.0", False), ("3.2", False), ("3.3-3.4", True)])
def test_dry_run_avoids_kraft_releases_that_ignore_validate_only(report, kafka, release, is_sent):
    kafka.admin.identity = AsyncMock(
        return_value=replace(asyncio.run(kafka.admin.identity()), release=release)
    )
    kafka.admin.create = AsyncMock(return_value=ChangeResult(0))
    assert (report("topic create new --dry-run").validated, kafka.admin.create.called) == (is_sent, is_sent)
    assert report("topic alter orders --partitions 3 --dry-run").validated is is_sent


@pytest.mark.slow
@pytest.mark.parametrize(("option", "waits"), [("", True), ("--timeout 10", False)])
def test_typed_timeout_limits_the_wait_for_a_quota(report, kafka, option, waits):
    throttled = ChangeResult(ErrorCode.THROTTLING_QUOTA_EXCEEDED, throttled_s=20)
    kafka.admin.create = AsyncMock(side_effect=[throttled, ChangeResult(ErrorCode.INVALID_CONFIG)])
    assert ("Waiting 20s" in report(f"topic create new {option}", 1).text) is waits


@pytest.mark.slow
@pytest.mark.parametrize("option", ["--confirm orders", "--dry-run"])
def test_deletion_without_a_prompt_does_not_wait_for_every_replica(report, monkeypatch, option):
    monkeypatch.setattr("ktui.adapters.changes.disputes.describe_on_all_brokers", thorough := AsyncMock())
    assert (len(report(f"topic delete orders {option}").changes), thorough.called) == (1, False)


@pytest.mark.parametrize(
    ("is_moving", "is_listed", "factor", "actual"),
    [(True, True, 1, []), (True, True, 2, ["1"]), (False, True, 1, ["2"]), (True, False, 1, [None]),
     (False, False, 2, [])],
)  # fmt: skip
def test_moving_replica_does_not_count_toward_the_replication_factor(
    report, kafka, is_moving, is_listed, factor, actual
):
    kafka.fill()
    kafka.moving = {("orders", 0): ((2,), (1,))} if is_moving else {}
    if not is_listed:
        kafka.disable(ApiKey.LIST_PARTITION_REASSIGNMENTS)
    kafka.put("orders", ((2, 1),), leaders=(1,))
    kafka.edit("orders", isr=(1,))
    found = report(f"topic create orders --if-not-exists --replication-factor {factor}").differences
    assert [one["actual"] for one in found] == actual


@pytest.mark.slow
def test_effect_of_deleting_an_unlisted_broker_config_is_unknown(report):
    typo = report("config delete --broker 1 log.cleaner.thread")
    assert (typo.changed, "No broker lists" in typo.text, "Changed" in typo.text) == (None, True, False)
    assert report("config delete --broker 1 log.cleaner.thread sasl.password").changed is True


def test_duplicate_in_a_list_is_no_difference(report):
    assert (
        report("topic create orders --if-not-exists --config cleanup.policy=delete,delete").differences == []
    )


@pytest.mark.parametrize("partitions", [1, 60])
def test_reduced_dry_run_is_not_reported_as_validated(report, kafka, partitions):
    kafka.quotas = {(("user", None),): {"controller_mutation_rate": 1.0}}
    assert report(f"topic create new --partitions {partitions} --dry-run").validated is (partitions == 1)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("is_sent", "state", "kept"), [(False, "refused", "others, third"), (True, "unknown", "third")]
)
def test_interrupted_deletion_is_reported_as_it_is_audited(kafka, capsys, tmp_path, is_sent, state, kept):
    kafka.put("third", ((1,),))
    delete = kafka.admin.delete

    async def interrupt_others(spec, **options):
        if spec.name != "others":
            return await delete(spec, **options)
        os.kill(os.getpid(), signal.SIGINT)
        if is_sent:
            await asyncio.Event().wait()
        return ChangeResult(ErrorCode.THROTTLING_QUOTA_EXCEEDED, throttled_s=30)

    kafka.admin.delete = interrupt_others
    run("topic delete orders others third --confirm orders --confirm others --confirm third --json")
    output = capsys.readouterr()
    done, interrupted, skipped = (one["outcome"] for one in json.loads(output.out)["changes"])
    assert (done["state"], interrupted["state"], skipped) == ("done", state, None)
    assert "others" in interrupted["message"]
    assert f"not deleted: {kept}\n" in output.err
    assert len(list(tmp_path.rglob("*others*.json"))) == is_sent


@pytest.mark.slow
def test_several_topics_are_created_once_each(report, kafka):
    result = report("topic create one two one --partitions 2")
    assert [change["outcome"]["state"] for change in result.changes] == ["done", "done"]
    assert [len(kafka.describe(name).partitions) for name in ("one", "two")] == [2, 2]


@pytest.mark.slow
def test_no_topic_is_created_if_one_of_the_names_is_taken_or_invalid(kafka):
    assert run("topic create one orders") == 1
    for names in ("a/b", "a.b a_b"):
        with pytest.raises(ConfigError):
            run(f"topic create one {names}")
    assert "one" not in kafka.topics


@pytest.mark.slow
def test_existing_topics_among_several_are_skipped_and_compared(report, kafka):
    result = report("topic create orders one --partitions 7 --if-not-exists")
    assert (result.changed, len(kafka.describe("one").partitions)) == (True, 7)
    assert [(one["topic"], one["setting"]) for one in result.differences] == [("orders", "partitions")]
