"""Lag and resets of groups that lack an offset in some partitions, verified with librdkafka and Kafka's own tool."""

import json
import random
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path

import pytest
from confluent_kafka import ConsumerGroupTopicPartitions, Producer, TopicPartition
from confluent_kafka.admin import AdminClient

from ktui.adapters.sandbox.spec import SandboxMode
from tests.integration.group_protocol import id_of, port
from tests.integration.offset_commits import commit
from tests.integration.offset_tool import reset_with_tool
from tests.integration.real import WITHIN_S, Real
from tests.integration.single_node import single_node
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.clients.share_and_streams_members import ShareMember, StreamsMember

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.kraft]
PROPERTIES = {
    "share.coordinator.state.topic.num.partitions": "1",
    "share.coordinator.state.topic.replication.factor": "1",
    "share.coordinator.state.topic.min.isr": "1",
    "offsets.retention.minutes": "1",
    "offsets.retention.check.interval.ms": "15000",
}
GROUPS = ("seeded-0", "seeded-1", "seeded-2")
PARTITIONS = 6
HOUR_S = 3600
RENEW_INTERVAL_S = 15


@pytest.fixture(scope="module")
def real(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Real]:
    directory = tmp_path_factory.mktemp("without-commits")
    with single_node(SandboxMode.KRAFT, directory, PROPERTIES) as node:
        made = Real(node, directory, Librdkafka(node.inner))  # type: ignore[arg-type]
        made.client.create("first")
        commit(made.cluster, "first", "first", {0: 0})  # This creates the offsets topic.
        yield made


def offsets_of(real: Real, group: str) -> dict[int, int]:
    admin = AdminClient({"bootstrap.servers": real.cluster.bootstrap_servers})
    response = admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(group)])[group].result(
        WITHIN_S
    )
    return {part.partition: part.offset for part in response.topic_partitions if part.offset >= 0}


def create_topic(real: Real, name: str) -> None:
    """Create a topic with records in two of its three partitions."""
    real.client.create(name, 3)
    real.produce(name, 10, 0)
    real.produce(name, 500, 1)


def assert_names_partition_1(real: Real, name: str) -> None:
    (group,) = json.loads(real.done("group", "describe", name, "--json"))["groups"]
    assert group["type"] == name
    assert (group["lag"], group["uncommitted"]) == (0, [{"topic": name, "partition": 1}])
    why = json.loads(real.done("group", "why", name, "--json"))
    assert why["causes"] == []
    assert [f"{name}-{index}" in str(why["unknown"]) for index in range(3)] == [False, True, False]


@pytest.mark.parametrize("kind", ["classic", "streams"])
def test_partition_without_an_offset_is_named_and_not_shifted(real: Real, kind: str) -> None:
    create_topic(real, kind)
    if kind == "streams":
        member = StreamsMember(port(real), kind, kind)
        wait_until(member.tasks, WITHIN_S, "it has tasks")
        member.leave()
    commit(real.cluster, kind, kind, {0: 10})
    assert_names_partition_1(real, kind)
    assert " ? " in next(
        line for line in real.done("group", "list", "--lag").splitlines() if line.startswith(kind)
    )
    commit(real.cluster, kind, kind, {0: 10})  # Offsets expire within a minute here.
    for shift, scope, expected in (("-2", ("--topic", kind), 8), ("1", ("--topic", kind), 9), ("1", (), 10)):
        ran = real.ktui("group", "reset", kind, *scope, "--shift-by", shift, "--execute")
        assert (ran.returncode, offsets_of(real, kind)) == (0, {0: expected})
        assert f"{kind} 1" in ran.stderr.replace("-", " ")
    real.refused(1, "group", "reset", kind, "--topic", f"{kind}:1", "--shift-by", "1", "--execute")


def test_shift_of_a_share_group_delivers_no_records_from_before_it_existed(real: Real) -> None:
    create_topic(real, "share")
    topic_id = id_of(real, "share")

    def first_offset_delivered(partition: int) -> int:
        member = ShareMember(port(real), "share", "share")
        acquired = list[tuple[int, int]]()
        if partition == 0:  # A later member gets its assignment as it joins.
            wait_until(member.assigned, WITHIN_S, "it has partitions")

        def has_newest_record() -> bool:
            real.produce("share", 1, partition)
            acquired.extend(member.fetch(topic_id, partition))
            return bool(acquired) and acquired[-1][1] + 1 == real.bounds("share", partition)[1]

        wait_until(has_newest_record, WITHIN_S, "the newest record is delivered")
        member.accept(topic_id, partition, acquired[0][0], acquired[-1][1])
        member.leave()
        return acquired[0][0]

    first_offset_delivered(0)
    assert_names_partition_1(real, "share")
    real.done("group", "reset", "share", "--shift-by", "1", "--execute")
    assert first_offset_delivered(1) >= 500


def test_reset_of_a_mistyped_group_suggests_the_existing_one(real: Real) -> None:
    commit(real.cluster, "billing", "first", {0: 0})
    for words in (
        ("--topic", "first", "--to-latest"),
        ("--topic", "first", "--shift-by", "1"),
        ("--to-latest",),
    ):
        ran = real.ktui("group", "reset", "biling", *words)
        assert "billing?" in ran.stdout + ran.stderr


def seed_topic(real: Real, now: int) -> None:
    """Give each partition a record per hour, and delete the oldest. Offsets 15 to 29 exist in all of them."""
    rng = random.Random(0)
    servers = {"bootstrap.servers": real.cluster.bootstrap_servers}
    real.client.create("seeded", PARTITIONS)
    producer = Producer(servers)
    admin = AdminClient(servers)
    for index in range(PARTITIONS):
        for offset in range(rng.randrange(30, 50)):
            producer.produce("seeded", b"x", partition=index, timestamp=1000 * (now - (50 - offset) * HOUR_S))
    assert producer.flush(WITHIN_S) == 0
    starts = [TopicPartition("seeded", index, rng.randrange(5, 15)) for index in range(PARTITIONS)]
    for deletion in admin.delete_records(starts).values():
        deletion.result(WITHIN_S)


def commit_seeded(real: Real, *, with_expiring: bool = False) -> bool:
    """Commit two valid offsets and one beyond each end for each group, and return whether it has no others."""
    for group in GROUPS:
        rng = random.Random(group)
        offsets = (rng.randrange(5), rng.randrange(15, 30), rng.randrange(15, 30), rng.randrange(51, 60), 20)
        chosen = list(zip(rng.sample(range(PARTITIONS), 5), offsets, strict=True))
        commit(real.cluster, group, "seeded", dict(chosen if with_expiring else chosen[:4]))
    return all(len(offsets_of(real, group)) == 4 for group in GROUPS)


def export_with_tool(real: Real, *words: str) -> str:
    """Run Kafka's tool, and renew the seeded offsets meanwhile, because it can take longer than their retention."""
    commit_seeded(real)
    with ThreadPoolExecutor(1) as pool:
        tool = pool.submit(reset_with_tool, real.cluster.bootstrap_servers, *words, "--export", "--dry-run")
        while not wait([tool], RENEW_INTERVAL_S).done:
            commit_seeded(real)
    return tool.result()


def test_every_reset_agrees_with_kafkas_tool_on_missing_expired_and_out_of_range_offsets(
    real: Real, tmp_path: Path
) -> None:
    now = int(time.time())
    file = tmp_path / "offsets.csv"
    seed_topic(real, now)
    assert not commit_seeded(real, with_expiring=True)
    wait_until(lambda: commit_seeded(real), 60 + WITHIN_S, "the offsets that were not renewed have expired")
    file.write_text(
        "".join(f"{g},seeded,{index},{12 * index}\n" for g in GROUPS for index in range(PARTITIONS))
    )
    groups = [word for group in GROUPS for word in ("--group", group)]

    def by_tool(*words: str) -> set[str]:
        output = export_with_tool(real, *groups, *words)
        assert "Error:" not in output or "--shift-by" in words, output
        return {line for line in output.replace('"', "").splitlines() if line.startswith(GROUPS)}

    def by_ktui(*words: str) -> set[str]:
        commit_seeded(real)
        own = ({"--by-duration": "--to-time", "PT1230M": "-1230m"}.get(word, word) for word in words)
        return set(real.done("group", "reset", *groups, *own, "--export").splitlines())

    at = datetime.fromtimestamp(now - 10 * HOUR_S, UTC).strftime("%Y-%m-%dT%H:%M:%S.000Z")
    for target in (
        "--to-earliest",
        "--to-latest",
        "--to-offset 40",
        f"--to-datetime {at}",
        "--by-duration PT1230M",
    ):
        for scope, count in (("--all-topics", 4), ("--topic seeded", PARTITIONS)):
            words = f"{target} {scope}".split()
            expected = by_tool(*words)
            assert len(expected) == count * len(GROUPS)
            assert by_ktui(*words) == expected, words
    assert by_ktui("--from-file", str(file)) == by_tool("--from-file", str(file))
    for shift in (("--shift-by", "7"), ("--shift-by", "-12")):
        expected = by_tool(*shift, "--all-topics")
        assert by_ktui(*shift, "--all-topics") == by_ktui(*shift, "--topic", "seeded") == expected
    # The documented difference: the tool shifts nothing if one partition has no offset.
    with suppress(subprocess.CalledProcessError):
        assert by_tool("--shift-by", "7", "--topic", "seeded") == set()
