"""No change is sent over a connection that a quota has muted."""

import time
from dataclasses import fields

import pytest
from kio.index import load_response_schema
from kio.schema.index import api_key_map, schema_name_map

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.muting import throttle_s
from ktui.adapters.client.connections.request_frames import RawRequest
from ktui.adapters.client.lanes import lane_for
from ktui.adapters.common.errors import RequestError
from tests.adapters.client.connections.pool_helpers import pool_of, responding_stub, send_raw_request
from tests.adapters.client.connections.stub import CREATE_TOPICS, METADATA


@pytest.mark.parametrize("is_shared", [False, True])
async def test_changes_are_refused_but_reads_succeed_during_a_long_quota_throttle(is_shared: bool) -> None:
    stub = responding_stub((600_000).to_bytes(4))
    async with pool_of(stub) as pool:
        pool.shares_connections = is_shared
        link = pool.link(stub.address, Lane.ADMIN, timeout_s=5)
        await send_raw_request(link, CREATE_TOPICS)
        await send_raw_request(pool.link(stub.address, Lane.READ, timeout_s=5))
        with pytest.raises(RequestError, match="controller_mutation_rate") as caught:
            await send_raw_request(link, CREATE_TOPICS)
        assert caught.value.name == "THROTTLING_QUOTA_EXCEEDED"
        assert (stub.keys(), stub.connections) == ([CREATE_TOPICS, METADATA], 2)


async def test_client_waits_out_a_short_quota_throttle() -> None:
    stub = responding_stub((200).to_bytes(4))
    async with pool_of(stub) as pool:
        link = pool.link(stub.address, Lane.ADMIN, timeout_s=5)
        muted_until = time.monotonic() + 0.2
        await send_raw_request(link, CREATE_TOPICS)
        stub.responses[CREATE_TOPICS] = lambda _: b"no" if time.monotonic() < muted_until else b"yes"
        assert await send_raw_request(link, CREATE_TOPICS) == b"yes"


@pytest.mark.slow
def test_throttle_time_is_extracted_from_every_version_of_every_admin_response() -> None:
    changes = {api for api in ApiKey if lane_for(api) is Lane.ADMIN and api in api_key_map}
    for api in changes - {ApiKey.FETCH_SNAPSHOT}:
        for version in schema_name_map[api_key_map[api]]:
            names = [field.name for field in fields(load_response_schema(api, version))]
            response = bytes(2 if names[0] == "error_code" else 0) + (7_000).to_bytes(4)
            expected = 7 if "throttle_time" in names else 0
            assert throttle_s(RawRequest(api, version, b"", is_flexible=False), response) == expected, api
