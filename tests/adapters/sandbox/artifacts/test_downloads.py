"""Jars are downloaded once from the configured repository, and always verified."""

import gc
import hashlib
import multiprocessing
import sys
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from ktui.adapters.sandbox import locked_jars
from ktui.adapters.sandbox.artifacts import downloads as jars
from ktui.adapters.sandbox.connect.worker_properties import RELEASE as CONNECT_RELEASE
from ktui.adapters.sandbox.errors import MissingExtraError, SandboxError
from ktui.adapters.sandbox.locked_jars import LockedJar, release_name
from ktui.adapters.sandbox.locked_jars import locked_jars as jars_of
from ktui.adapters.sandbox.metrics_agents import AGENT_RELEASES
from ktui.adapters.sandbox.releases import VERSIONS
from tests.support.network.http_server import HttpServer, QuietHandler
from tests.support.patience import PROCESS_PATIENCE_S

pytestmark = pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")


@pytest.fixture(autouse=True)
def _without_leftovers() -> Iterator[None]:
    """Collect the responses that the resolver leaves open, so that no other test gets the warning."""
    yield
    gc.collect()


CONTENT = {name: f"jar {name}".encode() * 1000 for name in ("a", "b", "c")}
JARS = tuple(
    LockedJar("org.example", name, "1.0", hashlib.sha256(content).hexdigest())
    for name, content in CONTENT.items()
)


@dataclass
class Repository:
    """A Maven repository on this machine."""

    url: str = ""
    requests: list[str] = field(default_factory=list)
    content: dict[str, bytes] = field(default_factory=lambda: dict(CONTENT))

    @property
    def requested_jars(self) -> list[str]:
        return [path for path in self.requests if path.endswith(".jar")]


@pytest.fixture
def repository() -> Iterator[Repository]:
    found = Repository()

    class Handler(QuietHandler):
        def do_GET(self) -> None:
            found.requests.append(self.path)
            content = found.content.get(self.path.split("/")[-3]) if self.path.endswith(".jar") else None
            self.send_response(200 if content is not None else 404)
            self.send_header("Content-Length", str(len(content or b"")))
            self.end_headers()
            self.wfile.write(content or b"")

    with HttpServer(Handler) as server:
        found.url = server.url
        yield found


@pytest.fixture
def settings(repository: Repository, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Point the user's resolver settings at the test repository."""
    file = tmp_path / "jgo.conf"
    file.write_text(f"[repositories]\ncentral = {repository.url}\n")
    monkeypatch.setenv("JGO_CONFIG_FILE", str(file))
    monkeypatch.setenv("M2_REPO", str(tmp_path / "m2"))
    monkeypatch.setenv("NO_PROXY", "127.0.0.1")
    monkeypatch.setattr(jars, "locked_jars", lambda release: JARS)
    monkeypatch.setattr(jars, "_RETRY_DELAYS_S", (0.0, 0.0))
    return file


@pytest.mark.slow
@pytest.mark.usefixtures("settings")
def test_sandbox_jars_are_downloaded_once_and_then_taken_from_the_cache(repository: Repository) -> None:
    messages: list[str] = []
    paths = jars.class_path("kafka", messages.append)
    assert [path.read_bytes() for path in paths] == list(CONTENT.values())
    assert len(repository.requested_jars) == 3
    assert messages[0] == "downloading kafka: 3 jars"
    assert messages[-1].startswith("kafka is downloaded and verified")
    assert not [path for path in jars.jar_cache_dir().iterdir() if path.name.startswith(".incoming")]
    repository.content.clear()
    assert jars.class_path("kafka", messages.append) == paths


@pytest.mark.slow
@pytest.mark.usefixtures("settings")
def test_sandbox_jar_is_downloaded_again_if_the_cached_copy_is_corrupt(repository: Repository) -> None:
    first, *_ = jars.class_path("kafka", lambda _: None)
    first.write_bytes(b"spoiled")
    jars.class_path("kafka", lambda _: None)
    assert first.read_bytes() == CONTENT["a"]
    assert len(repository.requested_jars) == 4


@pytest.mark.slow
@pytest.mark.usefixtures("settings")
def test_sandbox_jar_with_a_wrong_checksum_is_rejected_and_not_cached(repository: Repository) -> None:
    repository.content["b"] = b"something else"
    with pytest.raises(SandboxError, match=r"cannot download org\.example:b:1\.0: .*checksum does not match"):
        jars.class_path("kafka", lambda _: None)
    assert not (jars.jar_cache_dir() / JARS[1].path).exists()


@pytest.mark.slow
@pytest.mark.usefixtures("settings")
def test_jar_download_fails_with_a_one_line_error_if_the_repository_lacks_the_jar(
    repository: Repository,
) -> None:
    del repository.content["c"]
    with pytest.raises(SandboxError, match=r"cannot download org\.example:c:1\.0: .*not found") as caught:
        jars.class_path("kafka", lambda _: None)
    assert "\n" not in str(caught.value)


@pytest.mark.slow
@pytest.mark.usefixtures("settings")
def test_sandbox_takes_intact_jars_from_the_local_maven_repository_instead_of_downloading(
    repository: Repository, tmp_path: Path
) -> None:
    for jar, content in zip(JARS, CONTENT.values(), strict=True):
        path = tmp_path / "m2" / jar.path
        path.parent.mkdir(parents=True)
        path.write_bytes(content)
    (tmp_path / "m2" / JARS[0].path).write_bytes(b"spoiled")
    paths = jars.class_path("kafka", lambda _: None)
    assert [path.read_bytes() for path in paths] == list(CONTENT.values())
    assert [path for path in repository.requested_jars if "/b/" in path or "/c/" in path] == []


# Only a fork inherits the patched lock file, and the children do not use the repository's threads.
@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:.*use of fork:DeprecationWarning")
def test_two_concurrent_processes_download_sandbox_jars_once(
    repository: Repository, settings: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    context = multiprocessing.get_context("fork")
    both = [context.Process(target=jars.class_path, args=("kafka", len)) for _ in range(2)]
    for process in both:
        process.start()
    for process in both:
        process.join(PROCESS_PATIENCE_S)
    assert [process.exitcode for process in both] == [0, 0]
    assert len(repository.requested_jars) == 3


@pytest.mark.slow
@pytest.mark.usefixtures("settings")
def test_jar_download_error_gives_the_install_command_if_the_jgo_package_is_missing(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setitem(sys.modules, "jgo.config", None)
    with pytest.raises(MissingExtraError, match="sandbox extra"):
        jars.class_path("kafka", lambda _: None)


@pytest.mark.slow
@pytest.mark.parametrize("version", VERSIONS)
def test_lock_file_of_each_kafka_version_lists_the_broker_and_logging_jars_with_checksums(
    version: str,
) -> None:
    found = jars_of(release_name(version))
    assert f"org.apache.kafka:kafka_2.13:{version}" in {jar.coordinate for jar in found}
    assert all(len(jar.sha256) == 64 for jar in found)
    assert len({jar.path for jar in found}) == len(found) >= 35
    assert any("slf4j-simple" in str(jar.path) or "slf4j-reload4j" in str(jar.path) for jar in found)


@pytest.mark.slow
def test_sandbox_has_exactly_one_jar_lock_file_per_downloadable_release() -> None:
    there = {path.name for path in (Path(locked_jars.__file__).parent / "locks").iterdir()}
    releases = {CONNECT_RELEASE, *AGENT_RELEASES.values(), *map(release_name, VERSIONS)}
    assert there == {f"{release}.lock.toml" for release in releases}


@pytest.mark.slow
def test_sandbox_jar_lock_files_contain_no_urls() -> None:
    for file in (Path(locked_jars.__file__).parent / "locks").iterdir():
        assert "://" not in file.read_text()
