"""Runs the ktui of an earlier commit: `python3 dev.py ktui-at COMMIT ARGS...`.

`.commits/` caches each commit's files, and a virtual environment in which no other ktui can be imported.
This file imports only the standard library, because it runs as a script in the caller's directory.
"""

import fcntl
import hashlib
import os
import re
import shutil
import subprocess
import sys
import sysconfig
import tomllib
import venv
from collections.abc import Callable
from pathlib import Path
from typing import Final

ROOT: Final = Path(__file__).resolve().parents[2]
_LOCKS: Final = ("locks/requirements.lock", "requirements.lock")
"""The lock file of ktui's own dependencies, and its earlier location."""


class UnavailableCommitError(Exception):
    """The repository lacks the commit, or the commit has no ktui."""


class Commit:
    """One commit of a repository. Its files are created on first use."""

    def __init__(self, name: str, repository: Path = ROOT) -> None:
        self._repository = repository
        try:
            found = self._git("rev-parse", "--verify", "--quiet", "--end-of-options", f"{name}^{{commit}}")
        except OSError, subprocess.CalledProcessError:
            raise UnavailableCommitError(f"needs git and a clone that contains commit {name}") from None
        self.id = found.decode().strip()
        self._directory = repository / ".commits" / self.id[:12]
        self.state = self._directory / "state"

    def source(self) -> Path:
        """Return the directory that contains the commit's `ktui` package."""
        source = _cached(self._directory / "files", self._extract) / "src"
        if not (source / "ktui").is_dir():
            raise UnavailableCommitError(f"commit {self.id[:12]} contains no ktui")
        return source

    def python(self) -> Path:
        """Return an interpreter with the commit's ktui and locked libraries. The `ktui` script is next to it."""
        paths = "".join(f"{path}\n" for path in (self.source(), *self._libraries()))
        directory = self._directory / f"venv-{_digest(paths)}"
        return _cached(directory, lambda into: self._create_venv(into, paths)) / "bin/python"

    def _git(self, *arguments: str) -> bytes:
        return subprocess.check_output(["git", "-C", self._repository, *arguments])

    def _extract(self, directory: Path) -> None:
        subprocess.run(["tar", "-x", "-C", directory], input=self._git("archive", self.id), check=True)

    def _libraries(self) -> tuple[Path, ...]:
        """Return the directories of the commit's libraries.

        The extras come from `.venv`, because an old commit's development lock may have no wheels for this Python.
        """
        current = Path(sysconfig.get_path("purelib"))
        lock = _lock_in(self.source().parent)
        if _pins(lock) <= _pins(_lock_in(ROOT)):
            return (current,)
        directory = self._directory.with_name(f"libraries-{_digest(lock.read_text())}")
        return _cached(directory, lambda into: _install(lock, into)), current

    def _create_venv(self, directory: Path, paths: str) -> None:
        venv.create(directory, symlinks=True)
        Path(sysconfig.get_path("purelib", "venv", {"base": directory}), "ktui.pth").write_text(paths)
        project = tomllib.loads(self.source().with_name("pyproject.toml").read_text())["project"]
        module, function = project["scripts"]["ktui"].split(":")
        script = directory / "bin/ktui"
        script.write_text(
            f"#!{directory}/bin/python\nfrom {module} import {function}\n"
            f"if __name__ == '__main__':\n    raise SystemExit({function}())\n"
        )
        script.chmod(0o755)


def _cached(directory: Path, fill: Callable[[Path], None]) -> Path:
    """Fill a directory once, even if several processes need it or an earlier attempt was interrupted."""
    directory.parent.mkdir(parents=True, exist_ok=True)
    with directory.with_suffix(".lock").open("a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (marker := directory / ".complete").exists():
            shutil.rmtree(directory, ignore_errors=True)
            directory.mkdir()
            fill(directory)
            marker.touch()
    return directory


def _digest(text: str) -> str:
    return hashlib.sha256(f"{sys.version}{sys.base_prefix}{text}".encode()).hexdigest()[:8]


def _lock_in(checkout: Path) -> Path:
    for name in _LOCKS:
        if (checkout / name).exists():
            return checkout / name
    raise UnavailableCommitError(f"{checkout} contains no lock file")


def _pins(lock: Path) -> set[str]:
    return set(re.findall(r"^[a-z0-9]\S*==\S+", lock.read_text(), re.MULTILINE))


def _install(lock: Path, directory: Path) -> None:
    print(f"dev.py: installing {len(_pins(lock))} locked packages (first run only)", file=sys.stderr)  # noqa: T201
    options = ["--quiet", "--no-user", "--no-compile", "--no-deps", "--require-hashes"]
    command = [sys.executable, "-Pm", "pip", "install", *options, "--target", directory, "-r", lock]
    # Standard input and output belong to the ktui that runs next.
    subprocess.run(command, stdin=subprocess.DEVNULL, stdout=sys.stderr, check=True)


def main(name: str, *arguments: str) -> None:
    try:
        commit = Commit(name)
        python = commit.python()
    except (UnavailableCommitError, OSError, subprocess.CalledProcessError) as error:
        print(f"dev.py: ktui-at: {error}", file=sys.stderr)  # noqa: T201
        sys.exit(2)
    # Without bytecode, the commit would seem to start slowly.
    env = {**os.environ, "XDG_STATE_HOME": str(commit.state), "PYTHONDONTWRITEBYTECODE": ""}
    os.execve(python, [python, python.with_name("ktui"), *arguments], env)


if __name__ == "__main__":
    main(*sys.argv[1:])
