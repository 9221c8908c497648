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
    # Without compiled files on disk it is the compiler that is measured.
    env = {name: value for name, value in os.environ.items() if name != "PYTHONDONTWRITEBYTECODE"}
    began = time.perf_counter()
    subprocess.run([sys.executable, *arguments], stdout=subprocess.DEVNULL, check=True, env=env)
    return time.perf_counter() - began


def medians(*measures: Callable[[], float]) -> list[float]:
    """Of rounds in which each is measured once, so that a busy moment meets all of them."""
    rounds = [[measure() for measure in measures] for _ in range(ROUNDS)]
    return [statistics.median(column) for column in zip(*rounds, strict=True)]
