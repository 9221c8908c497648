"""A terminal behind a slow link."""

from __future__ import annotations

import os
import time
from typing import Final

from tests.support.programs.terminal import Terminal

SLOW_READ_BYTES: Final = 256
"""The bytes per read, kept small so that early output appears first."""


class SlowTerminal(Terminal):
    """Limits reads to the link's rate. The kernel's buffer of a few kilobytes acts as the network's buffer."""

    bytes_per_s = 20_000.0
    _free_at = 0.0

    def _read_pending(self) -> tuple[bytes, float]:
        data = os.read(self._master, SLOW_READ_BYTES)
        self._free_at = max(self._free_at, time.monotonic()) + len(data) / self.bytes_per_s
        time.sleep(max(0.0, self._free_at - time.monotonic()))
        return data, time.monotonic()
