"""Reading more records than fit in ktui's memory limits."""

import json
import time

import pytest

from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from tests.integration.backups import create, producer
from tests.integration.real import Real
from tests.support.clients.steady_producer import SteadyProducers
from tests.support.clusters.factory import running_sandbox
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.measured_runs import measure
from tests.support.programs.process_costs import resident_mb
from tests.support.programs.terminal import Terminal, ktui

pytestmark = [pytest.mark.integration, pytest.mark.extended]

RECORDS = 500_000
KEYS = 2_000_000


@pytest.fixture(scope="module")
def real(tmp_path_factory):
    spec = SandboxSpec(SandboxMode.KRAFT, tmp_path_factory.mktemp("cluster"), 1, 1, is_combined=True)
    with running_sandbox(spec) as sandbox:
        yield Real.of(sandbox, tmp_path_factory.mktemp("state"))


@pytest.fixture(scope="module")
def large_topic(real):
    """Write 250 MB."""
    return filled(real, RECORDS, b'{"status":"paid","note":"%s"}' % (b"x" * 473))


def filled(real, count, value):
    topic = create(real, 3)
    writer = producer(real, enable_idempotence=True)
    for first in range(0, count, 50_000):
        for number in range(first, first + 50_000):
            writer.produce(topic, value, b"k%d" % number)
        assert writer.flush(SERVER_PATIENCE_S) == 0
    return topic


def run(real, *words, limit_mb=200, succeeds=True):
    result = measure(ktui(*words, "-b", real.cluster.bootstrap_servers), real.env)
    assert (result.code == 0) is succeeds, result.errors
    assert result.resident_mb < limit_mb
    return result


def test_backup_and_restore_use_less_than_200_mb(real, large_topic, tmp_path):
    file = str(tmp_path / "backup.gz")
    run(real, "topic", "backup", large_topic, file)
    run(real, "topic", "restore", file, "--as", "restored", "--execute")
    assert sum(real.bounds("restored", partition)[1] for partition in range(3)) == RECORDS


def test_key_search_reads_every_record_in_less_than_150_mb(real, large_topic):
    result = run(real, "tail", large_topic, "--key", "absent", "--json", limit_mb=150)
    summary = json.loads(result.errors)
    assert (summary["seen"], summary["matched"], summary["complete"]) == (RECORDS, 0, True)


def test_count_by_field_uses_less_than_200_mb(real, large_topic):
    result = run(real, "tail", large_topic, "--count-by", ".status", "--csv")
    assert result.output.splitlines()[1:] == [f"paid,{RECORDS}"]


def test_queries_on_two_million_keys_stay_within_their_memory_limits(real):
    topic = filled(real, KEYS, b"1")
    assert "Too many distinct" in run(real, "tail", topic, "--count-by", "key", succeeds=False).errors
    assert int(run(real, "tail", topic, "--latest-per-key", "--count", limit_mb=400).output) == KEYS


@pytest.mark.parametrize("kind", ["fast", "slow", "stalled"])
def test_console_follows_a_busy_topic_without_loss_on_any_terminal(real, kind):
    topic = create(real, 3)
    servers = real.cluster.bootstrap_servers
    with Terminal(ktui("-b", servers, "--screen", "tail", "--topic", topic), columns=160) as terminal:
        terminal.wait_for("New records will appear here.")
        before = terminal.bytes_received
        began = time.monotonic()
        with SteadyProducers(servers, 10, {topic: 50_000}) as producers:
            terminal.wait_for("following")
            if kind == "stalled":
                terminal.stall()
            elif kind == "slow":
                terminal.slow_down(5_000)
        assert (terminal.bytes_received - before) / (time.monotonic() - began) < 100_000
        assert resident_mb(terminal.pid) < 200
        terminal.resume()
        total = f"{producers.acknowledged[topic].counts[-1]:,} records:"
        terminal.wait_for(lambda lines: any(line.startswith(total) for line in lines), SERVER_PATIENCE_S)
        terminal.press_and_wait("f", "Paused")
        assert resident_mb(terminal.pid) < 200
