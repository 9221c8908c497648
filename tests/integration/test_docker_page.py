"""The manual's settings for Docker start a real broker that ktui finds healthy. No container is involved."""

import re
import subprocess
from pathlib import Path

import pytest

from ktui.adapters.sandbox.artifacts.downloads import class_path
from ktui.adapters.sandbox.artifacts.java import find_java
from ktui.adapters.sandbox.launch import Runtime, java_command, server_environment
from ktui.adapters.sandbox.locked_jars import RELEASES
from ktui.adapters.sandbox.nodes.ports import claim_ports
from ktui.adapters.sandbox.properties import properties_text
from ktui.adapters.sandbox.spec import HOST, SandboxMode
from tests.integration.security_node import START_S, running
from tests.support.clients.independent import wait_until
from tests.support.code_blocks import blocks
from tests.tui.cli.ktui_runner import ktui

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.kraft]


def test_documented_docker_compose_file_configures_a_reachable_broker(tmp_path: Path) -> None:
    (compose,) = blocks("connect", "yaml")
    ports = dict(zip(("9092", "19092", "9093"), claim_ports(tmp_path, 3), strict=True))
    local = re.sub(r"(//|@)\w*:(\d+)", lambda found: f"{found[1]}{HOST}:{ports[found[2]]}", compose)
    properties = {
        name.lower().replace("_", "."): value for name, value in re.findall(r"KAFKA_(\w+): (.*)", local)
    }
    config = tmp_path / "server.properties"
    config.write_text(
        properties_text(
            properties | {"log.dirs": str(tmp_path / "data"), "log.cleaner.dedupe.buffer.size": "2097152"}
        )
    )
    runtime = Runtime(find_java(), SandboxMode.KRAFT, class_path(RELEASES[SandboxMode.KRAFT], lambda _: None))
    tool = ["kafka.tools.StorageTool", "format", f"--config={config}", "--cluster-id=MkU3OEVBNTcwNTJENDM2Qg"]
    subprocess.run([*java_command(runtime), *tool], env=server_environment(), timeout=START_S, check=True)
    with running(runtime, config, tmp_path / "server.log"):
        address = f"{HOST}:{ports['9092']}"
        wait_until(lambda: ktui("status", "-b", address).returncode == 0, START_S, "the broker is healthy")
