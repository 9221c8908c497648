"""`ktui tail` exits 2 if records may be missing, and first waits for those that it can still get."""

import asyncio
import json
from collections.abc import Callable
from dataclasses import replace
from types import SimpleNamespace

import click
import pytest

from ktui.adapters.client import held_back
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.queries.field_syntax import parse_fields
from ktui.adapters.records.query_spec import RecordQuery
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import EARLIEST, LATEST, LastRecords, Offset
from ktui.tui.cli.records import tail_runner
from ktui.tui.cli.records.tail import tail
from tests.support.clusters.simulated.partition import PRODUCER_ID, SimulatedPartition
from tests.support.clusters.simulated.presets import TwoBrokerCluster

WAIT_S = 10.0
SPEC = TailSpec("orders", EARLIEST, follows=False, bytes_per_s=None, wait_s=WAIT_S)
COUNT = replace(SPEC, query=RecordQuery(count_by=()))
WAIT = TailSpec("orders", LATEST, duration_s=3)
EVERY_READ = pytest.mark.parametrize("spec", [SPEC, COUNT, replace(SPEC, topic="ord*")])
PLAIN = [(b"k", b"v")]


@pytest.fixture
def cluster() -> TwoBrokerCluster:
    made = TwoBrokerCluster()
    for log in made.create("orders", 2):
        log.append(PLAIN * 5)
    return made


@pytest.fixture
def log(cluster: TwoBrokerCluster) -> SimulatedPartition:
    return cluster.topics["orders"][0]


@pytest.fixture
def run(
    cluster: TwoBrokerCluster, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> Callable:
    """Return a function that runs a tail, and returns its exit code, its number of matches and its gaps."""

    async def nothing() -> None:
        pass

    async def target(_: object) -> object:
        return cluster.target

    brokers = SimpleNamespace(target=cluster.target, pool=cluster.pool, find_once=nothing, close=nothing)
    monkeypatch.setattr(tail_runner, "create_broker_lookup", lambda _: brokers)
    monkeypatch.setattr(tail_runner, "settle_masks", target)

    async def read(spec: TailSpec, *options: str) -> tuple[int, int, list[str]]:
        command = tail_runner.tail_topic if spec.query.is_plain else tail_runner.query_topic
        context: click.Context = tail.make_context("tail", ["orders", *options])
        with context:
            code = await command(cluster.target, spec, as_json=True)
        summary = read.summary = json.loads(capfd.readouterr().err.splitlines()[-1])
        return code, summary["matched"], [gap["kind"] for gap in summary["gaps"]]

    return read


def end_later(log: SimulatedPartition, seconds: float) -> None:
    asyncio.get_running_loop().call_later(seconds, lambda: log.end_transaction(commit=True))


@pytest.mark.slow
@EVERY_READ
async def test_records_of_an_open_transaction_are_not_missing_and_not_awaited(run, log, spec):
    log.begin_transaction()
    end_later(log, 1)
    assert await run(spec) == (0, 10, ["uncommitted"])


@pytest.mark.slow
@EVERY_READ
@pytest.mark.parametrize(
    ("open_for_s", "result"), [(WAIT_S - 2, (0, 12, [])), (WAIT_S + 2, (2, 10, ["open-transaction"]))]
)
async def test_plain_record_behind_an_open_transaction_is_awaited_until_the_timeout(
    run, log, spec, open_for_s, result
):
    log.begin_transaction()
    log.append(PLAIN)
    end_later(log, open_for_s)
    assert await run(spec) == result


@EVERY_READ
@pytest.mark.parametrize(("commits", "matches"), [(True, 11), (False, 10), (None, 10)])
async def test_parallel_transaction_is_read_without_a_wait_if_it_has_committed(
    run, log, spec, commits, matches
):
    log.begin_transaction()
    log.append_other_transaction(commits=commits)
    end_later(log, 1)
    assert await run(spec) == (0, matches, ["uncommitted"])


@pytest.mark.slow
@pytest.mark.parametrize("topic", ["orders", "ord*"])
@pytest.mark.parametrize(
    ("most", "arrives_s", "code", "matched", "stopped"),
    [
        (1, 1, 0, 1, "max"),
        (1, 4, 1, 0, "time"),
        (2, 1, 1, 1, "time"),
        (None, 1, 0, 1, "time"),
        (None, 4, 0, 0, "time"),
    ],
)
async def test_tail_follows_for_a_time_and_fails_if_too_few_records_arrive(
    run, log, topic, most, arrives_s, code, matched, stopped
):
    asyncio.get_running_loop().call_later(arrives_s, log.append, PLAIN)
    assert await run(replace(WAIT, topic=topic, max_records=most)) == (code, matched, [])
    assert run.summary["stopped"] == stopped


@pytest.mark.slow
@pytest.mark.parametrize(
    ("most", "options", "code"),
    [(1, (), 2), (None, (), 2), (1, ("--allow-incomplete",), 1), (None, ("--allow-incomplete",), 0)],
)
async def test_wait_on_an_offline_partition_does_not_claim_that_no_record_came(run, log, most, options, code):
    log.leader = -1
    result, _, gaps = await run(replace(WAIT, max_records=most), *options)
    assert (result, gaps[0]) == (code, "unavailable")


@pytest.mark.slow
@pytest.mark.parametrize("topic", ["orders", "ord*"])
async def test_wait_that_falls_behind_does_not_claim_to_have_read_everything(run, log, topic):
    def flood() -> None:
        for _ in range(40):
            log.append([(b"k", bytes(100_000))])
        log.append([(b"wanted", b"v")])

    asyncio.get_running_loop().call_later(1, flood)
    wanted = parse_filter("key=wanted", 0)
    spec = replace(WAIT, topic=topic, filter=wanted, max_records=1, bytes_per_s=100_000)
    assert await run(spec) == (1, 0, ["unread"])
    assert not run.summary["complete"]
    assert not run.summary.get("no_match_in")


@pytest.mark.slow
@pytest.mark.usefixtures("run")
async def test_wait_without_records_prints_the_csv_header(cluster, capfd):
    fields = parse_fields("key,offset")
    assert await tail_runner.tail_topic(cluster.target, WAIT, as_json=False, fields=fields, as_csv=True) == 0
    assert capfd.readouterr().out == "key,offset\n"


async def test_only_committed_records_are_read_past_an_open_transaction(run, log):
    log.begin_transaction()
    for commits in (False, True, False, True, None):
        log.append_other_transaction(commits=commits)
    assert await run(SPEC) == (0, 12, ["uncommitted"])
    assert run.summary["held_back"] == 3  # The two open records, and the last marker.
    assert run.summary["offsets"] == {
        "records": 12,
        "markers": 3,
        "aborted": 2,
        "compacted": 0,
        "unreadable": 0,
    }


@pytest.mark.slow
async def test_one_partition_is_awaited_while_another_is_read_past_its_open_transaction(run, cluster, log):
    other = cluster.topics["orders"][1]
    other.leader = log.leader
    other.begin_transaction()
    other.append_other_transaction(commits=True)
    log.begin_transaction()
    log.append(PLAIN)
    asyncio.get_running_loop().call_later(2, lambda: log.end_transaction(commit=False))
    assert await run(SPEC) == (0, 12, ["uncommitted"])


@pytest.mark.slow
async def test_long_backlog_of_committed_transactions_is_missing(run, log, monkeypatch):
    monkeypatch.setattr(held_back, "MAX_COMMITTED_BATCHES", 1)
    log.begin_transaction()
    log.append_other_transaction(commits=True)
    log.append_other_transaction(commits=True)
    assert await run(SPEC) == (2, 10, ["open-transaction"])


@pytest.mark.slow
async def test_wait_ends_when_only_the_next_open_transaction_is_left(run, log):
    log.begin_transaction()
    log.append(PLAIN)
    second = log.high_watermark
    log.append_other_transaction(commits=None)

    def commit_first() -> None:
        log.end_transaction(commit=True)
        log.open[PRODUCER_ID] = second

    asyncio.get_running_loop().call_later(2, commit_first)
    assert await run(SPEC) == (0, 12, ["uncommitted"])


@pytest.mark.slow
async def test_incomplete_result_can_be_accepted(run, log):
    log.begin_transaction()
    log.append(PLAIN)
    assert await run(SPEC, "--allow-incomplete") == (0, 10, ["open-transaction"])


@pytest.mark.slow
@EVERY_READ
@pytest.mark.parametrize(("options", "code"), [((), 2), (("--allow-incomplete",), 0)])
async def test_partition_without_a_leader_makes_the_result_incomplete(run, log, spec, options, code):
    log.leader = -1
    assert await run(spec, *options) == (code, 5, ["unavailable"])


@pytest.mark.slow
@EVERY_READ
@pytest.mark.usefixtures("run")
async def test_wait_for_a_leader_is_announced_once_and_outlasts_a_restart(cluster, log, capfd, spec):
    log.leader = -1
    command = tail_runner.tail_topic if spec.query.is_plain else tail_runner.query_topic
    spec = replace(spec, filter=parse_filter("key=k", 0))
    reading = asyncio.create_task(command(cluster.target, spec, as_json=False))
    await asyncio.sleep(5)
    (line,) = capfd.readouterr().err.splitlines()
    assert line.removeprefix("ktui: ") == (
        "Cannot read partition orders-0: there is currently no leader. "
        "Retrying for up to 15 seconds after all other partitions are read."
    )
    await asyncio.sleep(5)
    log.leader = 1
    assert await reading == 0
    assert "Cannot read" not in capfd.readouterr().err


@pytest.mark.slow
@pytest.mark.usefixtures("run")
async def test_short_election_is_not_announced(cluster, log, capfd):
    log.leader = -1
    asyncio.get_running_loop().call_later(2, setattr, log, "leader", 1)
    assert await tail_runner.tail_topic(cluster.target, SPEC, as_json=False) == 0
    assert "Cannot read" not in capfd.readouterr().err


@pytest.mark.slow
@pytest.mark.usefixtures("run")
async def test_json_summary_stays_alone_on_standard_error_after_a_wait(cluster, log, capfd):
    log.leader = -1
    asyncio.get_running_loop().call_later(10, setattr, log, "leader", 1)
    assert await tail_runner.tail_topic(cluster.target, SPEC, as_json=True) == 0
    assert json.loads(capfd.readouterr().err)["matched"] == 10


@pytest.mark.slow
async def test_longer_timeout_outlasts_a_long_election(run, log):
    log.leader = -1
    asyncio.get_running_loop().call_later(25, setattr, log, "leader", 1)
    assert await run(replace(SPEC, wait_s=30)) == (0, 10, [])


@pytest.mark.parametrize("spec", [SPEC, COUNT])
async def test_record_limit_is_no_failure_and_waits_for_no_transaction(run, log, spec):
    log.begin_transaction()
    log.append(PLAIN)
    assert (await run(replace(spec, max_records=3)))[:2] == (0, 3)


async def test_records_that_retention_removed_are_no_failure(run, log):
    log.log_start = 2
    assert await run(replace(SPEC, start=Offset(0))) == (0, 8, ["start-deleted"])


async def test_values_that_the_filter_cannot_decode_make_the_result_incomplete(run, log):
    log.append([(b"k", b"\0\0\0\0\7\x08paid")])
    assert await run(replace(SPEC, filter=parse_filter(".status=paid", 0))) == (2, 0, ["undecoded"])


@EVERY_READ
@pytest.mark.parametrize(
    ("key", "result"), [("0x0000000001d80f", (0, 2, [])), ("1004", (2, 0, ["undecoded"]))]
)
async def test_avro_key_needs_no_registry_if_it_is_typed_as_printed(run, log, spec, key, result):
    log.append([(b"\0\0\0\0\1\xd8\x0f", b"v"), (b"\0\0\0\0\1\xda\x0f", b"v")] * 2)
    assert await run(replace(spec, filter=parse_filter(f"key={key}", 0), detects_keys=True)) == result


@pytest.mark.slow
@pytest.mark.parametrize(
    ("is_offline", "advice"), [(False, "Set up a format"), (True, "Run the command again")]
)
async def test_second_run_is_advised_only_if_it_can_help(run, cluster, log, capfd, is_offline, advice):
    log.append([(b"k", b"\x08\x96\x01\xff\xfe\x00\x01")])
    if is_offline:
        cluster.topics["orders"][1].leader = -1
    spec = replace(SPEC, filter=parse_filter("value*=PAID", 0))
    assert await tail_runner.tail_topic(cluster.target, spec, as_json=False) == 2
    assert f"The result is incomplete. {advice}" in capfd.readouterr().err


@pytest.mark.slow
async def test_advice_behind_a_transaction_names_the_options_that_help(run, cluster, log, capfd):
    log.begin_transaction()
    log.append(PLAIN)
    assert await tail_runner.tail_topic(cluster.target, SPEC, as_json=False) == 2
    assert "--timeout, read past it with --isolation-level read_uncommitted" in capfd.readouterr().err


@pytest.mark.parametrize(("start", "matches"), [(LastRecords(1), 2), (Offset(6), 2)])
async def test_committed_records_behind_an_open_transaction_follow_any_start(run, log, start, matches):
    log.begin_transaction()
    for commits in (True, False, True):
        log.append_other_transaction(commits=commits)
    assert (await run(replace(SPEC, start=start)))[:2] == (0, matches)


async def last_offsets(cluster: TwoBrokerCluster, capfd: pytest.CaptureFixture[str], count: int) -> list[int]:
    """Return the offsets that a complete `--from -N` prints from partition 0."""
    spec = replace(SPEC, start=LastRecords(count))
    assert await tail_runner.tail_topic(cluster.target, spec, as_json=True) == 0
    printed = map(json.loads, capfd.readouterr().out.splitlines())
    return [record["offset"] for record in printed if record["partition"] == 0]


@pytest.mark.slow
@pytest.mark.usefixtures("run")
@pytest.mark.parametrize("count", [1, 2, 3, 4, 5, 6, 9, 20])
async def test_last_records_count_the_committed_ones_behind_an_open_transaction(cluster, log, capfd, count):
    log.append_gap(2)
    log.begin_transaction()
    log.append(PLAIN * 3, attributes=0x10, producer_id=PRODUCER_ID + 1)
    for commits in (True, False, None):
        log.append_other_transaction(commits=commits)
    assert await last_offsets(cluster, capfd, count) == [0, 1, 2, 3, 4, 8, 9, 10, 11][-count:]


@pytest.mark.slow
@pytest.mark.usefixtures("run")
@pytest.mark.parametrize("count", [1, 3, 4, 20])
async def test_last_records_count_those_that_a_wait_releases(cluster, log, capfd, count):
    log.begin_transaction()
    log.append(PLAIN * 2)
    end_later(log, 2)
    assert await last_offsets(cluster, capfd, count) == list(range(8))[-count:]


@pytest.mark.slow
async def test_last_records_before_a_hanging_transaction_are_printed_after_one_wait(run, log):
    log.begin_transaction()
    log.append(PLAIN)
    end_later(log, 1.5 * WAIT_S)
    assert await run(replace(SPEC, start=LastRecords(2))) == (2, 4, ["open-transaction"])
