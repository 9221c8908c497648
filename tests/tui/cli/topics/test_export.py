"""The result of `ktui topic export` if it cannot read every topic."""

from unittest.mock import AsyncMock, Mock

import pytest
import yaml

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.topics.files.exporting import strimzi_api_version
from ktui.tui.cli.exits import ExitCode
from ktui.tui.cli.topics import export
from tests.tui.builders import broker, kraft, partition, topic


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


async def test_export_has_the_highest_of_mixed_replica_counts_and_says_so(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    mixed = topic("orders", [partition(0, (1,)), partition(1, (1, 2))])
    side = Mock(snapshot=kraft([mixed]), configs=AsyncMock(return_value={"orders": {}}))
    monkeypatch.setattr(export, "open_side", AsyncMock(return_value=side))

    assert await export.export_definitions(ConnectionConfig(), (), None) == ExitCode.INCOMPLETE

    printed = capsys.readouterr()
    assert yaml.safe_load(printed.out)["spec"]["replicas"] == 2
    assert "orders (1-2)" in printed.err


@pytest.mark.parametrize(
    ("mode", "release", "version"),
    [(Mode.ZOOKEEPER, None, "v1beta2"), (Mode.KRAFT, "3.9", "v1beta2"), (Mode.KRAFT, "4.1", "v1")],
)
def test_export_uses_a_version_that_the_clusters_strimzi_accepts(mode, release, version) -> None:
    assert strimzi_api_version(Mock(mode=mode, brokers=[broker(1, version=release)])) == version
