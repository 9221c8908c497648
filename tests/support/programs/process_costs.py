"""Measures a process's memory and CPU use with the operating system's counters."""

import time
from pathlib import Path
from typing import Final

import psutil


def resident_mb(pid: int) -> float:
    """Return the resident memory in MB (10^6 bytes), including shared pages."""
    rollup = Path(f"/proc/{pid}/smaps_rollup")
    if rollup.exists():
        line = next(line for line in rollup.read_text().splitlines() if line.startswith("Rss:"))
        return int(line.split()[1]) * 1024 / 1e6
    return float(psutil.Process(pid).memory_info().rss) / 1e6


def core_share(pid: int, seconds: float) -> float:
    """Return the CPU use over this many seconds, as a percentage of one core."""
    process = psutil.Process(pid)
    before = process.cpu_times()
    start = time.monotonic()
    time.sleep(seconds)
    after = process.cpu_times()
    elapsed = time.monotonic() - start
    return 100 * (after.user + after.system - before.user - before.system) / elapsed


TYPICAL_CORE_S: Final = 0.25
"""The time that a typical core takes for five million additions in a plain loop."""
ADDITIONS: Final = 5_000_000


def typical_core_seconds(seconds: float) -> float:
    """Convert CPU time on this machine to that of a typical core."""
    return seconds * speed()


def speed(share: float = 1.0) -> float:
    """Return the machine's current speed, where 1.0 is a typical core. `share` scales the number of additions."""
    start = time.thread_time()
    total = 0
    for number in range(int(share * ADDITIONS)):
        total += number
    return share * TYPICAL_CORE_S / (time.thread_time() - start)
