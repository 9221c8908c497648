"""What each operation updates once the cluster has accepted its change."""

from unittest.mock import Mock, call

import pytest

from ktui.adapters.changes.operation import ChangeFollower
from ktui.adapters.changes.operations.alter_config import AlterConfig
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME
from ktui.adapters.changes.topics.configs import ConfigOwner

TOPIC_CONFIGS = call.on_configs_changed(affects_all_topics=False)


def updates(name: str, change: object) -> list[object]:
    follower = Mock(ChangeFollower)
    OPERATIONS_BY_NAME[name].on_accepted(follower, change)
    return list(follower.mock_calls)


@pytest.mark.parametrize("name", ["create-topic", "restore-topic", "alter-configs"])
def test_change_that_sets_topic_configs_has_them_read_again(name: str) -> None:
    assert updates(name, Mock()) == [TOPIC_CONFIGS]


def test_only_a_broker_config_outdates_the_configs_of_all_topics() -> None:
    assert updates("alter-config", AlterConfig(ConfigOwner.topic("orders"))) == [TOPIC_CONFIGS]
    assert updates("alter-config", AlterConfig(ConfigOwner.broker(1))) == [
        call.on_configs_changed(affects_all_topics=True)
    ]
