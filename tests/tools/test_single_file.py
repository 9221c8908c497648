"""ktui.pyz explains the failures that occur before ktui can start."""

import sys
import zipapp
from pathlib import Path

import pytest

from tests.support.programs.other_python import run_as
from tools.single_file import add_startup_checks


@pytest.mark.slow
@pytest.mark.parametrize(
    ("version", "startup", "code", "message"),
    [
        ((3, 9), "pass", 2, "this is Python 3.9"),
        ((3, 99), "pass", 0, "warning"),
        (sys.version_info[:2], "raise OSError(30, 'Read-only file system')", 2, "file system. Set SHIV_ROOT"),
    ],
)
def test_zipapp_reports_startup_problems_such_as_an_unsupported_python_version(
    tmp_path: Path, version: tuple[int, ...], startup: str, code: int, message: str
) -> None:
    source = tmp_path / "source"
    file = tmp_path / "ktui.pyz"
    source.mkdir()
    (source / "_bootstrap.py").write_text(f"def bootstrap(): {startup}")
    zipapp.create_archive(source, file, "/usr/bin/env python3", "_bootstrap:bootstrap")
    add_startup_checks(file)
    assert zipapp.get_interpreter(file) == "/usr/bin/env python3"
    result = run_as(version, tmp_path, file)
    assert result.returncode == code
    assert message in result.stderr
