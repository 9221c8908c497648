"""What the brokers' files say of topics: asked until somebody tells, then seldom."""

from __future__ import annotations

from typing import Any

import pytest

from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.common.errors import AuthorizationError, NoResponseError
from ktui.adapters.polling import defaults as module
from ktui.adapters.polling.defaults import DefaultsPoller
from ktui.adapters.polling.poller import PollState
from tests.adapters.polling.poll_states import state

TOLD = TopicSettings(1, 2, 3, "delete")


def question(monkeypatch: pytest.MonkeyPatch, answers: dict[int, Any]) -> tuple[DefaultsPoller, PollState]:
    made, _ = state()
    monkeypatch.setattr(PollState, "nearest_first", lambda _self, brokers: sorted(brokers))

    async def describe(_link: object, broker: int) -> TopicSettings:
        answer = answers.get(broker, NoResponseError("silent"))
        if isinstance(answer, Exception):
            raise answer
        return answer  # type: ignore[no-any-return]

    monkeypatch.setattr(module, "describe_broker_defaults", describe)
    return DefaultsPoller(made), made


async def test_a_broker_that_is_silent_is_passed_over(monkeypatch: pytest.MonkeyPatch) -> None:
    poller, made = question(monkeypatch, {2: TOLD})
    await poller.poll()
    assert made.log.defaults == TOLD
    assert poller.period_s() == module.PERIOD_S


async def test_a_failure_is_followed_by_another_try_soon(monkeypatch: pytest.MonkeyPatch) -> None:
    poller, _ = question(monkeypatch, {})
    with pytest.raises(NoResponseError) as caught:
        await poller.poll()
    poller.on_failure(caught.value)
    assert poller.period_s() == module.SEARCH_PERIOD_S


async def test_a_missing_right_is_not_asked_for_every_second(monkeypatch: pytest.MonkeyPatch) -> None:
    refusal = AuthorizationError(31, "CLUSTER_AUTHORIZATION_FAILED", "needs DescribeConfigs on Cluster")
    poller, _ = question(monkeypatch, dict.fromkeys((1, 2, 3), refusal))
    with pytest.raises(AuthorizationError) as caught:
        await poller.poll()
    poller.on_failure(caught.value)
    assert poller.period_s() == module.PERIOD_S
