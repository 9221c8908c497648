"""Searching several topics of a real cluster, from the shell and the console."""

import json
import signal
import time
from collections.abc import Callable
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.records.partitioning.partitioners import partition_for_key
from ktui.adapters.sandbox.cluster import Sandbox
from tests.integration.ktui_process import begin, run
from tests.integration.produced_topics import read_topic
from tests.support.patience import SERVER_PATIENCE_S, SHORT_TIMEOUT_S
from tests.support.programs.terminal import Terminal, ktui
from tests.support.tails import TrackingProducer

pytestmark = pytest.mark.integration
TRACE: Final = "4bf92f3577b34da6a3ce929d0e0e4736"
HEADERS: Final = (
    ("traceparent", f"00-{TRACE}-{'1' * 16}-01"),
    ("note", TRACE),
    ("b3", f"{TRACE}-{'2' * 16}-1"),
)


@pytest.fixture
def steps(cluster: Sandbox, new_topic: Callable[..., str]) -> list[str]:
    """Three topics with 200 orders. c42 goes through the last one, then the first, and never reaches the second."""
    topics = [new_topic(4) for _ in HEADERS]
    now = round(time.time() * 1000)
    for topic, (name, value), delay in zip(topics, HEADERS, (1_500, 700, 0), strict=True):
        pen = TrackingProducer(cluster.bootstrap_servers, topic)
        for number in range(200):
            if (number, topic) != (42, topics[1]):
                headers = [(name, value.encode())] if number in (42, 43) else []
                at = now - 60_000 + 10 * number + delay
                pen.write(b"c%d" % number, b'{"order":%d,"amount":194}' % number, headers, timestamp=at)
        pen.flush()
    return topics


def test_multi_topic_search_by_key_or_trace_id_prints_its_matches_in_timestamp_order(
    cluster: Sandbox, steps: list[str]
) -> None:
    first, gap, last = steps
    by_key = run(cluster, f"{first}*", gap, last, "--key", "c42", "--from", "-1h")
    assert [line.split()[1:3] for line in by_key.stdout.splitlines()][1:] == [["+1.5s", first]]
    assert by_key.stdout.split()[1] == last
    assert f"Found in 2 of 3 topics; not in {gap} among the records since 2" in by_key.stderr
    assert ", 12 partitions in 3 topics" in by_key.stderr

    by_trace = run(cluster, *steps, "--trace", TRACE, "--where", "order = 43", "--json")
    assert [json.loads(line)["topic"] for line in by_trace.stdout.splitlines()] == [last, first]
    summary = json.loads(by_trace.stderr)
    assert (summary["no_match_in"], summary["seen"], summary["complete"]) == ([gap], 599, True)
    assert [topic["partitions_read"] for topic in summary["topics"]] == [[0, 1, 2, 3]] * 3

    times = [json.loads(line)["timestamp"] for line in run(cluster, *steps, "--json").stdout.splitlines()]
    assert (len(times), times) == (599, sorted(times))

    slip = run(cluster, first, f"{gap}x", "--key", "c42")
    assert (slip.returncode, slip.stdout) == (1, "")
    assert f"Topic {gap}x does not exist" in slip.stderr


def test_search_is_reported_as_incomplete_if_an_open_transaction_blocks_later_records(
    cluster: Sandbox, steps: list[str]
) -> None:
    first, gap, _ = steps
    pen = TrackingProducer(cluster.bootstrap_servers, gap)
    pen.write(b"c42", b"misplaced", partition=(partition_for_key("murmur2", b"c42", 4) + 1) % 4)
    for number in range(1_000):  # Keeps it out of the samples.
        pen.write(b"later-%d" % number, b"x")
    pen.flush()
    assert "Found in both topics." in run(cluster, first, gap, "--key", "c42").stderr

    other = TrackingProducer(cluster.bootstrap_servers, gap, **{"transactional.id": gap})
    other.producer.init_transactions(SERVER_PATIENCE_S)
    other.producer.begin_transaction()
    try:
        other.write(None, b"open", partition=0)
        other.flush()
        pen.write(None, b"wanted", partition=0)
        pen.flush()
        blocked = run(cluster, first, gap, "--where", "wanted", "--json", "--timeout", str(SHORT_TIMEOUT_S))
    finally:
        other.producer.abort_transaction(SERVER_PATIENCE_S)
    summary = json.loads(blocked.stderr)
    assert blocked.returncode == 2
    assert (summary["no_match_in"], summary["held_back"], summary["complete"]) == ([first], 2, False)


@pytest.mark.extended
def test_multi_topic_search_in_follow_mode_prints_new_matches_until_interrupted(
    cluster: Sandbox, steps: list[str]
) -> None:
    with begin(cluster, *steps, "--key", "c42", "--from", "earliest", "-f", "--json") as process:
        try:
            assert process.stdout is not None
            assert [json.loads(process.stdout.readline())["topic"] for _ in range(2)] == [steps[2], steps[0]]
            pen = TrackingProducer(cluster.bootstrap_servers, steps[1])
            pen.write(b"c42", b"late")
            pen.flush()
            assert json.loads(process.stdout.readline())["value"] == "late"
            process.send_signal(signal.SIGINT)
            summary = json.loads(process.communicate(timeout=SERVER_PATIENCE_S)[1])
        finally:
            process.kill()
    assert (process.returncode, summary["stopped"], summary["matched"], summary["no_match_in"]) == (
        130,
        "interrupt",
        3,
        [],
    )


@pytest.mark.extended
def test_multi_topic_search_prints_the_matches_found_so_far_when_interrupted(
    cluster: Sandbox, new_topic: Callable[..., str]
) -> None:
    """The match is newer than the whole large topic, so it is held back until the search is stopped."""
    large = new_topic(1)
    small = new_topic(1)
    for topic, count, value in ((large, 3_000, b"x" * 1_000), (small, 1, b"wanted")):
        pen = TrackingProducer(cluster.bootstrap_servers, topic, **{"batch.size": 4_000})
        for _ in range(count):
            pen.write(None, value)
        pen.flush()
    with begin(cluster, large, small, "--where", "wanted", "--max-bytes-per-second", "20000") as process:
        try:
            assert process.stderr is not None
            assert "up to 3,001 records (about 2.9 MiB) to read in 2 partitions" in process.stderr.readline()
            process.send_signal(signal.SIGINT)
            printed, err = process.communicate(timeout=SERVER_PATIENCE_S)
        finally:
            process.kill()
    assert printed.endswith("wanted\n")
    assert f"Found in 1 of 2 topics; {large} not fully searched." in err


def test_console_edits_and_resends_a_record_found_by_a_multi_topic_search(
    cluster: Sandbox, steps: list[str], tmp_path: Path
) -> None:
    first, gap, _ = steps
    command = ktui("-b", cluster.bootstrap_servers)
    with Terminal(command, columns=120, rows=30, env={"XDG_STATE_HOME": str(tmp_path)}) as terminal:
        terminal.wait_for("brokers", SERVER_PATIENCE_S)
        terminal.type(f":tail {','.join(steps)} c42")
        terminal.press("enter")
        terminal.wait_for(f"Found in 2 of 3 topics; not in {gap}.", SERVER_PATIENCE_S)
        terminal.press("P")
        terminal.wait_for("The partition has no newer record with this key.", SERVER_PATIENCE_S)
        terminal.press("down", "0")
        terminal.wait_for("~ amount: 194 → 1940", SERVER_PATIENCE_S)
        terminal.press("ctrl+s")
        terminal.wait_for(f"Written to {first}", SERVER_PATIENCE_S)
        terminal.wait_for("changed since this key's previous record", SERVER_PATIENCE_S)
        terminal.wait_for("amount 194 → 1940", SERVER_PATIENCE_S)
    old, new = (one for one in read_topic(cluster.bootstrap_servers, first) if one.key == b"c42")
    assert (new.partition, new.headers, new.value) == (
        old.partition,
        old.headers,
        b'{"order":42,"amount":1940}',
    )
