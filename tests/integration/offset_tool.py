"""Runs Kafka's consumer groups tool."""

import subprocess

from ktui.adapters.sandbox.artifacts.downloads import class_path
from ktui.adapters.sandbox.artifacts.java import find_java
from ktui.adapters.sandbox.launch import Runtime, java_command, server_environment
from ktui.adapters.sandbox.locked_jars import release_name
from ktui.adapters.sandbox.spec import SandboxMode

WITH_TOOL = "3.6.2"
"""The release to run the tool from. Later releases have it in a jar that the sandbox does not download."""


def reset_with_tool(servers: str, *words: str) -> str:
    """Run `kafka-consumer-groups --reset-offsets`, and return its standard output."""
    runtime = Runtime(
        find_java(), SandboxMode.ZOOKEEPER, class_path(release_name(WITH_TOOL), lambda line: None)
    )
    command = [
        *java_command(runtime, "-Xmx128m"), "kafka.admin.ConsumerGroupCommand",
        "--bootstrap-server", servers, "--reset-offsets", *words,
        # The default is five seconds, after which the tool prints an error and exits 0.
        "--timeout", "100000",
    ]  # fmt: skip
    return subprocess.run(
        command, env=server_environment(), capture_output=True, text=True, timeout=120, check=True
    ).stdout
