"""Record the ZooKeeper cluster that the screen tests replay: `python -m tests.tools.zookeeper_recording`.

Broker 2 is killed after 30 quiet seconds and stays down.
"""

import asyncio
from pathlib import Path
from typing import Final

from confluent_kafka.admin import AdminClient

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from tests.support.live import target
from tools.demo_recording import FOLDER, create_invoices, recorded, write_recording

FILE: Final = Path(__file__).parents[1] / "tui" / "zookeeper.ktui"
HEALTHY_S: Final = 30.0
MISSING_S: Final = 25.0


async def record(sandbox: Sandbox, admin: AdminClient, path: Path) -> None:
    await asyncio.to_thread(create_invoices, admin)
    cluster = target(sandbox.bootstrap_servers, zookeeper=sandbox.zookeeper)
    async with recorded(cluster, path, "zookeeper"):
        await asyncio.sleep(HEALTHY_S)
        await asyncio.to_thread(sandbox.inject_fault, FaultAction.KILL, "broker-2")
        await asyncio.sleep(MISSING_S)


if __name__ == "__main__":
    write_recording(SandboxSpec(SandboxMode.ZOOKEEPER, FOLDER), FILE, record)
