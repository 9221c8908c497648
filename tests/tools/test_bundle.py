"""The bundle's build names missing tools, and installs only what its lock file pins."""

import re
import sys
from pathlib import Path

import pytest

from tests.support.programs.other_python import run_as
from tools.bundle import conda
from tools.bundle.programs import ROOT, BuildError


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="the bundle is built on Linux")
def test_bundle_build_explains_how_to_install_missing_build_tools(tmp_path: Path) -> None:
    result = run_as(sys.version_info[:2], tmp_path, ROOT / "dev.py", "bundle")
    assert result.returncode == 2
    assert "micromamba-releases" in result.stderr
    assert "binutils" in result.stderr


def test_the_conda_lock_has_only_names_versions_builds_and_hashes() -> None:
    _, *pins = (ROOT / "locks/bundle-x86_64.lock").read_text().splitlines()
    assert pins
    assert all(re.fullmatch(r"[\w.-]+=[\w.]+=\w+ [0-9a-f]{64}", pin) for pin in pins)


def test_conda_package_is_not_installed_if_its_hash_differs_from_the_lock_file(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(conda, "LOCK", tmp_path / "lock")
    conda.LOCK.write_text("python=3=0 aa\n")
    plan = '{"actions": {"LINK": [{"name": "python", "version": "3", "build": "0", "sha256": "bb"}]}}'
    monkeypatch.setattr(
        conda, "run", lambda *command, **_: plan if "--dry-run" in command else pytest.fail("installed")
    )
    with pytest.raises(BuildError, match="python=3=0 bb"):
        conda.install(tmp_path)
