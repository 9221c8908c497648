"""`ktui tail` as a process on real clusters: its output, how it ends, and how it handles its pipe."""

import base64
import json
import re
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import psutil
import pytest

from ktui.adapters.sandbox.cluster import Sandbox
from tests.adapters.records.decoding.avro_samples import avro, framed
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.integration.ktui_process import begin, environment, run, tail
from tests.integration.sample_records import write_varied_records
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.tails import Sent, TrackingProducer, as_sent, assert_same, read, whole

pytestmark = pytest.mark.integration


def as_bytes(reported: Any) -> bytes | None:
    if reported is None:
        return None
    return base64.b64decode(reported["base64"]) if isinstance(reported, dict) else str(reported).encode()


def sent_of(line: str) -> Sent:
    record = json.loads(line)
    headers = tuple(((as_bytes(name) or b"").decode(), as_bytes(value)) for name, value in record["headers"])
    key = as_bytes(record["key"])
    value = as_bytes(record["value"])
    size = sum(map(len, (key or b"", value or b"", *(name.encode() for name, _ in headers))))
    assert record["size"] == size + sum(len(one or b"") for _, one in headers)
    return Sent(record["partition"], record["offset"], key, value, headers)


def is_blocked(process: psutil.Process) -> bool:
    """Return whether the process has stopped both writing and using CPU time."""
    before = process.io_counters().write_chars, process.cpu_times()[:2]
    time.sleep(1.0)
    return before == (process.io_counters().write_chars, process.cpu_times()[:2])


def test_tail_json_prints_all_records_unchanged_and_a_summary_on_stderr(
    cluster: Sandbox, new_topic: Callable[..., str]
) -> None:
    name = new_topic(4)
    sent = write_varied_records(cluster, name, 100)
    done = run(cluster, name, "--json")
    assert done.returncode == 0, done.stderr
    found = [sent_of(line) for line in done.stdout.splitlines()]
    assert sorted(found, key=lambda one: one[:2]) == sorted(sent, key=lambda one: one[:2])
    summary = json.loads(done.stderr)
    assert (summary["seen"], summary["matched"], summary["dropped"]) == (len(sent), len(sent), 0)
    assert (summary["stopped"], summary["complete"], summary["partitions"]) == ("end", True, 4)
    assert summary["partitions_read"] == [0, 1, 2, 3]
    one = run(cluster, name, "--key", "key-9", "--max", "2", "--partition", "0-3")
    assert (one.returncode, len(one.stdout.splitlines())) == (0, 2)
    assert all("  key-9  " in line for line in one.stdout.splitlines())
    assert "Stopped after 2 matching records" in one.stderr


@pytest.mark.extended
@pytest.mark.kraft
def test_tail_exit_code_is_130_if_interrupted_and_1_if_the_topic_does_not_exist(
    cluster: Sandbox, new_topic: Callable[..., str]
) -> None:
    name = new_topic(2)
    pen = TrackingProducer(cluster.bootstrap_servers, name)
    done = threading.Event()

    def write() -> None:
        while not done.wait(0.1):
            pen.write(b"k", b"v")

    writing = threading.Thread(target=write)
    writing.start()
    with begin(cluster, name, "-f", "--json") as following:
        assert following.stdout is not None
        assert following.stderr is not None
        lines = [following.stdout.readline() for _ in range(3)]
        following.send_signal(signal.SIGINT)
        # `communicate` would skip lines that were buffered together with the third one.
        rest = following.stdout.read()
        errors = following.stderr.read()
        following.wait(SERVER_PATIENCE_S)
    done.set()
    writing.join()
    pen.flush()
    assert following.returncode == 130
    summary = json.loads(errors)
    assert summary["stopped"] == "interrupt"
    assert summary["matched"] - summary["dropped"] == len(lines) + len(rest.splitlines())
    with begin(cluster, name, "-f", "--from", "earliest") as following:
        assert following.stdout is not None
        following.stdout.readline()
        Librdkafka(cluster.bootstrap_servers).delete(name)
        _, errors = following.communicate(timeout=SERVER_PATIENCE_S)
    assert following.returncode == 1
    assert f"Topic {name} was deleted." in errors
    absent = run(cluster, name)
    assert (absent.returncode, absent.stdout) == (1, "")
    error = re.sub(r" Did you mean .*\?", "", absent.stderr)  # Other tests' topics may have similar names.
    assert error == f"ktui: Topic {name} does not exist, or you are not authorized to describe it.\n"


@pytest.mark.extended
@pytest.mark.kraft
def test_tail_waits_for_a_slow_pipe_and_exits_when_the_pipe_closes(
    cluster: Sandbox, new_topic: Callable[..., str]
) -> None:
    name = new_topic(3, 1)
    pen = TrackingProducer(cluster.bootstrap_servers, name, **{"compression.type": "lz4"})
    for number in range(8_000):
        pen.write(b"k%d" % number, b"v" * 1_000)
    pen.flush()
    with begin(cluster, name, "--json") as stalled:
        assert stalled.stdout is not None
        lines = [stalled.stdout.readline()]
        process = psutil.Process(stalled.pid)
        wait_until(lambda: is_blocked(process), 60, "the pipe is full and it waits")
        assert process.memory_info().rss < 150_000_000
        lines += stalled.stdout.readlines()
        assert json.loads(stalled.stderr.read() if stalled.stderr else "")["matched"] == 8_000
    assert stalled.returncode == 0
    assert sorted(map(sent_of, lines)) == sorted(pen.sent)
    with begin(cluster, name) as closed:
        assert closed.stdout is not None
        closed.stdout.readline()
        closed.stdout.close()
        assert closed.wait(60) == 0
        assert closed.stderr is not None
        assert closed.stderr.read() == ""
    with begin(cluster, name, "-f") as waiting:
        assert waiting.stdout is not None
        waiting.stdout.close()
        assert waiting.wait(60) == 0, "although no record came"
    with begin(cluster, name) as held:
        assert held.stdout is not None
        held.stdout.readline()
        process = psutil.Process(held.pid)
        wait_until(lambda: is_blocked(process), 60, "the pipe is full and it waits")
        held.send_signal(signal.SIGTERM)
        assert held.wait(30) == 143
        assert held.stderr is not None
        assert ", dropped " in held.stderr.read(), "what matched and was not written"


@pytest.mark.kraft
def test_tail_filters_on_fields_of_avro_values(cluster: Sandbox, new_topic: Callable[..., str]) -> None:
    name = new_topic(1)
    schema = {"type": "record", "name": "Order", "fields": [{"name": "amount", "type": "int"}]}
    pen = TrackingProducer(cluster.bootstrap_servers, name)
    for amount in range(10):
        pen.write(b"k", framed(5, avro(schema, {"amount": amount})))
    pen.flush()
    with StubRegistry() as registry:
        registry.add(5, schema)
        done = run(cluster, name, "--schema-registry", registry.url, "--where", ".amount > 6", "--json")
    assert done.returncode == 0, done.stderr
    decoded = [json.loads(line)["decoded"] for line in done.stdout.splitlines()]
    assert [(one["value_type"], one["value"]["amount"]) for one in decoded] == [
        ("Order", 7), ("Order", 8), ("Order", 9),
    ]  # fmt: skip
    assert json.loads(done.stderr)["seen"] == 10


def copy_records(cluster: Sandbox, source: str, copy: str, state: Path, *words: str) -> None:
    """`ktui tail … --json | ktui produce … --json`."""
    env = {**environment(), "XDG_STATE_HOME": str(state)}
    produce = [
        sys.executable, "-m", "ktui", "produce", "-b", cluster.bootstrap_servers, copy, "--json", "--keep-partition",
    ]  # fmt: skip
    with subprocess.Popen(
        tail(cluster, source, "--json", *words), env=env, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL
    ) as reading:
        done = subprocess.run(
            [*produce, *words], env=env, stdin=reading.stdout, capture_output=True, timeout=120, check=False
        )
    assert done.returncode == 0, done.stderr


@pytest.mark.kraft
def test_tail_piped_to_produce_keeps_the_protobuf_message_type(
    cluster: Sandbox, new_topic: Callable[..., str], tmp_path: Path
) -> None:
    """The two message types have the same fields, so only the type name distinguishes them."""
    source = new_topic(1)
    copy = new_topic(1)
    messages = (
        'syntax = "proto3"; message Created { int32 cents = 1; } message Cancelled { int32 cents = 1; }'
    )
    pen = TrackingProducer(cluster.bootstrap_servers, source)
    for payload in (b"\0\x08\x05", b"\x02\x02\x08\x05"):
        pen.write(b"k", framed(5, payload))
    pen.flush()
    with StubRegistry() as registry:
        registry.add_subject(f"{copy}-value", messages, kind="PROTOBUF")
        for number in (5, 101):
            registry.add(number, messages, "PROTOBUF")
        copy_records(cluster, source, copy, tmp_path, "--schema-registry", registry.url)
    found = [record.value for record in read(cluster, whole(copy)).window]
    assert found == [framed(101, b"\0\x08\x05"), framed(101, b"\x02\x02\x08\x05")]


@pytest.mark.extended
@pytest.mark.kraft
def test_tail_piped_to_produce_copies_every_record(
    cluster: Sandbox, new_topic: Callable[..., str], tmp_path: Path
) -> None:
    source = new_topic(3)
    copy = new_topic(3)
    sent = write_varied_records(cluster, source, 40)
    copy_records(cluster, source, copy, tmp_path)
    found = [as_sent(record)._replace(offset=0) for record in read(cluster, whole(copy)).window]
    assert sorted(map(repr, found)) == sorted(repr(one._replace(offset=0)) for one in sent)
    assert_same(read(cluster, whole(source)), sent)
