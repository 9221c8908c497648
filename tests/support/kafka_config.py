"""Generates server properties from Kafka's config definitions, and has a release's own `KafkaConfig` judge them."""

import json
import re
import subprocess
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from ktui.adapters.sandbox.artifacts.downloads import class_path
from ktui.adapters.sandbox.artifacts.java import find_java
from ktui.adapters.sandbox.launch import Runtime, java_command
from ktui.adapters.sandbox.locked_jars import release_name
from ktui.adapters.sandbox.releases import exact_version
from ktui.adapters.sandbox.spec import SandboxMode

_COMMON = {
    "controller.listener.names": "CONTROLLER",
    "controller.quorum.voters": "101@127.0.0.1:9093",
    "log.dirs": "/data",
}
MINIMAL_FILES = {
    "broker": {
        "process.roles": "broker",
        "node.id": "1",
        "listeners": "PLAINTEXT://127.0.0.1:9092",
        **_COMMON,
    },
    "controller": {
        "process.roles": "controller",
        "node.id": "101",
        "listeners": "CONTROLLER://127.0.0.1:9093",
        **_COMMON,
    },
}
_OAUTH = "org.apache.kafka.common.security.oauthbearer"
_CLASSES = [
    f"{_OAUTH}{package}.OAuthBearer{kind}CallbackHandler"
    for package in ("", ".secured")
    for kind in ("Login", "Validator")
]
_MAXIMA = {"SHORT": 2**15 - 1, "INT": 2**31 - 1, "LONG": 2**63 - 1, "DOUBLE": 2**31}


def probe(release: str, action: str, files: Sequence[Mapping[str, str]] = ()) -> list[Any]:
    """Run `ConfigProbe.java` on a release's jars. The result for a rejected file has the key `error`."""
    jars = class_path(release_name(exact_version(release)), lambda _: None)
    java = java_command(
        Runtime(find_java(), SandboxMode.KRAFT, jars), "-Dorg.slf4j.simpleLogger.defaultLogLevel=off"
    )
    with TemporaryDirectory() as directory:
        given = Path(directory, "files.json")
        results = Path(directory, "results.json")
        given.write_text(json.dumps(files))
        command = [*java, str(Path(__file__).with_name("ConfigProbe.java")), action, str(given), str(results)]
        ran = subprocess.run(command, capture_output=True, text=True, timeout=600, check=False)
        assert ran.returncode == 0, ran.stderr
        return list(json.loads(results.read_text()))


def edge_settings(definitions: Iterable[Mapping[str, Any]], file: Mapping[str, str]) -> list[tuple[str, str]]:
    """Return each config with the values around its default, its limits and the limits of its type."""
    listener = file["listeners"]
    examples = {"advertised.listeners": listener, "early.start.listeners": listener.split(":")[0], **file}
    return sorted(
        {
            (definition["name"], value)
            for definition in definitions
            for value in _edge_values(definition, examples.get(definition["name"], definition["default"]))
        }
    )


def _edge_values(definition: Mapping[str, Any], example: str | None) -> Iterator[str]:
    kind = definition["type"]
    validator = definition["validator"]
    choices = re.findall(r"[\w.-]*\w", validator) if validator.startswith("[") else []
    if kind in _MAXIMA:
        limits = [int(text) for text in (*choices, example or "") if re.fullmatch(r"-?\d+", text)]
        yield from (str(limit + step) for limit in (0, *limits) for step in (-1, 0, 1))
        yield from ("-2", str(_MAXIMA[kind]))
    elif kind == "BOOLEAN":
        yield from ("true", "false")
    elif kind == "CLASS":
        yield from _CLASSES
    else:
        item = example or "x"
        yield from ("", "x", item, item.swapcase(), f"{item},", f",{item}", f"{item}, {item}", *choices)
