"""The requests of the main commands, counted by a proxy. They must not grow per topic or per group."""

import json
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Final
from uuid import uuid4

import pytest
from confluent_kafka import ConsumerGroupTopicPartitions, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from ktui.adapters.sandbox.cluster import Sandbox
from tests.integration.offset_commits import commit
from tests.support.clients.independent import Librdkafka
from tests.support.network.slow_link import SlowLink
from tests.support.patience import PROCESS_PATIENCE_S, SERVER_PATIENCE_S
from tests.support.programs import slow_clock

pytestmark = pytest.mark.integration

COUNT: Final = 30
"""The number of topics and of groups. It is above every limit, so a request for each of them fails the test."""
BROKERS: Final = 3
"""Also the number of Metadata requests that confirm the named topics."""
PROBES: Final = 3 * BROKERS
"""The DescribeGroups requests that prove a list of groups complete."""
RECORDS: Final = 4
MIN_TOPIC_BYTES: Final = 32
"""The least that a topic adds to a Metadata response. Responses without topics differ by less."""
CONNECTING: Final = frozenset({"TCP", "ApiVersions", "DescribeCluster"})
HEALTH: Final = frozenset({"DescribeQuorum", "ListPartitionReassignments", "FetchSnapshot"})
"""Requests that are repeated by the clock, so that their number depends on the machine's speed."""
OTHER_GROUP_TYPES: Final = (
    "ConsumerGroupDescribe",
    "ShareGroupDescribe",
    "StreamsGroupDescribe",
    "DescribeShareGroupOffsets",
)


@dataclass
class Counted:
    """A cluster behind the proxy. Each of `names` is a topic with one replica, and a group that lags on it."""

    link: SlowLink
    server: str
    names: list[str]

    def run(self, *arguments: str, limits: Mapping[str, int], uncounted: frozenset[str] = frozenset()) -> str:
        """Run a command, check that it sends no more than `limits` allows, and return its output."""
        self.link.exchanges.clear()
        command = [sys.executable, "-P", slow_clock.__file__, *arguments, "-b", self.server]
        done = subprocess.run(
            command, input="record\n", capture_output=True, text=True, timeout=SERVER_PATIENCE_S, check=False
        )
        assert done.returncode == 0, done.stdout + done.stderr
        requests = list(self.link.exchanges)
        counts = Counter(each.api for each in requests)
        # Metadata for no topics verifies each connection, and polls the controller in ZooKeeper mode.
        sizes = [each.received for each in requests if each.api == "Metadata" and each.end]
        counts["Metadata"] = sum(size >= min(sizes) + MIN_TOPIC_BYTES for size in sizes)
        excess = {
            api: counts[api]
            for api in counts.keys() - CONNECTING - uncounted
            if counts[api] > limits.get(api, 0)
        }
        assert not excess, arguments[:3]
        return done.stdout

    def largest(self, api: str) -> int:
        """Return the size of the largest response to this request in the last command."""
        return max(exchange.received for exchange in self.link.exchanges if exchange.api == api)


@pytest.fixture
def counted(cluster: Sandbox, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Counted]:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    names = [f"counted-{uuid4().hex[:8]}" for _ in range(COUNT)]
    config = {"bootstrap.servers": cluster.bootstrap_servers, "log_level": 0}
    admin = AdminClient(config)
    producer = Producer({**config, "enable.idempotence": True})
    topics = [NewTopic(name, 1, 1, config={"min.insync.replicas": "1"}) for name in names]
    try:
        for created in admin.create_topics(topics).values():
            created.result(PROCESS_PATIENCE_S)
        Librdkafka(cluster.bootstrap_servers).wait_for_leaders(names[-1], 1)
        for name in names * RECORDS:
            producer.produce(name, b"value", b"key", partition=0)
        assert not producer.flush(PROCESS_PATIENCE_S)
        commit(cluster, names[0], names[0], {0: 1})  # waits for the offsets topic
        for name in names:
            offsets = [ConsumerGroupTopicPartitions(name, [TopicPartition(name, 0, 1)])]
            admin.alter_consumer_group_offsets(offsets)[name].result(PROCESS_PATIENCE_S)
        with SlowLink() as link:
            yield Counted(link, link.route(cluster.bootstrap_servers).split(",")[0], names)
    finally:
        for deleting in (admin.delete_consumer_groups(names), admin.delete_topics(names)):
            for deleted in deleting.values():
                deleted.exception(PROCESS_PATIENCE_S)


def test_status_and_topic_commands_batch_their_requests_instead_of_sending_one_per_topic(
    counted: Counted, cluster: Sandbox
) -> None:
    # In ZooKeeper mode, the brokers' ISRs are compared with the controller's.
    comparisons = BROKERS if cluster.zookeeper else 0
    limits = {"Metadata": 2 + comparisons, "DescribeConfigs": BROKERS + 4, "DescribeLogDirs": BROKERS}
    counted.run("status", limits={**limits, "DescribeLogDirs": 2 * BROKERS}, uncounted=HEALTH)
    listed = json.loads(counted.run("topic", "list", "--json", limits=limits, uncounted=HEALTH))["topics"]
    all_topics_bytes = counted.largest("Metadata")

    # The named topics and `__consumer_offsets` are confirmed separately.
    limits["Metadata"] += 2 * BROKERS
    limits |= {"ListOffsets": 2 * BROKERS, "DescribeTopicPartitions": 2}
    # The search for the topics' users. Other tests may have left groups of any type.
    limits |= {"ListGroups": BROKERS, "OffsetFetch": 4 * BROKERS, "DescribeGroups": 2 * BROKERS + PROBES}
    limits |= dict.fromkeys(OTHER_GROUP_TYPES, 4 * BROKERS)
    output = counted.run("topic", "describe", *counted.names, "--json", limits=limits, uncounted=HEALTH)
    described = json.loads(output)["topics"]
    assert [topic["partitions"][0]["latest"] for topic in described] == [RECORDS] * COUNT
    # Without this request, MirrorMaker's topics cannot be listed by prefix.
    gaps = [] if counted.link.counts()["DescribeTopicPartitions"] else ["mirror-maker"]
    for topic in described:
        assert topic.pop("configs")
        assert [user["name"] for user in topic.pop("users")] == [topic["name"]]
        assert [gap["check"] for gap in topic.pop("users_not_checked")] == gaps
        assert {**topic, "partitions": 1} in listed

    limits |= {"ListOffsets": 2, "DescribeLogDirs": 1}
    counted.run("topic", "describe", counted.names[0], limits=limits, uncounted=HEALTH)
    assert counted.largest("Metadata") < all_topics_bytes / 5
    assert counted.largest("DescribeLogDirs") < 500


def test_group_commands_batch_their_requests_instead_of_sending_one_per_group(counted: Counted) -> None:
    limits = {"Metadata": 1, "ListGroups": BROKERS, "DescribeGroups": PROBES}
    counted.run("group", "list", limits=limits)

    limits |= dict.fromkeys(("DescribeGroups", "OffsetFetch", "Fetch"), BROKERS)
    limits |= {"Metadata": 2, "ListOffsets": 2 * BROKERS}
    counted.run("group", "describe", *counted.names, "--json", limits=limits)

    # Other tests may have left groups of any type.
    limits = dict.fromkeys((*limits, *OTHER_GROUP_TYPES), 6 * BROKERS)
    limits["DescribeGroups"] += PROBES
    groups = json.loads(counted.run("group", "list", "--lag", "--json", limits=limits))["groups"]
    lags = [(group["lag"], group["behind_s"] > 0) for group in groups if group["name"] in counted.names]
    assert lags == [(RECORDS - 1, True)] * COUNT


def test_commands_on_a_single_topic_send_only_a_few_requests(counted: Counted, cluster) -> None:
    topic = counted.names[0]
    new_topic = f"{counted.names[0]}-new"
    limits = {"Metadata": 2 + BROKERS, "ListOffsets": 3, "Fetch": 2}
    assert counted.run("tail", topic, "--from", "-2", limits=limits).count("value") == 2
    assert counted.run("tail", topic, "--key", "key", limits=limits).count("value") == RECORDS
    counted.run(
        "produce",
        topic,
        limits={"Metadata": 2 + 2 * BROKERS, "DescribeConfigs": 2, "Produce": 1},
        uncounted=frozenset({"InitProducerId"}),  # retried until a new broker has a block of IDs
    )
    assert counted.largest("Metadata") < 500

    counted.names.append(new_topic)
    limits = {
        # With ZooKeeper, one more finds the ensemble, which is checked before a blocking request.
        "DescribeConfigs": 2 if cluster.zookeeper else 1,
        "DescribeLogDirs": 1,
        "CreateTopics": 1,
    }  # the log directories report cordons
    polled_until_created = frozenset({"Metadata"})
    counted.run(
        "topic", "create", new_topic, "--partitions", "1", limits=limits, uncounted=polled_until_created
    )
    assert counted.largest("Metadata") < 500
