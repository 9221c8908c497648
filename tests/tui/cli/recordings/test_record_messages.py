"""The messages of an unattended recorder."""

from __future__ import annotations

from pathlib import Path

import pytest

from ktui.adapters.recordings.recorder import RecorderProgress
from ktui.adapters.recordings.writer import RecordingFile
from ktui.tui.cli.recordings.record import _RecordingReporter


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
