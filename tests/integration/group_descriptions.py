"""Describes groups on a real cluster."""

import json
import subprocess
from typing import Any

from ktui.adapters.sandbox.cluster import Sandbox
from tests.support.programs.commands import run_command
from tests.support.programs.terminal import ktui


def shell(cluster: Sandbox, *words: str) -> subprocess.CompletedProcess[str]:
    command = ktui("group", *words, "-b", cluster.bootstrap_servers)
    return run_command(command, timeout=120)


def described(cluster: Sandbox, name: str) -> dict[str, Any]:
    done = shell(cluster, "describe", name, "--json")
    assert done.returncode == 0, done.stderr
    (group,) = json.loads(done.stdout)["groups"]
    assert isinstance(group, dict)
    return group
