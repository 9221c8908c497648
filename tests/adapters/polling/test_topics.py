"""When the topics poller passes topic names to other pollers."""

import asyncio
from collections.abc import Collection

import pytest

from ktui.adapters.client.requests.metadata.request import RawMetadata
from ktui.adapters.cluster.events import TopicsReplaced
from ktui.adapters.polling.topics import TopicsPoller
from tests.adapters.client.requests.metadata.responses import metadata_response, topic
from tests.adapters.polling.poll_states import state

VERSION = 12
TOPICS = 200


@pytest.mark.slow
@pytest.mark.parametrize("names_come_first", [True, False])
async def test_topic_poller_can_publish_topic_names_in_batches_while_it_parses_metadata(
    names_come_first: bool,
) -> None:
    shared, events = state()
    heard: list[Collection[str]] = []

    def on_names(fresh: Collection[str], gone: Collection[str], short: Collection[str]) -> None:
        assert not any(isinstance(event, TopicsReplaced) for event in events)
        assert short == {name for part in (*heard, fresh) for name in part}
        heard.append(fresh)

    topics = [topic(f"t{number}", 100, isr=(1, 2)) for number in range(TOPICS)]
    raw = RawMetadata(VERSION, metadata_response(VERSION, topics))
    request = asyncio.create_task(asyncio.sleep(0, raw))
    await TopicsPoller(shared, on_names, request, names_come_first=names_come_first).poll()
    assert sum(map(len, heard)) == TOPICS
    assert (len(heard) > 2) is names_come_first


async def test_processing_many_topics_yields_to_other_tasks(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ktui.adapters.polling.topics.UPDATE_BATCH_SIZE", 50)
    turns = asyncio.Event()
    order = list[str]()

    async def other() -> None:
        while not turns.is_set():
            order.append("other")
            await asyncio.sleep(0)

    def on_names(fresh: Collection[str], gone: Collection[str], short: Collection[str]) -> None:
        order.append(f"noted {len(fresh)}")

    shared, _ = state()
    raw = RawMetadata(
        VERSION, metadata_response(VERSION, [topic(f"t{number}", 1) for number in range(TOPICS)])
    )
    running = asyncio.create_task(other())
    await TopicsPoller(shared, on_names, asyncio.create_task(asyncio.sleep(0, raw))).poll()
    turns.set()
    await running
    first = order.index("noted 50")
    assert order[first : first + 8] == ["noted 50", "other"] * 4
