"""Runs a command with an earlier release and with the working tree at the same time."""

import json
import os
import re
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, NamedTuple

from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.fork_server import ForkServer
from tests.tools.ktui_at import Commit


class Result(NamedTuple):
    code: int
    stdout: str
    stderr: str

    @property
    def contract(self) -> dict[str, Any]:
        """Return what scripts may rely on: the exit code and the JSON documents, but not the messages."""
        return {"code": self.code, "stdout": _documents(self.stdout), "stderr": _documents(self.stderr)}


def _documents(text: str) -> list[Any]:
    starts = re.finditer(r'^(\{\s*["}]|\[\s*[]{"])', text, re.MULTILINE)
    return [json.JSONDecoder().raw_decode(text, start.start())[0] for start in starts]


class Pair:
    """The two programs. Each has its own state, and `directory` gets all their output in `results.jsonl`."""

    def __init__(self, release: Commit, directory: Path) -> None:
        self.directory = directory
        self._servers = {"old": ForkServer(directory, python=release.python()), "new": ForkServer(directory)}
        self.old_version = re.search(r"\d+\.\d+\.\d+", self._run("old", ["--version"], {}).stdout)[0]

    def run(self, words: Sequence[str], env: Mapping[str, str]) -> tuple[Result, Result]:
        """Return the old and the new result."""
        with ThreadPoolExecutor() as threads:
            old, new = threads.map(lambda side: self._run(side, words, env), self._servers)
        with (self.directory / "results.jsonl").open("a") as log:
            print(json.dumps({"command": words, "old": old, "new": new}), file=log)
        return old, new

    def _run(self, side: str, words: Sequence[str], env: Mapping[str, str]) -> Result:
        state = Path(env.get("XDG_STATE_HOME", self.directory), side)
        env = {**os.environ, **env, "XDG_STATE_HOME": str(state)}
        done = self._servers[side].run(words, env, b"", SERVER_PATIENCE_S)
        return Result(done.returncode, done.stdout.decode(), done.stderr.decode())

    def close(self) -> None:
        for server in self._servers.values():
            server.close()
