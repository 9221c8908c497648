"""Setup for every test: isolates it from the user's settings, and fails it on unhandled event loop errors."""

import asyncio
import gc
import itertools
import os
import shutil
import sys
import tempfile
import time
from collections.abc import Generator, Iterator
from pathlib import Path
from typing import Any

import pytest

# This comes first, because ktui binds clocks as default arguments.
from tests.support.virtual_clock import CLOCK

# isort: split
from ktui.adapters.common import running_work, steps
from ktui.adapters.common.gc_tuning import collect_with_short_pauses
from ktui.widgets.text.labels import KNOWN_NAMES
from tests.support import other_work, patience, textual_shortcuts
from tests.support.idle_loop import use_idle_detection
from tests.support.parsed_styles import parse_styles_once
from tests.support.programs.commands import enable_forks
from tests.support.tiers import needs_servers

pytest_plugins = [
    "pytester",
    "tests.support.figures",
    "tests.support.own_ports",
    "tests.support.scheduling",
    "tests.support.preflight",
    "tests.support.seeds",
    "tests.support.shards",
    "tests.support.slow_tests",
]

REAL_SERVERS_TIMEOUT_S = 1800
PHASES = ("kraft", "combined", "zookeeper", "own clusters", "no servers")
"""The order of the tests, which keeps those that share a cluster together."""
HIDDEN_PREFIXES = ("KTUI_", "TEXTUAL", "CLICOLOR", "KAFKA_OPTS", "KAFKA_HOME", "CONFLUENT_HOME")
HIDDEN = ("NO_COLOR", "FORCE_COLOR", "COLORTERM", "COLORFGBG", "COLUMNS", "LINES")
XDG_VARIABLES = ("XDG_CONFIG_HOME", "XDG_DATA_HOME", "XDG_STATE_HOME", "XDG_RUNTIME_DIR")
temporary_root = pytest.StashKey[Path]()
last_home = pytest.StashKey[Path]()
current_file = pytest.StashKey[Path]()
directory_numbers = itertools.count()


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--renew-snapshots", action="store_true", help="regenerate the screen snapshots")


def pytest_configure(config: pytest.Config) -> None:
    """Hide the user's settings."""
    reject_missing_paths(config)
    for name in list(os.environ):
        if name in HIDDEN or (name.startswith(HIDDEN_PREFIXES) and not name.startswith("KTUI_TEST_")):
            del os.environ[name]
    os.environ["TERM"] = "xterm-256color"
    # Containers often disable bytecode. Tests start ktui hundreds of times, and each run would recompile it.
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    sys.dont_write_bytecode = False
    directory = Path(tempfile.mkdtemp(prefix="ktui-tests-"))
    config.stash[temporary_root] = directory
    for name in XDG_VARIABLES:
        os.environ[name] = str(directory / name.lower())
        Path(os.environ[name]).mkdir(mode=0o700)


def reject_missing_paths(config: pytest.Config) -> None:
    """Raise pytest's own error for a mistyped path. With several workers, pytest would only say "no tests ran"."""
    for argument in config.args:
        if not (config.invocation_params.dir / argument.partition("::")[0]).exists():
            raise pytest.UsageError(f"file or directory not found: {argument}")


def pytest_unconfigure(config: pytest.Config) -> None:
    """Remove the temporary directories that replaced the user's."""
    shutil.rmtree(config.stash.get(temporary_root, Path("/nonexistent")), ignore_errors=True)


def phase_of(item: pytest.Item) -> str:
    """Return the phase in which a test runs, which is one of `PHASES`."""
    if not needs_servers(item):
        return "no servers"
    if "[combined" in item.name:
        return "combined"
    kraft = item.get_closest_marker("kraft")
    zookeeper = item.get_closest_marker("zookeeper")
    return "kraft" if kraft and not zookeeper else "zookeeper" if zookeeper and not kraft else "own clusters"


def pytest_itemcollected(item: pytest.Item) -> None:
    """Reject a marker named by a StrEnum, also on a deselected test. pytest-xdist would crash on its report."""
    for marker in item.iter_markers():
        if type(marker.name) is not str:
            raise pytest.UsageError(f"{item.nodeid}: use a plain string for the marker {marker.name!r}")


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Sort the tests by phase, and give those on real servers enough time for a first download."""
    for item in items:
        if needs_servers(item) and not item.get_closest_marker("timeout"):
            item.add_marker(pytest.mark.timeout(REAL_SERVERS_TIMEOUT_S))
    # Files that start their own clusters come last in each phase, so that the shared one can stop before them.
    sharing = {
        (phase_of(item), item.path)
        for item in items
        if "cluster" in item.fixturenames and needs_servers(item)
    }
    items.sort(key=lambda item: (PHASES.index(phase_of(item)), (phase_of(item), item.path) not in sharing))


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    """Choose how long waits may take, before fixtures of any scope start servers."""
    patience.uses_servers = needs_servers(item)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item: pytest.Item) -> Generator[None, object, object]:
    """Run a test without servers, and its fixtures, on virtual time."""
    if not other_work.IS_SUPPORTED:
        return (yield)
    if item.config.stash.get(current_file, None) != item.path:
        item.config.stash[current_file] = item.path
        other_work.ignore_existing()
    if needs_servers(item) or item.get_closest_marker("real_time"):
        return (yield)
    item.add_report_section(
        "setup", "clock", "This test ran on virtual time. The `real_time` marker turns that off."
    )
    with CLOCK.virtual():
        return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Generator[None, object, object]:
    """Disable garbage collection while test modules are imported, because they create little garbage."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.enable()


def pytest_collection_finish() -> None:
    """Freeze the collected tests and their modules, so that the garbage collector does not keep scanning them."""
    gc.collect()
    gc.freeze()


@pytest.fixture(autouse=True)
def isolated_test(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Clear what earlier tests left behind, and speed up the tests that need no servers."""
    collect_with_short_pauses()  # A command that ran in this process has changed the thresholds.
    KNOWN_NAMES.clear()
    running_work._RUNNING.clear()
    running_work.take_interruptions()
    if needs_servers(request.node):
        # These tests keep the user's home directory, which caches downloads. They share clusters, and must not
        # inherit each other's events and sort orders.
        for name in ("consoles", "zookeeper", "profiles"):
            shutil.rmtree(Path(os.environ["XDG_STATE_HOME"], "ktui", name), ignore_errors=True)
        return
    use_empty_home(request.config, monkeypatch)
    use_idle_detection(monkeypatch)
    parse_styles_once(monkeypatch)
    textual_shortcuts.cache_lookups(monkeypatch)
    textual_shortcuts.paint_on_demand(monkeypatch, request.node)
    # Computing takes no virtual time, so long work would never yield to other tasks.
    reads = itertools.count()
    monkeypatch.setattr(steps, "monotonic", lambda: time.monotonic() + next(reads) * steps.STEP_S / 20)
    # The web view sends messages to its tab as URLs, which a headless console would open in the machine's browser.
    monkeypatch.setattr("webbrowser.open", lambda url: True)
    # fsync is slow, and only a power failure could show the difference.
    monkeypatch.setattr(os, "fsync", lambda descriptor: None)


@pytest.fixture(autouse=True, scope="session")
def forked_commands(pytestconfig: pytest.Config, tmp_path_factory: pytest.TempPathFactory) -> None:
    own = tmp_path_factory.getbasetemp()
    enable_forks((own.parent if hasattr(pytestconfig, "workerinput") else own) / "commands")


def use_empty_home(config: pytest.Config, monkeypatch: pytest.MonkeyPatch) -> None:
    """Point HOME and the XDG variables to an empty directory with a new name."""
    home = config.stash[temporary_root] / f"home-{next(directory_numbers)}"
    previous = config.stash.get(last_home, None)
    # Most tests write nothing there, and creating and deleting a directory would take longer than they do.
    if previous and previous.exists() and not any(previous.iterdir()):
        previous.rename(home).chmod(0o700)
    else:
        home.mkdir(mode=0o700)
    config.stash[last_home] = home
    monkeypatch.setenv("HOME", str(home))
    for name in (*XDG_VARIABLES, "XDG_CACHE_HOME"):
        monkeypatch.setenv(name, f"{home}/{name.lower()}")


@pytest.fixture
def tmp_path(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Replace pytest's fixture, which lists thousands of directories to find the next number."""
    return tmp_path_factory.mktemp(f"test-{next(directory_numbers)}", numbered=False)


@pytest.fixture(autouse=True)
def loop_errors(monkeypatch: pytest.MonkeyPatch) -> Iterator[list[dict[str, Any]]]:
    """Fail the test on errors that only the event loop sees. A test that expects such errors clears the list."""
    errors: list[dict[str, Any]] = []

    def record(self: asyncio.BaseEventLoop, context: dict[str, Any]) -> None:
        errors.append(context)

    monkeypatch.setattr(asyncio.BaseEventLoop, "default_exception_handler", record)
    yield errors
    if errors:
        pytest.fail("reached the event loop unhandled: " + "; ".join(describe(error) for error in errors))


def describe(context: dict[str, Any]) -> str:
    """Describe an error that reached an event loop's exception handler."""
    where = context.get("task") or context.get("future")
    return f"{context.get('message')}: {context.get('exception')!r} in {where}"
