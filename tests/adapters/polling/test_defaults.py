"""Topic defaults of brokers are polled until one responds, and rarely after that."""

from typing import Any

import pytest

from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.common.errors import AuthorizationError, NoResponseError
from ktui.adapters.polling import defaults as module
from ktui.adapters.polling.defaults import DefaultsPoller
from ktui.adapters.polling.poller import PollState
from tests.adapters.polling.poll_states import state

DEFAULTS = TopicSettings(1, 2, 3, "delete")


def create_poller(
    monkeypatch: pytest.MonkeyPatch, responses: dict[int, Any]
) -> tuple[DefaultsPoller, PollState]:
    made, _ = state()
    monkeypatch.setattr(PollState, "nearest_first", lambda _self, brokers: sorted(brokers))

    async def describe(_link: object, broker: int) -> TopicSettings:
        response = responses.get(broker, NoResponseError("silent"))
        if isinstance(response, Exception):
            raise response
        return response  # type: ignore[no-any-return]

    monkeypatch.setattr(module, "describe_broker_defaults", describe)
    return DefaultsPoller(made), made


async def test_default_topic_configs_are_read_from_another_broker_if_one_is_unresponsive(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    poller, made = create_poller(monkeypatch, {2: DEFAULTS})
    await poller.poll()
    assert made.log.defaults == DEFAULTS
    assert poller.period_s() == module.PERIOD_S


async def test_reading_default_topic_configs_is_retried_soon_if_no_broker_responds(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    poller, _ = create_poller(monkeypatch, {})
    with pytest.raises(NoResponseError) as caught:
        await poller.poll()
    poller.on_failure(caught.value)
    assert poller.period_s() == module.SEARCH_PERIOD_S


async def test_reading_default_topic_configs_is_not_retried_early_if_it_was_denied(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    refusal = AuthorizationError(31, "CLUSTER_AUTHORIZATION_FAILED", "needs DescribeConfigs on Cluster")
    poller, _ = create_poller(monkeypatch, dict.fromkeys((1, 2, 3), refusal))
    with pytest.raises(AuthorizationError) as caught:
        await poller.poll()
    poller.on_failure(caught.value)
    assert poller.period_s() == module.PERIOD_S
