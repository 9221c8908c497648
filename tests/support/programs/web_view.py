"""Runs `ktui serve`."""

from __future__ import annotations

import os
import socket
import subprocess
import sys
import time
import urllib.error
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from tests.support.patience import PROCESS_PATIENCE_S
from tests.support.programs.terminal import ROOT, ktui


@contextmanager
def serving(*words: str, **variables: str) -> Iterator[tuple[str, int]]:
    """Run `ktui serve` and yield its address and PID."""
    pytest.importorskip("textual_serve")
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = str(free.getsockname()[1])
    env = {**os.environ, "PYTHONPATH": os.pathsep.join([str(ROOT / "src"), *sys.path])}
    env |= {
        "NO_COLOR": "1",
        "TERM": "linux",
        "LC_ALL": "C",
    }  # These describe the server's terminal, not the browser.
    command = ktui("serve", *words, "--port", port, "--allow-writes")
    with subprocess.Popen(
        command, env=env | variables, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
    ) as server:
        try:
            yield f"127.0.0.1:{port}", server.pid
        finally:
            server.terminate()


def fetch_page(address: str) -> str:
    until = time.monotonic() + PROCESS_PATIENCE_S
    while True:
        try:
            with urllib.request.urlopen(address, timeout=5) as response:
                text: str = response.read().decode()
                return text
        except (urllib.error.URLError, ConnectionError):
            assert time.monotonic() < until
            time.sleep(0.1)
