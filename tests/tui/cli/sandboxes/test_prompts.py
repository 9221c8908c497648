from __future__ import annotations

from unittest.mock import Mock

import pytest

from ktui.adapters.sandbox import traffic
from ktui.tui.cli.sandboxes.prompts import write_traffic


def test_traffic_that_does_not_go_on_says_so(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(traffic, "write_burst", lambda *_: 500)
    write_traffic(Mock())
    assert (
        "500 records, once; they keep coming only while the console of `ktui sandbox`"
        in capsys.readouterr().err
    )
