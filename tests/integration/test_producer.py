"""The producer on real brokers: records that fit only compressed, records that are rejected, and quotas."""

import asyncio
import json
import os
import time
from collections.abc import Callable
from pathlib import Path
from typing import Final

import pytest
from confluent_kafka import Producer

from ktui.adapters.changes.dlq.selection import SendBack
from ktui.adapters.changes.plan import OutcomeState
from ktui.adapters.common.errors import RequestError
from ktui.adapters.sandbox.cluster import Sandbox
from tests.integration.real import Real
from tests.support.clients.dead_letters import Written, connect_headers, read_all, write
from tests.support.clients.independent import wait_until
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.terminal import Terminal, ktui

pytestmark = [pytest.mark.integration, pytest.mark.extended]
NewTopic = Callable[..., str]
HOUR_MS: Final = 3_600_000
LARGE: Final = b'{"line": "the same again"}' * 60_000
ZSTD: Final = {"compression.type": "zstd", "message.max.bytes": "10000000"}


@pytest.fixture
def real(cluster: Sandbox, tmp_path: Path) -> Real:
    return Real.of(cluster, tmp_path)


def values(real: Real, topic: str) -> list[bytes | None]:
    return [one.value for one in read_all(real.cluster.bootstrap_servers, topic, "read_uncommitted")]


def write_dead_letters(real: Real, dlq: str, target: str) -> None:
    """Write four dead letters for two partitions. The second one is two hours old."""
    producer = Producer({"bootstrap.servers": real.cluster.bootstrap_servers})
    now = round(time.time() * 1000)
    for number, value in enumerate((b"a", b"old", b"b", b"c")):
        headers = list(connect_headers(target, number % 2, number, "X", "no"))
        producer.produce(dlq, value, headers=headers, timestamp=now - 2 * HOUR_MS * (value == b"old"))
    assert producer.flush(SERVER_PATIENCE_S) == 0


def test_dlq_redrive_with_keep_timestamp_skips_a_record_that_is_too_old_for_the_destination(
    real: Real, new_topic: NewTopic
) -> None:
    dlq = new_topic()
    target = new_topic(2, message_timestamp_before_max_ms=str(HOUR_MS))
    write_dead_letters(real, dlq, target)
    words = ("dlq", "send-back", dlq, "--wait", "0", "--no-transactions", "--execute")
    for code in (4, 1):
        ran = real.ktui(*words, "--keep-timestamp")
        assert ran.returncode == code, ran.stderr
        assert f"message.timestamp.before.max.ms={HOUR_MS}" in ran.stderr
    real.done(*words)
    assert values(real, target) == [b"a", b"b", b"c", b"old"]


@pytest.mark.parametrize("without_transactions", [False, True])
async def test_dlq_redrive_sends_the_other_records_exactly_once_if_the_broker_rejects_one_record(
    real: Real, new_topic: NewTopic, without_transactions: bool
) -> None:
    dlq = new_topic()
    target = new_topic(2, replicas=1)
    write_dead_letters(real, dlq, target)
    change = SendBack(dlq, wait_s=0, keeps_timestamp=True, without_transactions=without_transactions)
    async with real.operator() as operator:
        first = await operator.plan(change)
        second = await operator.plan(change)
        limit = f"message.timestamp.before.max.ms={HOUR_MS}"
        await asyncio.to_thread(real.done, "config", "set", "--topic", target, limit)
        outcome = await operator.apply(first, typed="yes")
        assert outcome.state is OutcomeState.INCOMPLETE
        assert "(partition 0, offset 1)" in " ".join(outcome.notes)
        with pytest.raises(RequestError, match=r"\(partition 0, offset 1\).*timestamp is outside the range"):
            await operator.apply(second, typed="yes")
    assert values(real, target) == [b"a", b"b", b"c"]


def test_dlq_redrive_compresses_a_record_that_would_otherwise_exceed_max_message_bytes(
    real: Real, new_topic: NewTopic
) -> None:
    dlq = new_topic()
    target = new_topic(max_message_bytes="20000")
    headers = connect_headers(target, 0, 0, "X", "no")
    letters = [Written(dlq, 0, b"k", value, headers) for value in (b"small", LARGE, os.urandom(30_000))]
    write(real.cluster.bootstrap_servers, letters, **ZSTD)
    ran = real.ktui("dlq", "send-back", dlq, "--wait", "0", "--execute", "--json")
    result = json.loads(ran.stdout)
    assert (ran.returncode, result["state"], result["sent"]) == (4, "incomplete", 2), ran.stderr
    assert "exceeds 20,000 bytes even when compressed" in result["left"][0]["reason"]
    assert values(real, target) == [b"small", LARGE]


def test_produce_compresses_a_record_that_would_otherwise_exceed_max_message_bytes(
    real: Real, new_topic: NewTopic
) -> None:
    topic, far_repeats = new_topic(), os.urandom(300_000).hex() * 4  # Only zstd finds these repeats.
    real.done("produce", topic, typed=f"first\n{LARGE.decode()}\n{far_repeats}\nlast\n")
    copy = new_topic()
    real.done("produce", copy, "--json", typed=real.done("tail", topic, "--json"))
    assert values(real, copy) == [b"first", LARGE, far_repeats.encode(), b"last"]


@pytest.mark.kraft
def test_console_can_resend_a_record_that_fits_in_max_message_bytes_only_when_compressed(
    real: Real, new_topic: NewTopic
) -> None:
    servers = real.cluster.bootstrap_servers
    topic = new_topic(max_message_bytes="20000")
    value = b"in stock, " * 4_000
    write(servers, [Written(topic, 0, b"k", value)], **ZSTD)
    command = ktui("-b", servers, "--screen", "tail", "--topic", topic)
    with Terminal(command, columns=100, rows=40, env=real.env) as terminal:
        terminal.wait_for("in stock", SERVER_PATIENCE_S)
        terminal.press("P")
        terminal.wait_for("no newer record", SERVER_PATIENCE_S)
        terminal.press("ctrl+s")
        wait_until(lambda: values(real, topic) == [value] * 2, SERVER_PATIENCE_S, "the record is resent")


@pytest.mark.kraft
def test_produce_writes_each_record_exactly_once_if_quota_throttling_outlasts_the_timeout(
    real: Real, new_topic: NewTopic
) -> None:
    topic = new_topic(replicas=1)
    lines = [f"{number:01000}" for number in range(200)]
    real.done("quota", "set", "--client", "ktui", "--producer-rate", "8000")
    try:
        real.done("produce", topic, "--timeout", "3", typed="\n".join(lines))
    finally:
        real.done("quota", "delete", "--client", "ktui", "--confirm", "ktui")
    assert values(real, topic) == [line.encode() for line in lines]
