"""Allocation of loopback ports below the ephemeral port range.

An outgoing connection can take an ephemeral port that a killed node has just released, or even connect to
itself on it. Sandbox ports therefore lie below that range. A locked registry file records which of the user's
sandboxes owns each port, even while its node is down.
"""

import random
import socket
from pathlib import Path
from typing import Final

from ktui.adapters.common.state_directory import (
    StateFile,
    default_state_directory,
    make_private_directory,
)
from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.nodes.lock_files import locked
from ktui.adapters.sandbox.spec import HOST
from ktui.adapters.sandbox.state import STATE_FILE

FIRST_PORT: Final = 20_000
LAST_PORT: Final = 29_999
_EPHEMERAL_RANGE_FILE: Final = Path("/proc/sys/net/ipv4/ip_local_port_range")
_MIN_RANGE_SIZE: Final = 200


def claim_ports(data_dir: Path, count: int, *, keeps: bool = False) -> tuple[int, ...]:
    """Reserve and return `count` free ports for a sandbox, adjacent where possible.

    The sandbox's earlier ports are released unless `keeps` is set.
    """
    registry = StateFile(default_state_directory() / "sandbox" / "ports.json", dict[str, list[int]])
    make_private_directory(registry.path.parent)
    with locked(registry.path.with_suffix(".lock")):
        claims = _read_claims(registry)
        before = claims.get(str(data_dir), []) if keeps else []
        claims[str(data_dir)] = before
        taken = {port for ports in claims.values() for port in ports}
        chosen = _choose_free_ports(count, taken)
        claims[str(data_dir)] = [*before, *chosen]
        if not registry.save(claims):
            raise SandboxError(f"cannot reserve ports in {registry.path}: {registry.failure}")
    return chosen


def _read_claims(registry: StateFile[dict[str, list[int]]]) -> dict[str, list[int]]:
    """Read the reserved ports by data directory, omitting sandboxes that no longer exist."""
    claims = registry.load() or {}
    return {
        directory: ports for directory, ports in claims.items() if (Path(directory) / STATE_FILE).exists()
    }


def _choose_free_ports(count: int, taken: set[int]) -> tuple[int, ...]:
    """Pick `count` free ports outside `taken`, from a random start. Raises SandboxError if there are too few."""
    last = _last_port()
    start = random.randint(FIRST_PORT, last)
    chosen: list[int] = []
    for port in (*range(start, last + 1), *range(FIRST_PORT, start)):
        if port not in taken and _is_free(port):
            chosen.append(port)
            if len(chosen) == count:
                return tuple(chosen)
    raise SandboxError(f"cannot find {count} free ports between {FIRST_PORT} and {last} on {HOST}")


def _last_port() -> int:
    """Return the highest port to allocate. It lies below the ephemeral range, unless that would leave too few ports."""
    try:
        first_ephemeral = int(_EPHEMERAL_RANGE_FILE.read_text().split()[0])
    except OSError, ValueError, IndexError:
        return LAST_PORT
    last = min(LAST_PORT, first_ephemeral - 1)
    return last if last - FIRST_PORT >= _MIN_RANGE_SIZE else LAST_PORT


def _is_free(port: int) -> bool:
    """Return whether the loopback port can be bound."""
    with socket.socket(socket.AF_INET, socket.SOCK_STREAM) as probe:
        try:
            probe.bind((HOST, port))
        except OSError:
            return False
    return True
