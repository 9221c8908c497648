"""Compares the placement map with librdkafka's metadata, before and after a broker is killed."""

import asyncio
from pathlib import Path

import pytest
from textual.pilot import Pilot

from ktui.adapters.live.feed import Feed
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from ktui.tui.application.app import KtuiApp
from ktui.tui.console.settings import ConsoleSettings
from tests.integration.conftest import SharedSandboxes
from tests.integration.upgrading import running
from tests.support.clients.independent import Librdkafka, ObservedCluster, ObservedPartition
from tests.support.live import target
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.kraft, pytest.mark.timeout(600)]

BROKERS = (1, 2, 3)
VICTIM = 2
ASSIGNMENTS = {
    "elsewhere": [[1, 3], [3, 1]],
    "replicated": [[1, 2, 3], [2, 3, 1], [3, 1, 2], [2, 1, 3]],
    "single": [[1], [2], [3]],
}


def symbol(seen: ObservedCluster, partition: ObservedPartition, broker: int) -> str:
    if broker not in partition.replicas:
        return " "
    if broker not in seen.brokers:
        return "✕"
    if broker == partition.leader:
        return "●" if broker == partition.replicas[0] else "■"
    return "·" if broker in partition.isr else "!"


def expected_cells(seen: ObservedCluster, name: str) -> list[str]:
    partitions = [partition for _, partition in sorted(seen.of_topic(name).items())]
    return ["".join(symbol(seen, each, broker) for each in partitions).rstrip() for broker in BROKERS]


def drawn_cells(pilot: Pilot[None]) -> dict[str, list[str]]:
    rows = (strip.text[3:].split("│") for strip in pilot.app.screen._compositor.render_strips())
    drawn = {first.split()[0]: [cell[1:].rstrip() for cell in cells] for first, *cells in rows if cells}
    return {name: cells for name, cells in drawn.items() if name in ASSIGNMENTS}


async def agreed_map(
    pilot: Pilot[None], client: Librdkafka, up: set[int], order: list[str]
) -> dict[str, list[str]]:
    """Wait until exactly these brokers are up, and the map matches the metadata with its rows in this order.

    The order depends on partition states, which can still change after the cells match.
    """
    deadline = asyncio.get_running_loop().time() + SERVER_PATIENCE_S
    while True:
        seen = await asyncio.to_thread(client.metadata)
        drawn = drawn_cells(pilot)
        expected = {name: expected_cells(seen, name) for name in ASSIGNMENTS}
        is_settled = set(seen.brokers) == up and all(
            each.isr == up for each in seen.of_topic("replicated").values()
        )
        if is_settled and drawn == expected and list(drawn) == order:
            return drawn
        assert asyncio.get_running_loop().time() < deadline, (drawn, expected, seen)
        await pilot.pause(0.2)


@pytest.mark.parametrize("mode", SandboxMode)
async def test_replica_placement_map_matches_the_metadata_after_a_broker_is_killed(
    sandboxes: SharedSandboxes, tmp_path: Path, mode: SandboxMode
) -> None:
    sandboxes.stop()
    with running(SandboxSpec(mode, tmp_path / "kafka", 3, 1)) as cluster:
        client = cluster.client
        sandbox = cluster.sandbox
        for name, assignment in ASSIGNMENTS.items():
            client.create(name, assignment=assignment)
        feed = Feed(target(sandbox.bootstrap_servers, zookeeper=sandbox.zookeeper))
        try:
            app = KtuiApp(feed, ConsoleSettings("sandbox", first_screen="brokers"))
            async with app.run_test(size=(160, 45)) as pilot:
                await agreed_map(pilot, client, set(BROKERS), ["elsewhere", "replicated", "single"])
                await asyncio.to_thread(sandbox.inject_fault, FaultAction.KILL, f"broker-{VICTIM}")
                worst_first = ["single", "replicated", "elsewhere"]
                drawn = await agreed_map(pilot, client, set(BROKERS) - {VICTIM}, worst_first)
        finally:
            feed.stop()
    assert drawn["replicated"][VICTIM - 1] == "✕✕✕✕"
    assert "".join(drawn["replicated"]).count("■") == 2
