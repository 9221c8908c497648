"""Counting and searching a million JSON records against kcat, and the memory for two million distinct keys."""

from __future__ import annotations

import shlex
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from itertools import chain
from typing import Final

import pytest

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from tests.benchmarks.measured_runs import Run, measure
from tests.benchmarks.targets import judge
from tests.support.clients.independent import Librdkafka
from tests.support.figures import Report

pytestmark = [
    pytest.mark.bench,
    pytest.mark.kraft,
    pytest.mark.timeout(1200),
    pytest.mark.skipif(not (shutil.which("kcat") and shutil.which("jq")), reason="needs kcat and jq"),
]
RECORDS: Final = 1_000_000
RUNS: Final = 3
ORDERS, KEYS = "counts-orders", "counts-keys"
ORDER: Final = b'c%d\t{"id":%d,"customer":"c%d","status":"%s","amount":%d.50,"note":"nothing that matters"}\n'
STATUSES: Final = (b"paid", b"paid", b"paid", b"paid", b"open", b"open", b"failed")
LARGE_QUEUE: Final = (
    "-Xqueued.min.messages=10000000 -Xqueued.max.messages.kbytes=1000000 -Xfetch.wait.max.ms=10"
)
"""By default, kcat pauses for up to a second whenever its queue is full."""


@pytest.fixture(scope="module")
def servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    spec = SandboxSpec(SandboxMode.KRAFT, tmp_path_factory.mktemp("count"), brokers=1, controllers=1)
    sandbox = Sandbox(spec, is_guarded=True)
    try:
        sandbox.up()
        fill(sandbox.bootstrap_servers)
        yield sandbox.bootstrap_servers
    finally:
        sandbox.down(deletes_data=True)


def fill(servers: str) -> None:
    orders = (ORDER % (n % 1_000, n, n % 1_000, STATUSES[n % 7], n % 500) for n in range(RECORDS))
    for topic, lines in ((ORDERS, orders), (KEYS, (b"%d\t1\n" % n for n in range(2 * RECORDS)))):
        Librdkafka(servers).create(topic, 3, 1)
        with tempfile.TemporaryFile() as file:
            file.writelines(lines)
            file.seek(0)
            command = [
                "kcat",
                "-P",
                "-b",
                servers,
                "-t",
                topic,
                "-K\t",
                "-Xlinger.ms=50",
                "-Xbatch.size=100000",
            ]
            subprocess.run([*command, "-Xenable.idempotence=true"], stdin=file, check=True)


def tail(servers: str, options: str) -> Run:
    return measure(f"{shlex.quote(sys.executable)} -m ktui tail -b {servers} {options}")


@pytest.mark.parametrize(
    ("options", "pipeline"), [("--count", "wc -l"), ("--count-by .status", "jq -r .status | sort | uniq -c")]
)
def test_record_counting_is_no_slower_than_a_kcat_pipeline(
    servers: str, report: Report, options: str, pipeline: str
) -> None:
    kcat = f"kcat -Ceq -b {servers} -t {ORDERS}"
    rounds = [
        (
            tail(servers, f"{ORDERS} {options} --csv"),
            measure(f"{kcat} | {pipeline}"),
            measure(f"{kcat} {LARGE_QUEUE} | {pipeline}"),
        )
        for _ in range(RUNS)
    ]
    ours, theirs, fastest = map(min, zip(*rounds, strict=True))
    report(f"ktui tail {options}", str(ours), "no slower than kcat, < 200 MB")
    report(f"kcat | {pipeline}", str(theirs))
    report("the same with a 1 GB queue", str(fastest))
    assert set(ours.output.splitlines()[1:]) == {
        ",".join(line.split()[::-1]) for line in theirs.output.splitlines()
    }
    assert ours.seconds <= theirs.seconds
    assert max(run.resident_mb for run, _, _ in rounds) < 200


def test_free_text_search_with_format_detection_is_about_as_fast_as_kcat_and_grep(
    servers: str, report: Report
) -> None:
    text = str(RECORDS - 1)
    kcat = f"kcat -Ceq -b {servers} -t {ORDERS} -f '%k %s\\n'"
    rounds = [
        (
            tail(servers, f"{ORDERS} --where {text} --key-format auto --value-format auto"),
            tail(servers, f"{ORDERS} --where {text}"),
            measure(f"{kcat} | grep -F {text}"),
            measure(f"{kcat} {LARGE_QUEUE} | grep -F {text}"),
        )
        for _ in range(RUNS + 2)
    ]
    for run in chain.from_iterable(rounds):
        assert [f'"id":{text},' in line for line in run.output.splitlines()] == [True]
    auto, plain, theirs, fastest = map(min, zip(*rounds, strict=True))
    report("ktui tail --where TEXT, auto formats", str(auto))
    report("the same with text formats", str(plain))
    report("kcat | grep", str(theirs))
    report("the same with a 1 GB queue", str(fastest))
    kcat_s = min(theirs.seconds, fastest.seconds)
    judge(report, "free-text search with text formats", plain.seconds / kcat_s, target=1.0, limit=1.35)
    # Detection has to look at the start of every record, whereas a text search skips whole batches.
    judge(report, "free-text search with auto formats", auto.seconds / kcat_s, target=1.0, limit=1.7)


def test_counting_two_million_distinct_record_keys_stays_within_the_memory_limits(
    servers: str, report: Report
) -> None:
    groups, latest = (
        tail(servers, f"{KEYS} --count-by key 2>&1"),
        tail(servers, f"{KEYS} --latest-per-key --count"),
    )
    report("--count-by key, until it is refused", str(groups), "< 200 MB")
    report("--latest-per-key --count", str(latest), "< 400 MB")
    assert "Too many distinct values" in groups.output
    assert int(latest.output) == 2 * RECORDS
    assert groups.resident_mb < 200
    assert latest.resident_mb < 400
