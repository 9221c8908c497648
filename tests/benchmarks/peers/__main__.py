"""Compare ktui with other tools: `python3 dev.py bench-peers --help`."""

import argparse
import json
import shlex
import sys
import time
import traceback
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Final

from ktui.adapters.sandbox.spec import SandboxMode
from tests.benchmarks.peers import baselines, broker_cpu, commands, consoles, exporters, fan_out, remote
from tests.benchmarks.peers.clusters import BENCH_CLUSTERS, BenchCluster
from tests.benchmarks.peers.curves import CURVES, chart_svg
from tests.benchmarks.peers.figures import TRIALS, Figures
from tests.benchmarks.peers.survey.lab import running_lab
from tests.benchmarks.peers.survey.row import SIZES
from tests.benchmarks.peers.survey.runner import HEADING, survey
from tests.benchmarks.peers.table import headlines, lines, published, with_figures
from tests.benchmarks.peers.tools import KTUI, PEERS_DIR, Tool, find_tools, kaskade
from tests.support.programs.terminal import ROOT

PAGE: Final = ROOT / "docs" / "reference" / "benchmarks.md"
FIGURES: Final = ROOT / "docs" / "reference" / "benchmarks.json"


def main() -> None:
    """Measure on each cluster, and then print the tables."""
    options = _arguments()
    began = time.monotonic()

    def log(text: str) -> None:
        sys.stderr.write(f"{time.monotonic() - began:6.0f} s  {text}\n")
        sys.stderr.flush()

    if options.broker_cpu:
        broker_cpu.main()
        return
    if options.startup:
        compare_startup(log)
        return
    if options.survey is not None:
        run_survey(options)
        return
    tools, versions = find_tools(log)
    figures = Figures(options.json, versions, keeps_others=bool(options.only))
    failed = []
    for name in options.only or BENCH_CLUSTERS:
        log(f"starting a cluster: {name}")
        try:
            with BENCH_CLUSTERS[name]() as cluster:
                measure(tools, cluster, figures, log)
        except Exception:  # noqa: BLE001 - the other clusters can still be measured
            log(traceback.format_exc())
            failed.append(f"--only {name}")
    if options.write and not failed:
        write(options.json)
    log("done")
    print("\n".join(lines(published(figures.document))))
    if failed:
        sys.exit(f"Some clusters failed, so the manual is unchanged. To retry them, add: {' '.join(failed)}")


def run_survey(options: argparse.Namespace) -> None:
    """Print the survey's table row by row, and exit with an error if a tool failed or gave a wrong result."""
    failed = []
    with running_lab(shlex.join(KTUI.words)) as lab:
        print(HEADING)
        for result in survey(lab, options.survey, options.size or SIZES, options.trials):
            print(result.line, flush=True)
            failed += [result.name] if result.failure else []
    if failed:
        sys.exit(f"These rows failed: {'; '.join(failed)}")


def compare_startup(log: Callable[[str], None]) -> None:
    """Print the start-up times and memory of ktui and kaskade on the small KRaft cluster."""
    tools = (KTUI, kaskade(log))
    figures = Figures(
        PEERS_DIR / "startup.json", {tool.name: tool.version for tool in tools}, keeps_others=False
    )
    with BENCH_CLUSTERS["kraft"]() as cluster:
        figures.begin(cluster)
        consoles.measure_startup(tools, cluster, figures, 9)
    print("\n".join(lines(figures.document)))


def measure(
    tools: Mapping[str, Tool], cluster: BenchCluster, figures: Figures, log: Callable[[str], None]
) -> None:
    """Run every measurement that applies to this cluster."""
    figures.begin(cluster)
    runs = 5 if cluster.is_small else TRIALS
    if cluster.rtt_s:
        remote.measure(tools, cluster, figures, TRIALS)
        return
    if not cluster.servers:
        baselines.compare_zookeeper_load(cluster, figures, runs)
        return
    log(f"{cluster.name}: commands")
    commands.measure_listing(tools, cluster, figures, runs)
    if not cluster.is_small:
        baselines.compare_status(tools["ktui"], cluster, figures, runs)
    else:
        commands.controller(tools, cluster, figures)
        commands.dead_address(tools, cluster, figures, TRIALS)
    if cluster.is_small and cluster.mode is SandboxMode.KRAFT:
        log(f"{cluster.name}: a key among {commands.RECORDS:,} records")
        commands.search(tools, cluster, figures, TRIALS)
        baselines.compare_search(tools["ktui"], cluster, figures, 7)
        baselines.compare_offsets(figures)
    log(f"{cluster.name}: consoles")
    consoles.measure([tools[name] for name in consoles.CONSOLES if name in tools], cluster, figures, runs)
    if cluster.is_small and cluster.mode is SandboxMode.KRAFT:
        log(f"{cluster.name}: many clusters, metrics, many topics")
        fan_out.measure_status(tools, cluster, figures, runs)
        exporters.measure(tools, cluster, figures)
        fan_out.measure_search(tools, cluster, figures, runs)


def write(measured: Path) -> None:
    """Write the results and their charts into the manual."""
    document = published(json.loads(measured.read_text("utf-8")))
    FIGURES.write_text(json.dumps(document, indent=1) + "\n", "utf-8")
    PAGE.write_text(with_figures(PAGE.read_text("utf-8"), headlines(document)), "utf-8")
    for curve in CURVES:
        (ROOT / "screenshots" / f"{curve.file}.svg").write_text(chart_svg(document, curve), "utf-8")


def _arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="dev.py bench-peers", description=__doc__)
    parser.add_argument(
        "--only", choices=BENCH_CLUSTERS, action="append", help="measure only this cluster (repeatable)"
    )
    parser.add_argument(
        "--json", type=Path, default=PEERS_DIR / "figures.json", help="write the results to this file"
    )
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--write", action="store_true", help="also update the manual")
    mode.add_argument(
        "--startup", action="store_true", help="compare only start-up and memory, with kaskade on 200 topics"
    )
    mode.add_argument(
        "--broker-cpu", action="store_true", help="measure only the CPU that idle consoles cost a broker"
    )
    mode.add_argument(
        "--survey",
        nargs="?",
        const="",
        metavar="REGEX",
        help="time every command and screen, or the rows that match, beside kcat and a confluent-kafka script",
    )
    parser.add_argument("--size", choices=SIZES, action="append", help="survey only this size")
    parser.add_argument("--trials", type=int, default=TRIALS, help="the number of trials in the survey")
    return parser.parse_args()


if __name__ == "__main__":
    main()
