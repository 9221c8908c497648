"""Dead-letter records on real brokers: counted by cause, and sent back exactly once even if ktui is killed."""

import json
import random
import signal
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import Final
from uuid import uuid4
from zlib import crc32

import pytest
from confluent_kafka import Consumer, TopicPartition

from ktui.adapters.sandbox.cluster import Sandbox
from tests.integration.real import ROOT, Real
from tests.support.clients.dead_letters import (
    Written,
    quarkus_headers,
    read_all,
    spring_headers,
    streams_headers,
    write,
)
from tests.support.clients.independent import retry_transient, wait_until
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.killed_in_batch import STEPS
from tests.support.programs.terminal import Terminal, ktui

pytestmark = pytest.mark.integration
NewTopic = Callable[..., str]
TRACE: Final = ("traceparent", b"00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01")
ONCE: Final = ("ktui-sent-back", b"1")


@pytest.fixture
def real(cluster: Sandbox, tmp_path: Path) -> Real:
    return Real.of(cluster, tmp_path)


def fill(real: Real, dlq: str, target: str, count: int) -> list[Written]:
    """Write binary dead-letter records with two causes, and return the records expected in the target."""
    chance = random.Random(count)
    due = [
        Written(target, n % 3, b"\xff%d" % n, chance.randbytes(chance.randrange(200)), (TRACE, ONCE))
        for n in range(count)
    ]
    letters = (
        Written(
            dlq,
            n % 2,
            one.key,
            one.value,
            (TRACE, *spring_headers(target, n % 3, n, f"x.{'AB'[n % 5 < 1]}", "no")),
        )
        for n, one in enumerate(due)
    )
    write(real.cluster.bootstrap_servers, letters, **{"compression.type": "lz4"})
    return due


def test_dlq_redrive_finds_the_source_topic_in_spring_or_quarkus_or_kafka_streams_headers(
    real: Real, new_topic: NewTopic
) -> None:
    servers = real.cluster.bootstrap_servers
    dlq = new_topic(2)
    writers = {new_topic(2): spring_headers, new_topic(2): quarkus_headers, new_topic(2): streams_headers}
    counts = dict(zip(writers, (5, 3, 2), strict=True))
    originals = [
        Written(name, 1, b"k%d" % n, b"\0%d" % n, (TRACE,)) for name in writers for n in range(counts[name])
    ]
    write(servers, originals)
    for name, headers_of in writers.items():
        own = () if headers_of is streams_headers else (TRACE,)
        headers = (
            headers_of(name, 1, n, "com.shop.Unknown", f"no customer c{n}") for n in range(counts[name])
        )
        write(
            servers, (Written(dlq, 0, b"k%d" % n, b"\0%d" % n, (*own, *one)) for n, one in enumerate(headers))
        )
    group = f"reports-{uuid4().hex[:8]}"
    first = next(iter(writers))
    reader = Consumer({"bootstrap.servers": servers, "group.id": group})
    retry_transient(lambda: reader.commit(offsets=[TopicPartition(first, 1, 1)], asynchronous=False))
    reader.close()

    document = json.loads(real.done("dlq", "causes", dlq, "--json"))
    assert document["read"] == {"partitions": 2, "records": 10, "complete": True}
    assert [(one["topic"], one["exception"], one["message"], one["count"]) for one in document["causes"]] == [
        (name, "com.shop.Unknown", "no customer #", count) for name, count in counts.items()
    ]
    ran = real.ktui("dlq", "send-back", dlq, "--wait", "0", "--execute")
    assert ran.returncode == 0, ran.stderr
    assert (
        f"group {group} (no members) reads {first} and will receive these 5 records a second time."
        in ran.stderr
    )
    for name in writers:
        before = [one for one in originals if one.topic == name]
        assert read_all(servers, name, "read_uncommitted") == [
            *before,
            *(one._replace(headers=(TRACE, ONCE)) for one in before),
        ]
    intent, result = real.audit()
    assert (intent["parameters"]["records"], result["outcome"]) == (counts, "done")


def test_topic_describe_recognizes_a_dead_letter_topic_by_its_name_or_record_headers(real: Real) -> None:
    named, vague, ordinary = (f"{uuid4().hex[:8]}{end}" for end in ("-dlq", "_error", "_errors"))
    for name in (named, vague, ordinary):
        real.client.create(name, 1, 1)
    letter = Written(vague, 0, b"k", b"v", spring_headers("orders", 0, 0, "X", "no"))
    write(
        real.cluster.bootstrap_servers,
        [letter, Written(ordinary, 0, b"k", b"v"), Written(named, 0, b"k", b"v")],
    )
    output = real.done("topic", "describe", named, vague, ordinary)
    cluster = f"--bootstrap-server {real.cluster.bootstrap_servers}"
    assert [line.strip() for line in output.splitlines() if "dead letters" in line] == [
        f"contains dead letters, judging by the topic name (see ktui dlq causes {named} {cluster})",
        f"contains dead letters, written by Spring Kafka (see ktui dlq causes {vague} {cluster})",
    ]
    for name in (named, vague, ordinary):
        real.client.delete(name)


def test_dlq_redrive_delivers_exactly_once_if_ktui_is_killed_at_any_step_and_run_again(
    real: Real, new_topic: NewTopic
) -> None:
    servers = real.cluster.bootstrap_servers
    dlq = new_topic(2)
    target = new_topic(3)
    due = fill(real, dlq, target, 1_500)
    words = ("dlq", "send-back", dlq, "--rate", "800", "--wait", "0", "--execute")
    for step in STEPS:
        program = [
            sys.executable,
            "-m",
            "tests.support.programs.killed_in_batch",
            step,
            *words,
            "-b",
            servers,
        ]
        ran = subprocess.run(
            program, env=real.env, cwd=ROOT, capture_output=True, timeout=SERVER_PATIENCE_S, check=False
        )
        assert ran.returncode == -signal.SIGKILL, ran.stderr
    assert "Sent 700 dead letters" in real.done(*words)
    wait_until(
        lambda: len(read_all(servers, target)) >= len(due), SERVER_PATIENCE_S, "the last commit is seen"
    )
    assert Counter(read_all(servers, target)) == Counter(due)
    assert len(read_all(servers, target, "read_uncommitted")) == len(due) + 2 * 200


@pytest.mark.extended
def test_dlq_redrive_delivers_ten_thousand_records_exactly_once_if_ktui_is_killed_five_times(
    real: Real, new_topic: NewTopic
) -> None:
    servers = real.cluster.bootstrap_servers
    dlq = new_topic(2)
    target = new_topic(3)
    due = fill(real, dlq, target, 10_000)
    chance = random.Random(5)
    words = ("dlq", "send-back", dlq, "--rate", "2000", "--wait", "0", "--execute")

    def noted() -> int:
        return sum(
            path.read_text().count("],[") for path in (real.state / "ktui" / "sent-back").glob("*.jsonl")
        )

    for goal in range(1_000, 8_000, 1_500):
        with subprocess.Popen([sys.executable, "-m", "ktui", *words, "-b", servers], env=real.env) as sender:
            try:
                wait_until(lambda goal=goal: noted() >= goal, SERVER_PATIENCE_S, f"{goal} are sent")
                time.sleep(chance.uniform(0, 0.25))  # anywhere in the next batch
            finally:
                sender.kill()
        assert sender.returncode == -signal.SIGKILL
    real.done(*words)
    wait_until(
        lambda: len(read_all(servers, target)) >= len(due), SERVER_PATIENCE_S, "the last commit is seen"
    )
    assert Counter(read_all(servers, target)) == Counter(due)
    assert "10,000 dead letters were already sent to" in real.refused(0, *words)
    causes = json.loads(real.done("dlq", "causes", dlq, "--json"))["causes"]
    assert [(one["count"], one["sent_back"]) for one in causes] == [(8_000, 8_000), (2_000, 2_000)]


@pytest.mark.extended
def test_dlq_redrive_rehashes_record_keys_if_the_destination_topic_has_gained_partitions(
    real: Real, new_topic: NewTopic
) -> None:
    servers = real.cluster.bootstrap_servers
    dlq = new_topic(1)
    target = new_topic(2)
    like = new_topic(5)
    write(servers, (Written(name, -1, b"c%d" % n, b"old") for name in (target, like) for n in range(40)))
    old = read_all(servers, target)
    write(
        servers,
        (
            Written(dlq, 0, one.key, b"again", quarkus_headers(target, one.partition, 0, "X", "no"))
            for one in old
        ),
    )
    real.done("topic", "alter", target, "--partitions", "5")
    ran = real.ktui("dlq", "send-back", dlq, "--wait", "0", "--execute")
    assert f"{target} appears to have grown from 2 to 5 partitions" in ran.stderr
    wait_until(lambda: len(read_all(servers, target)) == 80, SERVER_PATIENCE_S, "the commit is seen")
    again = {one.key: one.partition for one in read_all(servers, target) if one.value == b"again"}
    assert again == {one.key: one.partition for one in read_all(servers, like)}


def test_dlq_redrive_requires_an_explicit_destination_if_headers_name_several_source_topics(
    real: Real, new_topic: NewTopic
) -> None:
    servers = real.cluster.bootstrap_servers
    dlq = new_topic(1)
    orders = new_topic(1)
    payments = new_topic(1)
    order = Written(orders, 0, b"k", b"the order")
    headers = (*spring_headers(orders, 0, 0, "X", "no", "kafka_"), *spring_headers(payments, 0, 0, "X", "no"))
    write(servers, [order, Written(dlq, 0, b"k", b"the payment", headers)])
    words = ("dlq", "send-back", dlq, "--wait", "0", "--execute")
    assert f"several source topics ({orders}, {payments})" in real.refused(1, *words)
    real.done(*words, "--to", payments)
    assert read_all(servers, orders, "read_uncommitted") == [order]
    assert read_all(servers, payments, "read_uncommitted") == [
        Written(payments, 0, b"k", b"the payment", (ONCE,))
    ]


@pytest.mark.extended
def test_dlq_redrive_uses_the_original_partitions_if_the_partition_count_is_unchanged(
    real: Real, new_topic: NewTopic
) -> None:
    servers = real.cluster.bootstrap_servers
    dlq = new_topic(1)
    target = new_topic(12)
    write(
        servers, (Written(target, -1, b"import-%d" % n, b"old") for n in range(100)), partitioner="consistent"
    )
    failed = read_all(servers, target)
    write(servers, (Written(target, -1, b"c%d" % n, b"new") for n in range(1_200)))
    letters = (
        Written(dlq, 0, one.key, b"again", spring_headers(target, one.partition, 0, "X", "no"))
        for one in failed
    )
    write(servers, letters)
    result = json.loads(real.done("dlq", "send-back", dlq, "--wait", "0", "--execute", "--json"))
    assert (result["sent"], result["differ"], result["not_compared"]) == (100, 100, 0)
    again = [one for one in read_all(servers, target, "read_uncommitted") if one.value == b"again"]
    assert {one.key: one.partition for one in again} == {one.key: one.partition for one in failed}


@pytest.mark.extended
def test_dlq_redrive_stops_if_another_user_has_sent_the_records(
    real: Real, new_topic: NewTopic, tmp_path: Path
) -> None:
    dlq = new_topic(2)
    target = new_topic(3)
    fill(real, dlq, target, 20)
    words = ("dlq", "send-back", dlq, "--wait", "0", "--execute")
    real.done(*words, "--first", "5")
    real.done(*words, "--first", "5")
    (own_runs,) = real.state.glob("ktui/sent-back/*.producer")
    assert json.loads(own_runs.read_text())[1] == 1, "each run bumps the epoch once"
    (tmp_path / "colleague").mkdir()
    colleague = Real.of(real.cluster, tmp_path / "colleague")
    stopped = colleague.ktui(*words)
    assert stopped.returncode == 3, stopped.stderr
    assert f"already sent 10 dead letters back to {target}" in stopped.stderr
    assert len(read_all(real.cluster.bootstrap_servers, target, "read_committed")) == 10
    colleague.done(*words, "--confirm", f"{dlq} and duplicate records")
    assert len(read_all(real.cluster.bootstrap_servers, target, "read_committed")) == 30


@pytest.mark.extended
def test_dlq_redrive_requires_the_resend_option_if_the_records_were_already_sent_elsewhere(
    real: Real, new_topic: NewTopic
) -> None:
    servers = real.cluster.bootstrap_servers
    dlq = new_topic(1)
    scratch = new_topic(1)
    target = new_topic(3)
    keys = [b"tenant-%d" % n for n in range(8)]
    write(servers, (Written(target, -1, key, b"old") for key in keys[:6]), partitioner="consistent")
    write(servers, (Written(dlq, 0, key, b"again") for key in keys))
    words = ("dlq", "send-back", dlq, "--wait", "0", "--execute", "--to")
    real.done(*words, scratch)
    assert f"8 dead letters were already sent to {scratch}" in real.refused(0, *words, target)
    real.done(*words, target, "--resend")
    again = [one for one in read_all(servers, target, "read_uncommitted") if one.value == b"again"]
    assert sorted((one.key, one.partition) for one in again) == [(key, crc32(key) % 3) for key in keys]
    (cause,) = json.loads(real.done("dlq", "causes", dlq, "--json"))["causes"]
    assert (cause["sent_back"], cause["sent_to"]) == (8, {scratch: 8, target: 8})


@pytest.mark.extended
def test_dlq_redrive_in_the_console_stops_midway_when_escape_is_pressed(
    real: Real, new_topic: NewTopic
) -> None:
    servers = real.cluster.bootstrap_servers
    target = new_topic(1)
    dlq = f"billing-{uuid4().hex[:8]}_error"
    real.client.create(dlq, 1, 3)
    records = [Written(target, 0, b"c%d" % n, b'{"order": %d}' % n) for n in range(3_000)]
    write(servers, records)
    all_headers = (
        spring_headers(target, 0, n, "com.shop.Unknown", f"no customer c{n}") for n in range(len(records))
    )
    write(
        servers,
        (one._replace(topic=dlq, headers=headers) for one, headers in zip(records, all_headers, strict=True)),
    )
    with Terminal(ktui("-b", servers, "--topic", dlq), columns=110, rows=34, env=real.env) as terminal:
        terminal.wait_for("dead letters, written by Spring Kafka", SERVER_PATIENCE_S)
        terminal.press("Q")
        for words in ("3,000 dead letters, 1 cause", "no customer #", f"Original  {target}-0 at 2,999"):
            terminal.wait_for(words, SERVER_PATIENCE_S)
        terminal.wait_for(
            lambda lines: any(line.count('"order": 2999') == 2 for line in lines), SERVER_PATIENCE_S
        )
        terminal.press("K")
        terminal.wait_for("Limit", SERVER_PATIENCE_S)
        terminal.press("ctrl+s")
        terminal.wait_for("Sends 3,000 dead letters", SERVER_PATIENCE_S)
        terminal.type("yes")
        terminal.press("enter")
        terminal.wait_for("of 3,000.", SERVER_PATIENCE_S)
        terminal.press("escape")
        terminal.wait_for("stopped", SERVER_PATIENCE_S)
        wait_until(lambda: len(real.audit()) == 2, SERVER_PATIENCE_S, "it has ended")
        sent = len(read_all(servers, target, "read_uncommitted")) - len(records)
        assert 0 < sent < len(records)
        terminal.wait_for(f"{sent:,} sent back", SERVER_PATIENCE_S)
    real.client.delete(dlq)
