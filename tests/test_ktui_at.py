"""`dev.py ktui-at` runs a commit's own code and libraries. The repository here has a ktui that reports on itself."""

import hashlib
import json
import shutil
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest

from tests.support.repository import commit
from tests.tools.ktui_at import ROOT

pytestmark = pytest.mark.skipif(shutil.which("git") is None, reason="git is not on PATH")
TOOL = "tests/tools/ktui_at.py"
LOCK = "locks/requirements.lock"
PROGRAM = """
import click, json, os, sys
def main():
    print(json.dumps({"version": %d, "arguments": sys.argv[1:], "directory": os.getcwd(), "input": sys.stdin.read(),
                      "state": os.environ["XDG_STATE_HOME"], "click": click.__file__}))
    return 3
"""


@pytest.fixture
def repository(tmp_path):
    path = tmp_path / "a clone"
    commit(path, {TOOL: (ROOT / TOOL).read_text(), LOCK: ""})
    for version in (1, 2):
        project = 'project.scripts.ktui = "ktui:main"'
        commit(path, {"src/ktui/__init__.py": PROGRAM % version, "pyproject.toml": project})
    return path


def run(repository, *arguments):
    command = [sys.executable, "-P", repository / TOOL, *arguments]
    return subprocess.run(
        command, cwd=repository.parent, input="typed", capture_output=True, text=True, check=False
    )


@pytest.mark.slow
def test_each_commit_runs_in_the_callers_directory_with_its_own_code_and_state(repository):
    results = [run(repository, name, "--help", "two words") for name in ("HEAD~", "HEAD")]
    assert [(each.returncode, each.stderr) for each in results] == [(3, "")] * 2
    old, new = (json.loads(each.stdout) for each in results)
    assert (old["version"], new["version"]) == (1, 2)
    assert (old["arguments"], old["input"]) == (["--help", "two words"], "typed")
    assert repository.parent.samefile(old["directory"])
    assert old["state"] != new["state"]


@pytest.mark.slow
def test_cache_is_reused_unless_it_was_left_incomplete(repository):
    files = Path(json.loads(run(repository, "HEAD").stdout)["state"]).with_name("files")
    (files / "src/ktui/__init__.py").write_text(PROGRAM % 99)
    assert json.loads(run(repository, "HEAD").stdout)["version"] == 99
    (files / ".complete").unlink()
    assert json.loads(run(repository, "HEAD").stdout)["version"] == 2


@pytest.mark.extended
def test_commit_with_other_pins_gets_its_own_libraries(repository, tmp_path):
    with zipfile.ZipFile(wheel := tmp_path / "click-0-py3-none-any.whl", "w") as archive:
        archive.writestr("click.py", "")
        archive.writestr("click-0.dist-info/METADATA", "Metadata-Version: 2.1\nName: click\nVersion: 0\n")
        archive.writestr("click-0.dist-info/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\n")
        archive.writestr("click-0.dist-info/RECORD", "")
    digest = hashlib.sha256(wheel.read_bytes()).hexdigest()
    commit(repository, {LOCK: f"--no-index\n--find-links {tmp_path}\nclick==0 --hash=sha256:{digest}\n"})
    commit(repository, {LOCK: ""})
    assert Path(json.loads(run(repository, "HEAD~").stdout)["click"]).name == "click.py"


@pytest.mark.slow
@pytest.mark.parametrize(("name", "reason"), [("typo", "commit typo"), ("HEAD~2", "no ktui")])
def test_unusable_commit_is_rejected_in_one_line(repository, name, reason):
    result = run(repository, name)
    assert (result.returncode, result.stdout) == (2, "")
    assert [reason in line for line in result.stderr.splitlines()] == [True]
