import asyncio
from collections.abc import Sequence
from itertools import chain
from typing import Any

import pytest

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.protocol.topic_settings import TOPIC_NAMES, topic_settings
from ktui.adapters.client.requests.topic_settings import TopicSettingsResponse
from ktui.adapters.cluster.events import SettingsChanged
from ktui.adapters.cluster.model import Mode
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.common.errors import (
    AuthorizationError,
    NoResponseError,
    RequestError,
    RequestWithheldError,
)
from ktui.adapters.polling import settings as module
from ktui.adapters.polling.settings import BATCH, MAX_IN_FLIGHT, ZOOKEEPER_BATCH, SettingsPoller
from tests.adapters.polling.poll_states import UnconnectedLink, state


class Broker:
    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.requests: list[list[str]] = []
        self.keys: set[Sequence[str]] = set()
        self.lanes: list[Lane] = []
        self.refuses: dict[str, RequestError] = {}
        self.error: Exception | None = None
        self.fails_at: str | None = None
        monkeypatch.setattr(module, "fetch_topic_settings", self._describe)

    async def _describe(
        self, link: UnconnectedLink, names: Sequence[str], keys: Sequence[str]
    ) -> TopicSettingsResponse:
        if self.error is not None:
            raise self.error
        if self.fails_at in names:
            raise NoResponseError("silent")
        self.requests.append(list(names))
        self.lanes.append(link.lane)
        self.keys.add(keys)
        usual = topic_settings({"min.insync.replicas": "2", "cleanup.policy": "delete"})
        refused = {name: self.refuses[name] for name in names if name in self.refuses}
        return TopicSettingsResponse({name: usual for name in names if name not in refused}, refused)


@pytest.fixture
def broker(monkeypatch: pytest.MonkeyPatch) -> Broker:
    return Broker(monkeypatch)


async def test_configs_are_requested_for_each_new_topic(broker: Broker) -> None:
    shared, events = state()
    poller = SettingsPoller(shared)
    poller.on_names(["a", "b"], [], [])
    await poller.poll()
    poller.on_names(["c"], ["b"], [])
    await poller.poll()
    await poller.poll()
    assert broker.requests == [["a", "b"], ["c"]]
    event = events.last(SettingsChanged)
    assert isinstance(event, SettingsChanged)
    assert event.settings == {"c": TopicSettings(min_isr=2, cleanup_policy="delete")}


async def test_configs_of_on_screen_and_under_replicated_topics_are_requested_first(
    broker: Broker,
) -> None:
    shared, _ = state()
    poller = SettingsPoller(shared)
    names = [f"t{i:05}" for i in range((MAX_IN_FLIGHT + 1) * BATCH)]
    shared.watched = frozenset(names[-1:])
    poller.on_names(names, [], names[-3:])
    assert not poller.all_requested.is_set()
    await poller.poll()
    assert broker.requests[0][0] == names[-1]
    assert set(names[-3:]) == set(broker.requests[0][:3])
    assert [len(request) for request in broker.requests] == [BATCH] * MAX_IN_FLIGHT
    assert not poller.all_requested.is_set()
    await poller.poll()
    assert poller.all_requested.is_set()
    assert sorted(chain.from_iterable(broker.requests)) == names
    assert broker.keys == {TOPIC_NAMES}


async def test_topic_configs_are_requested_in_smaller_batches_in_zookeeper_mode(broker: Broker) -> None:
    poll_state, _ = state()
    poll_state.mode = Mode.ZOOKEEPER
    poller = SettingsPoller(poll_state)
    poller.on_names([f"t{i}" for i in range(2 * ZOOKEEPER_BATCH)], [], [])
    await poller.poll()
    assert [len(batch) for batch in broker.requests] == [ZOOKEEPER_BATCH] * 2


async def test_topic_configs_stay_queued_if_the_request_could_not_be_sent(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    attempts = []

    async def withhold(
        link: UnconnectedLink, names: Sequence[str], keys: Sequence[str]
    ) -> TopicSettingsResponse:
        attempts.append(names)
        raise RequestWithheldError("DescribeConfigs not sent")

    monkeypatch.setattr(module, "fetch_topic_settings", withhold)
    poller = SettingsPoller(state()[0])
    poller.on_names([f"t{i}" for i in range(MAX_IN_FLIGHT * BATCH)], [], [])
    with pytest.raises(RequestWithheldError):
        await poller.poll()
    assert (len(attempts), poller.left) == (1, MAX_IN_FLIGHT * BATCH)


async def test_cli_requests_only_min_isr_and_only_for_under_replicated_topics(broker: Broker) -> None:
    shared, _ = state()
    poller = SettingsPoller(shared, is_thorough=False)
    poller.on_names(["well", "short"], [], ["short"])
    await poller.poll()
    poller.on_names([], [], ["short", "well"])
    await poller.poll()
    poller.on_names(["short"], [], ["short"])
    await poller.poll()
    assert broker.requests == [["short"], ["well"], ["short"]]
    assert broker.keys == {("min.insync.replicas",)}


async def test_cli_reads_the_configs_of_all_topics_if_a_broker_is_older_than_kafka_3_7(
    broker: Broker,
) -> None:
    """Kafka before 3.7 refuses writes where there are fewer replicas than min.insync.replicas, all in sync or not."""
    shared, _ = state()
    poller = SettingsPoller(shared, is_thorough=False)
    poller.on_names(["well", "short", "gone"], [], ["short"])
    await poller.poll()
    poller.on_names([], ["gone"], ["short"])
    await poller.poll()
    poller.on_releases([])  # No broker has responded yet, which must not start a read of every topic.
    poller.on_releases(["4.4"])
    assert poller.all_requested.is_set()
    poller.on_releases(["4.4", "3.6"])
    assert not poller.all_requested.is_set()
    await poller.poll()
    poller.on_names(["new"], [], ["short"])
    await poller.poll()
    assert broker.requests == [["short"], ["well"], ["new"]]


async def test_cli_splits_topic_config_requests_over_two_connections(broker: Broker) -> None:
    shared, _ = state()
    poller = SettingsPoller(shared, is_thorough=False)
    names = [f"t{i:05}" for i in range(2 * BATCH + 1)]
    poller.on_names(names, [], names)
    assert poller.has_unrequested_topics
    task = asyncio.create_task(poller.poll())
    await asyncio.sleep(0)
    assert not poller.has_unrequested_topics
    poller.on_names(["new"], [], ["new"])
    assert poller.has_unrequested_topics
    await task
    assert broker.lanes == [Lane.BULK, Lane.WHOLE]
    assert [len(request) for request in broker.requests] == [BATCH + 1, BATCH]
    assert poller.has_unrequested_topics
    await poller.poll()
    assert broker.requests[-1] == ["new"]
    assert not poller.has_unrequested_topics


async def test_failed_describe_configs_batch_does_not_discard_the_results_of_other_batches(
    broker: Broker,
) -> None:
    shared, events = state()
    poller = SettingsPoller(shared)
    poller.on_names([f"t{i:05}" for i in range(2 * BATCH)], [], [])
    broker.fails_at = "t00000"
    with pytest.raises(NoResponseError):
        await poller.poll()
    assert poller.left == BATCH
    assert len([event for event in events if isinstance(event, SettingsChanged)]) == 1


async def test_config_poll_reports_the_missing_permission_if_describe_configs_is_denied_on_a_topic(
    broker: Broker,
) -> None:
    shared, events = state()
    poller = SettingsPoller(shared)
    broker.refuses["secret"] = AuthorizationError(
        29, "TOPIC_AUTHORIZATION_FAILED", "needs DescribeConfigs on Topic"
    )
    poller.on_names(["open", "secret"], [], [])
    await poller.poll()
    event = events.last(SettingsChanged)
    assert isinstance(event, SettingsChanged)
    assert set(event.settings) == {"open"}
    assert events.reasons("min.insync.replicas") == ["1 or more topics: needs DescribeConfigs on Topic"]


async def test_config_request_is_repeated_if_the_broker_does_not_know_the_topic_yet(broker: Broker) -> None:
    shared, events = state()
    poller = SettingsPoller(shared)
    for name in ("new", "gone"):
        broker.refuses[name] = RequestError(3, "UNKNOWN_TOPIC_OR_PARTITION", "no such topic")
    poller.on_names(["new", "gone"], [], [])
    await poller.poll()
    assert not any(isinstance(event, SettingsChanged) for event in events)
    assert poller.period_s() > 0, "not at once: it needs a moment"
    poller.on_names([], ["gone"], [])
    broker.refuses.clear()
    await poller.poll()
    await poller.poll()
    assert broker.requests == [["new", "gone"], ["new"]]
    event = events.last(SettingsChanged)
    assert isinstance(event, SettingsChanged)
    assert set(event.settings) == {"new"}


async def test_a_failed_config_request_is_retried(broker: Broker) -> None:
    shared, _ = state()
    poller = SettingsPoller(shared)
    poller.on_names(["a"], [], [])
    broker.error = NoResponseError("silent")
    with pytest.raises(NoResponseError):
        await poller.poll()
    poller.on_failure(NoResponseError("silent"))
    assert poller.all_requested.is_set()
    broker.error = None
    await poller.poll()
    assert broker.requests == [["a"]]


@pytest.mark.parametrize(("fresh", "removed", "request_count"), [(["a"], [], 2), ([], ["a"], 1)])
async def test_configs_are_requested_again_if_the_topic_was_recreated_during_the_request(
    broker: Broker, monkeypatch: pytest.MonkeyPatch, fresh: list[str], removed: list[str], request_count: int
) -> None:
    """A recreated topic is requested again. A deleted one is not."""
    shared, events = state()
    poller = SettingsPoller(shared)
    poller.on_names(["a"], [], [])
    describe = module.fetch_topic_settings

    async def describe_meanwhile(*args: Any) -> Any:
        response = await describe(*args)
        monkeypatch.setattr(module, "fetch_topic_settings", describe)
        poller.on_names(fresh, removed, [])
        return response

    broker.refuses = {"a": RequestError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, "UNKNOWN_TOPIC_OR_PARTITION")}
    monkeypatch.setattr(module, "fetch_topic_settings", describe_meanwhile)
    await poller.poll()
    assert not any(isinstance(event, SettingsChanged) for event in events)
    broker.refuses = {}
    for _ in range(5):
        await poller.poll()
    assert broker.requests == [["a"]] * request_count
    assert sum(isinstance(event, SettingsChanged) for event in events) == request_count - 1


@pytest.mark.parametrize(
    ("mode", "zookeeper", "reread"),
    [(Mode.ZOOKEEPER, None, [["a"]]), (Mode.ZOOKEEPER, "zk", [["a"]]), (Mode.KRAFT, None, [])],
)
async def test_one_topic_config_is_reread_in_zookeeper_mode_to_reveal_an_outage_or_changed_defaults(
    broker: Broker,
    monkeypatch: pytest.MonkeyPatch,
    mode: Mode,
    zookeeper: str | None,
    reread: list[list[str]],
) -> None:
    poller = SettingsPoller(state(mode, zookeeper=zookeeper)[0])
    poller.on_names(["a"], [], [])
    await poller.poll()
    poller.on_names(["b"], [], [])
    await poller.poll()
    monkeypatch.setattr(module, "PRIORITY_REFRESH_INTERVAL_S", -1)
    await poller.poll()
    assert broker.requests[2:] == reread
