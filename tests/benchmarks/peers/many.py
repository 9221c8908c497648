"""One question for many: a key in twelve topics, and the state of twenty clusters."""

from __future__ import annotations

import tempfile
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from tests.benchmarks.peers.commands import ABSENT, RECORDS, fill, in_turn
from tests.benchmarks.peers.figures import Figures
from tests.benchmarks.peers.places import Place
from tests.benchmarks.peers.tools import Tool

TOPICS: Final = tuple(f"step-{number:02}" for number in range(12))
PARTITIONS: Final = 12
CLUSTERS: Final = 20


def topics(tools: Mapping[str, Tool], place: Place, figures: Figures, runs: int) -> None:
    """The key is nowhere. kcat reads all topics at once, without the pause that it makes when its queue is full."""
    for topic in TOPICS:
        fill(place.servers, topic, PARTITIONS, RECORDS // len(TOPICS))
    commands = {"ktui": (*tools["ktui"].words, "tail", "step-*", "--key", ABSENT, "-b", place.servers)}
    if "kcat" in tools:
        kcat = f'"$0" -b {place.servers} -C -e -q -K : -X queued.min.messages=1000000 -X fetch.wait.max.ms=10'
        script = f"for topic in {' '.join(TOPICS)}; do {kcat} -t $topic | grep ^{ABSENT}: & done; wait"
        commands["kcat"] = ("sh", "-c", script, *tools["kcat"].words)
    in_turn(commands, figures, "search_many", runs)


def clusters(tools: Mapping[str, Tool], place: Place, figures: Figures, runs: int) -> None:
    """All profiles name this cluster; each has connections of its own. kcat asks all at once."""
    with tempfile.TemporaryDirectory(prefix="ktui-peers-") as folder:
        config = Path(folder, "ktui", "config.toml")
        config.parent.mkdir()
        profiles = (f'[profiles.c{n}]\nbootstrap_servers = "{place.servers}"\n' for n in range(CLUSTERS))
        config.write_text("".join(profiles))
        home = ("env", f"XDG_CONFIG_HOME={folder}", f"XDG_STATE_HOME={folder}")
        commands = {"ktui": (*home, *tools["ktui"].words, "status", "--all-profiles")}
        if "kcat" in tools:
            script = f'for n in $(seq {CLUSTERS}); do "$0" -L -b {place.servers} & done; wait'
            commands["kcat"] = ("sh", "-c", script, *tools["kcat"].words)
        in_turn(commands, figures, "clusters", runs)
