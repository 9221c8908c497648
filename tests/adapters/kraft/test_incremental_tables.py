"""Changes give the same tables and downstream state whether batched or applied one by one."""

import random
from collections.abc import Iterator
from dataclasses import replace
from typing import Any

import pytest

from ktui.adapters.cluster.events import SourceName, Stamp, TopicsReplaced, TopicState
from ktui.adapters.cluster.partitions import differing_rows, unpack_changed_rows
from ktui.adapters.cluster.source_topics import SourceTopics
from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.kraft.decoding.reader import iter_log_batches
from ktui.adapters.kraft.image import MetadataImage
from tests.adapters.kraft.reference_log import Record, batch_of

pytestmark = pytest.mark.slow

TOPICS = 40
EACH = 30
BROKERS = range(1, 7)


def initial_records() -> Iterator[Record]:
    for number in range(TOPICS):
        yield Record(2, {"name": f"topic-{number}", "id": id_of(number)})
        for index in range(EACH):
            replicas = [1 + (number + index + step) % 6 for step in range(3)]
            yield Record(
                3,
                {
                    "partition": index, "topic": id_of(number), "replicas": replicas, "isr": replicas, "removing": [],
                    "adding": [], "leader": replicas[0], "leader_epoch": 0, "epoch": 0, "dirs": [],
                },
                1,
            )  # fmt: skip


def id_of(topic: int) -> bytes:
    return topic.to_bytes(16, "big")


def changes(rng: random.Random, size: int, *, in_order: bool) -> list[Record]:
    """Return changes with repeated partitions, a missing one, and occasional replica changes."""
    rows = [(rng.randrange(TOPICS), rng.randrange(EACH)) for _ in range(size)]
    if in_order:
        rows = sorted(set(rows))
    records: list[Record] = []
    for topic, index in rows:
        more: dict[str, Any] = {"isr": rng.sample(BROKERS, rng.randint(1, 3))}
        if rng.random() < 0.3:
            more["leader"] = rng.choice((-1, *BROKERS))
        if not in_order and rng.random() < 0.01:
            more["replicas"] = rng.sample(BROKERS, 3)
        records.append(Record(5, {"partition": index, "topic": id_of(topic), **more}, 2))
    if not in_order and rng.random() < 0.3:
        records.insert(rng.randrange(size), Record(5, {"partition": EACH, "topic": id_of(3), "isr": [1]}, 2))
    return records


@pytest.mark.extended(unless=["True"])
@pytest.mark.parametrize("in_order", [True, False])
def test_batched_changes_give_the_same_partition_tables_as_single_changes(in_order: bool) -> None:
    rng = random.Random(3)
    bulk = MetadataImage()
    single = MetadataImage()
    with_steps = SourceTopics()
    without = SourceTopics()
    known = 0
    for records in (
        list(initial_records()),
        *(changes(rng, rng.choice((40, 700, 2_500)), in_order=in_order) for _ in range(12)),
    ):
        held = dict(bulk.state.topics.by_id)
        events = [event for event in apply_records(bulk, records) if isinstance(event, TopicsReplaced)]
        for record in records:
            apply_records(single, [record])
        assert tables(bulk) == tables(single)
        assert bulk.state.topics.strays == single.state.topics.strays
        for event in events:
            known += check_steps(event, held)
            with_steps.take(event, {}, {})
            without.take(replace(event, steps=()), {}, {})
        assert [(t.name, t.table, t.health) for t in with_steps.topics] == [
            (t.name, t.table, t.health) for t in without.topics
        ]
        assert with_steps.topics.health == without.topics.health
        assert with_steps.topics.shares == without.topics.shares
    assert known > (400 if in_order else 0)


def test_initial_load_and_live_following_of_the_metadata_log_give_the_same_partitions() -> None:
    rng = random.Random(4)
    batches = [list(initial_records()), *(changes(rng, 700, in_order=False) for _ in range(3))]
    loaded = MetadataImage()
    followed = MetadataImage()
    for records in batches:
        run_steps_sync(loaded.load_batch(next(iter_log_batches(batch_of(records)))))
        apply_records(followed, records)
    run_steps_sync(loaded.full_state_events(Stamp(SourceName.METADATA_LOG, 1.0)))
    assert tables(loaded) == tables(followed)


def apply_records(image: MetadataImage, records: list[Record]) -> list[Any]:
    return image.apply_batch(next(iter_log_batches(batch_of(records))), seen_at=1.0)


def tables(image: MetadataImage) -> dict[bytes, bytes]:
    return {key: state.table for key, state in image.state.topics.by_id.items()}


def check_steps(event: TopicsReplaced, held: dict[bytes, TopicState]) -> int:
    """Check that each topic lists all its changed rows, and return how many list any."""
    known = 0
    for state, step in zip(event.topics, event.steps, strict=True):
        if step is not None:
            assert state.id is not None
            assert step.before is held[state.id].table
            rows = [
                row
                for row in unpack_changed_rows(step.rows)
                if row[1:4] != row[4:7] and (row[1], row[3]) != (row[4], row[6])
            ]
            assert rows == list(unpack_changed_rows(differing_rows(step.before, state.table)))
            known += 1
    return known
