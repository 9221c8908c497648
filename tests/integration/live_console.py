"""Runs the console in a pseudo-terminal and waits for its screens."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from ktui.adapters.sandbox.cluster import Sandbox
from tests.support.programs.terminal import Terminal, ktui

TRAFFIC: Final = "Messages per second"
WRONG: Final = "problem"
"""Matches both `1 problem` and `No problems found`."""
SCREENS: Final = {
    "1": TRAFFIC,
    "2": "Brokers",
    "3": "Topics",
    "4": "Partitions",
    "5": WRONG,
    "9": "Quorum  ",
}


def console_command(cluster: Sandbox, *arguments: str) -> list[str]:
    """Return the command line that opens the console with all of the cluster's addresses."""
    zookeeper = ["-z", cluster.zookeeper] if cluster.zookeeper else []
    return ktui("-b", cluster.bootstrap_servers, *zookeeper, *arguments)


@contextmanager
def live(
    cluster: Sandbox, *arguments: str, rows: int = 30, columns: int = 100, **env: str
) -> Iterator[Terminal]:
    """Run the console, and wait until it shows a live, healthy cluster."""
    command = console_command(cluster, *arguments)
    with Terminal(command, columns=columns, rows=rows, env=env, keeps_bytes=True) as terminal:
        terminal.wait_for("● OK", 60)
        terminal.wait_for("live", 30)
        yield terminal


def wait_for_title(terminal: Terminal, title: str, since: float | None = None) -> float:
    """Return the seconds until the screen with this title appears."""
    return terminal.wait_for(lambda lines: is_titled(lines, title), 10, since=since)


def is_titled(lines: list[str], title: str) -> bool:
    """Return whether the screen has this title. Tables show it below the tabs, and the overview in a panel's border."""
    if title == WRONG:
        return (WRONG in lines[2] or "may have stopped" in lines[2]) and not lines[2].startswith("─")
    frames = ("─▌", "─ ") if title == TRAFFIC else ("─▌",)
    return lines[2].startswith(title) or any(frame + title in line for frame in frames for line in lines)
