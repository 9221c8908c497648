"""The replication factor and health of a topic whose partitions list both old and new replicas."""

from __future__ import annotations

from dataclasses import replace

import pytest

from ktui.adapters.cluster.topics import TopicSettings
from ktui.tui.cli.topics.json import topic_document
from ktui.tui.text.labels import topic_health_text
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
def test_only_a_missing_old_replica_is_a_fault(isr: tuple[int, ...], min_isr: int, label: str) -> None:
    rows = [partition(0, (1, 3, 2), isr=isr), partition(1, (1, 2))]
    moving = topic("clicks", rows, moving=(0,), settings=TopicSettings(min_isr))
    assert (moving.replication_factor, topic_health_text(moving.health_without_moves).text) == (2, label)


@pytest.mark.parametrize(("isr", "factor"), [((1, 2), 2), ((1,), None)])
def test_the_factor_of_a_topic_that_moves_entirely(isr: tuple[int, ...], factor: int | None) -> None:
    assert topic("clicks", [partition(0, (1, 3, 2), isr=isr)], moving=(0,)).replication_factor == factor


@pytest.mark.parametrize(
    ("isr", "offline", "label"),
    [((1, 2, 3), None, "1 reassigning"), ((1, 2), (3,), "1 under-replicated"), ((1,), (), "1 at min ISR")],
)
def test_an_unknown_factor_hides_no_fault(
    isr: tuple[int, ...], offline: tuple[int, ...] | None, label: str
) -> None:
    row = replace(partition(0, (1, 4, 5, 2, 3), isr=isr), offline=offline)
    moving = topic("clicks", [row], moving=(0,), settings=TopicSettings(1))
    assert topic_health_text(moving.health_without_moves).text == label


def test_json_has_a_factor_while_every_partition_moves() -> None:
    growing = topic("clicks", [partition(0, (1, 2, 3), isr=(1,))], moving=(0,))
    assert topic_document(kraft([growing]), growing)["replication_factor"] == 3
