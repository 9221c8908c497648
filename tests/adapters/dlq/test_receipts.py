"""Before Kafka 2.8, no topic ID shows that a target was recreated."""

from unittest.mock import Mock

import pytest

from ktui.adapters.dlq.receipts import Receipt


@pytest.mark.parametrize(("partitions", "is_lost"), [(1, True), (2, False)])
def test_removed_partition_is_a_loss_but_an_unreadable_one_is_not(partitions: int, is_lost: bool) -> None:
    topic = Mock(id=None, partitions=range(partitions))
    assert Receipt(partition=1, offset=5).is_missing_from(topic, {0: 0}) is is_lost


def test_added_partition_that_a_stale_broker_omits_is_no_loss() -> None:
    topic = Mock(id=b"same", partitions=range(1))
    assert not Receipt(topic.id.hex(), partition=1, offset=5).is_missing_from(topic, {0: 0})
