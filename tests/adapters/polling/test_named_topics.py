"""Reading only the topics that a command names."""

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.polling.named_topics import NamedTopicsPoller
from ktui.adapters.polling.scope import Scope
from tests.adapters.client.connections.scripted_link import Sent
from tests.adapters.client.requests.metadata.responses import metadata_response, topic
from tests.adapters.polling.poll_states import state
from tests.support.clusters.stubs import StubLink

OFFSETS = "__consumer_offsets"


class Broker(StubLink):
    """A link to a broker with three topics, which records the names in each Metadata request."""

    def __init__(self, version: int) -> None:
        self.version = version
        self.requested: list[list[str] | None] = []

    async def versions(self) -> dict[int, VersionRange]:
        return {ApiKey.METADATA: VersionRange(0, self.version)}

    async def request(self, api_key: int, version: int, body: bytes, *, is_flexible: bool) -> bytes:
        entries = Sent(api_key, version, body, is_flexible).read().topics
        names = None if entries is None else [entry.name for entry in entries]
        self.requested.append(names)
        return metadata_response(
            version, [topic(name, 2) for name in names or ("orders", "payments", OFFSETS)]
        )


@pytest.mark.parametrize(
    ("version", "name", "is_named"),
    [(12, OFFSETS, True), (9, OFFSETS, False), (9, "orders", True), (3, "orders", False)],
)
async def test_all_topics_are_requested_if_requesting_a_topic_by_name_could_auto_create_it(
    version: int, name: str, is_named: bool
) -> None:
    polled, _ = state(brokers=(1, 2, 3, 4))
    broker = Broker(version)
    polled.pool.bootstrap_link = lambda *_, **__: broker
    polled.scope = Scope(frozenset({name, "not a valid name"}))
    poller = NamedTopicsPoller(polled, lambda *_: None)
    await poller.poll()
    assert broker.requested == [[name] if is_named else None]
    assert list(poller.names) == [name]
    assert polled.replicas == {broker_id: {name: [0, 1]} for broker_id in (1, 2, 3)}
    assert polled.up_in_scope == [1, 2, 3]
