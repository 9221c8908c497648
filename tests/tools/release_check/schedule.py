"""Decides in which order checks start, and which of them may run side by side."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Final

from tests.tools.release_check.checks import Check, Load
from tests.tools.release_check.record import Attempt, Result

_CORES_PER_COMPUTING_CHECK: Final = 2


def longest_first(
    names: Iterable[str], checks: Mapping[str, Check], attempts: Iterable[Attempt]
) -> list[str]:
    """Order checks so that they end soonest. Those that run alone come first, while the machine is still idle."""
    durations_s = {name: 60 * check.typical_minutes for name, check in checks.items()}
    # An attempt that failed or was interrupted may have ended early.
    durations_s |= {each.check: each.duration_s or 0 for each in attempts if each.result is Result.PASSED}
    return sorted(names, key=lambda name: (checks[name].load is not Load.ALONE, -durations_s[name]))


def may_start(load: Load, running: Sequence[Load], *, jobs: int, cores: int) -> bool:
    """Return whether a check may start beside those that are running."""
    if not running:
        return True
    if len(running) >= jobs or Load.ALONE in (load, *running):
        return False
    return load is Load.WAITS or running.count(Load.COMPUTES) < max(1, cores // _CORES_PER_COMPUTING_CHECK)
