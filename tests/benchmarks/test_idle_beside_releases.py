"""The idle console's CPU time, memory and network traffic with 200 topics and groups, beside earlier commits."""

from __future__ import annotations

import time
from collections.abc import Mapping
from contextlib import ExitStack
from pathlib import Path
from typing import Final, NamedTuple

import psutil
import pytest

from ktui.adapters.sandbox.spec import SandboxMode
from tests.benchmarks.peers.clusters import small
from tests.benchmarks.peers.exporters import make_groups
from tests.benchmarks.process_costs import resident_mb
from tests.benchmarks.socket_bytes import SS, SocketBytes
from tests.benchmarks.targets import NOT_REPEATABLE, judge
from tests.support.figures import Report
from tests.support.programs.terminal import ROOT, Terminal, ktui
from tests.support.released_code import commit_or_skip

pytestmark = [
    pytest.mark.bench,
    pytest.mark.kraft,
    NOT_REPEATABLE,
    pytest.mark.timeout(900),
    pytest.mark.skipif(SS is None, reason="ss is not on PATH"),
]

CURRENT, CPU_REFERENCE, TRAFFIC_REFERENCE = "this checkout", "9f11a8bb", "3160a44c"
CONSOLES: Final = [
    (CURRENT, "topics"),
    (CPU_REFERENCE, "topics"),
    (CURRENT, "overview"),
    (TRAFFIC_REFERENCE, "overview"),
]
SETTLED_S: Final = 55.0
MEASURED_S: Final = 60.0
CPU_LIMIT: Final = 1.25
TRAFFIC_LIMIT: Final = 0.625


class Usage(NamedTuple):
    cpu_s: float
    traffic_mb: float
    resident_mb: float


Usages = Mapping[tuple[str, str], Usage]
"""The usage of one minute, by version and screen."""


def _open(source: Path, home: Path, servers: str, screen: str) -> Terminal:
    """Start a console, which keeps its state and its compiled modules in `home`."""
    env: dict[str, str | None] = dict.fromkeys(
        ("XDG_CONFIG_HOME", "XDG_STATE_HOME", "XDG_CACHE_HOME", "PYTHONDONTWRITEBYTECODE")
    )
    env |= {"HOME": str(home), "PYTHONPATH": str(source), "PYTHONPYCACHEPREFIX": str(home.parent / "pyc")}
    return Terminal(ktui("-b", servers, "--screen", screen), columns=160, rows=45, env=env)


def _used_so_far(terminal: Terminal, sockets: SocketBytes) -> Usage:
    cpu_s = sum(psutil.Process(terminal.pid).cpu_times()[:2])
    return Usage(cpu_s, sockets.moved() / 1e6, resident_mb(terminal.pid))


@pytest.fixture(scope="module")
def usages(tmp_path_factory: pytest.TempPathFactory) -> Usages:
    """Run all consoles at the same time on one cluster, so that the machine's speed affects them alike."""
    sources = {commit: commit_or_skip(commit).source() for commit in (CPU_REFERENCE, TRAFFIC_REFERENCE)}
    sources[CURRENT] = ROOT / "src"
    with small(SandboxMode.KRAFT) as cluster, ExitStack() as stack:
        make_groups(cluster)
        consoles = {}
        for version, screen in CONSOLES:  # Compiling modules takes memory, so a first run leaves that behind.
            with _open(
                sources[version], tmp_path_factory.mktemp("home"), cluster.servers, screen
            ) as terminal:
                terminal.wait_for("● OK", 60)
                time.sleep(2)
        for version, screen in CONSOLES:
            home = tmp_path_factory.mktemp("home")
            terminal = stack.enter_context(_open(sources[version], home, cluster.servers, screen))
            terminal.wait_for("● OK", 60)
            consoles[version, screen] = terminal, SocketBytes(terminal.pid)
        time.sleep(SETTLED_S)
        before = {key: _used_so_far(*console) for key, console in consoles.items()}
        time.sleep(MEASURED_S)
        after = {key: _used_so_far(*console) for key, console in consoles.items()}
        assert all("● OK" in terminal.screen() for terminal, _ in consoles.values())
    return {
        key: Usage(end.cpu_s - before[key].cpu_s, end.traffic_mb - before[key].traffic_mb, end.resident_mb)
        for key, end in after.items()
    }


def test_console_idle_cpu_time_stays_close_to_that_of_the_first_release(
    usages: Usages, report: Report
) -> None:
    screen = "topics"  # The Overview animates past traffic, which the first release did not show.
    for version in (CURRENT, CPU_REFERENCE):
        usage = usages[version, screen]
        share = 100 * usage.cpu_s / MEASURED_S
        report(f"idle {screen}, {version}", f"{share:.2f} % of a core, {usage.resident_mb:.0f} MB")
    ratio = usages[CURRENT, screen].cpu_s / usages[CPU_REFERENCE, screen].cpu_s
    judge(report, f"idle CPU, {screen}", ratio, target=1.0, limit=CPU_LIMIT)


def test_idle_overview_uses_about_half_the_network_traffic_of_an_earlier_ktui_version(
    usages: Usages, report: Report
) -> None:
    current, reference = (usages[version, "overview"].traffic_mb for version in (CURRENT, TRAFFIC_REFERENCE))
    report(f"idle traffic, {CURRENT}", f"{current:.2f} MB per minute")
    report(f"idle traffic, {TRAFFIC_REFERENCE}", f"{reference:.2f} MB per minute")
    judge(report, "idle traffic, overview", current / reference, limit=TRAFFIC_LIMIT)
