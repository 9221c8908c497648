"""The result of `ktui topic export` if it cannot read every topic."""

from __future__ import annotations

from unittest.mock import AsyncMock, Mock

import pytest
import yaml

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import AdapterError
from ktui.tui.cli.exits import ExitCode
from ktui.tui.cli.topics import export
from tests.tui.builders import kraft, topic


async def test_export_is_incomplete_if_a_topics_configs_cannot_be_read(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    configs = {"orders": {}, "payments": AdapterError("no response")}
    side = Mock(snapshot=kraft(map(topic, configs)), configs=AsyncMock(return_value=configs))
    side.name = "the cluster"
    monkeypatch.setattr(export, "open_side", AsyncMock(return_value=side))

    assert await export.export_definitions(ConnectionConfig(), (), None) == ExitCode.INCOMPLETE

    printed = capsys.readouterr()
    assert [each["metadata"]["name"] for each in yaml.safe_load_all(printed.out)] == ["orders"]
    assert "payments" in printed.err
