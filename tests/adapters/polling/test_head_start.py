"""The slowest request is sent before the modules that parse its response are imported."""

import asyncio

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import ConnectError
from ktui.adapters.polling.head_start import prefetch_metadata
from tests.adapters.client.connections.stub import METADATA, Stub, running
from tests.adapters.client.requests.metadata.responses import metadata_response
from tests.support.loaded_modules import REPORT, loaded_by
from tests.support.network.non_kafka_servers import closed_port
from tests.support.patience import PATIENCE_S

ID_VERSION = 4
NO_TOPICS = metadata_response(ID_VERSION, [])
PREFETCH_SCRIPT = f"""
import asyncio, sys
from ktui.adapters.common.addresses import parse_addresses
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.polling.head_start import prefetch_metadata

async def ask():
    ahead = await prefetch_metadata(ConnectionConfig(bootstrap_servers=parse_addresses(sys.argv[1], "")))
    exec({REPORT!r}, {{}})
    await ahead.topics

asyncio.run(ask())
"""


async def test_metadata_prefetch_sends_its_request_without_waiting_for_the_response() -> None:
    request_seen = asyncio.Event()
    stub = Stub(
        {METADATA: lambda request: NO_TOPICS if request.version == ID_VERSION else request_seen.set()}
    )
    async with running(stub):
        ahead = await prefetch_metadata(ConnectionConfig(bootstrap_servers=(stub.address,)))
        assert ahead is not None
        await asyncio.wait_for(request_seen.wait(), PATIENCE_S)
        assert not ahead.topics.done()
        await ahead.pool.close()


@pytest.mark.slow
async def test_metadata_prefetch_does_not_import_the_response_handlers() -> None:
    stub = Stub({METADATA: NO_TOPICS})
    async with running(stub):
        _, loaded = await asyncio.to_thread(loaded_by, PREFETCH_SCRIPT, str(stub.address))
    assert stub.keys() == [METADATA, METADATA]  # the cluster id, then all topics
    assert "ktui.adapters.client.connections.pool" in loaded
    assert loaded.isdisjoint({"ktui.adapters.live.snapshot_reducer", "ktui.adapters.events.timeline"})


async def test_metadata_prefetch_failure_is_raised_when_its_result_is_awaited() -> None:
    stub = Stub()
    async with running(stub):
        pass
    ahead = await prefetch_metadata(ConnectionConfig(bootstrap_servers=(stub.address,)))
    assert ahead is not None
    with pytest.raises(ConnectError):
        await ahead.topics


async def test_metadata_prefetch_is_skipped_if_metadata_comes_from_zookeeper_or_the_metadata_log() -> None:
    assert await prefetch_metadata(ConnectionConfig(zookeeper=closed_port())) is None
    stub = Stub()
    async with running(stub):
        assert (
            await prefetch_metadata(ConnectionConfig(bootstrap_servers=(stub.address,), live_log=True))
            is None
        )
    assert not stub.connections
