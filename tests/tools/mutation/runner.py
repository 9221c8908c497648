"""Runs pytest in processes that are forked after the libraries are loaded, which takes longer than most tests."""

import gc
import multiprocessing
import os
import sys
from importlib import import_module
from pathlib import Path
from typing import Final

import pytest

OUTPUT: Final = "pytest-output"
PLUGINS: Final = ("pytest_asyncio.plugin", "pytest_rerunfailures", "pytest_timeout", "xdist.plugin")
LIBRARIES: Final = (
    "aiokafka",
    "click",
    "kio.index",
    "kio.serial",
    "pytest",
    "textual.app",
    "textual.pilot",
    "unittest.mock",
)


def run_pytest(checkout: Path, arguments: list[str], timeout_s: float | None = None) -> int:
    """Return pytest's exit code, which is negative after a timeout. Its output goes to `OUTPUT` in the checkout."""
    context = multiprocessing.get_context("forkserver")
    context.set_forkserver_preload([*PLUGINS, *LIBRARIES])
    process = context.Process(target=_main, args=(checkout, arguments))
    process.start()
    try:
        process.join(timeout_s)
    finally:
        process.kill()
        process.join()
    return process.exitcode


def _main(checkout: Path, arguments: list[str]) -> None:
    gc.freeze()
    os.chdir(checkout)
    os.environ["PYTHONPATH"] = str(checkout / "src")
    sys.dont_write_bytecode = False
    for name in [name for name in sys.modules if name.partition(".")[0] == "tests"]:
        del sys.modules[name]  # These came from the original checkout.
    with Path(OUTPUT).open("w") as output:
        for stream in (sys.stdout, sys.stderr):
            os.dup2(output.fileno(), stream.fileno())
    sys.exit(int(pytest.main(["--disable-plugin-autoload", *arguments], list(map(import_module, PLUGINS)))))
