"""Stub leaders that serve ListOffsets for their partitions, and can hang or stop."""

import asyncio
from collections import Counter
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, field

from kio.serial import entity_reader

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.requests.offsets.wire import API_KEY
from ktui.adapters.cluster.model import Broker, BrokerState, ClusterSnapshot
from ktui.adapters.cluster.partitions import partition_at
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.polling.poller import PollState
from ktui.adapters.rates.sampling.idle_poller import IdleTopicsPoller
from ktui.adapters.rates.sampling.offsets_channel import OffsetsChannel
from ktui.adapters.rates.sampling.poller import RatesPoller
from ktui.adapters.rates.snapshot import RatesSnapshot
from tests.adapters.client.connections.stub import ReceivedRequest, Stub, running
from tests.adapters.client.requests.offsets.responses import Row, offsets_response
from tests.adapters.cluster.clusters import partition
from tests.adapters.polling.poll_states import EmittedEvents
from tests.support.clusters.tables import build_table
from tests.support.kio_schemas import load_request_schema
from tests.support.patience import PATIENCE_S

VERSION = 9
NOT_LEADER = 6


def topic(name: str, leaders: Sequence[int]) -> Topic:
    return Topic(name, None, False, build_table(partition(i, leader) for i, leader in enumerate(leaders)))


@dataclass
class Leaders:
    """A stub cluster. `offsets` may be changed while it runs."""

    topics: list[Topic]
    offsets: dict[tuple[str, int], int] = field(default_factory=dict)
    request_counts: Counter[tuple[str, int]] = field(default_factory=Counter)
    """The number of requests for each partition."""
    requests: Counter[int] = field(default_factory=Counter)
    missing: set[int] = field(default_factory=set)
    stubs: dict[int, Stub] = field(default_factory=dict)
    truth: dict[tuple[str, int], int] = field(default_factory=dict)
    """The actual leaders, where they differ from the snapshot."""
    forbidden: set[str] = field(default_factory=set)
    emitted: EmittedEvents = field(default_factory=EmittedEvents)

    def snapshot(self) -> ClusterSnapshot:
        states = {
            broker: BrokerState.MISSING if broker in self.missing else BrokerState.UP for broker in self.stubs
        }
        brokers = tuple(Broker(broker, "127.0.0.1", 1, None, state) for broker, state in states.items())
        return ClusterSnapshot(topics=self._map(), is_loaded=True, brokers=brokers, brokers_loaded=True)

    def _map(self) -> TopicMap:
        key = tuple(map(id, self.topics))
        if self._made is None or self._made[0] != key:
            self._made = (key, TopicMap.of(self.topics))
        return self._made[1]

    _made: tuple[tuple[int, ...], TopicMap] | None = None

    def respond(self, broker: int, received: ReceivedRequest) -> bytes:
        self.requests[broker] += 1
        client_id = received.tail[:2]
        body = received.tail[2 + int.from_bytes(client_id, "big") + 1 :]
        request, _ = entity_reader(load_request_schema(API_KEY, VERSION))(body, 0)
        rows = [
            (str(t.name), [self._row(broker, str(t.name), p.partition_index) for p in t.partitions])
            for t in request.topics
        ]
        return b"\0" + offsets_response(VERSION, rows)

    def _row(self, broker: int, name: str, index: int) -> Row:
        self.request_counts[name, index] += 1
        if name in self.forbidden:
            return Row(index, -1, 29, -1)
        leaders = {each.name: each for each in self.topics}
        leader = self.truth.get((name, index), partition_at(leaders[name].table, index).leader)
        if leader != broker:
            return Row(index, -1, NOT_LEADER, -1)
        return Row(index, self.offsets.get((name, index), 0))


class Watched:
    """Samples throughput only when the test calls `tick`."""

    def __init__(self, leaders: Leaders, state: PollState, hurried: list[int]) -> None:
        self.leaders = leaders
        self.state = state
        self.hurried = hurried
        self.rates = RatesPoller(state, leaders.snapshot, on_stale_leaders=lambda: hurried.append(1))
        self.quiet = IdleTopicsPoller(self.rates)

    async def tick(self, **moved: int) -> RatesSnapshot:
        """Advance all partitions of these topics by the given number of records, and then sample everything."""
        for name, records in moved.items():
            for key in [
                (t.name, i) for t in self.leaders.topics for i in range(t.partition_count) if t.name == name
            ]:
                self.leaders.offsets[key] = self.leaders.offsets.get(key, 0) + records
        await asyncio.sleep(0.02)
        await self.rates.poll()
        self.rates.first_round.set()
        return self.rates.view


@asynccontextmanager
async def watched(
    *topics: Topic, brokers: Sequence[int] = (1, 2, 3), budget: int = 250_000, timeout_s: float = PATIENCE_S
) -> AsyncIterator[Watched]:
    """Run the sampler. `timeout_s` is the request timeout, which must allow for stubs that share a busy CPU."""
    leaders = Leaders(list(topics))
    leaders.stubs = {broker: _stub(leaders, broker) for broker in brokers}
    async with running(*leaders.stubs.values()):
        pool = BrokerPool([stub.address for stub in leaders.stubs.values()])
        pool.learn({broker: stub.address for broker, stub in leaders.stubs.items()})
        state = PollState(ConnectionConfig(rates_bytes_per_s=budget), pool, pool, leaders.emitted)
        try:
            made = Watched(leaders, state, [])
            made.rates.lines._channels.update(
                {b: OffsetsChannel(pool, b, timeout_s=timeout_s) for b in brokers}
            )
            yield made
        finally:
            await pool.close()


def _stub(leaders: Leaders, broker: int) -> Stub:
    def respond(request: ReceivedRequest) -> bytes:
        return leaders.respond(broker, request)

    responses: dict[int, Callable[[ReceivedRequest], bytes | None] | bytes] = {API_KEY: respond}
    versions: Mapping[int, tuple[int, int]] = {API_KEY: (1, VERSION)}
    return Stub(responses=responses, versions=versions)
