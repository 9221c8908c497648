"""Partition records are decoded into columns, even among other records."""

import random
from collections.abc import Iterator, Sequence
from typing import Any

import pytest

from ktui.adapters.cluster.partitions import partitions
from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.kraft.decoding.batch_decoder import decode_metadata_batch
from ktui.adapters.kraft.decoding.reader import iter_log_batches
from ktui.adapters.kraft.decoding.records import (
    MetadataChange,
    PartitionRun,
    PartitionSet,
    TopicCreated,
)
from tests.adapters.kraft.reference_log import Record, batch_of


def topic_of(number: int, sizes: Sequence[int], version: int, **more: Any) -> Iterator[Record]:
    """Build a topic. `sizes` holds the ISR size of each partition."""
    rng = random.Random(number)
    topic = rng.randbytes(16)
    yield Record(2, {"name": f"topic-{'x' * (number % 90)}-{number}", "id": topic})
    for index, in_sync in enumerate(sizes):
        replicas = rng.sample(range(1, 40), 3)
        fields = {
            "partition": index, "topic": topic, "replicas": replicas, "isr": replicas[:in_sync], "removing": [],
            "adding": [], "leader": replicas[0], "leader_epoch": index, "epoch": 300 * index, "dirs": [topic] * 3,
        }  # fmt: skip
        yield Record(3, fields | more, version)


def decoded(records: Sequence[Record]) -> list[MetadataChange]:
    return run_steps_sync(decode_metadata_batch(next(iter_log_batches(batch_of(records)))))


@pytest.mark.slow
@pytest.mark.parametrize("version", [0, 1, 2])
def test_partition_records_with_mixed_isr_sizes_are_bulk_decoded(version: int) -> None:
    rng = random.Random(version)
    records = [
        record
        for number in range(200)
        for record in topic_of(number, rng.choices((3, 2, 1), (8, 3, 1), k=rng.choice((1, 3, 40))), version)
    ]
    changes = decoded(records)
    assert {type(change) for change in changes} == {TopicCreated, PartitionRun}
    reported = [
        (run.topic, run.first + row.index, row.replicas, row.isr, row.leader, row.leader_epoch, row.version)
        for run in changes
        if isinstance(run, PartitionRun)
        for row in partitions(run.table)
    ]
    wanted = [
        (
            one["topic"], one["partition"], tuple(one["replicas"]), tuple(one["isr"]), one["leader"],
            one["leader_epoch"], one["epoch"],
        )
        for one in (record.fields for record in records if record.type == 3)
    ]  # fmt: skip
    assert reported == wanted


@pytest.mark.slow
def test_partition_records_around_one_reassigning_partition_are_still_bulk_decoded() -> None:
    """A record with an adding replica has the same length as one with another ISR member."""
    records = list(topic_of(1, [3] * 1_000, 2))
    records[500] = Record(3, {**records[500].fields, "isr": records[500].fields["isr"][:2], "adding": [9]}, 2)
    changes = decoded(records)
    alone = [change for change in changes if isinstance(change, PartitionSet)]
    assert len(alone) < 10
    assert [change.partition for change in alone if change.adding] == [499]
    in_runs = sum(len(list(partitions(run.table))) for run in changes if isinstance(run, PartitionRun))
    assert in_runs + len(alone) == 1_000


def test_adjacent_partition_records_of_two_topics_are_decoded_with_the_right_topic_ids() -> None:
    """No topic record separates them."""
    added = [record for number in (1, 2) for record in topic_of(number, [3] * 90, 2) if record.type == 3]
    later = [record for record in added if record.fields["partition"] >= 30]
    changes = decoded(later)
    reported = [
        (change.topic, change.first + row.index)
        for change in changes
        if isinstance(change, PartitionRun)
        for row in partitions(change.table)
    ] + [(change.topic, change.partition) for change in changes if isinstance(change, PartitionSet)]
    assert sorted(reported) == sorted(
        (record.fields["topic"], record.fields["partition"]) for record in later
    )


@pytest.mark.slow
def test_partition_records_with_different_replication_factors_are_bulk_decoded() -> None:
    records = [record for number in range(300) for record in topic_of(number, [3] * 4, 2)]
    short = [
        Record(3, {**record.fields, "replicas": [7], "isr": [7], "dirs": [bytes(16)]}, 2)
        if record.type == 3 and place // 5 % 2
        else record
        for place, record in enumerate(records)
    ]
    changes = decoded(short)
    runs = [change for change in changes if isinstance(change, PartitionRun)]
    assert len(runs) == 300
    assert [run.topic for run in runs] == [record.fields["id"] for record in records if record.type == 2]
