"""Clusters and helpers for tests of batched reassignments."""

import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from tests.integration.real import Real
from tests.support.clients.independent import wait_until
from tests.support.clusters.factory import running_sandbox
from tests.support.patience import SERVER_PATIENCE_S

MB: Final = 1_000_000
RUN_S: Final = 4 * SERVER_PATIENCE_S


@contextmanager
def own_cluster(
    mode: SandboxMode, brokers: int, folder: Path, *, controllers: int = 1, version: str | None = None
) -> Iterator[Real]:
    spec = SandboxSpec(mode, folder / "cluster", brokers, controllers, kafka_version=version)
    with running_sandbox(spec, has_faults=True) as sandbox:
        yield Real.of(sandbox, folder)


@dataclass
class Running:
    """A ktui process whose output goes to a file."""

    process: subprocess.Popen[bytes]
    log: Path

    @property
    def output(self) -> str:
        return self.log.read_text()

    def wait_for(self, pattern: str) -> None:
        wait_until(lambda: self.process.poll() is not None or re.search(pattern, self.output), RUN_S, pattern)
        assert re.search(pattern, self.output), self.output

    def end(self, number: int) -> int:
        self.process.send_signal(number)
        return self.process.wait(SERVER_PATIENCE_S)


@contextmanager
def running(real: Real, *words: str) -> Iterator[Running]:
    command = [sys.executable, "-m", "ktui", "partition", *words, "-b", real.cluster.bootstrap_servers]
    log = real.state / f"ktui-{len(list(real.state.glob('*.log')))}.log"
    with log.open("wb") as file, subprocess.Popen(command, env=real.env, stdout=file, stderr=file) as process:
        try:
            yield Running(process, log)
        finally:
            process.kill()
            sys.stdout.write(f"$ ktui partition {' '.join(words)}\n{log.read_text()}")


def throttles(real: Real) -> dict[str, str]:
    """Return the throttle configs of all brokers and topics, as librdkafka reads them."""
    on_topics = {
        f"{topic} {key}": value
        for topic in real.client.metadata().topics
        for key, value in real.client.settings(topic).items()
        if "throttled" in key
    }
    return real.throttles() | on_topics


def journals(real: Real) -> list[Path]:
    return list((real.state / "ktui" / "reassignments").glob("*.json"))
