"""The sequential round trips and every request of the main commands, on a distant cluster and the simulated clock."""

import asyncio
import json
import os
from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from typing import Any

import pytest

from ktui.adapters.changes.topic_spec import CreateTopic
from ktui.adapters.client.authentication.client_properties import parse_security
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import GuardError, WrongClusterError
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.polling.scope import CHANGE
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import LastRecords
from ktui.adapters.records.writing.lines import TextLineParser
from ktui.tui.cli.changes.run_change import change_cluster
from ktui.tui.cli.groups.listing import list_groups
from ktui.tui.cli.groups.reading import describe_groups
from ktui.tui.cli.records.produce_runner import produce_lines
from ktui.tui.cli.records.tail_runner import tail_topic
from ktui.tui.cli.status.command import _run_status
from ktui.tui.cli.topics.describing import describe_topics
from ktui.tui.cli.topics.reading import TopicListOptions, list_topics
from tests.support.network.distant_cluster import BROKERS, GROUP, HOST, RECORDS, TOPICS, DistantCluster

SASL_PLAIN = """
security.protocol=SASL_PLAINTEXT
sasl.mechanism=PLAIN
sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="s3cret";
"""


@pytest.fixture
def cluster() -> DistantCluster:
    return DistantCluster()


@pytest.fixture
def one_input_line() -> Iterator[None]:
    saved = os.dup(0)
    reading, writing = os.pipe()
    os.write(writing, b"record\n")
    os.dup2(reading, 0)
    os.close(writing)
    os.close(reading)
    yield
    os.dup2(saved, 0)
    os.close(saved)


def with_silent_controllers(cluster: DistantCluster) -> Any:
    """Return a `--live-log` target whose controllers accept connections but never respond."""
    controllers = tuple(Address(HOST, port) for port in (101, 102, 103))
    cluster.held |= {(each.port, ApiKey.API_VERSIONS) for each in controllers}
    return replace(cluster.target, live_log=True, bootstrap_controllers=controllers)


def produce(cluster: DistantCluster) -> Any:
    lines = TextLineParser(None, None, (), 0)
    return produce_lines(cluster.target, "orders", lines, largest_record=1_000, as_json=True)


@pytest.mark.slow
@pytest.mark.parametrize("factor", [3, 4])
def test_status_takes_five_round_trips_including_the_check_of_missing_internal_topics(
    cluster: DistantCluster, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str], factor: int
) -> None:
    configs = [{"name": "offsets.topic.replication.factor", "value": str(factor), "config_source": 4}]
    cluster.overrides[1, ApiKey.DESCRIBE_CONFIGS] = {
        "results": [{"resource_type": 4, "resource_name": "1", "configs": configs}]
    }
    result = cluster.run(_run_status(cluster.target, as_json=True, limit=None, watch_s=None), monkeypatch)
    assert (result, cluster.counts()["DescribeConfigs"]) == ((int(factor > 3), 5), 4)
    assert (OFFSETS_TOPIC in capfd.readouterr().out) == (factor > 3)


@pytest.mark.slow
def test_topic_list_takes_five_round_trips(
    cluster: DistantCluster, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    result = cluster.run(list_topics(cluster.target, TopicListOptions(as_json=True)), monkeypatch)
    topics = json.loads(capfd.readouterr().out)["topics"]
    assert [(each["name"], each["min_isr"], each["size_bytes"]) for each in topics] == [
        ("audit", 2, 100),
        ("orders", 2, 300),
    ]
    assert (result, cluster.connections) == ((0, 5), 3)
    assert cluster.counts() == {
        "ApiVersions": 4,
        "DescribeCluster": 2,
        "DescribeConfigs": 4,
        "DescribeLogDirs": 3,
        "DescribeQuorum": 2,
        "ListPartitionReassignments": 1,
        "Metadata": 7,
    }


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "users", "leaders"), [("audit", [], 1), ("orders", [GROUP], 3)], ids=["unused", "consumed"]
)
def test_topic_describe_takes_seven_round_trips_including_the_consumer_group_lookup(
    cluster: DistantCluster,
    monkeypatch: pytest.MonkeyPatch,
    capfd: pytest.CaptureFixture[str],
    name: str,
    users: list[str],
    leaders: int,
) -> None:
    result = cluster.run(describe_topics(cluster.target, [name], as_json=True), monkeypatch)
    (topic,) = json.loads(capfd.readouterr().out)["topics"]
    assert [partition["latest"] for partition in topic["partitions"]] == [RECORDS] * len(TOPICS[name])
    assert ([user["name"] for user in topic["users"]], topic["users_not_checked"]) == (users, [])
    assert (result, cluster.connections) == ((0, 7), 3)
    assert cluster.counts() == {
        "ApiVersions": 5,
        "DescribeCluster": 4,
        "DescribeConfigs": 5,
        "DescribeGroups": 4,
        "DescribeLogDirs": 3,
        "DescribeQuorum": 3,
        "DescribeTopicPartitions": 2,
        "ListGroups": 3,
        "ListOffsets": 2 * leaders,
        "ListPartitionReassignments": 1,
        "Metadata": 10,
        "OffsetFetch": 1,
    }


@pytest.mark.slow
def test_topic_describe_takes_eight_round_trips_if_there_are_many_consumer_groups(
    cluster: DistantCluster, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr("ktui.adapters.topics.users.groups._MAX_GROUPS_READ_WHOLE", 0)
    result = cluster.run(describe_topics(cluster.target, ["orders"], as_json=True), monkeypatch)
    (topic,) = json.loads(capfd.readouterr().out)["topics"]
    assert ([user["name"] for user in topic["users"]], result) == ([GROUP], (0, 8))


@pytest.mark.slow
@pytest.mark.usefixtures("one_input_line")
def test_produce_takes_seven_round_trips(
    cluster: DistantCluster, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    result = cluster.run(produce(cluster), monkeypatch)
    assert json.loads(capfd.readouterr().out)["records"] == 1
    assert (result, cluster.connections) == ((0, 7), 3)
    assert cluster.counts() == {
        "ApiVersions": 6,
        "DescribeCluster": 1,
        "DescribeConfigs": 1,
        "InitProducerId": 1,
        "Metadata": 12,
        "Produce": 1,
    }


@pytest.mark.slow
@pytest.mark.usefixtures("one_input_line")
@pytest.mark.parametrize("partitions", [3, 12])
def test_detecting_the_partitioner_takes_at_most_three_more_round_trips(
    cluster: DistantCluster, monkeypatch: pytest.MonkeyPatch, partitions: int
) -> None:
    cluster.topics["orders"] = BROKERS * (partitions // 3)
    work = produce_lines(cluster.target, "orders", TextLineParser(b"key"), largest_record=1_000, as_json=True)
    code, round_trips = cluster.run(work, monkeypatch)
    assert (code, cluster.counts()["Fetch"] > 0) == (0, True)
    assert round_trips <= 7 + 3


@pytest.mark.usefixtures("one_input_line")
def test_refused_produce_requests_no_producer_id(
    cluster: DistantCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    target = replace(cluster.target, is_read_only=True)
    lines = TextLineParser(None, None, (), 0)
    with pytest.raises(GuardError):
        cluster.run(produce_lines(target, "orders", lines, largest_record=1_000, as_json=True), monkeypatch)
    assert not cluster.counts().keys() & {"InitProducerId", "Produce"}


def test_group_list_with_lag_takes_eight_round_trips(
    cluster: DistantCluster, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    result = cluster.run(list_groups(cluster.target, with_lag=True, as_json=True), monkeypatch)
    (group,) = json.loads(capfd.readouterr().out)["groups"]
    assert (group["lag"], group["behind_s"] is not None) == (RECORDS - 1, True)
    assert (result, cluster.connections) == ((0, 8), 3)
    assert cluster.counts() == {
        "ApiVersions": 4,
        "DescribeCluster": 1,
        "DescribeGroups": 4,
        "Fetch": 1,
        "ListGroups": 3,
        "ListOffsets": 6,
        "Metadata": 7,
        "OffsetFetch": 1,
    }


@pytest.mark.slow
def test_group_list_reads_all_batches_of_a_coordinator_in_one_round_trip(
    cluster: DistantCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    names = [GROUP, *map(str, range(200))]
    groups = [{"group_id": name, "protocol_type": "consumer", "group_type": "classic"} for name in names]
    cluster.overrides[3, ApiKey.LIST_GROUPS] = {"groups": groups}
    cluster.run(list_groups(cluster.target, with_lag=True, as_json=True), monkeypatch)
    assert [round(each.sent_at) for each in cluster.requests if each.api == "OffsetFetch"] == [6, 6, 6]


@pytest.mark.slow
def test_group_describe_takes_seven_round_trips_and_reads_commits_then_ends_then_records(
    cluster: DistantCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster.topics[OFFSETS_TOPIC] = (3,)
    result = cluster.run(describe_groups(cluster.target, [GROUP], over_s=None, as_json=False), monkeypatch)
    assert (result, cluster.connections) == ((0, 7), 3)
    assert cluster.counts() == {
        "ApiVersions": 4,
        "DescribeCluster": 1,
        "DescribeConfigs": 1,
        "DescribeGroups": 1,
        "Fetch": 1,
        "ListGroups": 3,
        "ListOffsets": 6,
        "Metadata": 8,
        "OffsetFetch": 2,
    }
    commits, ends = (
        {round(each.sent_at) for each in cluster.requests if each.api == api}
        for api in ("OffsetFetch", "ListOffsets")
    )
    assert max(commits) < min(ends)
    assert [each.api for each in cluster.requests if each.broker == 2][-3:] == [
        "ListOffsets",
        "ListOffsets",
        "Fetch",
    ]


def test_group_describe_does_not_wait_for_a_wrongly_presumed_coordinator(
    cluster: DistantCluster, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    cluster.topics[OFFSETS_TOPIC] = (1,)
    cluster.overrides[1, ApiKey.OFFSET_FETCH] = {"groups": [{"group_id": GROUP, "error_code": 16}]}
    result = cluster.run(describe_groups(cluster.target, [GROUP], over_s=None, as_json=True), monkeypatch)
    (group,) = json.loads(capfd.readouterr().out)["groups"]
    assert (result, group["lag"]) == ((0, 8), RECORDS - 1)


@pytest.mark.slow
@pytest.mark.parametrize("committed", [1, RECORDS], ids=["lagging", "caught-up"])
def test_unanswered_early_fetch_hides_no_lag_and_is_awaited_only_if_there_is_some(
    cluster: DistantCluster,
    monkeypatch: pytest.MonkeyPatch,
    capfd: pytest.CaptureFixture[str],
    committed: int,
) -> None:
    topic = {"name": "audit", "partitions": [{"partition_index": 0, "committed_offset": committed}]}
    cluster.overrides[3, ApiKey.OFFSET_FETCH] = {"groups": [{"group_id": GROUP, "topics": [topic]}]}
    cluster.held = {(1, ApiKey.FETCH)}
    _, round_trips = cluster.run(list_groups(cluster.target, with_lag=True, as_json=True), monkeypatch)
    (group,) = json.loads(capfd.readouterr().out)["groups"]
    assert (group["lag"], round_trips > 8) == (RECORDS - committed, committed < RECORDS)


@pytest.mark.slow
@pytest.mark.parametrize(("name", "round_trips"), [("refunds", 9), ("refunds.eu", 10)])
def test_topic_create_takes_nine_round_trips_and_one_more_if_the_name_can_collide(
    cluster: DistantCluster, monkeypatch: pytest.MonkeyPatch, name: str, round_trips: int
) -> None:
    result = cluster.run(change_cluster(cluster.target, CreateTopic(name, 1, 3)), monkeypatch)
    assert (result, cluster.connections, name in cluster.topics) == ((0, round_trips), 3, True)
    (created_at,) = (round(each.sent_at) for each in cluster.requests if each.api == "CreateTopics")
    for trip in (created_at - 2, created_at - 1, created_at + 1):  # the plan, the recheck and the proof
        asked = {
            each.broker for each in cluster.requests if (each.api, round(each.sent_at)) == ("Metadata", trip)
        }
        assert asked == {1, 2, 3}


@pytest.mark.slow
@pytest.mark.parametrize(("factor", "round_trips"), [(1, 9), (3, 10)])
def test_topic_create_checks_as_many_brokers_for_cordons_as_the_default_replication_factor_needs(
    cluster: DistantCluster, monkeypatch: pytest.MonkeyPatch, factor: int, round_trips: int
) -> None:
    configs = [{"name": "default.replication.factor", "value": str(factor), "config_source": 4}]
    cluster.overrides[1, ApiKey.DESCRIBE_CONFIGS] = {
        "results": [{"resource_type": 4, "resource_name": "1", "configs": configs}]
    }
    result = cluster.run(change_cluster(cluster.target, CreateTopic("refunds")), monkeypatch)
    assert (result, cluster.counts()["DescribeLogDirs"]) == ((0, round_trips), factor)


@pytest.mark.slow
def test_topic_is_also_described_on_a_broker_that_has_just_joined(
    cluster: DistantCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def count_views() -> int:
        async with open_cluster(cluster.target, for_change=True, scope=CHANGE) as opened:
            await opened.wait_until_reachable()
            opened.pool.learn({1: opened.pool.known()[1]})
            return len(await opened.operator.admin.describe_on_brokers("orders"))

    assert cluster.run(count_views(), monkeypatch)[0] == 3


def test_tail_of_the_last_five_records_takes_five_round_trips(
    cluster: DistantCluster, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    spec = TailSpec("audit", LastRecords(5), follows=False)
    result = cluster.run(tail_topic(cluster.target, spec, as_json=True), monkeypatch)
    assert [json.loads(line)["offset"] for line in capfd.readouterr().out.splitlines()] == [5, 6, 7, 8, 9]
    assert (result, cluster.connections) == ((0, 5), 3)
    assert cluster.counts() == {"ApiVersions": 3, "Fetch": 1, "ListOffsets": 3, "Metadata": 6}


def test_console_loads_its_topics_in_six_round_trips_with_sasl(
    cluster: DistantCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    target = replace(cluster.target, security=parse_security(SASL_PLAIN, "client.properties"))

    async def first_topics() -> ClusterSnapshot:
        async with open_cluster(target, with_settings=True, with_timeline=False) as opened:
            return await opened.connected()

    snapshot, round_trips = cluster.run(first_topics(), monkeypatch)
    assert ({topic.name for topic in snapshot.topics}, round_trips) == (TOPICS.keys(), 6)
    sent = Counter(request.api for request in cluster.requests if request.sent_at < 5.5)
    assert sent == {
        "ApiVersions": 2,
        "SaslHandshake": 1,
        "SaslAuthenticate": 1,
        "Metadata": 2,
        "DescribeCluster": 1,
    }


@pytest.mark.slow
def test_console_polls_topics_and_brokers_on_separate_connections(
    cluster: DistantCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def poll_for_a_while() -> None:
        async with open_cluster(cluster.target, with_timeline=False, with_log_dirs=True):
            await asyncio.sleep(10)

    cluster.run(poll_for_a_while(), monkeypatch)
    later = [request for request in cluster.requests if request.sent_at > 15]
    topics, brokers = (
        {each.connection for each in later if each.api == api} for api in ("Metadata", "DescribeCluster")
    )
    assert (len(topics), len(brokers), topics & brokers) == (1, 1, set())


@pytest.mark.slow
@pytest.mark.parametrize(
    "api", [ApiKey.DESCRIBE_QUORUM, ApiKey.DESCRIBE_LOG_DIRS, ApiKey.LIST_GROUPS], ids=lambda api: api.title
)
@pytest.mark.parametrize("round_trip_s", [0.001, 0.3], ids=["near", "far"])
def test_topic_describe_still_prints_offsets_and_configs_when_one_request_gets_no_response(
    monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str], api: ApiKey, round_trip_s: float
) -> None:
    cluster = DistantCluster(round_trip_s, held={(1, api), (2, api)})
    cluster.run(describe_topics(cluster.target, ["orders"], as_json=True), monkeypatch)
    (topic,) = json.loads(capfd.readouterr().out)["topics"]
    assert [partition["latest"] for partition in topic["partitions"]] == [RECORDS] * 3
    assert (topic["min_isr"], topic["health"], bool(topic["configs"])) == (2, "ok", True)


@pytest.mark.slow
@pytest.mark.parametrize("live_log", [False, True])
def test_status_finds_a_duplicate_address_while_that_brokers_disk_hangs(
    monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str], live_log: bool
) -> None:
    cluster = DistantCluster(0.02, held={(1, ApiKey.DESCRIBE_LOG_DIRS)})
    ports = {1: 1, 2: 1, 3: 3}
    brokers = [{"node_id": each, "broker_id": each, "host": HOST, "port": ports[each]} for each in ports]
    for api in (ApiKey.METADATA, ApiKey.DESCRIBE_CLUSTER):
        cluster.overrides |= {(broker, api): {"brokers": brokers} for broker in ports}
    target = with_silent_controllers(cluster) if live_log else cluster.target
    code, _ = cluster.run(_run_status(target, as_json=True, limit=None, watch_s=None), monkeypatch)
    problems = json.loads(capfd.readouterr().out)["wrong"]
    assert (code, [(each["kind"], each["severity"]) for each in problems]) == (
        1,
        [("duplicate-address", "red")],
    )


@pytest.mark.slow
def test_hung_disks_get_one_request_each_and_do_not_hide_a_new_topics_configs_from_the_console(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    cluster = DistantCluster(0.02, held={(broker, ApiKey.DESCRIBE_LOG_DIRS) for broker in BROKERS})

    async def watch() -> ClusterSnapshot:
        async with open_cluster(cluster.target, with_log_dirs=True, with_settings=True) as opened:
            await asyncio.sleep(45)
            cluster.topics["new"] = (1,)
            await asyncio.sleep(90)
            return opened.newest()

    snapshot, _ = cluster.run(watch(), monkeypatch)
    assert snapshot.topics.get("new").settings.min_isr == 2
    assert cluster.counts()["DescribeLogDirs"] == len(BROKERS)


@pytest.mark.slow
@pytest.mark.usefixtures("one_input_line")
@pytest.mark.parametrize("command", ["describe", "produce"])
def test_broker_with_the_wrong_cluster_id_is_asked_only_for_api_versions_and_metadata(
    cluster: DistantCluster,
    monkeypatch: pytest.MonkeyPatch,
    capfd: pytest.CaptureFixture[str],
    command: str,
) -> None:
    cluster.cluster_ids[2] = "cluster-b"
    work = (
        produce(cluster)
        if command == "produce"
        else describe_topics(cluster.target, ["orders"], as_json=True)
    )
    with pytest.raises((GuardError, WrongClusterError), match="cluster-b"):
        cluster.run(work, monkeypatch)
    assert {request.api for request in cluster.requests if request.broker == 2} == {"ApiVersions", "Metadata"}
    assert (capfd.readouterr().out, cluster.counts().keys() & {"InitProducerId", "Produce"}) == ("", set())


@pytest.mark.slow
def test_status_with_live_log_polls_the_brokers_if_the_controllers_never_respond(
    cluster: DistantCluster, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    target = with_silent_controllers(cluster)
    code, round_trips = cluster.run(_run_status(target, as_json=True, limit=None, watch_s=None), monkeypatch)
    document = json.loads(capfd.readouterr().out)
    assert (code, document["not_known"], document["counts"]["topics"]) == (0, ["metadata log"], len(TOPICS))
    assert round_trips * cluster.round_trip_s < target.timeout_s
