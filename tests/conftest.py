"""What holds for every test: the user's settings are hidden, errors nobody waited for fail the test."""

from __future__ import annotations

import asyncio
import gc
import os
import shutil
import sys
import tempfile
from collections.abc import Generator, Iterator
from pathlib import Path
from typing import Any

import pytest
from xdist.scheduler import LoadScopeScheduling

from ktui.adapters.common import _running_work
from ktui.adapters.common.gc_tuning import collect_with_short_pauses
from tests.support import patience
from tests.support.idle_loop import look_instead_of_sleeping
from tests.support.parsed_styles import parse_styles_once

pytest_plugins = ["pytester", "tests.support.figures", "tests.support.shards", "tests.support.thorough"]

REAL_SERVERS = ("integration", "matrix", "bench")
REAL_SERVERS_TIMEOUT_S = 1800
# A round keeps its cluster. What needs no servers comes last and fills the time until both processes are done.
ROUNDS = ("kraft", "zookeeper", "own clusters", "no servers", "benchmarks")
MORE_FROM = "tests/integration/test_n"
"""The files from here on are the second half of those on KRaft."""
HIDDEN_PREFIXES = ("KTUI_", "TEXTUAL", "CLICOLOR", "KAFKA_OPTS", "KAFKA_HOME", "CONFLUENT_HOME")
HIDDEN = ("NO_COLOR", "FORCE_COLOR", "COLORTERM", "COLORFGBG", "COLUMNS", "LINES")
OWN_FOLDERS = ("XDG_CONFIG_HOME", "XDG_DATA_HOME", "XDG_STATE_HOME", "XDG_RUNTIME_DIR")
own_folders = pytest.StashKey[Path]()


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--renew-snapshots", action="store_true", help="write how the screens look now")


def pytest_configure(config: pytest.Config) -> None:
    """Hide the user's settings; leave real servers out of a plain `pytest`."""
    for name in list(os.environ):
        if name in HIDDEN or (name.startswith(HIDDEN_PREFIXES) and not name.startswith("KTUI_TEST_")):
            del os.environ[name]
    os.environ["TERM"] = "xterm-256color"
    # Containers often forbid bytecode. Each of the hundreds of ktui that tests start would compile itself anew.
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    sys.dont_write_bytecode = False
    folder = Path(tempfile.mkdtemp(prefix="ktui-tests-"))
    config.stash[own_folders] = folder
    for name in OWN_FOLDERS:
        os.environ[name] = str(folder / name.lower())
        Path(os.environ[name]).mkdir(mode=0o700)
    asked_for_all = config.args_source is not pytest.Config.ArgsSource.ARGS
    if asked_for_all and not config.option.markexpr:
        config.option.markexpr = " and ".join(f"not {marker}" for marker in REAL_SERVERS)


def pytest_unconfigure(config: pytest.Config) -> None:
    """Remove the folders that stood for the user's."""
    shutil.rmtree(config.stash.get(own_folders, Path("/nonexistent")), ignore_errors=True)


def pytest_report_header(config: pytest.Config) -> str:
    """Say what is left out, so that nobody takes a part for the whole."""
    return f"selected by marker: {config.option.markexpr or 'everything'}"


def needs_servers(item: pytest.Item) -> bool:
    """Whether the test starts real servers."""
    return any(item.get_closest_marker(marker) for marker in REAL_SERVERS)


def round_of(item: pytest.Item) -> str:
    """The round that a test belongs to: one of ROUNDS."""
    if not needs_servers(item):
        return "no servers"
    if item.get_closest_marker("bench"):
        return "benchmarks"
    kraft, zookeeper = item.get_closest_marker("kraft"), item.get_closest_marker("zookeeper")
    return "kraft" if kraft and not zookeeper else "zookeeper" if zookeeper and not kraft else "own clusters"


def pytest_itemcollected(item: pytest.Item) -> None:
    """Reject a marker named by a StrEnum, also on a deselected test. pytest-xdist would crash on its report."""
    for marker in item.iter_markers():
        if type(marker.name) is not str:
            raise pytest.UsageError(f"{item.nodeid}: use a plain string for the marker {marker.name!r}")


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Order the tests by round, and give those on real servers the time that a first download takes."""
    for item in items:
        if needs_servers(item) and not item.get_closest_marker("timeout"):
            item.add_marker(pytest.mark.timeout(REAL_SERVERS_TIMEOUT_S))
    items.sort(key=lambda item: ROUNDS.index(round_of(item)))


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    """Choose how long waits may take, before fixtures of any scope start servers."""
    patience.uses_servers = needs_servers(item)


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Generator[None, object, object]:
    """What is imported stays: there is little garbage to look for."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.enable()


def pytest_collection_finish() -> None:
    """Keep the collector away from ten thousand tests and their modules: it would go through them again and again."""
    gc.collect()
    gc.freeze()
    collect_with_short_pauses()  # As ktui does, and so as every test after the first that runs a command.


class ByCluster(LoadScopeScheduling):  # type: ignore[misc]
    """Where two tests run at a time: those on one cluster are of one process, one after the other."""

    def _split_scope(self, nodeid: str) -> str:
        path, _, name = nodeid.partition("::")
        if path.startswith("tests/integration/"):
            if "zookeeper" in path or "[zookeeper" in name:
                return "zookeeper"
            if "[kraft" in name:
                return "kraft" if path < MORE_FROM else "more kraft"
        return path


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config: pytest.Config, log: Any) -> ByCluster:
    """Instead of by file."""
    return ByCluster(config, log)


@pytest.fixture(autouse=True)
def own_home(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Give each test an empty home; real servers keep the user's, which holds their downloads."""
    if needs_servers(request.node):
        # Tests share clusters, and must not inherit each other's events and sort orders.
        shutil.rmtree(Path(os.environ["XDG_STATE_HOME"], "ktui", "consoles"), ignore_errors=True)
        return
    # Not mktemp(): to find the next number it lists all the thousands that are there.
    home = Path(tempfile.mkdtemp(prefix="home-", dir=request.config.stash[own_folders]))
    monkeypatch.setenv("HOME", str(home))
    for name in (*OWN_FOLDERS, "XDG_CACHE_HOME"):
        monkeypatch.setenv(name, str(home / name.lower()))


@pytest.fixture(autouse=True)
def no_earlier_work() -> None:
    """Keep a test from reporting the work that an earlier test left running or interrupted."""
    _running_work._RUNNING.clear()
    _running_work.take_interruptions()


@pytest.fixture(autouse=True)
def no_fsync(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Skip fsync in tests without servers: it is slow, and only a power failure could show the difference."""
    if not needs_servers(request.node):
        monkeypatch.setattr(os, "fsync", lambda descriptor: None)


@pytest.fixture(autouse=True)
def quiet_by_facts(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Have Textual's pilot look whether all is done: it would sleep, several times for each key. Parse styles once."""
    if not needs_servers(request.node):
        look_instead_of_sleeping(monkeypatch)
        parse_styles_once(monkeypatch)


@pytest.fixture(autouse=True)
def loop_errors(monkeypatch: pytest.MonkeyPatch) -> Iterator[list[dict[str, Any]]]:
    """Fail the test for errors that reach only the event loop; a test that provokes some clears the list."""
    errors: list[dict[str, Any]] = []

    def note(self: asyncio.BaseEventLoop, context: dict[str, Any]) -> None:
        errors.append(context)

    monkeypatch.setattr(asyncio.BaseEventLoop, "default_exception_handler", note)
    yield errors
    if errors:
        pytest.fail("reached the event loop unhandled: " + "; ".join(describe(error) for error in errors))


def describe(context: dict[str, Any]) -> str:
    """Name one error that reached an event loop."""
    where = context.get("task") or context.get("future")
    return f"{context.get('message')}: {context.get('exception')!r} in {where}"
