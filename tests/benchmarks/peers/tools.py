"""Finds the tools to compare on PATH, or installs them beside this checkout."""

import os
import re
import shutil
import subprocess
import sys
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from ktui import __version__
from ktui.adapters.sandbox.artifacts.downloads import class_path, ensure_jars
from ktui.adapters.sandbox.artifacts.java import find_java
from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.locked_jars import RELEASES, LockedJar
from ktui.adapters.sandbox.spec import SandboxMode
from tests.benchmarks.peers.figures import NOT_MEASURED
from tests.support.programs.terminal import ROOT

PEERS_DIR: Final = ROOT / ".peers"
KASKADE: Final = "5.1.0"
KASKADE_PYTHON: Final = "3.14"
"""The newest Python that this kaskade supports."""
KAFUI: Final = "github.com/Benny93/kafui"
INSTALL_S: Final = 600
_TOOLS_JAR: Final = LockedJar(
    "org.apache.kafka",
    "kafka-tools",
    "4.4.0",
    "4eb9a7fbfd63badfd8d1a677aa2d54b47b2b2d442ff7d68fd223972afea1954c",
)
"""The classes behind kafka-topics and its like, which the servers do not need."""


class ToolUnavailable(Exception):
    """A tool is unavailable. The message gives the reason."""


@dataclass(frozen=True, slots=True)
class Tool:
    """An installed program and the command that starts it."""

    name: str
    version: str
    words: tuple[str, ...]


KTUI: Final = Tool("ktui", __version__, (sys.executable, "-m", "ktui"))


def find_tools(log: Callable[[str], None]) -> tuple[dict[str, Tool], dict[str, str]]:
    """Return the available tools by name, and each tool's version or the reason why it is unavailable."""
    tools = {"ktui": KTUI}
    versions = {"ktui": __version__}
    for name, find in _OTHERS.items():
        try:
            tools[name] = find(log)
            versions[name] = tools[name].version
        except ToolUnavailable as missing:
            versions[name] = f"{NOT_MEASURED}: {missing}"
            log(f"{name} is {versions[name]}")
    return tools, versions


def kaskade(log: Callable[[str], None]) -> Tool:
    directory = PEERS_DIR / f"kaskade-{KASKADE}"
    program = directory / "bin" / "kaskade"
    if not program.exists():
        if (python := shutil.which(f"python{KASKADE_PYTHON}")) is None:
            raise ToolUnavailable(f"it needs python{KASKADE_PYTHON}, which is not on PATH")
        log(f"installing kaskade {KASKADE}")
        _run([python, "-m", "venv", "--clear", str(directory)])
        _run([str(directory / "bin" / "python"), "-m", "pip", "install", "--quiet", f"kaskade=={KASKADE}"])
    return Tool("kaskade", f"{KASKADE} (on Python {KASKADE_PYTHON})", (str(program),))


def _kafui(log: Callable[[str], None]) -> Tool:
    program = shutil.which("kafui")
    if program is None:
        if (go := shutil.which("go")) is None:
            raise ToolUnavailable("it is not on PATH, and there is no Go to install it with")
        log("installing kafui")
        _run([go, "install", f"{KAFUI}@latest"], GOBIN=str(PEERS_DIR / "bin"))
        program = str(PEERS_DIR / "bin" / "kafui")
    return Tool("kafui", _version_of(program), (program,))


def _version_of(program: str) -> str:
    """Parse the version from `kafui 0.1.33 (commit …)`. A source build prints `dev`."""
    output = subprocess.run([program, "version"], capture_output=True, text=True, check=False).stdout.split()
    version = output[1] if len(output) > 1 else "of an unknown version"
    return "built from source" if version == "dev" else version


def _kcat(_: Callable[[str], None]) -> Tool:
    program = shutil.which("kcat") or shutil.which("kafkacat")
    if program is None:
        raise ToolUnavailable("it is not on PATH; Debian, Homebrew and others have a package of this name")
    output = subprocess.run([program, "-V"], capture_output=True, text=True, check=False).stdout
    version = next(
        (word for line in output.splitlines() if "Version" in line for word in line.split()[1:2]), "?"
    )
    return Tool("kcat", version, (program,))


def _kafka_exporter(_: Callable[[str], None]) -> Tool:
    if (program := shutil.which("kafka_exporter")) is None:
        raise ToolUnavailable("it is not on PATH")
    output = subprocess.run([program, "--version"], capture_output=True, text=True, check=False)
    version = re.search(r"version (\d\S*)", output.stdout + output.stderr)
    return Tool("kafka_exporter", version[1] if version else "built from source", (program,))


def kafka_tools(log: Callable[[str], None]) -> Tool:
    """Return the Java command for Kafka's own tools, to which the caller appends a class name."""
    try:
        jars = (
            *ensure_jars([_TOOLS_JAR], "Kafka's own tools", log),
            *class_path(RELEASES[SandboxMode.KRAFT], log),
        )
        java = find_java().program
    except SandboxError as error:
        raise ToolUnavailable(str(error)) from error
    words = (java, "-Xmx2g", "-cp", os.pathsep.join(map(str, jars)))
    return Tool("Kafka's tools", _TOOLS_JAR.version, words)


_OTHERS: Final[dict[str, Callable[[Callable[[str], None]], Tool]]] = {
    "kaskade": kaskade,
    "kafui": _kafui,
    "kcat": _kcat,
    "Kafka's tools": kafka_tools,
    "kafka_exporter": _kafka_exporter,
}


def _run(command: Sequence[str], **environment: str) -> None:
    Path(PEERS_DIR).mkdir(exist_ok=True)
    try:
        done = subprocess.run(
            command,
            env={**os.environ, **environment},
            capture_output=True,
            text=True,
            timeout=INSTALL_S,
            check=False,
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        raise ToolUnavailable(f"it could not be installed: {error}") from error
    if done.returncode:
        last = (done.stderr.strip().splitlines() or ["no reason was given"])[-1].strip(" \t.")
        raise ToolUnavailable(f"it could not be installed: {last}")
