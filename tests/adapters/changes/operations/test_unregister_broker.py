"""The refusals and warnings of unregistering a broker."""

from __future__ import annotations

import pytest

from ktui.adapters.changes.operations.unregister_broker import UnregisterBroker, _offline_warnings
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.errors import RequestError
from tests.adapters.changes.fake_admin import FakeAdmin
from tests.tui.builders import kraft, partition, topic


async def test_zookeeper_cluster_has_no_registration_to_remove() -> None:
    change = UnregisterBroker(9)
    with pytest.raises(RequestError, match="ZooKeeper"):
        await operation_for(change).recheck(FakeAdmin(Mode.ZOOKEEPER), change)


def test_only_the_offline_partitions_of_the_broker_are_named() -> None:
    topics = kraft(
        [topic("a", [partition(0, [9], []), partition(1, [8], []), partition(2, [1, 7], [1])])]
    ).topics
    (warning,) = _offline_warnings(9, topics)
    assert ": a-0." in warning
    assert not list(_offline_warnings(7, topics))
