"""A group member in a separate process, which dies without leaving the group."""

import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager

from confluent_kafka import Consumer


@contextmanager
def dying_member(servers: str, group: str, session_s: int) -> Iterator[None]:
    """Run a member that consumes the topic named after its group and commits each record. Kill it on exit."""
    process = subprocess.Popen([sys.executable, "-m", __name__, servers, group, str(session_s)])
    try:
        yield
    finally:
        process.kill()
        process.wait()


def read(servers: str, group: str, session_s: int) -> None:
    """Consume until the process is killed."""
    consumer = Consumer({
        "bootstrap.servers": servers, "group.id": group, "auto.offset.reset": "earliest",
        "enable.auto.commit": False, "session.timeout.ms": 1_000 * session_s,
    })  # fmt: skip
    consumer.subscribe([group])
    while True:
        message = consumer.poll(1.0)
        if message is not None and message.error() is None:
            consumer.commit(message, asynchronous=False)


if __name__ == "__main__":
    read(sys.argv[1], sys.argv[2], int(sys.argv[3]))
