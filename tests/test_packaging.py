"""The version and the lock files agree with `pyproject.toml`."""

import importlib.metadata
import re
import tomllib
from pathlib import Path

import pytest

import ktui

ROOT = Path(__file__).resolve().parents[1]
LOCKS = ("requirements.lock", "requirements-run.lock", "requirements-dev.lock")
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]


def test_reported_version_matches_the_installed_package() -> None:
    try:
        installed = importlib.metadata.version("kafka-ktui")
    except importlib.metadata.PackageNotFoundError:
        pytest.skip("ktui is not installed in this environment")
    assert installed == ktui.__version__


@pytest.mark.parametrize("name", [*LOCKS, "requirements-bundle.lock", "requirements-mutation.lock"])
def test_lock_file_is_pinned_hashed_and_free_of_urls_and_paths(name: str) -> None:
    text = (ROOT / "locks" / name).read_text()
    entries = re.findall(r"^[a-z0-9].*\n(?:[ ].*\n)*", text, re.MULTILINE)
    assert entries
    assert all(re.match(r"[a-z0-9.-]+==\S+", entry) and "--hash=sha256:" in entry for entry in entries)
    assert not re.search(r"://|\s/|file:|--index|--find-links|--trusted", text)


def test_development_lock_file_pins_the_same_versions_as_the_release_lock_files() -> None:
    shipped, run, developers, bundled = (
        set(re.findall(r"^([a-z0-9.-]+==\S+)", (ROOT / "locks" / name).read_text(), re.MULTILINE))
        for name in (*LOCKS, "requirements-bundle.lock")
    )
    assert shipped <= run <= developers
    assert shipped <= bundled
    # Development needs no compiler, so it leaves out the `kerberos` extra.
    assert {entry.split("==")[0] for entry in bundled - developers} == {"gssapi", "decorator"}
    declared = {re.split(r"[<>=]", line)[0] for line in PROJECT["dependencies"]}
    assert declared <= {entry.split("==")[0] for entry in shipped}
