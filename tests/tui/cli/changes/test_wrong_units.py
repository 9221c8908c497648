"""A bare number in the wrong unit is a harm wherever it is set, and a value with a unit is meant."""

import json
import re
import time

import pytest

from ktui.adapters.changes.shell import create_topic_args
from ktui.adapters.changes.topics.definition import TopicDefinition
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.tui.cli.changes.simulated_shell import shell_for

pytestmark = pytest.mark.slow
SETTING = pytest.mark.parametrize(
    "line",
    ["topic create a b --config {} -p dev", "config set --topic empty {} -p dev"],
    ids=["create", "set"],
)


@pytest.fixture
def kafka() -> SimulatedCluster:
    cluster = SimulatedCluster(topics={"empty": 2})
    cluster.configs["empty"] |= {
        "segment.ms": "86400000",
        "segment.bytes": "1073741824",
        "remote.storage.enable": "false",
    }
    return cluster


@pytest.fixture
def run(kafka, tmp_path, monkeypatch, capsys):
    return shell_for(kafka, tmp_path, monkeypatch, capsys)


@SETTING
@pytest.mark.parametrize(
    ("config", "effect"),
    [
        ("retention.ms=7", "once they are 7ms old"),
        ("retention.ms=0", "once they are 0ms old"),
        ("retention.ms=59999", "once they are 59999ms old"),
        ("retention.ms=604800", "about 10 minutes old"),
        ("retention.ms=2592000", "such as 30d"),
        ("retention.bytes=1", "beyond 1 byte per partition"),
        ("retention.bytes=0", "For no limit, use -1"),
        ("segment.ms=7", "a segment every 7ms"),
        ("segment.bytes=67", "segment.bytes is below 68"),
        ("segment.bytes=67B", "segment.bytes is below 68"),
        ("max.message.bytes=10", "max.message.bytes is below 68"),
    ],
)
def test_harmful_value_changes_nothing(run, kafka, line, config, effect):
    ended = run(line.format(config))
    assert (ended.code, kafka.changes) == (3, [])
    assert effect in ended.err


@SETTING
@pytest.mark.parametrize(
    "config",
    [
        "retention.ms=30s", "retention.ms=7ms", "retention.ms=604800ms", "retention.ms=60000", "retention.ms=90000",
        "retention.ms=86400000", "retention.ms=-1", "retention.bytes=500B", "retention.bytes=1000", "segment.ms=100ms",
        "segment.ms=1000", "remote.storage.enable=false",
    ],
)  # fmt: skip
def test_meant_or_plausible_value_needs_no_confirmation(run, kafka, line, config):
    ended = run(line.format(config) + " --json")
    assert ended.code == 0, ended.err
    assert json.loads(ended.out)


def test_retention_of_a_compacted_topic_is_no_harm(run):
    assert run("topic create a --config cleanup.policy=compact --config retention.ms=7 -p dev").code == 0


def test_unit_does_not_confirm_a_purge_of_a_topic_with_records(run, kafka):
    kafka.create("orders", 2)[1].append_at(int(time.time() * 1000))
    assert run("config set --topic orders retention.ms=30s -p dev").code == 3


@pytest.mark.parametrize(("release", "code"), [("3.6", 3), ("4.1", 0)])
def test_min_isr_above_the_replicas_is_a_harm_where_it_rejects_writes(run, kafka, release, code):
    kafka.release = release
    assert run("topic create a --replication-factor 1 --config min.insync.replicas=2 -p dev").code == code


@pytest.mark.parametrize(
    "config",
    ["retention.ms=7", "retention.bytes=1", "segment.ms=7", "segment.bytes=67", "min.insync.replicas=2"],
)
def test_harm_of_a_new_topic_is_not_repeated_as_a_warning(run, kafka, config):
    kafka.release = "3.6"
    configs = f"--config {config} --config delete.retention.ms=1 --config cleanup.policy=compact,delete"
    ended = run(f"topic create a --replication-factor 1 {configs} --confirm a --json -p dev")
    plan = json.loads(ended.out)["changes"][0]["plan"]
    assert len(plan["harms"]) == 1
    warned = {re.split("[: ]", text)[0] for text in plan["warnings"]}
    assert "delete.retention.ms" in warned
    assert config.partition("=")[0] not in warned


@pytest.mark.parametrize(("release", "min_isr", "count"), [("3.6", 4, 1), ("4.1", 4, 1), ("4.1", 1, 0)])
def test_min_isr_gets_one_warning_if_the_default_replication_factor_is_unreadable(
    run, kafka, release, min_isr, count
):
    kafka.release = release
    kafka.reject(ApiKey.DESCRIBE_CONFIGS, ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
    ended = run(f"topic create a --config min.insync.replicas={min_isr} -p dev")
    assert (ended.code, ended.err.count("acks=all")) == (0, count)


def test_no_topic_is_created_until_all_are_confirmed(run, kafka):
    line = "topic create a b --config retention.ms=7 -p dev"
    assert run(f"{line} --dry-run").code == 0
    assert (run(f"{line} --confirm a").code, kafka.changes) == (3, [])
    assert run(f"{line} --confirm a --confirm b").code == 0


def test_command_that_recreates_a_topic_gives_its_values_units():
    overrides = {"segment.ms": "100", "retention.bytes": "10", "retention.ms": "86400000"}
    definition = TopicDefinition("a", None, ((1,),), overrides=overrides)
    words = create_topic_args(definition.as_spec())
    assert words[-5::2] == ("segment.ms=100ms", "retention.bytes=10B", "retention.ms=86400000")


@pytest.mark.parametrize(
    ("quota", "code"),
    [
        ("--producer-rate 20", 3),
        ("--consumer-rate 999", 3),
        ("--producer-rate 20 --confirm 'user app'", 0),
        ("--producer-rate 20B", 0),
        ("--producer-rate 1000", 0),
        ("--producer-rate 20M", 0),
    ],
)
def test_byte_rate_needs_a_unit_below_a_kilobyte(run, quota, code):
    ended = run(f"quota set --user app {quota} -p dev --json")
    assert ended.code == code, ended.err


def test_low_quota_can_be_raised(run):
    assert run("quota set --user app --producer-rate 20B -p dev").code == 0
    assert run("quota set --user app --producer-rate 500 -p dev").code == 0
