"""The whole Overview in a small terminal."""

from dataclasses import replace

import pytest

from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.common.errors import FailureKind
from tests.tui.builders import NOW, without_broker_2
from tests.tui.harness import console
from tests.tui.states import zookeeper_lost


@pytest.mark.slow
async def test_overview_shows_one_ordered_recovery_plan_if_zookeeper_and_a_broker_are_both_down() -> None:
    lost = zookeeper_lost().snapshot
    withheld = ReadFailure(
        "min.insync.replicas", "cluster", "DescribeConfigs not sent: ZooKeeper is down", NOW
    )
    denied = ReadFailure("log dirs", "broker 1", "needs Describe on Cluster", NOW, kind=FailureKind.DENIED)
    async with console(replace(without_broker_2(lost), faults=(*lost.faults, withheld, denied))) as ui:
        await ui.until(lambda: "Next:" in ui.text)
        assert "1. start ZooKeeper   2. start broker 2   3. press E" in ui.line_with("Next:")
        assert ui.text.count("connection refused") == ui.text.count("start broker 2") == 1
        assert "stale" not in ui.text
        assert "min.insync.replicas" not in ui.text
        assert denied.reason in ui.text
        await ui.pilot.resize_terminal(160, 45)
        await ui.until(lambda: "export" in ui.keys)
        assert "elect" not in ui.keys
