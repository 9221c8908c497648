from collections.abc import Sequence

import pytest

from ktui.adapters.client.requests.metadata import missing
from ktui.adapters.client.requests.metadata.request import RawMetadata
from ktui.adapters.cluster.events import ClusterEvent, TopicsReplaced
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.live.reducer import TimelineReducer
from ktui.adapters.polling import topics as module
from ktui.adapters.polling.topics import TopicsPoller, VisibleTopicsPoller
from tests.adapters.client.requests.metadata.responses import T, metadata_response, topic
from tests.adapters.polling.poll_states import EmittedEvents, state

VERSION = 12
LARGE = 1_000_000


class Harness:
    """A large cluster of which one topic is on screen."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.state, self.events = state()
        self.reducer = TimelineReducer()
        self.state.sink = self._take
        self.state.watched = frozenset({"orders"})
        self.whole = TopicsPoller(self.state, lambda new, gone, short: None)
        self.whole.first_round.set()
        self.visible = VisibleTopicsPoller(self.state, self.whole)
        self._response = b""
        monkeypatch.setattr(module, "fetch_metadata", self._fetch)

    def _take(self, events: Sequence[ClusterEvent]) -> None:
        self.events(events)
        self.reducer.apply(events)

    @property
    def topics(self) -> TopicMap:
        return self.reducer.snapshot.topics

    async def poll_all(self, *topics: T, brokers: Sequence[int] = (1, 2, 3)) -> None:
        self._response = metadata_response(
            VERSION, topics, brokers=[(b, f"host{b}", 9092, None) for b in brokers]
        )
        await self.whole.poll()
        self.whole.bytes = LARGE

    async def poll_visible(self, *topics: T) -> None:
        self._response = metadata_response(VERSION, topics)
        await self.visible.poll()

    async def _fetch(self, *_: object) -> RawMetadata:
        return RawMetadata(VERSION, self._response)

    async def see(self, leader: int, *, controller: int = 1) -> int:
        """Poll with this response, and return the number of published topics."""
        self.whole.bytes = LARGE
        self._response = metadata_response(
            VERSION, [topic("orders", 3, leader=leader)], controller=controller
        )
        self.events.clear()
        await self.visible.poll()
        return topics_in(self.events)

    async def see_all(self, leader: int) -> None:
        self._response = metadata_response(VERSION, [topic("orders", 3, leader=leader)])
        await self.whole.poll()


def topics_in(events: EmittedEvents) -> int:
    return sum(len(event.topics) for event in events if isinstance(event, TopicsReplaced))


async def test_on_screen_topic_is_published_again_only_if_its_metadata_changed(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    harness = Harness(monkeypatch)
    assert await harness.see(leader=1) == 1
    harness.state.heard_at = None
    assert await harness.see(leader=1, controller=2) == 0, "brokers name any of them as the controller"
    assert harness.state.heard_at is not None
    assert await harness.see(leader=2) == 1


async def test_on_screen_topic_is_republished_if_its_leader_differs_from_the_last_full_poll(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    harness = Harness(monkeypatch)
    await harness.see_all(leader=1)
    assert await harness.see(leader=2) == 1
    await harness.see_all(leader=3)
    assert await harness.see(leader=2) == 1


ALL = (topic("orders", 3), topic("other", 3))


@pytest.mark.parametrize(
    "response",
    [T("orders", error=3, id=None), topic("orders", 3, isr=(1,))],
    ids=["not heard of yet", "short ISR"],
)
async def test_full_metadata_poll_corrects_the_stale_state_of_a_topic_that_is_no_longer_on_screen(
    monkeypatch: pytest.MonkeyPatch, response: T
) -> None:
    """The full Metadata response is unchanged, and would not be published by itself."""
    harness = Harness(monkeypatch)
    await harness.poll_all(*ALL)
    await harness.poll_visible(response)
    before = harness.topics.get("orders")
    assert before is None or before.health.under_replicated == 3
    harness.state.watched = frozenset({"other"})
    await harness.poll_visible(ALL[1])
    await harness.poll_all(*ALL)
    after = harness.topics.get("orders")
    assert after is not None
    assert after.health.under_replicated == 0
    harness.events.clear()
    await harness.poll_all(*ALL)
    assert topics_in(harness.events) == 0


async def test_metadata_from_a_starting_broker_does_not_mark_topics_as_deleted(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    harness = Harness(monkeypatch)
    await harness.poll_all(*ALL)
    with pytest.raises(NoResponseError, match="still starting"):
        await harness.poll_all(brokers=())
    assert len(harness.topics) == 2

    async def gone(_: object, names: Sequence[str]) -> RawMetadata:
        return RawMetadata(VERSION, metadata_response(VERSION, [T(name, error=3) for name in names]))

    monkeypatch.setattr(missing, "fetch_metadata", gone)
    harness.state.on_disk.update(dict.fromkeys(harness.state.brokers, ()))
    await harness.poll_all()
    assert len(harness.topics) == 0
