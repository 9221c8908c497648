"""Builds sandbox states and reads their properties files."""

from pathlib import Path

from ktui.adapters.sandbox.layout import new_state, ports_needed
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from ktui.adapters.sandbox.state import SandboxState

DIRECTORY = Path("/data")


def state_of(mode: SandboxMode, **given: object) -> SandboxState:
    spec = SandboxSpec(mode, DIRECTORY, **given)  # type: ignore[arg-type]
    return new_state(spec, range(20_000, 20_000 + ports_needed(spec)))


def read(text: str) -> dict[str, str]:
    return dict(line.split("=", 1) for line in text.splitlines())
