"""The main commands and the console's first row on 200 topics that are 300 ms away, each beside kcat."""

from __future__ import annotations

import shlex
import shutil
import statistics
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import partial
from typing import Final

import pytest

from ktui import __version__
from ktui.adapters.sandbox.security.secured_files import ADMIN, read_passwords
from ktui.adapters.sandbox.spec import SandboxMode
from tests.benchmarks.peers.clusters import BenchCluster, with_topics
from tests.benchmarks.peers.commands import SEARCHED, fill
from tests.benchmarks.peers.consoles import open_console, until_first_row
from tests.benchmarks.peers.exporters import make_groups
from tests.benchmarks.peers.remote import RECORDS, commands_by_row
from tests.benchmarks.peers.runs import Command, in_parallel, run
from tests.benchmarks.peers.tools import Tool
from tests.benchmarks.targets import judge
from tests.integration.secured import Secured
from tests.support.figures import Report
from tests.support.network.slow_link import SlowLink
from tests.support.programs.terminal import ktui

KCAT: Final = shutil.which("kcat")
pytestmark = [
    pytest.mark.bench,
    pytest.mark.timeout(900),
    pytest.mark.skipif(KCAT is None, reason="kcat is not on PATH"),
]

ROUND_TRIP_S: Final = 0.3
RUNS: Final = 5
LIMIT_FACTOR: Final = 1.25
"""How far a ratio may miss its target before the test fails."""


@dataclass
class Distant:
    """A cluster behind a delaying proxy, with one bootstrap address for each listener."""

    cluster: Secured
    bench_cluster: BenchCluster
    link: SlowLink
    plaintext: str
    sasl_ssl: str

    def seconds(self, tool: str, row: str, *options: str) -> float:
        """Run a tool's command for a row of the comparison, and check its output."""
        arguments, expected, times = commands_by_row(self.bench_cluster)[row][tool]
        program = shlex.join(ktui() if tool == "ktui" else [str(KCAT)])
        connection = shlex.join(options or ("-b", self.plaintext))
        line = f"{program} {arguments} {connection} <<< record && echo succeeded"
        ran = run(Command(in_parallel([line]), expected, times))
        assert not isinstance(ran, str), f"{tool} {arguments}: {ran}"
        return ran.seconds

    def first_row_s(self) -> float:
        """Return the console's time to its first topic row with TLS and SCRAM."""
        console = Tool("ktui", __version__, (*ktui(), "-c", str(self.cluster.way("scram-sha-512"))))
        bench_cluster = replace(self.bench_cluster, servers=self.sasl_ssl)
        with open_console(console, bench_cluster) as terminal:
            return until_first_row(console, bench_cluster, terminal)

    def kcat_with_login_s(self) -> float:
        """Return the time of `kcat -L` with TLS and PLAIN, plus the one round trip that SCRAM would add.

        Kafka 4 rejects the SCRAM nonce of librdkafka before 2.6.1. Version 2.16 logs in twice, which would favour ktui.
        """
        settings = {
            "security.protocol": "SASL_SSL",
            "ssl.ca.location": self.cluster.file("authority.pem"),
            "sasl.mechanism": "PLAIN",
            "sasl.username": ADMIN,
            "sasl.password": read_passwords(self.cluster.folder, self.cluster.saved)[ADMIN],
        }
        options = (f"-X{name}={value}" for name, value in settings.items())
        return self.seconds("kcat", "remote_topics", "-b", self.sasl_ssl, *options) + ROUND_TRIP_S


@pytest.fixture(scope="module")
def distant(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Distant]:
    folder, state = tmp_path_factory.mktemp("distant"), tmp_path_factory.mktemp("state")
    cluster = Secured(SandboxMode.KRAFT, folder, state, brokers=3)
    try:
        cluster.sandbox.up()
        bench_cluster = with_topics(cluster.sandbox, SandboxMode.KRAFT)
        make_groups(bench_cluster)
        fill(bench_cluster.servers, SEARCHED, 1, RECORDS)
        with SlowLink(ROUND_TRIP_S) as link:
            link.route(bench_cluster.coordinators)
            plaintext = link.route(bench_cluster.servers)
            sasl_ssl = link.route(cluster.at("SASL"), pem=cluster.file("server.pem"))
            yield Distant(cluster, bench_cluster, link, plaintext.split(",")[0], sasl_ssl.split(",")[0])
    finally:
        cluster.sandbox.down(deletes_data=True, at_once=True)


def compare(
    report: Report, link: SlowLink, name: str, tools: dict[str, Callable[[], float]], target: float
) -> None:
    """Run the tools in turn, and judge the ratio of their medians. The first round is not counted."""
    seconds: dict[str, list[float]] = {tool: [] for tool in tools}
    round_trips: dict[str, list[int]] = {tool: [] for tool in tools}
    for _ in range(RUNS + 1):
        for tool, measure in tools.items():
            link.exchanges.clear()
            seconds[tool].append(measure())
            round_trips[tool].append(link.round_trips())
    medians = {tool: statistics.median(taken[1:]) for tool, taken in seconds.items()}
    for tool, median in medians.items():
        report(f"{name}, {tool}", f"{median:.2f} s, {statistics.median(round_trips[tool][1:])} round trips")
    judge(report, name, medians["ktui"] / medians["kcat"], target=target, limit=LIMIT_FACTOR * target)


@pytest.mark.parametrize(
    ("name", "row", "target"),
    [
        ("topic list", "remote_topics", 2.5),
        ("topic describe", "remote_topic", 2.5),
        ("produce", "remote_produce", 1.6),
        ("last five records", "remote_tail", 1.2),
    ],
    ids=["list", "describe", "produce", "tail"],
)
def test_commands_on_a_high_latency_cluster_are_nearly_as_fast_as_kcat(
    distant: Distant, report: Report, name: str, row: str, target: float
) -> None:
    tools: dict[str, Callable[[], float]] = {
        tool: partial(distant.seconds, tool, row) for tool in ("ktui", "kcat")
    }
    compare(report, distant.link, name, tools, target)


def test_first_topic_row_with_tls_and_scram_appears_nearly_as_fast_as_with_kcat(
    distant: Distant, report: Report
) -> None:
    tools: dict[str, Callable[[], float]] = {"ktui": distant.first_row_s, "kcat": distant.kcat_with_login_s}
    compare(report, distant.link, "first topic row with TLS and SCRAM (kcat: PLAIN + 0.3 s)", tools, 1.5)
