"""The topologies of the random-fault tests."""

from pathlib import Path
from typing import Final

from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec

TOPOLOGIES: Final = {
    "kraft": SandboxSpec(SandboxMode.KRAFT, Path()),
    "combined": SandboxSpec(SandboxMode.KRAFT, Path(), brokers=4, is_combined=True),
    "zookeeper": SandboxSpec(SandboxMode.ZOOKEEPER, Path()),
}
