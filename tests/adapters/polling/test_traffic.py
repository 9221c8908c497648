"""The user's traffic limit, checked against a broker that counts every byte."""

import asyncio
import io
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from datetime import timedelta

import pytest
from kio.schema.describe_cluster.v0 import response as described
from kio.schema.errors import ErrorCode
from kio.schema.types import BrokerId
from kio.serial import entity_writer
from kio.static.primitive import i32, i32Timedelta

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.gate.budget import BURST_WINDOW_S
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.live.poll_source import PollSource
from tests.adapters.client.connections.stub import ReceivedRequest, Stub, running
from tests.adapters.client.requests.metadata.responses import metadata_response, topic
from tests.adapters.polling.poll_states import EmittedEvents

METADATA = 3
DESCRIBE_CLUSTER = 60
VERSION = 9
TOPICS = 700
LIMIT = 100_000
METADATA_REQUESTS = 12
HURRY = 0.25
"""The pace that polls four times per second if there is no limit."""


class Busy(Stub):
    """A broker of a cluster whose Metadata is some 100 kB."""

    def __init__(self) -> None:
        super().__init__()
        self.versions = {METADATA: (VERSION, VERSION), DESCRIBE_CLUSTER: (0, 0)}
        self.responses = {METADATA: self._metadata, DESCRIBE_CLUSTER: self._cluster}
        self.whole = b""
        self.is_enough = asyncio.Event()

    def _metadata(self, _: ReceivedRequest) -> bytes:
        if not self.whole:
            here = ((1, self.address.host, self.address.port, None),)
            topics = [topic(f"t{number:04}", 3) for number in range(TOPICS)]
            self.whole = b"\0" + metadata_response(VERSION, topics, brokers=here)
        if self.keys().count(METADATA) == METADATA_REQUESTS:
            self.is_enough.set()
        return self.whole

    def _cluster(self, _: ReceivedRequest) -> bytes:
        known = described.DescribeClusterBroker(
            broker_id=BrokerId(1), host=self.address.host, port=i32(self.address.port), rack=None
        )
        response = described.DescribeClusterResponse(
            throttle_time=i32Timedelta.parse(timedelta(0)),
            error_code=ErrorCode.none,
            cluster_id="c",
            controller_id=BrokerId(1),
            brokers=(known,),
        )
        stream = io.BytesIO()
        entity_writer(described.DescribeClusterResponse)(stream, response)
        return b"\0" + stream.getvalue()


@asynccontextmanager
async def polled(stub: Stub) -> AsyncIterator[EmittedEvents]:
    events = EmittedEvents()
    pool = BrokerPool([stub.address])
    target = ConnectionConfig(bootstrap_servers=(stub.address,), traffic_bytes_per_s=LIMIT)
    source = PollSource(target, pool, pool, with_log_dirs=False, with_rates=False)
    running_source = asyncio.create_task(source.run(events))
    source.set_pace(HURRY)
    try:
        yield events
    finally:
        running_source.cancel()
        await asyncio.wait([running_source])
        await pool.close()


@pytest.mark.slow
async def test_polling_stays_within_the_traffic_limit_and_still_refreshes_the_broker_list() -> None:
    stub = Busy()
    async with running(stub), polled(stub):
        began = time.monotonic()
        async with asyncio.timeout(60):
            await stub.is_enough.wait()
        seconds = time.monotonic() - began
    assert len(stub.whole) * METADATA_REQUESTS > LIMIT * BURST_WINDOW_S
    assert stub.bytes_moved <= LIMIT * (seconds + BURST_WINDOW_S) + 2 * len(stub.whole)
    assert stub.keys().count(DESCRIBE_CLUSTER) > METADATA_REQUESTS
