"""A real schema registry: Apicurio Registry, which keeps everything in memory and speaks Confluent's API."""

from __future__ import annotations

import hashlib
import json
import os
import shutil
import subprocess
import tarfile
import tempfile
import urllib.error
import urllib.request
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final

from jgo.config import GlobalSettings
from jgo.maven import MavenContext, PythonResolver

from ktui.adapters.sandbox.artifacts.downloads import jar_cache_dir, use_system_ca_bundle
from ktui.adapters.sandbox.artifacts.java import find_java
from ktui.adapters.sandbox.nodes.lock_files import locked
from ktui.adapters.sandbox.nodes.ports import claim_ports
from ktui.adapters.sandbox.spec import HOST
from tests.support.clients.independent import wait_until

GROUP: Final = "io.apicurio"
ARTIFACT: Final = "apicurio-registry-app"
VERSION: Final = "2.3.1.Final"
SHA256: Final = "be3a1b4358cf0e4a1b11a8a4dca04ea9c25f575fb70a9fc93d3f2df0f8fbbfd8"
START_S: Final = 90.0
END_S: Final = 20.0
JAVA_FLAGS: Final = ("-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1")


class Apicurio:
    """`root` is the server's address, `url` the one that readers of schemas are given."""

    def __init__(self, port: int) -> None:
        self.root = f"http://{HOST}:{port}"
        self.url = f"{self.root}/apis/ccompat/v6"

    def answers(self) -> bool:
        try:
            self._ask("/subjects")
        except OSError:
            return False
        return True

    def register(
        self, subject: str, schema: object, kind: str = "AVRO", references: Sequence[dict[str, object]] = ()
    ) -> int:
        """The schema's id."""
        text = schema if isinstance(schema, str) else json.dumps(schema)
        wanted = {"schema": text, "schemaType": kind, "references": list(references)}
        return int(self._ask(f"/subjects/{subject}/versions", wanted)["id"])

    def _ask(self, path: str, sent: object = None) -> Any:
        data = None if sent is None else json.dumps(sent).encode()
        request = urllib.request.Request(self.url + path, data, {"Content-Type": "application/json"})
        with urllib.request.urlopen(request, timeout=10) as response:
            return json.load(response)


@contextmanager
def apicurio(folder: Path) -> Iterator[Apicurio]:
    """Runs meanwhile; `folder` gets its files and its log."""
    with tarfile.open(_archive()) as archive:
        archive.extractall(folder, filter="data")
    (port,) = claim_ports(folder, 1)
    registry = Apicurio(port)
    with (folder / "registry.log").open("wb") as log:
        process = subprocess.Popen(
            [
                find_java().program, *JAVA_FLAGS, f"-Dquarkus.http.host={HOST}", f"-Dquarkus.http.port={port}",
                "-jar", f"{ARTIFACT}-{VERSION}-runner.jar",
            ],
            cwd=folder, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
        )  # fmt: skip
    try:
        wait_until(lambda: process.poll() is not None or registry.answers(), START_S, "the registry answers")
        assert process.poll() is None, (folder / "registry.log").read_text()[-2_000:]
        yield registry
    finally:
        process.terminate()
        try:
            process.wait(END_S)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()


def _archive() -> Path:
    """From the cache of the sandbox, or downloaded as its jars are, and checked."""
    folder = jar_cache_dir() / Path(*GROUP.split(".")) / ARTIFACT / VERSION
    kept = folder / f"{ARTIFACT}-{VERSION}-all.tar.gz"
    folder.mkdir(parents=True, exist_ok=True)
    with locked(folder / ".lock"):
        if not _is_whole(kept):
            with tempfile.TemporaryDirectory(dir=folder) as incoming:
                came = _downloaded(Path(incoming))
                assert _is_whole(came), "what came is another file (sha256 differs)"
                shutil.move(came, kept)
    return kept


def _downloaded(incoming: Path) -> Path:
    settings = GlobalSettings.load()
    use_system_ca_bundle(os.environ)
    context = MavenContext(resolver=PythonResolver(), repo_cache=incoming, timeout=30)
    context.remote_repos.update(settings.repositories)
    found = context.project(GROUP, ARTIFACT).at_version(VERSION).artifact("all", "tar.gz")
    return Path(found.resolve())


def _is_whole(path: Path) -> bool:
    try:
        with path.open("rb") as file:
            return hashlib.file_digest(file, "sha256").hexdigest() == SHA256
    except FileNotFoundError:
        return False
