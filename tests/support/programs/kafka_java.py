"""Runs Java programs with Kafka Connect, Kafka Streams and MirrorMaker on the class path."""

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from ktui.adapters.sandbox.artifacts.downloads import ensure_jars
from ktui.adapters.sandbox.locked_jars import LockedJar, locked_jars

STREAMS: Final = LockedJar(
    "org.apache.kafka",
    "kafka-streams",
    "4.3.0",
    "aa3a70c72cb04c72eabcf6d04762c3a3ca8522e93654eca9180e7877172433c4",
)
MIRROR_JARS: Final = (
    LockedJar(
        "org.apache.kafka",
        "connect-mirror",
        "4.3.0",
        "c70ac2dec48e0d324c038d1926096f825c095dc124940f319d7f32553ed80b5a",
    ),
    LockedJar(
        "org.apache.kafka",
        "connect-mirror-client",
        "4.3.0",
        "3606c56187241d5c4f98a73d3e91df57ad3887e7925252bcdb7f0909bde203d6",
    ),
    LockedJar(
        "net.sourceforge.argparse4j",
        "argparse4j",
        "0.7.0",
        "65ceb669d88f63306c680f8088bbf765bbca72d288a61a03703000076c3d3f56",
    ),
)


@contextmanager
def java(directory: Path, *arguments: str) -> Iterator[None]:
    """Run a main class or a source file, and kill it at the end. Its output goes to `java.log`."""
    jars = ensure_jars([*locked_jars("connect-4.3.0"), STREAMS, *MIRROR_JARS], "Kafka tools", lambda _: None)
    command = ["java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-cp", ":".join(map(str, jars)), *arguments]
    with (
        (directory / "java.log").open("wb") as log,
        subprocess.Popen(command, stdin=subprocess.PIPE, stdout=log, stderr=log) as process,
    ):
        try:
            yield
        finally:
            process.kill()
