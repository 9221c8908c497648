"""A real cluster during its migration from ZooKeeper to KRaft."""

import json
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any
from uuid import uuid4

import pytest

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from tests.integration.conftest import SharedSandboxes
from tests.support.clients.independent import Librdkafka, PlainZooKeeper
from tests.support.clients.raw_quorum import RawQuorum
from tests.support.clusters.factory import discard, new_sandbox
from tests.support.clusters.migration import migrate
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.terminal import Terminal, ktui

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.zookeeper]

TAKE_OVER_S = 90.0


@pytest.fixture
def migrating(sandboxes: SharedSandboxes, tmp_path: Path) -> Iterator[Sandbox]:
    """Two brokers and a ZooKeeper with a topic, and a KRaft controller that is about to take over."""
    sandboxes.stop()
    sandbox = new_sandbox(
        SandboxSpec(SandboxMode.ZOOKEEPER, tmp_path / "migration", brokers=2), has_faults=True
    )
    sandbox.up()
    Librdkafka(sandbox.bootstrap_servers).create("before", 3, 2)
    migrate(sandbox)
    yield sandbox
    discard(sandbox)


def status(*arguments: str) -> dict[str, Any]:
    done = subprocess.run(
        [*ktui(*arguments), "status", "--json"],
        capture_output=True,
        text=True,
        timeout=SERVER_PATIENCE_S,
        check=False,
    )
    found: dict[str, Any] = json.loads(done.stdout)
    return found


def wait_for(fetch: Callable[[], dict[str, Any]], fact: Callable[[dict[str, Any]], object]) -> dict[str, Any]:
    """Poll until the condition holds, and return that result."""
    until = time.monotonic() + TAKE_OVER_S
    while not fact(found := fetch()):
        assert time.monotonic() < until, found
        time.sleep(0.5)
    return found


def test_status_shows_the_kraft_controller_and_the_dual_write_offset_during_a_migration(
    migrating: Sandbox,
) -> None:
    servers, controllers, ensemble = (
        migrating.bootstrap_servers, str(migrating.bootstrap_controllers), str(migrating.zookeeper),
    )  # fmt: skip
    addresses = ("-b", servers, "-z", ensemble, "--bootstrap-controller", controllers)
    document = wait_for(
        lambda: status(*addresses), lambda found: (found.get("migration") or {}).get("copied_offset")
    )
    host, _, port = controllers.rpartition(":")
    leader = RawQuorum(host, int(port)).query_leader()
    assert leader is not None
    assert document["mode"] == "migrating"
    assert document["controller"]["source"] == "quorum"
    assert (document["controller"]["id"], document["controller"]["epoch"]) == (leader.id, leader.epoch)
    assert document["migration"]["controller_id"] == leader.id
    assert document["migration"]["zookeeper_brokers"] == [1, 2]
    assert {broker["id"]: broker["state"] for broker in document["brokers"]} == {1: "up", 2: "up"}
    assert document["counts"]["partitions"] == 3
    later = wait_for(
        lambda: status(*addresses),
        lambda found: found["migration"]["copied_offset"] > document["migration"]["copied_offset"],
    )
    assert later["migration"]["copied_offset"] <= later["quorum"]["high_watermark"] + 50
    with PlainZooKeeper(ensemble) as plain:
        assert (plain.controller() or (None,))[0] == leader.id

    without = status("-z", ensemble)
    assert (without["mode"], without["controller"]["source"]) == ("migrating", "zookeeper")
    assert without["quorum"] is None

    name = f"during-{uuid4().hex[:8]}"
    with Terminal(ktui(*addresses, "--screen", "topics")) as terminal:
        terminal.wait_for("before", 30)
        Librdkafka(servers).create(name, 2, 2)
        terminal.wait_for(name, 30)
        terminal.press("9")
        terminal.wait_for("Quorum  migrating to KRaft", 30)
        terminal.wait_for("Dual write  ZooKeeper is at offset", 30)
        terminal.wait_for("1, 2 in ZooKeeper mode", 30)
        terminal.wait_for(lambda lines: "101 voter" in " ".join(" ".join(lines).split()), 30)
