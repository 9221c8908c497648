"""Times commands and computes medians."""

from __future__ import annotations

import os
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Final

ROUNDS: Final = 9


def seconds_of(*arguments: str) -> float:
    # Without cached bytecode, this would measure the compiler.
    env = {name: value for name, value in os.environ.items() if name != "PYTHONDONTWRITEBYTECODE"}
    began = time.perf_counter()
    subprocess.run([sys.executable, *arguments], stdout=subprocess.DEVNULL, check=True, env=env)
    return time.perf_counter() - began


def medians(*measures: Callable[[], float]) -> list[float]:
    """Return the median of each measurement. They run in turns, so that load on the machine affects all alike."""
    rounds = [[measure() for measure in measures] for _ in range(ROUNDS)]
    return [statistics.median(column) for column in zip(*rounds, strict=True)]
