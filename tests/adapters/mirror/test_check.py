"""Whether `mirror status` finds a flow running, if MirrorMaker's clock is wrong."""

import time

import pytest

from ktui.adapters.mirror import check, heartbeats
from ktui.adapters.mirror.evidence import IncomingFlow
from ktui.adapters.mirror.groups import ClusterGroups
from ktui.adapters.mirror.incoming import FlowHeartbeat
from ktui.adapters.mirror.pairing import PairedFlow
from ktui.adapters.records.decoding.mirror_records import Heartbeat


@pytest.mark.parametrize(
    ("offset_s", "is_arriving", "idle_workers", "expected"),
    [
        pytest.param(-1, False, (), True, id="fresh"),
        pytest.param(-600, False, (), False, id="stopped"),
        pytest.param(-30, False, ("a-mm2",), False, id="workers-have-left"),
        pytest.param(-600, True, (), True, id="clock-behind"),
        pytest.param(600, True, (), True, id="clock-ahead"),
        pytest.param(600, False, (), None, id="clock-ahead-and-silent"),
        pytest.param(600, False, ("a-mm2",), False, id="clock-ahead-and-workers-have-left"),
    ],
)
async def test_mirror_status_detects_whether_a_flow_is_running_despite_clock_skew(
    offset_s, is_arriving, idle_workers, expected, monkeypatch
):
    now = round(time.time())

    async def read_heartbeats(*_: object) -> list[Heartbeat]:
        return [Heartbeat("b", "a", (now + offset_s + is_arriving) * 1000)]

    monkeypatch.setattr(heartbeats, "read_heartbeats", read_heartbeats)
    monkeypatch.setattr(check, "_SECOND_READ_AFTER_S", 0.0)
    incoming = IncomingFlow(heartbeat=FlowHeartbeat("a").followed_by(now + offset_s, now))
    groups = ClusterGroups({}, True, frozenset(idle_workers))
    is_running, _ = await check.check_running(None, PairedFlow("a", "b", incoming, {}, {}), groups)
    assert is_running is expected
