"""A real Prometheus and a real Alertmanager, each on a free port of 127.0.0.1."""

import json
import shutil
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

import pytest

from tests.support.clients.independent import wait_until
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.watch_process import HOST, ROOT, fetch, free_port, is_responding

RULES = ROOT / "docs" / "ktui-rules.yml"


def program(*names: str) -> str:
    found = next(filter(None, map(shutil.which, names)), None)
    if found is None:
        pytest.skip(f"needs {names[0]}: apt install prometheus prometheus-alertmanager")
    return found


def promtool_complaints(page: str) -> list[str]:
    """Return the parse errors and naming advice that promtool reports for a metrics page."""
    command = [program("promtool"), "check", "metrics"]
    done = subprocess.run(
        command, input=page, capture_output=True, text=True, timeout=SERVER_PATIENCE_S, check=False
    )
    return (done.stdout + done.stderr).splitlines()


@contextmanager
def _running(words: Sequence[str], folder: Path, config: object, port: int | None = None) -> Iterator[int]:
    """Run a server. `config` is YAML text, or a value that is written as JSON."""
    folder.mkdir(exist_ok=True)
    (folder / "config.yml").write_text(config if isinstance(config, str) else json.dumps(config))
    port = port or free_port()
    command = [*words, f"--config.file={folder / 'config.yml'}", f"--web.listen-address={HOST}:{port}"]
    with (folder / "log").open("wb") as log:
        process = subprocess.Popen(command, cwd=folder, stdout=log, stderr=log)
    try:
        wait_until(
            lambda: process.poll() is not None or is_responding(port, "/-/ready"), SERVER_PATIENCE_S, words[0]
        )
        assert process.poll() is None, (folder / "log").read_text()
        yield port
    finally:
        process.terminate()  # an Alertmanager saves its notification log
        try:
            process.wait(SERVER_PATIENCE_S)
        finally:
            process.kill()


class Prometheus:
    def __init__(self, port: int) -> None:
        self._port = port

    def request(self, path: str, **parameters: str) -> Any:
        return json.loads(fetch(self._port, f"/api/v1/{path}?{urlencode(parameters)}"))["data"]

    def values(self, query: str, *by: str) -> Mapping[tuple[str, ...], float]:
        """Return the query's results, keyed by the values of these labels."""
        rows = self.request("query", query=query)["result"]
        found = {tuple(row["metric"].get(name) for name in by): float(row["value"][1]) for row in rows}
        assert len(found) == len(rows), rows
        return found


@contextmanager
def prometheus(folder: Path, port: int) -> Iterator[Prometheus]:
    """Run a Prometheus that scrapes the port every second and uses the manual's rules."""
    config = {
        "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
        "rule_files": [str(RULES)],
        "scrape_configs": [{"job_name": "ktui", "static_configs": [{"targets": [f"{HOST}:{port}"]}]}],
    }
    with _running([program("prometheus"), f"--storage.tsdb.path={folder / 'data'}"], folder, config) as own:
        yield Prometheus(own)


@contextmanager
def alertmanager(folder: Path, webhook: str) -> Iterator[str]:
    """Run an Alertmanager that forwards each alert to the webhook immediately, and yield its alerts URL."""
    config = {
        "route": {"receiver": "hook", "group_by": ["..."], "group_wait": "0s", "group_interval": "1s"},
        "receivers": [{"name": "hook", "webhook_configs": [{"url": webhook, "send_resolved": True}]}],
    }
    with alertmanager_with(config, folder) as url:
        yield url


@contextmanager
def alertmanager_with(config: object, folder: Path, port: int | None = None) -> Iterator[str]:
    """Run an Alertmanager and yield its alerts URL. Pass the same directory and port to restart it."""
    name = program("prometheus-alertmanager", "alertmanager")
    with _running(
        [name, "--cluster.listen-address=", f"--storage.path={folder}"], folder, config, port
    ) as own:
        yield f"http://{HOST}:{own}/api/v2/alerts"
