"""A real schema registry: Apicurio Registry, which keeps everything in memory and speaks Confluent's API."""

import json
import subprocess
import tarfile
import urllib.error
import urllib.request
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final

from ktui.adapters.sandbox.artifacts.java import find_java
from ktui.adapters.sandbox.locked_jars import LockedJar
from ktui.adapters.sandbox.nodes.ports import claim_ports
from ktui.adapters.sandbox.spec import HOST
from tests.support.clients.independent import wait_until
from tests.support.programs.maven import cached_artifact

GROUP: Final = "io.apicurio"
ARTIFACT: Final = "apicurio-registry-app"
VERSION: Final = "2.3.1.Final"
SHA256: Final = "be3a1b4358cf0e4a1b11a8a4dca04ea9c25f575fb70a9fc93d3f2df0f8fbbfd8"
START_S: Final = 90.0
END_S: Final = 20.0
JAVA_FLAGS: Final = ("-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1")


class Apicurio:
    """A running registry. `root` is the server's address, and `url` is the address of its Confluent API."""

    def __init__(self, port: int) -> None:
        self.root = f"http://{HOST}:{port}"
        self.url = f"{self.root}/apis/ccompat/v6"

    def is_responding(self) -> bool:
        try:
            self._request("/subjects")
        except urllib.error.HTTPError as response:
            response.close()
            return False
        except OSError:
            return False
        return True

    def register(
        self, subject: str, schema: object, kind: str = "AVRO", references: Sequence[dict[str, object]] = ()
    ) -> int:
        """Register a schema and return its ID."""
        text = schema if isinstance(schema, str) else json.dumps(schema)
        wanted = {"schema": text, "schemaType": kind, "references": list(references)}
        return int(self._request(f"/subjects/{subject}/versions", wanted)["id"])

    def _request(self, path: str, sent: object = None) -> Any:
        data = None if sent is None else json.dumps(sent).encode()
        request = urllib.request.Request(self.url + path, data, {"Content-Type": "application/json"})
        with urllib.request.urlopen(request, timeout=10) as response:
            return json.load(response)


@contextmanager
def apicurio(folder: Path) -> Iterator[Apicurio]:
    """Run a registry that keeps its files and its log in `folder`."""
    with tarfile.open(
        cached_artifact(LockedJar(GROUP, ARTIFACT, VERSION, SHA256), "all", "tar.gz")
    ) as archive:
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
        wait_until(
            lambda: process.poll() is not None or registry.is_responding(), START_S, "the registry responds"
        )
        assert process.poll() is None, (folder / "registry.log").read_text()[-2_000:]
        yield registry
    finally:
        process.terminate()
        try:
            process.wait(END_S)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
