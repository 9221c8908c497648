import subprocess
import sys

import pytest

from ktui.adapters.common.relaunch import module_command
from tests.support.programs.terminal import ROOT

pytestmark = pytest.mark.slow


def test_new_process_has_the_parents_modules_but_not_those_of_the_working_directory(tmp_path, monkeypatch):
    unpacked = tmp_path / "it's unpacked"
    unpacked.mkdir()
    (unpacked / "probe.py").write_text("import queue, sys, ktui; print(__name__, *sys.argv[1:])")
    (tmp_path / "queue.py").write_text("print('unrelated')")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", ["", str(tmp_path), str(unpacked), *sys.path])
    assert subprocess.check_output(module_command("probe", "-c", "a b"), text=True) == "__main__ -c a b\n"


def test_nothing_else_starts_python_with_a_module():
    sources = (path for package in ("adapters", "tui") for path in (ROOT / package).rglob("*.py"))
    assert not [
        path for path in sources if "[sys.executable" in path.read_text() and path.name != "relaunch.py"
    ]
