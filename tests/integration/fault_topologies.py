"""The seed and topologies of the random-fault tests."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Final

from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from tests.integration.may_stop_command import PATIENT

SEED: Final = int(os.environ.get("KTUI_TEST_SEED", "4101"))
KRAFT: Final = {**PATIENT, "broker.heartbeat.interval.ms": "2000"}
TOPOLOGIES: Final = {
    "kraft": SandboxSpec(SandboxMode.KRAFT, Path(), properties=KRAFT),
    "combined": SandboxSpec(SandboxMode.KRAFT, Path(), brokers=4, properties=KRAFT, is_combined=True),
    "zookeeper": SandboxSpec(
        SandboxMode.ZOOKEEPER,
        Path(),
        properties={"replica.lag.time.max.ms": "30000", "zookeeper.session.timeout.ms": "10000"},
    ),
}
