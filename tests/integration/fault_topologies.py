"""The seed and topologies of the random-fault tests."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Final

from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec

SEED: Final = int(os.environ.get("KTUI_TEST_SEED", "4101"))
TOPOLOGIES: Final = {
    "kraft": SandboxSpec(SandboxMode.KRAFT, Path()),
    "combined": SandboxSpec(SandboxMode.KRAFT, Path(), brokers=4, is_combined=True),
    "zookeeper": SandboxSpec(SandboxMode.ZOOKEEPER, Path()),
}
