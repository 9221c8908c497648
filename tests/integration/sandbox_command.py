"""`ktui sandbox` as a process, for the tests of the sandbox."""

import os
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Final

from tests.support.patience import SERVER_PATIENCE_S

WAIT_S: Final = SERVER_PATIENCE_S


def environment(**changed: str) -> dict[str, str]:
    return {**os.environ, "PYTHONPATH": os.pathsep.join(filter(None, sys.path)), **changed}


def ktui_sandbox(*words: str, **changed: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, "-m", "ktui", "sandbox", *words],
        capture_output=True,
        text=True,
        stdin=subprocess.DEVNULL,
        env=environment(**changed),
        timeout=4 * WAIT_S,
        check=False,
    )


def wait_for(fact: Callable[[], object]) -> None:
    until = time.monotonic() + WAIT_S
    while not fact():
        assert time.monotonic() < until, "waited in vain"
        time.sleep(0.05)
