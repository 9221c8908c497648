"""Runs `ktui serve`."""

import os
import re
import socket
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.support.clients.independent import wait_until
from tests.support.patience import PROCESS_PATIENCE_S
from tests.support.programs.terminal import ROOT, ktui

TOKEN = "planted-web-token-0123456789"
BEARER = {"Authorization": f"Bearer {TOKEN}"}


def token_file(directory: Path) -> str:
    (path := directory / "token").write_text(f"{TOKEN}\n")
    path.chmod(0o600)
    return str(path)


def printed_url(output: Path) -> str:
    """Wait until the server that writes to `output` is up, and return the URL that it printed."""
    wait_until(lambda: "\n" in output.read_text(), PROCESS_PATIENCE_S, "the URL")
    url = re.findall(r"http\S+", output.read_text())[0]
    fetch_page(url.partition("?")[0] + "healthz")
    return url


@contextmanager
def serving(
    *words: str, port: int = 0, output: Path | None = None, **variables: str
) -> Iterator[tuple[str, int]]:
    """Run `ktui serve` and yield its address and PID.

    Its token is `TOKEN`, unless `output` is given, which is the file that it then prints a random token to.
    """
    pytest.importorskip("textual_serve")
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = port or free.getsockname()[1]
    env = {**os.environ, "PYTHONPATH": os.pathsep.join([str(ROOT / "src"), *sys.path])}
    env |= {
        "NO_COLOR": "1",
        "TERM": "linux",
        "LC_ALL": "C",
    }  # These describe the server's terminal, not the browser.
    command = ktui("serve", *words, "--port", str(port), "--allow-writes")
    with (
        tempfile.TemporaryDirectory() as directory,
        (output or Path(os.devnull)).open("w") as printed,
        subprocess.Popen(
            [*command, *([] if output else ["--token-file", token_file(Path(directory))])],
            env=env | variables,
            stdout=printed,
            stderr=subprocess.STDOUT,
        ) as server,
    ):
        try:
            yield f"127.0.0.1:{port}", server.pid
        finally:
            server.terminate()


def fetch_page(address: str) -> str:
    until = time.monotonic() + PROCESS_PATIENCE_S
    while True:
        try:
            with urllib.request.urlopen(
                urllib.request.Request(address, headers=BEARER), timeout=PROCESS_PATIENCE_S
            ) as response:
                text: str = response.read().decode()
                return text
        except urllib.error.URLError, ConnectionError:
            assert time.monotonic() < until
            time.sleep(0.1)
