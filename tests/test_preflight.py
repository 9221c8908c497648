"""A host that cannot run the tests on real servers gets one sentence instead of many failures."""

import os
import shutil
import subprocess
import sys
from types import SimpleNamespace

import pytest

from ktui.adapters.sandbox.errors import SandboxError
from tests.support import preflight
from tests.support.patience import PROCESS_PATIENCE_S
from tests.support.shards import TESTS


def test_brokers_avoid_a_disk_that_is_90_percent_full(tmp_path, monkeypatch):
    full = tmp_path
    roomy = tmp_path.parent
    free = {full: 100 << 30, roomy: 200 << 30}
    monkeypatch.setattr(shutil, "disk_usage", lambda path: SimpleNamespace(total=1000 << 30, free=free[path]))
    monkeypatch.setattr(os, "statvfs", lambda path: SimpleNamespace(f_flag=0))
    assert preflight.data_directory(full, roomy) == roomy
    with pytest.raises(pytest.UsageError, match="TMPDIR"):
        preflight.data_directory(full, tmp_path / "absent")


def test_failed_download_ends_the_run_with_the_reason(monkeypatch):
    def download(*_):
        raise SandboxError("no network")

    monkeypatch.setattr(preflight, "may_start_servers", lambda config: True)
    monkeypatch.setattr(preflight, "find_java", lambda: None)
    monkeypatch.setattr(preflight, "class_path", download)
    options = SimpleNamespace(collectonly=False, basetemp="given")
    config = SimpleNamespace(option=options, get_terminal_writer=lambda: SimpleNamespace(line=print))
    with pytest.raises(pytest.UsageError, match=r"not integration.*\n.*no network"):
        preflight.pytest_sessionstart(SimpleNamespace(config=config))


@pytest.mark.slow
def test_pytest_names_the_dev_extra_if_a_plugin_is_missing():
    program = "import sys, pytest; sys.modules['xdist'] = None; pytest.main(['--disable-plugin-autoload'])"
    done = subprocess.run(
        [sys.executable, "-c", program],
        cwd=TESTS.parent,
        capture_output=True,
        text=True,
        timeout=PROCESS_PATIENCE_S,
    )
    (line,) = done.stderr.strip().splitlines()
    assert "xdist" in line
    assert ".[dev]" in line
