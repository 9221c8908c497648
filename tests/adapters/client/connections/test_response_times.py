import time

import pytest

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.response_times import Timing, record_timing, timed
from tests.adapters.client.connections.pool_helpers import pool_of, responding_stub, send_raw_request

LATE_S = 0.05


def test_response_timestamp_is_halfway_between_the_send_and_receive_times() -> None:
    timing = Timing(10.0, 10.5)
    assert (timing.at, timing.margin_s) == (10.25, 0.25)


def test_new_request_timer_does_not_inherit_the_send_time_of_an_earlier_request() -> None:
    record_timing(1.0, 2.0)
    with timed() as timing:
        pass
    assert timing.sent_at > 2.0


@pytest.mark.parametrize("lane", [Lane.OFFSETS, Lane.BULK])
async def test_measured_round_trip_excludes_the_time_to_connect_and_to_process_the_response(
    lane: Lane,
) -> None:
    async with pool_of(responding_stub()) as pool:
        link = pool.link(pool.choice._bootstrap()[0].address, lane, timeout_s=20)
        with timed() as timing:
            began = time.monotonic()
            await send_raw_request(link)
            time.sleep(LATE_S)  # noqa: ASYNC251 - the program is busy with something else
            ended = time.monotonic()
    assert timing.came_at is not None
    assert began < timing.sent_at < timing.came_at <= ended - LATE_S
