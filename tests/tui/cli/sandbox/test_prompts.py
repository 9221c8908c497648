from unittest.mock import Mock

import pytest

from ktui.tui.cli.sandbox.prompts import write_traffic


def test_sandbox_explains_how_to_get_continuous_traffic_when_it_writes_sample_records(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr("ktui.tui.cli.sandbox.prompts.write_burst", lambda *_: 500)
    write_traffic(Mock())
    assert (
        "500 records. For continuous traffic, run `ktui sandbox` and keep its console"
        in capsys.readouterr().err
    )
