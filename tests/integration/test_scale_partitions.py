"""Many partitions on simulated brokers, with a real controller."""

import json
import shlex
from collections import Counter

import pytest

from tests.integration.cluster_profiles import configured
from tests.support.clusters.big_cluster import BigCluster
from tests.support.clusters.sized_cluster import BROKERS, SizedCluster
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.commands import run_command
from tests.support.programs.process_costs import resident_mb
from tests.support.programs.terminal import Terminal, ktui
from tests.tui.clusters.known_clusters import profile

pytestmark = [pytest.mark.integration, pytest.mark.extended]

TOPICS = 2_000


def test_console_shows_200_000_partitions_in_less_than_250_mb():
    with BigCluster(TOPICS, 100, session_timeout_s=60) as cluster:
        for options in ((), ("--live-log", "--bootstrap-controller", cluster.bootstrap_controllers)):
            with Terminal(
                ktui("-b", cluster.bootstrap_servers, "--screen", "partitions", *options)
            ) as terminal:
                terminal.wait_for("200,000 of 200,000", SERVER_PATIENCE_S)
                terminal.wait_for("live")
                terminal.press_and_wait("end", cluster.topic_names[-1])
                assert resident_mb(terminal.pid) < 250


def test_console_follows_a_million_partitions_in_less_than_250_mb():
    with BigCluster(10_000, 100, session_timeout_s=60) as cluster:
        options = ("--live-log", "--bootstrap-controller", cluster.bootstrap_controllers)
        with Terminal(ktui("-b", cluster.bootstrap_servers, "--screen", "partitions", *options)) as terminal:
            terminal.wait_for("1,000,000 of 1,000,000", SERVER_PATIENCE_S)
            terminal.wait_for("live")
            terminal.press_and_wait("end", cluster.topic_names[-1])
            cluster.create_topic("new", 3)
            terminal.wait_for("of 1,000,003", SERVER_PATIENCE_S)
            assert resident_mb(terminal.pid) < 250


def test_cluster_list_shows_twenty_clusters_in_less_than_200_mb(tmp_path):
    with BigCluster(100, 10, simulated_broker_count=3, session_timeout_s=60) as cluster:
        env = configured(tmp_path, *(profile(f"c{n}", cluster.bootstrap_servers) for n in range(20)))
        with Terminal(ktui(), columns=160, rows=45, env=env) as terminal:
            terminal.wait_for(lambda lines: sum(" 1,000 " in line for line in lines) >= 20, SERVER_PATIENCE_S)
            assert resident_mb(terminal.pid) < 200


@pytest.fixture(scope="module")
def sized():
    with SizedCluster(TOPICS) as cluster:
        yield cluster


def test_balance_plan_reads_the_size_of_thirty_brokers_and_evens_them_out(sized):
    plan = json.loads(
        run_command(ktui("partition", "balance", "--json", "-b", sized.bootstrap_servers)).stdout
    )
    usage = [entry for entry in plan["brokers"] if entry["broker"] in BROKERS]
    stored = {broker: sized.stored_bytes(broker) for broker in BROKERS}
    assert {entry["broker"]: entry["before_bytes"] for entry in usage} == stored
    mean = sum(stored.values()) / len(stored)
    assert max(stored.values()) > 1.2 * mean
    assert max(entry["after_bytes"] for entry in usage) < 1.06 * mean


def test_review_finds_every_unused_topic_and_keeps_its_progress_out_of_the_json(sized, tmp_path):
    command = ktui("topic", "review", "--json", "-b", sized.bootstrap_servers)
    file = tmp_path / "review.json"
    with Terminal(
        ["/bin/sh", "-c", f"{shlex.join(command)} > {shlex.quote(str(file))}"], keeps_bytes=True
    ) as terminal:
        assert terminal.wait_exit(SERVER_PATIENCE_S) == 0
    review = json.loads(file.read_text())
    kinds = Counter(finding["kind"] for finding in review["findings"])
    assert review["complete"], review["faults"]
    assert (review["topics"], kinds["never-written"], kinds["idle"]) == (TOPICS, TOPICS // 50, TOPICS // 20)
    assert b"(1,000 of 2,000)" in terminal.raw
