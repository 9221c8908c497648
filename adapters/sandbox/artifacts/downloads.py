"""Fetching and verifying the servers' jars. They come from the user's cache, a local Maven repository or a
download by jgo.
"""

import logging
import os
import shutil
import ssl
import tempfile
import threading
import time
from collections.abc import Callable, MutableMapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, Final

import platformdirs
lazy from jgo.maven import MavenContext, PythonResolver

from ktui.adapters.sandbox.errors import MissingExtraError, SandboxError
from ktui.adapters.sandbox.locked_jars import LockedJar, locked_jars
from ktui.adapters.sandbox.nodes.lock_files import locked
from ktui.frozen import frozen

Progress = Callable[[str], None]

_MAX_CONCURRENT_DOWNLOADS: Final = 6
_RETRY_DELAYS_S: Final = (0.5, 2.0)
"""The delays between attempts to download a jar."""
_TIMEOUT_S: Final = 30
_CA_BUNDLE_ENV_VARS: Final = {"REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE"}
_SYSTEM_CA_BUNDLES: Final = (
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/cert.pem",
)
"""The paths at which operating systems store their trusted CA certificates."""


def class_path(release: str, progress: Progress) -> tuple[Path, ...]:
    """Return the paths of a release's verified jars, downloading any that are missing."""
    return ensure_jars(locked_jars(release), release, progress)


def ensure_jars(jars: Sequence[LockedJar], release: str, progress: Progress) -> tuple[Path, ...]:
    """Return the cached paths of `jars`, downloading any that are missing.

    `release` is the name used in progress messages. A lock prevents concurrent processes from downloading a jar
    twice.
    """
    directory = jar_cache_dir()
    if _missing_jars(jars, directory):
        directory.mkdir(parents=True, exist_ok=True)
        with locked(directory / ".lock"):
            missing = _missing_jars(jars, directory)
            if missing:
                _download_jars(missing, release, directory, progress)
    return tuple(directory / jar.path for jar in jars)


def jar_cache_dir() -> Path:
    """Return the user's jar cache directory, which has Maven's layout."""
    return Path(platformdirs.user_cache_dir("ktui")) / "jars"


def use_system_ca_bundle(environment: MutableMapping[str, str]) -> None:
    """Point `REQUESTS_CA_BUNDLE` at the system's CA bundle, unless a bundle is already configured.

    The resolver's HTTP library would otherwise use its own CA list instead of the administrator's.
    """
    bundles = (ssl.get_default_verify_paths().cafile, *_SYSTEM_CA_BUNDLES)
    system_bundle = next((bundle for bundle in bundles if bundle and Path(bundle).is_file()), None)
    if system_bundle is not None and not _CA_BUNDLE_ENV_VARS & environment.keys():
        environment["REQUESTS_CA_BUNDLE"] = system_bundle


def _missing_jars(jars: Sequence[LockedJar], directory: Path) -> list[LockedJar]:
    """Return the jars that are absent from the cache or fail their checksum."""
    return [jar for jar in jars if not jar.is_at(directory / jar.path)]


def _download_jars(jars: Sequence[LockedJar], release: str, directory: Path, progress: Progress) -> None:
    """Download jars into the cache concurrently, reporting progress. The first failure cancels the rest."""
    settings = _load_jgo_settings()
    use_system_ca_bundle(os.environ)
    progress(f"downloading {release}: {len(jars)} jars")
    with (
        tempfile.TemporaryDirectory(dir=directory, prefix=".incoming-") as incoming,
        ThreadPoolExecutor(_MAX_CONCURRENT_DOWNLOADS) as pool,
    ):
        tracker = _DownloadTracker(release, len(jars), progress)
        source = _JarSource(
            _create_maven_context(settings, Path(incoming), tracker), Path(settings.repo_cache)
        )
        futures = [pool.submit(_download_jar, jar, source, directory) for jar in jars]
        try:
            for future in futures:
                future.result()
                tracker.jar_done()
        finally:
            tracker.stop()
            for other in futures:
                other.cancel()
    progress(f"{release} is downloaded and verified: {directory}")


@frozen
class _JarSource:
    """A source of jars that tries the user's local Maven repository first, then the resolver's remote repositories."""

    context: Any
    maven_directory: Path

    def resolve(self, jar: LockedJar) -> Path:
        """Return the path of a verified copy of the jar. Raises a network error or SandboxError on failure."""
        local_path = self.maven_directory / jar.path
        if jar.is_at(local_path):
            return local_path
        artifact = (
            self.context.project(jar.group, jar.artifact).at_version(jar.version).artifact(jar.classifier)
        )
        artifact.cached_path.unlink(missing_ok=True)
        path: Path = artifact.resolve()
        if not jar.is_at(path):
            raise SandboxError("the SHA-256 checksum does not match the lock file")
        return path


def _download_jar(jar: LockedJar, source: _JarSource, directory: Path) -> None:
    """Fetch and verify one jar with retries, then move it into the cache atomically."""
    for pause_s in (*_RETRY_DELAYS_S, None):
        try:
            path = source.resolve(jar)
        except (OSError, RuntimeError, SandboxError) as error:
            if pause_s is None:
                raise SandboxError(f"cannot download {jar.coordinate}: {_first_line(error)}") from error
            time.sleep(pause_s)
            continue
        target = directory / jar.path
        target.parent.mkdir(parents=True, exist_ok=True)
        partial = target.with_suffix(".partial")
        shutil.copyfile(path, partial)
        partial.replace(target)
        return


def _load_jgo_settings() -> Any:
    """Load the user's jgo settings, which list extra repositories and a local one to search first.

    Raises `MissingExtraError` if jgo is not installed.
    """
    try:
        from jgo.config import GlobalSettings
    except ImportError as error:
        raise MissingExtraError("downloading Kafka for the sandbox") from error
    return GlobalSettings.load()


def _create_maven_context(settings: Any, incoming: Path, tracker: _DownloadTracker) -> Any:
    """Create a jgo Maven context that downloads into `incoming` and reports its progress to `tracker`."""
    logging.getLogger("jgo").setLevel(logging.ERROR)
    context = MavenContext(
        resolver=PythonResolver(progress_callback=tracker.file),
        repo_cache=incoming,
        timeout=_TIMEOUT_S,
    )
    context.remote_repos.update(settings.repositories)
    return context


def _first_line(error: BaseException) -> str:
    """Return the first line of an exception's message, or its type name if the message is empty."""
    return (str(error).splitlines() or [type(error).__name__])[0]


class _DownloadTracker:
    """A counter of downloaded bytes and jars that reports progress after every ten jars."""

    def __init__(self, release: str, jars: int, progress: Progress) -> None:
        self._release = release
        self._jars = jars
        self._progress = progress
        self._done = 0
        self._bytes = 0
        self._is_stopped = False
        self._lock = threading.Lock()

    def file(self, name: str, _size: int) -> _DownloadTracker:
        """Return the resolver's progress callback for one file: a context manager that yields `add`."""
        return self

    def __enter__(self) -> Callable[[int], None]:
        return self.add

    def __exit__(self, *_: object) -> None:
        return None

    def add(self, count: int) -> None:
        """Count received bytes. After `stop`, raise SandboxError to abort the download."""
        if self._is_stopped:
            raise SandboxError("stopped")
        with self._lock:
            self._bytes += count

    def stop(self) -> None:
        """Abort the downloads that are in progress."""
        self._is_stopped = True

    def jar_done(self) -> None:
        """Count a finished jar, and report progress after every tenth."""
        self._done += 1
        if self._done % 10 == 0 and self._done < self._jars:
            self._progress(
                f"downloading {self._release}: {self._done} of {self._jars} jars, "
                f"{self._bytes / 1_000_000:.1f} MB"
            )
