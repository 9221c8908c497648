"""Independent implementations of the Kafka protocol, each on 127.0.0.1 with a topic `orders`."""

import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

import pytest
from confluent_kafka import Producer

from tests.support.patience import PROCESS_PATIENCE_S

TOPIC: Final = "orders"
KFAKE_SOURCE: Final = Path(__file__).with_name("kfake")
GO_INSTALL_DIRECTORY: Final = "/usr/local/go/bin"
"""The directory that Go's installation instructions use, which is often not on the PATH."""


@contextmanager
def mock_cluster() -> Iterator[str]:
    """Run librdkafka's mock cluster with three brokers in this process, and yield the address of one."""
    owner = Producer({"test.mock.num.brokers": 3, "log_level": 0})
    try:
        # The mock has no CreateTopics. It creates a topic when a producer asks for it.
        broker = next(iter(owner.list_topics(TOPIC, timeout=PROCESS_PATIENCE_S).brokers.values()))
        yield f"{broker.host}:{broker.port}"
    finally:
        owner.close()


def build_kfake(directory: Path) -> Path:
    """Compile franz-go's kfake into a directory and return the program. Skip the test if Go is not installed."""
    go = shutil.which("go") or shutil.which("go", path=GO_INSTALL_DIRECTORY)
    if go is None:
        pytest.skip("kfake needs Go, which is not installed (https://go.dev/doc/install)")
    program = directory / "kfake"
    subprocess.run([go, "build", "-buildvcs=false", "-o", program, "."], cwd=KFAKE_SOURCE, check=True)
    return program


@contextmanager
def kfake(program: Path, *options: str) -> Iterator[str]:
    """Run kfake with the options in `kfake/main.go`, and yield the address of its first broker."""
    with subprocess.Popen(
        [program, *options], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
    ) as server:
        try:
            assert server.stdout is not None
            addresses = server.stdout.readline().strip().split(",")
            assert all(address.startswith("127.0.0.1:") for address in addresses), addresses
            yield addresses[0]
        finally:
            server.kill()
