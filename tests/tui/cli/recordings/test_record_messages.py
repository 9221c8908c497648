"""The messages of an unattended recorder."""

import asyncio
import errno
import time
from contextlib import asynccontextmanager
from pathlib import Path
from unittest.mock import Mock

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.recordings.recorder import RecorderProgress
from ktui.adapters.recordings.writer import RecordingFile
from ktui.tui.cli.exits import report_internal_error
from ktui.tui.cli.recordings.record import _RecordingReporter, _run_recording


def test_recorder_reports_once_that_it_gave_up_authenticating(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    messages: list[str] = []
    monkeypatch.setattr("ktui.tui.cli.recordings.record._print_timestamped", messages.append)
    file = RecordingFile(tmp_path / "r", limit_bytes=1_000_000)
    reporter = _RecordingReporter(file)
    for _ in range(3):
        reporter.update(RecorderProgress(0, 0, 0, None), "b1: SASL: refused", has_given_up=True)
    file.close()
    assert messages == [
        "b1: SASL: refused; retrying",
        "authentication failed three times. ktui will retry when the credentials file changes",
    ]


@pytest.mark.parametrize(
    ("failing", "code", "lost", "saved"),
    [(range(0), 0, None, 10), (range(3, 10), 2, 7, 3), (range(3, 5), 2, 2, 8), (range(2), 2, 2, 8)],
    ids=["whole", "stays-full", "recovers", "starts-full"],
)
async def test_recorder_fails_and_says_what_was_saved_if_it_could_not_write(
    monkeypatch, capsys, failing, code, lost, saved
):
    session = Mock(
        connect=lambda: asyncio.sleep(20), snapshot=ClusterSnapshot(), error=None, has_given_up_login=False
    )

    async def record(on_second, until) -> None:
        for second in range(10):
            await asyncio.sleep(1.01)
            session.progress = RecorderProgress(1, 1, 0, "Disk full" if second in failing else None)
            on_second()

    @asynccontextmanager
    async def recording_session(*_):
        yield session

    session.record = record
    monkeypatch.setattr("ktui.tui.cli.recordings.record.recording_session", recording_session)
    store = Mock(size=1, path=Path("r.ktui"), limit_bytes=1 << 30)
    assert await _run_recording(ConnectionConfig(), store, "prod", 10) == code
    text = " ".join(capsys.readouterr().err.split())
    assert f"recorded for 0:00:{saved:02} " in text
    assert f"0:00:{lost:02} of 0:00:10 was not saved: Disk full" in text if lost else "not saved" not in text


async def test_duration_starts_once_the_cluster_has_responded(monkeypatch, capsys):
    async def record(on_second, until) -> None:
        await asyncio.sleep(until - time.monotonic() + 0.01)

    @asynccontextmanager
    async def recording_session(*_):
        yield Mock(
            connect=lambda: asyncio.sleep(5),
            record=record,
            snapshot=ClusterSnapshot(),
            progress=RecorderProgress(1, 1, 0, None),
        )

    monkeypatch.setattr("ktui.tui.cli.recordings.record.recording_session", recording_session)
    await _run_recording(
        ConnectionConfig(), Mock(size=1, path=Path("r.ktui"), limit_bytes=1 << 30), "prod", 3
    )
    assert "recorded for 0:00:03 " in " ".join(capsys.readouterr().err.split())


@pytest.mark.parametrize("number", [errno.ENOSPC, errno.EDQUOT, errno.EFBIG])
def test_full_disk_or_size_limit_is_not_reported_as_a_crash(capsys, number):
    assert report_internal_error(OSError(number, "No space")) == 2
    assert capsys.readouterr().err == "ktui: cannot write the output: No space\n"
