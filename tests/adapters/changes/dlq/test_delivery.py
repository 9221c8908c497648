"""Sending back records that their target rejects, or accepts only when they are compressed."""

import os
import struct
import time
from typing import Any

import pytest

from ktui.adapters.changes.plan import OutcomeState
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import NoResponseError, RequestError, UnknownOutcomeError
from tests.adapters.changes.dlq.send_back_stage import ALL, Stage, stage
from tests.adapters.changes.scenarios import DLQ
from tests.support.clients.dead_letters import connect_headers
from tests.support.clusters.simulated.partition import NOW_MS

pytestmark = pytest.mark.slow

__all__ = ["stage"]
both_modes = pytest.mark.parametrize("plain", [False, True], ids=["transactions", "no transactions"])


def configure(stage: Stage, configs: dict[str, str]) -> None:
    stage.cluster.configs |= {"orders": configs}


def reject(stage: Stage, value: bytes, code: int) -> None:
    stage.cluster.rejects_record = lambda record: code if record.value == value else 0


@both_modes
@pytest.mark.parametrize("names_records", [True, False])
def test_dlq_send_back_reports_a_rejected_record_and_sends_the_others(
    stage: Stage, plain: bool, names_records: bool
) -> None:
    reject(stage, b"v3", ErrorCode.INVALID_TIMESTAMP)
    stage.cluster.names_invalid_records = names_records
    options: dict[str, Any] = {"rate": 100, "without_transactions": plain}
    outcome = stage.send(**options)
    assert outcome.state is OutcomeState.INCOMPLETE
    reason = f"The broker rejected 1 dead letter from {DLQ} (partition 0, offset 3): orders: the record's timestamp"
    assert reason in " ".join(outcome.notes)
    for _ in range(2):
        with pytest.raises(RequestError, match=r"\(partition 0, offset 3\)"):
            stage.send(**options)
    assert [one.value for one in stage.cluster.read("orders", is_committed=False)] == [
        b"v0",
        b"v2",
        b"v4",
        b"v1",
        b"v5",
    ]
    stage.cluster.rejects_record = lambda _: 0
    assert stage.send(**options).is_done
    assert stage.seen == ALL


@both_modes
def test_dlq_send_back_resumes_without_duplicates_after_a_not_enough_replicas_error(
    stage: Stage, plain: bool
) -> None:
    reject(stage, b"v1", ErrorCode.NOT_ENOUGH_REPLICAS)
    if plain:
        outcome = stage.send(without_transactions=True)
        assert outcome.state is OutcomeState.INCOMPLETE
        assert stage.seen == [b"v0"]
    with pytest.raises(RequestError, match=r"dead letter at partition 0, offset 1: .* min\.insync\.replicas"):
        stage.send(without_transactions=plain, only=(0, 1))
    assert "earlier run" not in " ".join(stage.plan().warnings)
    stage.cluster.rejects_record = lambda _: 0
    assert stage.send(without_transactions=plain).is_done
    assert stage.seen == ALL


def test_dlq_send_back_reports_an_unknown_outcome_only_for_records_whose_write_timed_out(
    stage: Stage,
) -> None:
    reject(stage, b"v1", ErrorCode.REQUEST_TIMED_OUT)
    with pytest.raises(UnknownOutcomeError, match=r"Sent 1 of 6 .* \(1 record\)"):
        stage.send(without_transactions=True)
    stage.cluster.rejects_record = lambda _: 0
    stage.send(without_transactions=True)
    assert stage.seen == ALL


def test_dlq_send_back_waits_for_a_repeat_failure_after_the_first_accepted_record(
    stage: Stage,
) -> None:
    reject(stage, b"v0", ErrorCode.INVALID_RECORD)
    progress: list[str] = []
    stage.apply(stage.plan(wait_s=5), lambda report: progress.append(report.message))
    assert "Waiting 5s" in progress[progress.index("Sent back 1 of 6.") + 1]


def test_dlq_send_back_skips_records_whose_preserved_timestamp_is_too_old_for_the_topic(stage: Stage) -> None:
    configure(stage, {"message.timestamp.before.max.ms": "1000", "retention.ms": "-1"})
    stage.patch.setattr(time, "time_ns", lambda: (NOW_MS + 1_002) * 1_000_000)
    reason = "the timestamp is too old for orders (message.timestamp.before.max.ms=1000)"
    assert reason not in " ".join(stage.plan().warnings)
    plan = stage.plan(keeps_timestamp=True)
    assert reason in " ".join(plan.warnings)
    assert stage.apply(plan).state is OutcomeState.INCOMPLETE
    assert stage.seen == ALL[2:]


@pytest.mark.parametrize("is_limit_readable", [True, False])
def test_dlq_send_back_compresses_a_record_that_would_otherwise_exceed_max_message_bytes(
    stage: Stage, is_limit_readable: bool
) -> None:
    stage.cluster.max_batch_bytes = 20_000
    if is_limit_readable:
        configure(stage, {"max.message.bytes": "20000"})
    value = b"in stock, " * 4_000
    stage.cluster.append((DLQ, 0), b"k", value, connect_headers("orders", 0, 9, "X", "no"))
    assert stage.send().is_done
    assert stage.seen == [value, *ALL]


def test_dlq_send_back_is_incomplete_if_a_requested_record_cannot_be_sent(stage: Stage) -> None:
    configure(stage, {"max.message.bytes": "2000"})
    stage.cluster.append((DLQ, 0), b"k", os.urandom(2_000), connect_headers("orders", 0, 9, "X", "no"))
    assert stage.send(first=2).is_done
    outcome = stage.send()
    assert outcome.state is OutcomeState.INCOMPLETE
    assert outcome.message.endswith("1 other dead letter could not be sent.")


def test_dlq_send_back_suggests_disabling_transactions_if_the_coordinator_is_unavailable(
    stage: Stage,
) -> None:
    stage.cluster.reject(ApiKey.FIND_COORDINATOR, ErrorCode.COORDINATOR_NOT_AVAILABLE)
    with pytest.raises(RequestError, match=r"Try again .* --no-transactions\. .* may send records twice"):
        stage.send()


def test_aborting_a_dlq_send_back_bumps_the_producer_epoch_to_fence_a_late_batch(stage: Stage) -> None:
    """With the same epoch, a batch that arrives after the abort marker would start a hanging transaction."""
    stage.cluster.disconnects_after.add(ApiKey.PRODUCE)
    with pytest.raises(NoResponseError):
        stage.send()
    last = [request for api, request in stage.cluster.requests if api is ApiKey.PRODUCE][-1]
    (epoch,) = struct.unpack_from(">h", bytes(last.topic_data[0].partition_data[0].records), 51)
    (state,) = stage.cluster.transactions.values()
    assert state.epoch > epoch
    assert (stage.seen, [log.open for log in stage.cluster.topics["orders"]]) == ([], [{}, {}])
