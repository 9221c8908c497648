from typing import Any

import pytest

from ktui.adapters.cluster.replica_sets import intern_replicas
from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.kraft.decoding.batch_decoder import decode_metadata_batch
from ktui.adapters.kraft.decoding.partition_records import MAX_TOPIC_PARTITIONS
from ktui.adapters.kraft.decoding.reader import iter_log_batches
from ktui.adapters.kraft.decoding.records import (
    ISR_UNCHANGED,
    LEADER_UNCHANGED,
    MetadataChange,
    PartitionChanged,
    PartitionChangeRun,
    UnreadableRecord,
)
from tests.adapters.kraft.reference_log import Record, batch_of

ORDERS = bytes(range(16))


def change(index: int, **more: Any) -> Record:
    return Record(5, {"partition": index, "topic": ORDERS, **more}, 2)


def decoded(*records: Record) -> list[MetadataChange]:
    return run_steps_sync(decode_metadata_batch(next(iter_log_batches(batch_of(records)))))


@pytest.mark.slow
def test_many_metadata_log_partition_changes_are_bulk_decoded_in_order() -> None:
    shapes: tuple[dict[str, Any], ...] = (
        {"isr": [1, 2]}, {"isr": [1, 2], "leader": 1}, {"leader": -1}, {"isr": [3], "elr": [1, 2]}, {"isr": []},
    )  # fmt: skip
    records = [change(index, **shapes[index * 7 % 5]) for index in range(9_000)]
    changes = decoded(*records)
    assert all(isinstance(each, PartitionChangeRun) for each in changes)
    rows = [
        row for each in changes if isinstance(each, PartitionChangeRun) for row in zip(*each, strict=True)
    ]
    assert rows == [
        (
            ORDERS,
            record.fields["partition"],
            (
                record.fields.get("leader", LEADER_UNCHANGED),
                intern_replicas(record.fields["isr"]) if "isr" in record.fields else ISR_UNCHANGED,
            ),
        )
        for record in records
    ]


@pytest.mark.parametrize(
    "more", [{"replicas": [1, 2]}, {"adding": [3]}, {"recovery": 1}, {"isr": [1], "removing": []}]
)
def test_partition_change_is_decoded_individually_if_it_changes_replicas_or_recovery_state(
    more: dict[str, Any],
) -> None:
    before = [change(index, isr=[1]) for index in range(40)]
    after = [change(50, isr=[1])]
    first, single, last = decoded(*before, change(44, **more), *after)
    assert isinstance(first, PartitionChangeRun)
    assert isinstance(last, PartitionChangeRun)
    assert isinstance(single, PartitionChanged)
    assert single.partition == 44


def test_partition_change_with_an_out_of_range_index_is_marked_as_malformed() -> None:
    changes = decoded(*(change(index, isr=[1]) for index in (*range(40), MAX_TOPIC_PARTITIONS, -1)))
    assert [each.is_malformed for each in changes if isinstance(each, UnreadableRecord)] == [True, True]
    assert sum(len(each.topics) for each in changes if isinstance(each, PartitionChangeRun)) == 40
