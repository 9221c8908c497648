"""Write the sandbox's lock file for a Kafka version: ``python -m tools.kafka_lock 4.4.0``."""

import sys
import tempfile
from pathlib import Path
from typing import Final

from jgo.env import EnvironmentBuilder
from jgo.maven import MavenContext

from ktui.adapters.sandbox.locked_jars import release_name

LOCKS: Final = Path(__file__).resolve().parents[1] / "adapters" / "sandbox" / "locks"
LOGGING: Final = "1.7.36"


def locked(version: str) -> str:
    """Return a line for each jar, in class path order. Kafka before 4.0 calls log4j directly."""
    logger = "slf4j-reload4j" if int(version.partition(".")[0]) < 4 else "slf4j-simple"
    wanted = f"org.apache.kafka:kafka_2.13:{version}+org.slf4j:{logger}:{LOGGING}"
    with tempfile.TemporaryDirectory() as folder:
        resolved = EnvironmentBuilder(MavenContext(), Path(folder)).from_endpoint(wanted).lockfile
    assert resolved is not None
    lines = (
        f'"{jar.groupId}:{jar.artifactId}:{jar.version}" = "{jar.sha256}"\n' for jar in resolved.dependencies
    )
    return "".join(("[sha256]\n", *lines))


if __name__ == "__main__":
    for asked in sys.argv[1:]:
        (LOCKS / f"{release_name(asked)}.lock.toml").write_text(locked(asked), encoding="utf-8")
