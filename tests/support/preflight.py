"""Pytest plugin that ends a run at once, with one sentence, if this host cannot run the tests on real servers."""

import os
import shutil
import tempfile
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.cluster.problems.storage import DISK_WARNING_RATIO
from ktui.adapters.sandbox.artifacts.downloads import class_path
from ktui.adapters.sandbox.artifacts.java import find_java
from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.locked_jars import RELEASES
from tests.support.scheduling import may_start_servers

MEMORY_DISK: Final = Path("/dev/shm")
NEEDED_BYTES: Final = 1 << 30
_WITHOUT_SERVERS: Final = "`python3 dev.py test -m 'not integration'` runs the tests that need no servers"


@pytest.hookimpl(tryfirst=True)
def pytest_sessionstart(session: pytest.Session) -> None:
    config = session.config
    if hasattr(config, "workerinput") or config.option.collectonly or not may_start_servers(config):
        return
    if not config.option.basetemp:
        os.environ["PYTEST_DEBUG_TEMPROOT"] = str(data_directory(Path(tempfile.gettempdir()), MEMORY_DISK))
    try:
        find_java()
        for release in RELEASES.values():
            class_path(release, config.get_terminal_writer().line)
    except SandboxError as error:
        raise pytest.UsageError(
            f"Kafka cannot be started, but {_WITHOUT_SERVERS}.\nCause: {error}"
        ) from error


def data_directory(*candidates: Path) -> Path:
    """Return the first directory whose disk ktui would call healthy. Brokers report its usage as their own."""
    for directory in candidates:
        # Brokers unpack native libraries next to their data.
        if os.access(directory, os.W_OK) and not os.statvfs(directory).f_flag & getattr(os, "ST_NOEXEC", 0):
            usage = shutil.disk_usage(directory)
            if usage.total - usage.free + NEEDED_BYTES < DISK_WARNING_RATIO * usage.total:
                return directory
    raise pytest.UsageError(
        f"Test brokers need a disk that allows executables and stays under {DISK_WARNING_RATIO:.0%} full, so set "
        f"TMPDIR to a directory on another disk than {candidates[0]} ({_WITHOUT_SERVERS})."
    )
