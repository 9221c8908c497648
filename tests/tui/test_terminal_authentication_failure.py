"""After a password change, an open console reports the failure, stops retrying and accepts the new one."""

import asyncio
import sys
from pathlib import Path

import pytest

from tests.adapters.client.connections.authenticating_cluster import Cluster
from tests.adapters.client.connections.sasl_stubs import PLAIN
from tests.adapters.client.connections.stub import running
from tests.support.programs.terminal import Terminal


@pytest.mark.slow
async def test_an_open_console_recovers_after_its_password_file_is_corrected(tmp_path: Path) -> None:
    cluster = Cluster("new", brokers=3)
    file = tmp_path / "client.properties"
    await asyncio.to_thread(file.write_text, PLAIN.replace("s3cret", "old"))
    async with running(*cluster.nodes):
        brokers = ",".join(str(node.address) for node in cluster.nodes)
        command = [sys.executable, "-m", "ktui", "-b", brokers, "-c", str(file)]
        with Terminal(command) as terminal:
            await asyncio.to_thread(terminal.wait_for, "Press r to retry now", 30)
            assert len(cluster.refused) == 1
            await asyncio.to_thread(file.write_text, PLAIN.replace("s3cret", "new"))
            terminal.press("r")
            await asyncio.to_thread(terminal.wait_gone, "Press r to retry now", 30)
            assert len(cluster.refused) == 1
