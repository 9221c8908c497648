"""Compare ktui with other tools: `python3 dev.py bench-peers --help`."""

from __future__ import annotations

import argparse
import json
import sys
import time
import traceback
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Final

from ktui.adapters.sandbox.spec import SandboxMode
from tests.benchmarks.peers import commands, consoles, exporters, least, many, remote
from tests.benchmarks.peers.curves import CURVES, chart_svg
from tests.benchmarks.peers.figures import Figures
from tests.benchmarks.peers.places import PLACES, READY_S, BenchCluster
from tests.benchmarks.peers.table import lines, with_figures
from tests.benchmarks.peers.tools import FOLDER, Tool, find_tools
from tests.support.clients.independent import wait_until
from tests.support.programs.terminal import ROOT

PAGE: Final = ROOT / "docs" / "benchmarks.md"
FIGURES: Final = ROOT / "docs" / "benchmarks.json"


def main() -> None:
    """Measure on each cluster, and then print the tables."""
    given = _arguments()
    began = time.monotonic()

    def say(text: str) -> None:
        sys.stderr.write(f"{time.monotonic() - began:6.0f} s  {text}\n")
        sys.stderr.flush()

    tools, versions = find_tools(say)
    figures = Figures(given.json, versions, keeps_others=bool(given.only))
    failed = []
    for name in given.only or PLACES:
        say(f"starting a cluster: {name}")
        try:
            with PLACES[name]() as place:
                measure(tools, place, figures, say)
        except Exception:  # noqa: BLE001 - the other clusters can still be measured
            say(traceback.format_exc())
            failed.append(f"--only {name}")
    if given.write and not failed:
        write(given.json)
    say("done")
    print("\n".join(lines(figures.document)))
    if failed:
        sys.exit(f"Not all was measured, and the manual is unchanged. For the rest, add: {' '.join(failed)}")


def measure(
    tools: Mapping[str, Tool], place: BenchCluster, figures: Figures, say: Callable[[str], None]
) -> None:
    """Run every measurement that applies to this cluster."""
    figures.begin(place)
    runs = 5 if place.is_small else 3
    if place.rtt_s:
        remote.measure(tools, place, figures, 3)
        return
    if not place.servers:
        least.compare_zookeeper_load(place, figures, runs)
        return
    say(f"{place.name}: commands")
    commands.measure_listing(tools, place, figures, runs)
    if not place.is_small:
        least.compare_status(tools["ktui"], place, figures, runs)
    else:
        commands.controller(tools, place, figures)
        commands.dead_address(tools, place, figures, 3)
    if place.is_small and place.mode is SandboxMode.KRAFT:
        say(f"{place.name}: a key among {commands.RECORDS:,} records")
        commands.search(tools, place, figures, 2)
        least.compare_search(tools["ktui"], place, figures, 7)
        least.compare_offsets(figures)
    say(f"{place.name}: consoles")
    consoles.measure([tools[name] for name in consoles.CONSOLES if name in tools], place, figures, runs)
    if place.is_small and place.mode is SandboxMode.KRAFT:
        say(f"{place.name}: many clusters, metrics, many topics")
        wait_until(place.is_in_sync, READY_S, "all replicas are in sync again")
        many.clusters(tools, place, figures, runs)
        exporters.measure(tools, place, figures)
        many.topics(tools, place, figures, runs)


def write(measured: Path) -> None:
    """Write the results and their charts into the manual."""
    document = json.loads(measured.read_text("utf-8"))
    FIGURES.write_text(measured.read_text("utf-8"), "utf-8")
    PAGE.write_text(with_figures(PAGE.read_text("utf-8"), document), "utf-8")
    for curve in CURVES:
        (ROOT / "screenshots" / f"{curve.file}.svg").write_text(chart_svg(document, curve), "utf-8")


def _arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="dev.py bench-peers", description=__doc__)
    parser.add_argument(
        "--only", choices=PLACES, action="append", help="this cluster, and no other; may be repeated"
    )
    parser.add_argument("--json", type=Path, default=FOLDER / "figures.json", help="where the figures go")
    parser.add_argument("--write", action="store_true", help="put them into the manual too")
    return parser.parse_args()


if __name__ == "__main__":
    main()
