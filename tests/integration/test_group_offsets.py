"""Skipping records and offset files on real clusters, verified with librdkafka and Kafka's own tool."""

import json
from collections.abc import Iterator
from functools import partial
from pathlib import Path

import pytest
from confluent_kafka import Producer

from ktui.adapters.sandbox.cluster import Sandbox
from tests.integration.consumer_group import Group
from tests.integration.offset_tool import reset_with_tool
from tests.integration.real import WITHIN_S, Real

pytestmark = pytest.mark.integration


@pytest.fixture
def group(cluster: Sandbox, tmp_path: Path) -> Iterator[Group]:
    made = Group(Real.of(cluster, tmp_path))
    yield made
    made.real.client.delete(made.topic)


def write_transactions(group: Group, *are_committed: bool) -> None:
    """Write one transaction per argument, each with two records on partition 0."""
    servers = group.real.cluster.bootstrap_servers
    producer = Producer({"bootstrap.servers": servers, "transactional.id": f"writer-of-{group.topic}"})
    producer.init_transactions(WITHIN_S)
    for is_committed in are_committed:
        producer.begin_transaction()
        for key in ("a", "b"):
            producer.produce(group.topic, b"value", key, partition=0)
        producer.flush(WITHIN_S)
        (producer.commit_transaction if is_committed else producer.abort_transaction)(WITHIN_S)


def test_group_reset_with_skip_record_skips_the_next_committed_record_even_after_aborted_ones(
    group: Group,
) -> None:
    write_transactions(group, False, True)
    group.commit({(group.topic, 0): 10})
    words = ("group", "reset-offsets", group.name, "--skip-record", "--topic", f"{group.topic}:0")
    result = group.real.ktui(*words)
    assert result.returncode == 0, result.stderr
    # Ten records, two aborted ones and their marker.
    assert "offset 13: 20" in result.stderr
    assert "key a." in result.stderr
    assert result.stdout.startswith(f"{group.topic} 0   10 → 14   new lag 2   next: 20")
    assert result.stdout.endswith("key b\n")
    group.real.done(*words, "--execute")
    assert group.offsets() == {0: 14, 1: 2}
    assert group.next_record(0) == 14


def test_topic_producers_command_lists_producers_and_their_open_transactions(group: Group) -> None:
    write_transactions(group, True)
    servers = group.real.cluster.bootstrap_servers
    writer = Producer({"bootstrap.servers": servers, "transactional.id": f"second-of-{group.topic}"})
    writer.init_transactions(WITHIN_S)
    writer.begin_transaction()
    writer.produce(group.topic, b"value", partition=1)
    writer.flush(WITHIN_S)
    document = json.loads(group.real.done("topic", "producers", group.topic, "--json"))
    writer.abort_transaction(WITHIN_S)
    second, first = document["producers"]
    assert (first["transactional_id"], first["transaction_state"]) == (
        f"writer-of-{group.topic}", "CompleteCommit"
    )  # fmt: skip
    assert (second["transactional_id"], second["transaction_state"]) == (
        f"second-of-{group.topic}", "Ongoing"
    )  # fmt: skip
    assert [(one["partition"], one["open_since_offset"]) for one in second["partitions"]] == [(1, 10)]
    assert second["partitions"][0]["transaction_status"] == "live"
    assert document["faults"] == []


def test_group_reset_restores_previously_exported_offsets_from_a_csv_file(
    group: Group, tmp_path: Path
) -> None:
    saved = group.real.done("group", "reset", group.name, "--export")
    assert saved == f"{group.topic},0,3\n{group.topic},1,2\n"
    group.real.done("group", "reset", group.name, "--to-latest", "--execute")
    file = tmp_path / "offsets.csv"
    file.write_text(saved.replace(",", ";"), encoding="utf-8-sig")
    group.real.done("group", "reset", group.name, "--from-file", str(file), "--execute")
    assert group.offsets() == {0: 3, 1: 2}


@pytest.mark.extended
def test_ktui_and_the_kafka_consumer_groups_tool_read_each_others_exported_offset_files(
    group: Group, tmp_path: Path
) -> None:
    tool = partial(reset_with_tool, group.real.cluster.bootstrap_servers)
    other = f"{group.name}, too"
    file = tmp_path / "offsets.csv"
    both = ("--group", group.name, "--group", other)
    exported = tool(*both, "--to-earliest", "--topic", group.topic, "--export", "--dry-run")
    file.write_text(exported)
    group.real.done("group", "reset", group.name, other, "--from-file", str(file), "--execute")
    assert group.offsets() == {0: 0, 1: 0}

    words = ("--shift-by", "4", "--topic", group.topic, "--export")
    file.write_text(group.real.done("group", "reset", group.name, other, *words))
    tool(*both, "--from-file", str(file), "--execute")
    assert group.offsets() == {0: 4, 1: 4}
    file.write_text(group.real.done("group", "reset", group.name, "--to-offset", "7", "--export"))
    tool("--group", group.name, "--from-file", str(file), "--execute")
    assert group.offsets() == {0: 7, 1: 7}
    assert group.real.done("group", "reset", other, "--export") == f"{group.topic},0,4\n{group.topic},1,4\n"
