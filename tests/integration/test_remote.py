"""A healthy cluster behind a link with 300 ms latency and 2 Mbit/s, with SASL_SSL authentication that takes 3 s."""

import json
import random
import subprocess
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Final

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from ktui.adapters.sandbox.spec import FaultAction, SandboxMode
from tests.integration.secured import PLAINTEXT, Secured
from tests.support.clients.independent import retry_transient, wait_until
from tests.support.clusters.factory import discard
from tests.support.network.slow_link import SlowLink
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.terminal import Terminal, ktui
from tests.support.programs.watch_process import WatchProcess

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.timeout(1_200)]

RUN_S: Final = 300.0
DROP_AFTER_S: Final = 90.0
DROP_S: Final = 20.0
SAMPLE_S: Final = 0.5
TOPIC: Final = "orders"
GROUP: Final = "billing"
UNREACHABLE: Final = "cluster-unreachable"


@dataclass
class Remote:
    """A secured cluster, and the options that reach it through a slow link."""

    cluster: Secured
    link: SlowLink
    options: list[str]

    def run(self, *args: str, stdin: str = "", with_notes: bool = False) -> str:
        """Run a command that must succeed, and return its output."""
        result = subprocess.run(
            ktui(*args, *self.options),
            env=self.cluster.env,
            input=stdin,
            capture_output=True,
            text=True,
            timeout=SERVER_PATIENCE_S,
            check=False,
        )
        assert result.returncode == 0, result.stdout + result.stderr
        assert not any(word in result.stderr for word in ("respon", "timed out", "out of order")), (
            result.stderr
        )
        return result.stdout + result.stderr if with_notes else result.stdout


def _fill(cluster: Secured) -> None:
    """Write a 950 kB batch to each of three partitions, and commit offsets that leave a lag of 12."""
    cluster.client.create(TOPIC, 3, 3)
    servers = {"bootstrap.servers": cluster.at(PLAINTEXT)}
    rng = random.Random(1)
    producer = Producer({**servers, "linger.ms": 1_000})
    for number in range(30):
        producer.produce(TOPIC, rng.randbytes(47_500).hex(), f"key-{number}", partition=number % 3)
    assert producer.flush(SERVER_PATIENCE_S) == 0
    consumer = Consumer({**servers, "group.id": GROUP})
    offsets = [TopicPartition(TOPIC, index, 6) for index in range(3)]
    retry_transient(lambda: consumer.commit(offsets=offsets, asynchronous=False))
    consumer.close()


@pytest.fixture(
    scope="module",
    params=[
        pytest.param(mode, id=mode.value, marks=getattr(pytest.mark, mode.value)) for mode in SandboxMode
    ],
)
def remote(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Remote]:
    cluster = Secured(
        request.param,
        tmp_path_factory.mktemp("remote"),
        tmp_path_factory.mktemp("state"),
        brokers=3,
        has_faults=True,
    )
    try:
        cluster.sandbox.up()
        _fill(cluster)
        with SlowLink(rtt_s=0.3, mbit=2, login_s=3) as link:
            servers = link.route(cluster.at("SASL"), pem=cluster.file("server.pem"))
            yield Remote(cluster, link, ["-b", servers, "-c", str(cluster.way("scram-sha-512"))])
    finally:
        discard(cluster.sandbox)


def test_status_reports_a_healthy_cluster_with_no_unknown_values_over_a_slow_network(remote: Remote) -> None:
    output = remote.run("status")
    assert output.splitlines()[0] == "No problems found", output
    assert "unknown" not in output, output


def test_topic_and_group_commands_report_correct_offsets_and_lag_over_a_slow_network(remote: Remote) -> None:
    assert TOPIC in remote.run("topic", "list").split()
    topic = json.loads(remote.run("topic", "describe", TOPIC, "--json"))
    assert [partition["latest"] for partition in topic["topics"][0]["partitions"]] == [10] * 3
    assert "12" in remote.run("group", "list", "--lag").partition(GROUP)[2].split()
    assert json.loads(remote.run("group", "describe", GROUP, "--json"))["groups"][0]["lag"] == 12


def test_tail_reads_large_batches_over_a_slow_network(remote: Remote) -> None:
    lines = remote.run("tail", TOPIC, "--from", "-10", "--json").splitlines()
    assert len(lines) == 30


def test_topic_create_and_produce_succeed_over_a_slow_network(remote: Remote) -> None:
    remote.run("topic", "create", "fresh", "--partitions", "1", "--replication-factor", "3")
    assert len(remote.cluster.client.topic("fresh")) == 1
    remote.run("produce", "fresh", stdin="hello\n")
    assert "hello" in remote.cluster.done(PLAINTEXT, None, "tail", "fresh", "--from", "-1")
    assert GROUP in remote.run("topic", "delete", TOPIC, "--dry-run", with_notes=True)


@dataclass
class Observers:
    """The console and `watch`, side by side."""

    console: Terminal
    watch: WatchProcess

    def problems(self) -> set[str]:
        """Return the kinds of the warnings and critical problems that `watch` exports."""
        return {
            series.partition('kind="')[2].partition('"')[0]
            for series in self.watch.samples()
            if series.startswith("ktui_problem{") and ('"red"' in series or '"amber"' in series)
        }

    def are_healthy(self, *, may_be_unreachable: bool = False) -> bool:
        """Return whether both report a healthy cluster. Fails if either reports a false problem."""
        problems = self.problems()
        header = self.console.screen_text()[0]
        allowed = {UNREACHABLE} if may_be_unreachable else set()
        assert problems <= allowed, self.report()
        is_cut_off = may_be_unreachable and ("STALE" in header or "unreachable" in header)
        assert is_cut_off or not ("✕" in header or "▲" in header), self.report()
        return (
            not problems
            and self.watch.samples().get("ktui_up") == 1
            and ("● OK" in header or "○ OK" in header)
        )

    def stay_healthy(self, until: float) -> None:
        while time.monotonic() < until:
            assert self.are_healthy(), self.report()
            time.sleep(SAMPLE_S)

    def report(self) -> str:
        return f"{self.console.screen()}\n{self.watch.printed}"


def test_console_and_watch_report_no_broker_failure_if_a_slow_network_drops_briefly(
    remote: Remote, tmp_path: Path
) -> None:
    console = Terminal(ktui(*remote.options), columns=160, rows=45, env=remote.cluster.env)
    with console, WatchProcess(tmp_path, *remote.options) as watch:
        both = Observers(console, watch)
        wait_until(both.are_healthy, SERVER_PATIENCE_S, "both have connected")
        started_at = time.monotonic()
        both.stay_healthy(started_at + DROP_AFTER_S)
        with remote.link.dropped():
            while time.monotonic() < started_at + DROP_AFTER_S + DROP_S:
                both.are_healthy(may_be_unreachable=True)
                time.sleep(SAMPLE_S)
            assert not both.are_healthy(may_be_unreachable=True)
        wait_until(
            lambda: both.are_healthy(may_be_unreachable=True), SERVER_PATIENCE_S, "both have recovered"
        )
        both.stay_healthy(started_at + RUN_S - 60)
        console.wait_for(lambda lines: "● OK" in lines[0], SERVER_PATIENCE_S)
        assert not [series for series in watch.samples() if series.startswith("ktui_not_known")], (
            both.report()
        )
        remote.link.exchanges.clear()
        both.stay_healthy(started_at + RUN_S)
        assert remote.link.counts()["SaslHandshake"] <= 6  # Lanes that were idle for a minute reconnect.

        broker = next(
            node for node in remote.cluster.sandbox.status().nodes if node.name.startswith("broker")
        )
        remote.cluster.sandbox.inject_fault(FaultAction.KILL, broker.name)
        wait_until(lambda: "broker-missing" in both.problems(), SERVER_PATIENCE_S, "watch reports the broker")
        console.wait_for(lambda lines: f"broker {broker.id}" in lines[0].lower(), SERVER_PATIENCE_S)
