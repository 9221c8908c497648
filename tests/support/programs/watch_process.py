"""Runs `ktui watch` as a process, and a webhook that records its alerts. Both use 127.0.0.1."""

import json
import os
import re
import signal
import socket
import subprocess
import sys
import time
import urllib.request
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final, NamedTuple, Self

from tests.support.clients.independent import becomes_true, wait_until
from tests.support.network.http_server import HttpServer, QuietHandler
from tests.support.patience import PROCESS_PATIENCE_S, patient

ROOT: Final = Path(__file__).resolve().parents[3]
HOST: Final = "127.0.0.1"
_SAMPLE: Final = re.compile(r"^([a-z_]+(?:\{.*\})?) (\S+)$", re.MULTILINE)
_DIRECT: Final = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def free_port() -> int:
    with socket.create_server((HOST, 0)) as listener:
        return int(listener.getsockname()[1])


def fetch(port: int, path: str) -> str:
    with _DIRECT.open(f"http://{HOST}:{port}{path}", timeout=patient(PROCESS_PATIENCE_S)) as answer:
        return str(answer.read().decode())


def is_responding(port: int, path: str) -> bool:
    try:
        fetch(port, path)
    except OSError as error:
        getattr(error, "close", lambda: None)()
        return False
    return True


def samples(text: str) -> Mapping[str, float]:
    """Parse a metrics page into values, keyed by the name and labels as written."""
    return {series: float(value) for series, value in _SAMPLE.findall(text)}


class WatchProcess:
    """A `ktui watch` process. `home` holds its configuration, state and output.

    `setup` is Python code to run in that process before ktui starts.
    """

    def __init__(self, home: Path, *words: str, config: str = "", setup: str = "") -> None:
        self.home = home
        self.port = free_port()
        self._words = words
        self._start = ("-c", f"{setup}\nfrom ktui.tui.cli import main; main()") if setup else ("-m", "ktui")
        self._process: subprocess.Popen[bytes] | None = None
        (home / "ktui").mkdir(parents=True, exist_ok=True)
        self.config = home / "ktui" / "config.toml"
        self.config.write_text(config)

    def __enter__(self) -> Self:
        try:
            self.start()
        except BaseException:
            self.end(signal.SIGKILL)
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.end(signal.SIGKILL)

    def start(self) -> None:
        own = {"XDG_CONFIG_HOME": str(self.home), "XDG_STATE_HOME": str(self.home / "state")}
        command = [sys.executable, *self._start, "watch", "--listen", f"{HOST}:{self.port}", *self._words]
        with (self.home / "printed").open("ab") as printed:
            process = self._process = subprocess.Popen(
                command,
                env={**os.environ, **own, "PYTHONPATH": str(ROOT / "src")},
                stdin=subprocess.DEVNULL,
                stdout=printed,
                stderr=printed,
            )
        wait_until(
            lambda: process.poll() is not None or is_responding(self.port, "/"),
            PROCESS_PATIENCE_S,
            "it listens",
        )
        assert process.poll() is None, self.printed

    @property
    def pid(self) -> int:
        assert self._process is not None
        return self._process.pid

    def end(self, number: int) -> int | None:
        """Send a signal and return the exit code."""
        if self._process is None:
            return None
        self._process.send_signal(number)
        return self._process.wait(patient(PROCESS_PATIENCE_S))

    @property
    def printed(self) -> str:
        return (self.home / "printed").read_text()

    def wait_for_output(self, text: str) -> None:
        """Wait for a line. The metrics can show a change before it is printed."""
        assert becomes_true(lambda: text in self.printed, PROCESS_PATIENCE_S), self.printed

    def samples(self, path: str = "/metrics") -> Mapping[str, float]:
        return samples(fetch(self.port, path))

    def wait_for(self, wanted: Mapping[str, float | None], path: str = "/metrics") -> None:
        """Wait until the samples have these values. None means that a sample must be absent."""

        def differing() -> Mapping[str, float | None]:
            now = self.samples(path)
            return {series: now.get(series) for series, value in wanted.items() if now.get(series) != value}

        try:
            wait_until(lambda: not differing(), PROCESS_PATIENCE_S, "the samples")
        except AssertionError:
            raise AssertionError(f"these differ: {differing()}\n{self.printed}") from None


class Posted(NamedTuple):
    at: float
    path: str
    headers: Mapping[str, str]
    document: Any


class Webhook(HttpServer):
    """A webhook that responds with `status`, and records only the alerts that it accepts."""

    def __init__(self) -> None:
        self.posted: list[Posted] = []
        self.status = 200
        self.body = b""
        self.headers = {"Location": "/elsewhere"}
        hook = self

        class Handler(QuietHandler):
            def do_POST(self) -> None:
                document = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                status = hook.status
                if status == 200:
                    hook.posted.append(Posted(time.time(), self.path, dict(self.headers), document))
                self.send_response(status)
                for name, value in hook.headers.items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(hook.body)

        super().__init__(Handler)

    @property
    def url(self) -> str:
        return f"{super().url}/hook"

    @property
    def alerts(self) -> list[tuple[str, str]]:
        """Return the status and key of each received alert."""
        return [
            (alert["status"], alert["labels"]["key"])
            for posted in list(self.posted)
            for alert in posted.document["alerts"]
        ]
