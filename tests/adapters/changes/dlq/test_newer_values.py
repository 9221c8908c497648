"""Sending dead letters back to a compacted topic never replaces a newer value without confirmation."""

import asyncio

import pytest

from ktui.adapters.changes.dlq import newer_values
from ktui.adapters.changes.plan import OutcomeState
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import GuardError, NoResponseError
from ktui.adapters.dlq.dead_letter import SENT_BACK_HEADER
from tests.adapters.changes.dlq.compacted_stage import Stage
from tests.adapters.records.reading.batch_builders import SampleRecord, batch
from tests.support.clusters.simulated.partition import NOW_MS, StoredBatch
from tests.support.virtual_time import run_virtual

pytestmark = pytest.mark.slow

PHRASE = "dlq and replace newer values"


@pytest.fixture
def stage(paths) -> Stage:
    stage = Stage(paths)
    stage.fail(b"ann", b"10")
    stage.fail(b"bob", b"20")
    return stage


@pytest.mark.parametrize(
    "later", [(), (b"eve", b"99"), (b"ann", b"10")], ids=["none", "other-key", "same-value"]
)
async def test_dead_letters_without_a_newer_value_are_sent_without_confirmation(stage, later):
    if later:
        stage.write(*later)
    assert await stage.send(await stage.plan()) == (OutcomeState.DONE, [b"10", b"20"])


@pytest.mark.parametrize("newer", [b"99", None], ids=["value", "tombstone"])
async def test_superseded_dead_letter_is_skipped_and_listed(stage, newer):
    stage.write(b"ann", newer)
    plan = await stage.plan()
    assert "Skipped to keep newer values: 0:0." in plan.warnings
    assert await stage.send(plan) == (OutcomeState.INCOMPLETE, [b"20"])
    assert await stage.send(await stage.plan()) == (OutcomeState.INCOMPLETE, [])


async def test_key_stays_deleted_after_compaction_has_removed_its_tombstone(stage):
    stage.table.batches[0] = StoredBatch(range(1), b"")
    assert await stage.send(await stage.plan()) == (OutcomeState.INCOMPLETE, [b"20"])


async def test_value_in_an_open_transaction_counts_as_newer(stage):
    stage.table.begin_transaction(b"ann", b"99")
    assert len((await stage.plan()).change.choice.superseded) == 1


async def test_value_that_arrives_after_the_plan_is_kept_and_no_offset_is_scanned_twice(stage):
    plan = await stage.plan()
    stage.write(b"bob", b"99")
    stage.cluster.fetches.clear()
    assert await stage.send(plan) == (OutcomeState.INCOMPLETE, [b"10"])
    starts = [topic.partitions[0].fetch_offset for fetch in stage.cluster.fetches for topic in fetch.topics]
    assert starts == [0, 2]  # The dead letters, and then only the new record.


@pytest.mark.parametrize(("value", "sent"), [(b"99", [b"10"]), (b"20", [b"10", b"20"])])
async def test_late_value_is_kept_even_if_it_has_the_header_of_a_record_that_was_sent_back(
    stage, value, sent
):
    """Kafka Streams copies the headers of its input to its output."""
    plan = await stage.plan()
    at = stage.table.high_watermark
    data = batch([SampleRecord(at, NOW_MS, b"bob", value, [(SENT_BACK_HEADER, b"1")])])
    stage.table.batches.append(StoredBatch(range(at, at + 1), data, [NOW_MS], NOW_MS, [value]))
    assert (await stage.send(plan))[1] == sent


async def test_limit_counts_only_the_dead_letters_that_are_sent(stage):
    stage.write(b"ann", b"99")
    assert (await stage.send(await stage.plan(first=1)))[1] == [b"20"]


@pytest.mark.parametrize(("age_ms", "sent"), [(5, [b"bob"]), (-5, [b"ann", b"bob"])])
async def test_dead_letter_from_another_topic_is_compared_by_timestamp(paths, age_ms, sent):
    stage = Stage(paths)
    stage.write(b"ann", b"99")
    for key in (b"ann", b"bob"):
        stage.fail(key, key, topic="elsewhere", at_ms=NOW_MS - age_ms)
    assert (await stage.send(await stage.plan(to="accounts")))[1] == sent


@pytest.mark.parametrize("cause", ["requested", "unreadable"])
async def test_newer_values_are_replaced_only_with_the_phrase(stage, cause):
    stage.write(b"ann", b"99")
    if cause == "unreadable":
        stage.cluster.denied.add("accounts")
    plan = await stage.plan(replaces_newer=cause == "requested")
    assert plan.confirmation.expected == PHRASE
    with pytest.raises(GuardError):
        await stage.send(plan)
    assert await stage.send(plan, PHRASE) == (OutcomeState.DONE, [b"10", b"20"])


async def test_topic_without_compaction_is_not_scanned(stage):
    stage.cluster.configs["accounts"] = {}
    stage.write(b"ann", b"99")
    stage.cluster.denied.add("accounts")
    assert await stage.send(await stage.plan()) == (OutcomeState.DONE, [b"10", b"20"])


@pytest.fixture(params=["denied", "unsupported"])
def without_configs(stage, request) -> None:
    if request.param == "denied":
        stage.cluster.reject(ApiKey.DESCRIBE_CONFIGS, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    else:
        stage.cluster.disable(ApiKey.DESCRIBE_CONFIGS)


async def test_newer_value_stops_the_whole_run_if_the_cleanup_policy_is_unknown(stage, without_configs):
    stage.write(b"ann", b"99")
    stage.fail(None, b"no key")
    plan = await stage.plan()
    (harm,) = plan.harms
    assert "1 dead letter may replace newer values in accounts, which may be compacted: 0:0." in harm.message
    with pytest.raises(GuardError):
        await stage.send(plan)
    assert await stage.send(plan, PHRASE) == (OutcomeState.DONE, [b"10", b"20", b"no key"])


async def test_late_value_is_kept_if_the_cleanup_policy_is_unknown(stage, without_configs):
    plan = await stage.plan()
    stage.write(b"bob", b"99")
    assert await stage.send(plan) == (OutcomeState.INCOMPLETE, [b"10"])


async def test_plan_that_needs_the_phrase_for_one_target_shows_what_it_replaces_in_another(stage):
    stage.write(b"ann", b"99")
    stage.cluster.create("hidden")[0].append([(b"eve", b"1")])
    stage.cluster.configs["hidden"] = {"cleanup.policy": "compact"}
    stage.cluster.denied.add("hidden")
    stage.fail(b"eve", b"1", topic="hidden")
    plan = await stage.plan()
    assert {harm.resource for harm in plan.harms} == {"accounts", "hidden"}
    assert plan.harms == (await stage.plan(replaces_newer=True)).harms


async def test_unknown_cleanup_policy_stops_nothing_without_a_newer_value(stage, without_configs):
    assert await stage.send(await stage.plan()) == (OutcomeState.DONE, [b"10", b"20"])


async def test_target_without_readable_configs_or_records_needs_the_phrase(stage, without_configs):
    stage.cluster.denied.add("accounts")
    (harm,) = (await stage.plan(to="accounts")).harms
    assert "accounts may be compacted" in harm.message
    assert "needs Read on topic accounts" in harm.message


@pytest.fixture
def slow_scan(monkeypatch) -> None:
    """Make each fetch of the scan wait for a minute, as the bandwidth limit does for a large topic."""
    monkeypatch.setattr(newer_values.BandwidthLimiter, "ready", lambda _: asyncio.sleep(60))


def test_long_scan_of_a_compacted_topic_is_finished(stage, slow_scan, monkeypatch):
    assert not run_virtual(stage.plan(), monkeypatch).harms


def test_long_scan_is_given_up_if_the_cleanup_policy_is_unknown(
    stage, without_configs, slow_scan, monkeypatch
):
    (harm,) = run_virtual(stage.plan(), monkeypatch).harms
    assert "Raise --timeout, or grant DescribeConfigs" in harm.message


def test_run_stops_if_a_topic_of_unknown_policy_outgrows_its_scan(
    stage, without_configs, request, monkeypatch
):
    async def run() -> None:
        plan = await stage.plan()
        request.getfixturevalue("slow_scan")
        stage.write(b"eve", b"99")
        await stage.send(plan)

    with pytest.raises(NoResponseError, match="grant DescribeConfigs"):
        run_virtual(run(), monkeypatch)


async def test_phrase_spares_a_topic_of_unknown_policy_the_scan(stage, without_configs, monkeypatch):
    monkeypatch.delattr(newer_values.NewerValues, "scan")
    stage.write(b"ann", b"99")
    plan = await stage.plan(replaces_newer=True)
    assert await stage.send(plan, PHRASE) == (OutcomeState.DONE, [b"10", b"20"])
