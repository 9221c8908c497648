"""Runs a ktui command whose monotonic clock is slow: `python -P slow_clock.py ARGS...`.

ktui repeats late requests, and sends others in advance if a broker seems distant. A busy machine causes both. With this
clock, the brokers still seem near and prompt, so that a test can count requests.
"""

import runpy
import time
from typing import Final

SLOWDOWN: Final = 20

if __name__ == "__main__":
    real = time.monotonic
    start = time.monotonic()
    time.monotonic = lambda: start + (real() - start) / SLOWDOWN
    runpy.run_module("ktui", run_name="__main__")
