"""The replication factor and health of a topic whose partitions list both old and new replicas."""

import json
from dataclasses import replace

import pytest

from ktui.adapters.cluster.events import MovingChanged, TopicsReplaced, TopicState
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.live.snapshot_reducer import SnapshotReducer
from ktui.adapters.recordings.event_codec import decode_topics, encode_topics
from ktui.adapters.recordings.json_codec import from_plain, to_plain
from ktui.tui.cli.topics.json import topic_document
from ktui.tui.text.labels import topic_health_text
from tests.adapters.cluster.clusters import stamp
from tests.tui.builders import kraft, partition, topic


@pytest.mark.parametrize(
    ("isr", "min_isr", "label"),
    [
        ((1, 2), 1, "1 reassigning"),
        ((1, 2), 2, "1 reassigning"),
        ((1,), 1, "1 at min ISR"),
        ((1,), 2, "1 under min ISR"),
    ],
)
def test_partition_being_reassigned_is_unhealthy_only_if_an_original_replica_is_out_of_sync(
    isr: tuple[int, ...], min_isr: int, label: str
) -> None:
    rows = [partition(0, (1, 3, 2), isr=isr), partition(1, (1, 2))]
    moving = topic("clicks", rows, moving=(0,), settings=TopicSettings(min_isr))
    assert (moving.replication_factor, topic_health_text(moving.health).text) == (2, label)


@pytest.mark.parametrize(("isr", "factor"), [((1, 2), 2), ((1,), None)])
def test_replication_factor_is_inferred_from_the_isr_during_a_reassignment(
    isr: tuple[int, ...], factor: int | None
) -> None:
    assert topic("clicks", [partition(0, (1, 3, 2), isr=isr)], moving=(0,)).replication_factor == factor


@pytest.mark.parametrize(
    ("isr", "offline", "label"),
    [((1, 2, 3), None, "1 reassigning"), ((1, 2), (3,), "1 under-replicated"), ((1,), (), "1 at min ISR")],
)
def test_unhealthy_partition_is_reported_even_if_a_reassignment_hides_the_replication_factor(
    isr: tuple[int, ...], offline: tuple[int, ...] | None, label: str
) -> None:
    row = replace(partition(0, (1, 4, 5, 2, 3), isr=isr), offline=offline)
    moving = topic("clicks", [row], moving=(0,), settings=TopicSettings(1))
    assert topic_health_text(moving.health).text == label


def test_topic_json_includes_the_replication_factor_even_during_a_reassignment() -> None:
    growing = topic("clicks", [partition(0, (1, 2, 3), isr=(1,))], moving=(0,))
    assert topic_document(kraft([growing]), None, None, growing)["replication_factor"] == 3


@pytest.mark.parametrize(
    ("isr", "under_replicated"), [((1, 2), 0), ((1, 2, 3), 0), ((1, 3), 0), ((1,), 1), ((3,), 1)]
)
def test_under_replication_during_a_reassignment_is_based_on_the_original_replica_count(
    isr: tuple[int, ...], under_replicated: int
) -> None:
    growing = topic("clicks", [partition(0, (3, 4, 1, 2), isr=isr)], moving=(0,), settings=TopicSettings(1))
    growing = replace(growing, adding=((0, (3, 4)),))
    assert (growing.replication_factor, growing.health.under_replicated) == (2, under_replicated)


def test_lagging_new_replica_counts_as_under_replication_only_after_the_reassignment_ends() -> None:
    def under_replicated_with(isr: tuple[int, ...]) -> int:
        table = topic("clicks", [partition(0, (1, 3, 2), isr=isr)]).table
        event = TopicsReplaced(stamp(), [TopicState("clicks", None, False, table)], is_complete=True)
        return reducer.apply([event]).topics.health.under_replicated

    reducer = SnapshotReducer()
    reducer.apply([MovingChanged(stamp(), {"clicks": (0,)}, {"clicks": ((0, (3,)),)})])
    assert [under_replicated_with(isr) for isr in ((1, 2), (1,), (1, 2))] == [0, 1, 0]
    assert reducer.apply([MovingChanged(stamp(), {})]).topics.health.under_replicated == 1


def test_session_recording_preserves_the_replicas_that_a_reassignment_is_adding() -> None:
    state = TopicState("clicks", None, False, topic("clicks", 1).table, (0,), adding=((0, (3,)),))
    blobs: list[bytes] = []
    written = json.loads(json.dumps(encode_topics([state], blobs)))
    assert decode_topics(written, blobs) == (state,)
    del written["adding"]
    assert decode_topics(written, blobs) == (replace(state, adding=()),)
    event = MovingChanged(stamp(), {"clicks": (0,)}, {"clicks": state.adding})
    assert from_plain(json.loads(json.dumps(to_plain(event))), MovingChanged) == event
