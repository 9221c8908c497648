"""How long tests wait for a condition before they fail.

A wait ends as soon as its condition holds, so these limits cost time only when a test fails. They are short where
nothing slow is involved, so that a failure shows up quickly. On a slow or busy machine, multiply them all with
`KTUI_TEST_PATIENCE_FACTOR=3`.
"""

import os
from typing import Final

_FACTOR: Final = float(os.environ.get("KTUI_TEST_PATIENCE_FACTOR", "1"))

PATIENCE_S: Final = 10.0 * _FACTOR
"""For anything that happens inside the test's own process."""
PROCESS_PATIENCE_S: Final = 120.0 * _FACTOR
"""For a child process, which can run ten times slower on a busy machine. ktui's own retries and timeouts can fire
within this time, so lengthen them in a test that must not depend on them.
"""
SERVER_PATIENCE_S: Final = 120.0 * _FACTOR
"""For real servers, which may have to elect a leader or recover their logs first."""
CATCH_UP_PATIENCE_S: Final = 30.0 * _FACTOR
"""For a running ktui process to catch up with the cluster. A longer delay is a bug."""
SHORT_TIMEOUT_S: Final = 4.0 * _FACTOR
"""For ktui's `--timeout` where some requests are meant to run into it. Proving a lost quorum takes most of it."""

uses_servers = False
"""Whether the running test uses real servers. `tests/conftest.py` sets this before each test."""


def patient(within_s: float = 0.0) -> float:
    """Return the limit for a wait in a helper that tests with and without servers share: at least `within_s`."""
    return max(within_s, SERVER_PATIENCE_S if uses_servers else PATIENCE_S)
