import asyncio
import time
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from ktui.adapters.live.state_publisher import StatePublisher
from ktui.adapters.rates.snapshot import EMPTY_RATES
from ktui.adapters.rates.store import RateStore
from ktui.adapters.recordings.recorder import Recorder
from ktui.adapters.recordings.session import RecordingSession
from ktui.adapters.recordings.writer import RecordingFile
from tests.support.patience import PATIENCE_S


def fake_session(directory: Path, publisher: StatePublisher) -> RecordingSession:
    poll = SimpleNamespace(rates=SimpleNamespace(store=RateStore(), pin=lambda topics: None))
    cluster: Any = SimpleNamespace(poll=poll, last_error=lambda: None, period_s=lambda: 1.0)
    cluster.publisher = publisher
    cluster.heard_at = lambda: None
    return RecordingSession(
        cluster, RecordingFile(directory / "made-up.ktui", limit_bytes=1 << 20), "made-up"
    )


async def test_a_finished_recorder_receives_no_more_updates(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    publisher = StatePublisher()
    reported = list[object]()
    monkeypatch.setattr(Recorder, "rates", reported.append)
    session = fake_session(tmp_path, publisher)
    publisher.take_rates(EMPTY_RATES)
    session.finish()
    publisher.take_rates(EMPTY_RATES)
    assert reported == [EMPTY_RATES]


async def test_recording_stops_after_the_requested_duration_even_if_the_clock_is_set_back(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("ktui.adapters.recordings.session.FRAME_INTERVAL_S", 0.01)
    monkeypatch.setattr(time, "time", lambda: 0.0)
    session = fake_session(tmp_path, StatePublisher())
    frames: list[float] = []
    # The session's own clock advances only with its frames, so their number is exact.
    clock = SimpleNamespace(monotonic=lambda: len(frames) * 0.01, time=time.time)
    monkeypatch.setattr("ktui.adapters.recordings.session.time", clock)
    async with asyncio.timeout(PATIENCE_S):
        await session.record(lambda: frames.append(clock.monotonic()), until=0.025)
    session.finish()
    assert frames == [0.0, 0.01, 0.02]
