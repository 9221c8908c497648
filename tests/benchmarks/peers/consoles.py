"""Measures the startup time, resource use and key latency of consoles, each in its own terminal."""

import contextlib
import random
import re
import signal
import statistics
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from types import TracebackType
from typing import Final, Self

import psutil

from tests.benchmarks.peers.clusters import BenchCluster
from tests.benchmarks.peers.figures import TRIALS, Figures, Value
from tests.benchmarks.peers.tools import Tool
from tests.support.clients.independent import time_listing, wait_until
from tests.support.programs.process_costs import speed
from tests.support.programs.terminal import NeverShown, Terminal

WAIT_S: Final = 60.0
"""The timeout for a console's first row."""
SETTLED_S: Final = 10.0
FREE_S: Final = 300.0
IDLE_S: Final = 20.0
KEYS: Final = 60
BETWEEN_KEYS_S: Final = (0.1, 0.4)
DEATH_S: Final = 45.0
MOST_MB: Final = 6_000.0
"""A console that uses more is killed, before the machine runs out of memory."""
SEEN_TO_DIE: Final = 3

Trial = Mapping[Tool, Mapping[str, Value]]
"""The results of one trial, by tool and row."""


@dataclass(frozen=True, slots=True)
class Console:
    """The arguments that open a tool's topic list, and the patterns of its rows."""

    words: Callable[[BenchCluster], tuple[str, ...]]
    whole_row: str
    """A pattern with the name of a topic, its partitions, and its replicas in sync."""
    fewer_in_sync: str
    """The same row when one of three replicas is gone."""


CONSOLES: Final[Mapping[str, Console]] = {
    "ktui": Console(
        lambda cluster: (*cluster.connection_options, "--screen", "topics"),
        r"{topic} +{rows} +3 +\S+ +(?:[a-z]|\d+ (?:not responding|may stall))",
        r"{topic} .*(?:under|at min|out of sync|replica)",
    ),
    "kaskade": Console(
        lambda cluster: ("admin", "-b", cluster.servers, "--refresh-interval", "5"),
        r"{topic} +{rows} +3 +\d",
        r"{topic} +{rows} +3 +2",
    ),
    "kafui": Console(
        lambda cluster: ("-b", cluster.servers),
        r"{topic} *┃ *{rows}┃ *3┃ *\d+┃ *\d+┃",
        r"{topic} *┃ *{rows}┃ *3┃ *\d+┃ *[1-9]\d*┃",
    ),
}
"""kaskade uses its shortest refresh interval."""


class ResourceLimiter:
    """Kills a console that exceeds the time or memory limit."""

    def __init__(self, terminal: Terminal) -> None:
        self.reason: str | None = None
        self._terminal = terminal
        self._is_over = threading.Event()
        self._thread = threading.Thread(target=self._watch, daemon=True)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(
        self, _kind: type[BaseException] | None, _error: BaseException | None, _trace: TracebackType | None
    ) -> None:
        self._is_over.set()
        self._thread.join()

    def _watch(self) -> None:
        while self.reason is None and not self._is_over.wait(0.5):
            with contextlib.suppress(psutil.Error):
                if _memory_mb(self._terminal.pid) > MOST_MB:
                    self.reason = f"ended at {MOST_MB / 1000:.0f} GB of memory"
            if time.monotonic() - self._terminal.started_at > WAIT_S:
                self.reason = f"not within {WAIT_S:.0f} s"
        if self.reason is not None:
            self._terminal.signal(signal.SIGKILL)


@contextmanager
def open_console(tool: Tool, cluster: BenchCluster) -> Iterator[Terminal]:
    """Open a console with a temporary home directory, so that runs share no state."""
    with tempfile.TemporaryDirectory(prefix="ktui-peers-") as home:
        settings = Path(home, ".config", "kafui", "config.yaml")
        settings.parent.mkdir(parents=True)
        settings.write_text("releaseCheck: {enabled: false}\n")  # Or it asks GitHub at each start.
        env = {
            "HOME": home,
            "XDG_CONFIG_HOME": None,
            "XDG_STATE_HOME": None,
            "XDG_CACHE_HOME": None,
            "PYTHONDONTWRITEBYTECODE": None,
        }
        command = (*tool.words, *CONSOLES[tool.name].words(cluster))
        with Terminal(command, columns=160, rows=45, env=env) as terminal:
            yield terminal


def measure(tools: Sequence[Tool], cluster: BenchCluster, figures: Figures, runs: int) -> None:
    """Measure the consoles on one cluster, skipping those that failed on a smaller cluster."""
    spared = [tool for tool in tools if figures.has_failed_below(cluster.partitions, "first_row", tool.name)]
    for tool in spared:  # The broker would work for minutes on what such a console leaves behind.
        figures.skip("first_row", tool.name)
    able = _first_rows([tool for tool in tools if tool not in spared], cluster, figures, runs)
    _note_trials(figures, [{tool: _session(tool, cluster) for tool in able} for _ in range(TRIALS)])
    if cluster.is_small:
        _note_trials(figures, [_broker_failure(able, cluster) for _ in range(TRIALS)])


def _note_trials(figures: Figures, trials: Sequence[Trial]) -> None:
    for tool, rows in trials[0].items():
        for row in rows:
            figures.note(row, tool.name, [trial[tool][row] for trial in trials])


def _session(tool: Tool, cluster: BenchCluster) -> dict[str, Value]:
    with _settled_console(tool, cluster) as terminal:
        memory = _memory_mb(terminal.pid)
        idle = _idle_percent(terminal.pid)
        keys = _key_latencies(terminal)
    return {
        "memory": memory,
        "idle": idle,
        "key": 1000 * statistics.median(keys),
        "slowest_key": 1000 * max(keys),
    }


def measure_startup(tools: Sequence[Tool], cluster: BenchCluster, figures: Figures, runs: int) -> None:
    """Measure only the start-up times and the memory."""
    for tool in _first_rows(tools, cluster, figures, runs):
        sizes = []
        for _ in range(TRIALS):
            with _settled_console(tool, cluster) as terminal:
                sizes.append(_memory_mb(terminal.pid))
        figures.note("memory", tool.name, sizes)


@contextmanager
def _settled_console(tool: Tool, cluster: BenchCluster) -> Iterator[Terminal]:
    with open_console(tool, cluster) as terminal:
        until_first_row(tool, cluster, terminal)
        time.sleep(SETTLED_S)
        yield terminal


def _first_rows(tools: Sequence[Tool], cluster: BenchCluster, figures: Figures, runs: int) -> list[Tool]:
    """Time the first row in turns, after a warm-up round, and return the tools that always showed it."""
    trials = [{tool: _start(tool, cluster) for tool in tools} for _ in range(runs + 1)][1:]
    _note_trials(figures, trials)
    return [tool for tool in tools if not any(isinstance(each[tool]["first_row"], str) for each in trials)]


def _start(tool: Tool, cluster: BenchCluster) -> dict[str, Value]:
    times: dict[str, Value] = {}
    with (
        open_console(tool, cluster) as terminal,
        ResourceLimiter(terminal) as bounds,
        contextlib.suppress(NeverShown),
    ):
        times["first_frame"] = terminal.wait_for(_has_text, WAIT_S, since=terminal.started_at)
        times["first_row"] = until_first_row(tool, cluster, terminal)
        return times
    wait_until(partial(_is_responsive, cluster.servers), FREE_S, "the broker responds again")
    return dict.fromkeys(("first_frame", "first_row"), bounds.reason or "no row shown") | times


def _is_responsive(servers: str) -> bool:
    """Return whether the broker responds again. It keeps processing the requests of killed consoles."""
    try:
        time_listing(servers)
    except subprocess.SubprocessError:
        return False
    return True


def _has_text(lines: Sequence[str]) -> bool:
    return any(map(str.isalpha, "".join(lines)))


def until_first_row(tool: Tool, cluster: BenchCluster, terminal: Terminal) -> float:
    """Return the seconds from the start of the process to its first topic row."""
    pattern = _pattern(CONSOLES[tool.name].whole_row, cluster)
    return terminal.wait_for(
        lambda lines: any(pattern.search(line) for line in lines), WAIT_S, since=terminal.started_at
    )


def _pattern(text: str, cluster: BenchCluster) -> re.Pattern[str]:
    return re.compile(text.replace("{topic}", cluster.first_topic).replace("{rows}", str(cluster.rows)))


def _process_tree(pid: int) -> list[psutil.Process]:
    process = psutil.Process(pid)
    return [process, *process.children(recursive=True)]


def _memory_mb(pid: int) -> float:
    return sum(float(process.memory_info().rss) for process in _process_tree(pid)) / 1e6


def _idle_percent(pid: int) -> float:
    """Return the idle CPU use as a percentage of a typical core, so that machines can be compared."""

    def spent() -> float:
        return sum(sum(process.cpu_times()[:2]) for process in _process_tree(pid))

    before = spent()
    began = time.monotonic()
    speeds = []
    while time.monotonic() < began + IDLE_S:
        time.sleep(1)
        speeds.append(speed(0.05))  # It may change from one second to the next.
    return 100 * statistics.mean(speeds) * (spent() - before) / (time.monotonic() - began)


def _key_latencies(terminal: Terminal) -> list[float]:
    """Press keys at random times over more than two refreshes, and return the seconds to each first byte."""
    chance = random.Random(1)
    answers = []
    for number in range(KEYS):
        time.sleep(chance.uniform(*BETWEEN_KEYS_S))
        terminal.wait_quiet(0.02)
        answers.append(terminal.wait_bytes(terminal.press("up" if number % 20 > 10 else "down"), 30))
    return answers


def _broker_failure(tools: Sequence[Tool], cluster: BenchCluster) -> Trial:
    """Kill a broker while all consoles are open, and time how soon each shows the failure."""
    with ExitStack() as stack:
        terminals = {tool.name: stack.enter_context(open_console(tool, cluster)) for tool in tools}
        for tool in tools:
            until_first_row(tool, cluster, terminals[tool.name])
        time.sleep(SETTLED_S)
        killed_at = time.monotonic()
        cluster.kill(SEEN_TO_DIE)
        patterns = {name: _pattern(CONSOLES[name].fewer_in_sync, cluster) for name in terminals}
        seen: dict[str, float] = {}
        while len(seen) < len(terminals) and time.monotonic() - killed_at < DEATH_S:
            for name in terminals.keys() - seen:
                if patterns[name].search(terminals[name].screen()):
                    seen[name] = time.monotonic() - killed_at
            time.sleep(0.02)
    cluster.revive(SEEN_TO_DIE)
    return {tool: {"death": seen.get(tool.name, f"not within {DEATH_S:.0f} s")} for tool in tools}
