"""Viewing and editing a group's configs in the console."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.blocking.policy import DeniedByPolicyError
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import Mode
from tests.adapters.changes.scenarios import with_groups
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.tui.builders import small
from tests.tui.group_builders import view
from tests.tui.harness import Console, console
from tests.tui.scripted_feed import SilentPool

pytestmark = pytest.mark.slow

RESET = "share.auto.offset.reset"


@pytest.fixture
def kafka() -> SimulatedCluster:
    kafka = with_groups(SimulatedCluster())
    kafka.group_configs = {"billing": {RESET: "earliest"}}
    return kafka


@asynccontextmanager
async def on_billing(kafka: SimulatedCluster, directory: Path) -> AsyncIterator[Console]:
    paths = ChangePaths(directory / "audit.jsonl", directory / "deleted")
    operator = ChangeExecutor(kafka.admin, ConnectionConfig(), paths=paths, patience=WaitPolicy(0.1, 0.01))
    async with console(small(), cluster=SimpleNamespace(operator=operator, pool=SilentPool())) as ui:
        await ui.press("6")
        ui.feed.publish(groups=view())
        await ui.settle()
        await ui.press("g")
        yield ui


async def test_config_shortcut_lists_the_configs_of_the_selected_group(
    kafka: SimulatedCluster, tmp_path: Path
) -> None:
    async with on_billing(kafka, tmp_path) as ui:
        await ui.press("d")
        await ui.until(lambda: RESET in ui.text)
        assert ui.line_with(RESET).split()[:4] == [RESET, "earliest", "this", "group"]
        assert "e edit" in ui.text
        await ui.press("enter")
        await ui.until(lambda: f"What {RESET} does." in ui.text)
        await ui.press("escape", "escape", "G", "d")
        await ui.until(lambda: RESET in ui.text)
        assert ui.line_with(RESET).split()[:3] == [RESET, "latest", "default"]


async def test_edit_shortcut_changes_the_selected_group_config(
    kafka: SimulatedCluster, tmp_path: Path
) -> None:
    async with on_billing(kafka, tmp_path) as ui:
        await ui.press("d")
        await ui.until(lambda: RESET in ui.text)
        await ui.press("e")
        await ui.until(lambda: "Edit configs of group billing" in ui.text)
        await ui.press("end", "ctrl+u")
        await ui.type("latest")
        await ui.press("ctrl+s")
        await ui.until(lambda: "earliest (group) → latest" in ui.text)
        await ui.type("yes")
        await ui.press("enter")
        await ui.until(lambda: "Changed group billing" in ui.text)
        assert kafka.group_configs == {"billing": {RESET: "latest"}}


@pytest.mark.parametrize("keys", [("e",), ("enter", "e")], ids=["in the list", "on a partition"])
async def test_edit_shortcut_opens_the_group_config_form_even_if_a_partition_row_is_selected(
    kafka: SimulatedCluster, tmp_path: Path, keys: tuple[str, ...]
) -> None:
    async with on_billing(kafka, tmp_path) as ui:
        await ui.press(*keys)
        await ui.until(lambda: "Edit configs of group billing" in ui.text)


@pytest.mark.parametrize("key", ["d", "e"])
async def test_opening_group_configs_on_an_older_cluster_says_that_kafka_4_0_is_required(
    kafka: SimulatedCluster, tmp_path: Path, key: str
) -> None:
    kafka.release = "3.9"
    async with on_billing(kafka, tmp_path) as ui:
        await ui.press(key)
        await ui.until(lambda: "Kafka 4.0" in ui.text)


async def test_zookeeper_mode_says_that_kafka_4_0_is_required_although_the_request_is_withheld(
    tmp_path: Path,
) -> None:
    kafka = with_groups(SimulatedCluster(mode=Mode.ZOOKEEPER))
    kafka.intercept(
        ApiKey.DESCRIBE_CONFIGS, Mock(side_effect=DeniedByPolicyError("DescribeConfigs not sent"))
    )
    async with on_billing(kafka, tmp_path) as ui:
        await ui.press("d")
        await ui.until(lambda: "Group configs require Kafka 4.0" in ui.text)
