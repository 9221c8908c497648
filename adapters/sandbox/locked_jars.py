"""The lock files, which list the jars of each release with their SHA-256 checksums."""

import hashlib
import tomllib
from importlib.resources import files
from pathlib import Path, PurePosixPath

from ktui.adapters.sandbox.releases import NEWEST
from ktui.frozen import frozen


def release_name(version: str) -> str:
    """Return the name of the lock file for a Kafka version. The release includes the ZooKeeper server."""
    return f"kafka-{version}"


RELEASES = {mode: release_name(version) for mode, version in NEWEST.items()}
"""The default release for each mode."""


@frozen
class LockedJar:
    """A jar that is pinned by its Maven coordinate and checksum."""

    group: str
    artifact: str
    version: str
    sha256: str
    classifier: str = ""

    @property
    def coordinate(self) -> str:
        """Return the Maven coordinate as `group:artifact:version`."""
        return f"{self.group}:{self.artifact}:{self.version}"

    @property
    def path(self) -> PurePosixPath:
        """Return the jar's relative path in a Maven repository."""
        directory = PurePosixPath(*self.group.split("."), self.artifact, self.version)
        suffix = f"-{self.classifier}" if self.classifier else ""
        return directory / f"{self.artifact}-{self.version}{suffix}.jar"

    def is_at(self, path: Path) -> bool:
        """Return whether the file at `path` exists and has this jar's checksum."""
        try:
            with path.open("rb") as file:
                return hashlib.file_digest(file, "sha256").hexdigest() == self.sha256
        except OSError:
            return False


def locked_jars(release: str) -> tuple[LockedJar, ...]:
    """Return the jars of a release in class path order."""
    text = files("ktui.adapters.sandbox").joinpath("locks", f"{release}.lock.toml").read_text("utf-8")
    return parse_lock_file(text)


def parse_lock_file(text: str) -> tuple[LockedJar, ...]:
    """Return the jars that the text of a lock file lists."""
    return tuple(_parse_jar(*entry) for entry in tomllib.loads(text)["sha256"].items())


def _parse_jar(coordinate: str, sha256: str) -> LockedJar:
    """Create a `LockedJar` from a `group:artifact:version[:classifier]` coordinate and a checksum."""
    group, artifact, version, *classifier = coordinate.split(":")
    return LockedJar(group, artifact, version, sha256, *classifier)
