"""No validate-only request reaches a KRaft controller that would apply it."""

from unittest.mock import Mock

import pytest

from ktui.adapters.changes.registry import operation_for
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.errors import NotSupportedError
from tests.adapters.changes.examples import EXAMPLES
from tests.support.clusters.simulated.cluster import SimulatedCluster


class SentError(Exception):
    """A request reached the broker."""


def admin_of(release, mode):
    """In an unknown mode, the broker is also the active controller."""
    cluster = SimulatedCluster(release=release, mode=mode)
    for api in (ApiKey.CREATE_TOPICS, ApiKey.CREATE_PARTITIONS):
        cluster.intercept(api, Mock(side_effect=SentError))
    return cluster.admin


@pytest.mark.parametrize(
    ("name", "release", "mode", "is_sent"),
    [
        ("create-topic", "3.0", Mode.KRAFT, False),
        ("create-topic", "3.0", Mode.ZOOKEEPER, True),
        ("create-topic", "3.1", Mode.KRAFT, True),
        ("add-partitions", "3.2", Mode.KRAFT, False),
        ("add-partitions", "3.2", Mode.UNKNOWN, False),
        ("add-partitions", "3.2", Mode.ZOOKEEPER, True),
        ("add-partitions", "3.3", Mode.KRAFT, True),
    ],
)
async def test_validation_is_sent_only_where_it_changes_nothing(name, release, mode, is_sent):
    change = EXAMPLES[name].change
    with pytest.raises(SentError if is_sent else NotSupportedError):
        await operation_for(change).validate(admin_of(release, mode), change, 10)


async def test_real_creation_is_still_sent():
    with pytest.raises(SentError):
        await admin_of("3.0", Mode.KRAFT).create(
            EXAMPLES["create-topic"].change, validate_only=False, timeout_s=10
        )


async def test_check_of_a_deletion_does_not_create_the_topic_again():
    assert await admin_of("3.0", Mode.UNKNOWN).is_marked_for_deletion("orders") is False
