import asyncio
import json
import os
import re
from collections.abc import AsyncIterator
from contextlib import suppress
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operations.produce import Produce, Records
from ktui.adapters.changes.plan import ChangeOutcome, ChangeProgress, ChangeStage, OutcomeState
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    ConfigError,
    NoResponseError,
    RequestError,
    RequestWithheldError,
    UnknownOutcomeError,
)
from ktui.adapters.records.writing.buffered_writer import BufferedWriter
from ktui.adapters.records.writing.line_report import LineReport
from ktui.adapters.records.writing.new_records import NewRecord, NewRecords, ProduceResult
from ktui.adapters.records.writing.record_sizes import JAVA_LIMIT
from tests.adapters.changes.examples import Given
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.state import SECOND_ID

TWO_WRITTEN = (
    "Wrote 2 records before the error. Lines 1 to 2 are stored. No later line is stored. "
    "To continue, filter the same input with `tail -n +3`."
)

INTERRUPTED = (
    "Interrupted. Wrote 3 records to orders. Lines 1 to 3 are stored. No later line is stored. "
    "To continue, filter the same input with `tail -n +4`."
)


class Producing:
    def __init__(self, directory: Path) -> None:
        self.cluster = SimulatedCluster()
        self.cluster.put("orders", ((1, 2), (2, 3)))
        self.cluster.admin.writer = self._spied_writer
        self.audit = directory / "audit.jsonl"
        self.operator = ChangeExecutor(
            self.cluster.admin, ConnectionConfig(), paths=ChangePaths(self.audit, directory)
        )

    async def write(self, records: Records) -> tuple[Produce, ChangeOutcome]:
        change = Produce("orders", records)
        return change, await self.operator.apply(await self.operator.plan(change))

    async def _spied_writer(self, *arguments: Any) -> BufferedWriter:
        self.writer = await BrokerAdmin.writer(self.cluster.admin, *arguments)
        for name in ("flush", "close"):
            setattr(self.writer, name, AsyncMock(wraps=getattr(self.writer, name)))
        return self.writer

    def calls(self, method: str) -> int:
        return getattr(self.writer, method).await_count

    @property
    def stored(self) -> list[bytes]:
        return [record.value for record in self.cluster.read("orders")]

    def fail_after_two(self, error: AdapterError) -> Records:
        """Return five records, of which the last three meet an error."""

        async def records() -> AsyncIterator[NewRecords | None]:
            yield NewRecords.of(numbered(2))
            yield None
            self.cluster.intercept(ApiKey.PRODUCE, Mock(side_effect=error))
            yield NewRecords.of(numbered(5)[2:])

        return records()

    def results(self) -> list[tuple[str, str]]:
        lines = map(json.loads, self.audit.read_text().splitlines())
        return [(line["outcome"], line["detail"]) for line in lines if line["phase"] == "result"]


@pytest.fixture
def state(tmp_path: Path) -> Producing:
    return Producing(tmp_path)


def numbered(count: int) -> list[NewRecord]:
    return [NewRecord(b"v", partition=0, number=number) for number in range(1, count + 1)]


@pytest.mark.slow
async def test_producing_many_records_writes_a_single_result_entry_to_the_audit_log(state: Producing) -> None:
    change, outcome = await state.write(Given(*numbered(1_200)))
    assert outcome.message == "Wrote 1,200 records to orders."
    assert change.tally.landed == {0: ProduceResult(1_200, 0, 1_199)}
    assert state.results() == [("done", "Wrote 1,200 records to orders.")]
    assert len(state.audit.read_text().splitlines()) == 2
    assert state.calls("close") == 1


async def test_buffered_records_are_flushed_while_the_producer_waits_for_input(state: Producing) -> None:
    first, second = numbered(2)
    await state.write(Given(None, first, None, second))
    assert state.calls("flush") == 3


async def test_produce_is_refused_for_a_missing_or_recreated_topic(state: Producing) -> None:
    with pytest.raises(RequestError, match="Topic gone does not exist"):
        await state.operator.plan(Produce("gone", Given(*numbered(1))))
    plan = await state.operator.plan(Produce("orders", Given(*numbered(1))))
    state.cluster.put("orders", ((1, 2),), topic_id=SECOND_ID)
    with pytest.raises(RequestError, match="has been deleted and recreated"):
        await state.operator.apply(plan)
    assert state.stored == []


async def test_produce_stops_at_an_invalid_record_after_writing_the_earlier_records(state: Producing) -> None:
    records = [*numbered(2), NewRecord(b"v", partition=2, number=3), NewRecord(b"v", number=4)]
    change, outcome = await state.write(Given(*records))
    assert outcome.state is OutcomeState.INCOMPLETE
    assert (
        outcome.message
        == f"line 3: partition 2 does not exist: orders has 2 partitions (0 to 1). {TWO_WRITTEN}"
    )
    assert isinstance(change.tally.stopped_by, ConfigError)
    assert state.stored == [b"v", b"v"]
    assert state.results() == [("incomplete", outcome.message)]


async def test_produce_rejects_a_record_that_exceeds_the_max_record_size_option(
    state: Producing,
) -> None:
    state.cluster.reject(ApiKey.DESCRIBE_CONFIGS, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    change = Produce("orders", Given(NewRecord(b"v" * 2_000, number=1)), largest_record=1_000)
    with pytest.raises(RequestError, match=r"2,070 bytes is too large: .* \(--max-record-size\)"):
        await state.operator.apply(await state.operator.plan(change))
    assert state.stored == []


@pytest.mark.slow
async def test_produce_sends_a_large_compressible_record_if_the_topics_size_limit_is_unknown(
    state: Producing,
) -> None:
    state.cluster.reject(ApiKey.DESCRIBE_CONFIGS, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    _, outcome = await state.write(Given(NewRecord(b"v" * (2 << 20))))
    assert outcome.is_done


async def test_record_above_the_topic_size_limit_is_not_sent(state: Producing) -> None:
    state.cluster.configs["orders"]["max.message.bytes"] = "1000"
    records = [*numbered(2), NewRecord(os.urandom(2_000), number=3), NewRecord(b"v", number=4)]
    message = rf"^line 3: a record of 2,070 bytes is too large.* at most 1,000 .*\. {re.escape(TWO_WRITTEN)}$"
    with pytest.raises(RequestError, match=message):
        await state.write(Given(*records))
    assert state.stored == [b"v", b"v"]
    assert state.calls("flush") == 1
    assert state.results()[0][0] == "refused"


@pytest.mark.parametrize(
    ("error", "ended"),
    [
        (RequestError(10, "MESSAGE_TOO_LARGE", "too large"), "refused"),
        (AuthorizationError(29, "TOPIC_AUTHORIZATION_FAILED", "too large."), "refused"),
        (UnknownOutcomeError("too large."), "unknown"),
    ],
)
async def test_produce_error_reports_how_many_records_were_written(
    state: Producing, error: AdapterError, ended: str
) -> None:
    with pytest.raises(type(error)) as caught:
        await state.write(state.fail_after_two(error))
    message = f"too large. {TWO_WRITTEN}"
    assert str(caught.value) == message
    assert state.results()[0][0] == ended
    assert state.results()[0][1].endswith(message)
    assert state.calls("close") == 1


@pytest.mark.slow
async def test_produce_is_incomplete_if_the_broker_is_lost_midway(state: Producing) -> None:
    error = NoResponseError("broker 1: no answer")
    change, outcome = await state.write(state.fail_after_two(error))
    assert outcome.state is OutcomeState.INCOMPLETE
    assert change.tally.stopped_by is error


@pytest.mark.slow
async def test_produce_failure_before_the_first_record_is_audited_as_not_sent(state: Producing) -> None:
    state.cluster.intercept(ApiKey.INIT_PRODUCER_ID, Mock(side_effect=NoResponseError("broker 1: no answer")))
    with pytest.raises(NoResponseError, match="broker 1: no answer"):
        await state.write(Given(*numbered(5)))
    assert state.results() == [("not sent", "broker 1: no answer")]


async def test_produce_plan_warns_of_partitions_without_a_leader(state: Producing) -> None:
    state.cluster.put("orders", ((1, 2), (2, 3)), leaderless=(1,))
    plan = await state.operator.plan(Produce("orders", Given()))
    assert plan.warnings == ("1 of 2 partitions is offline (no leader).",)
    assert plan.command == "ktui produce orders"


async def test_interrupted_produce_reports_how_many_records_were_written(state: Producing) -> None:
    waits = asyncio.Event()

    async def records() -> AsyncIterator[NewRecords | None]:
        yield NewRecords.of(numbered(3))
        waits.set()
        await asyncio.Event().wait()

    reports: list[ChangeProgress] = []
    change = Produce("orders", records())
    plan = await state.operator.plan(change)
    task = asyncio.create_task(state.operator.apply(plan, report=reports.append))
    await waits.wait()
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task
    assert state.calls("flush") == 1
    assert change.tally.records == 3
    assert reports[-1] == ChangeProgress(ChangeStage.INTERRUPTED, INTERRUPTED)
    assert state.results() == [("unknown", reports[-1].message)]
    change.tally.lines = LineReport(3, unknown=(2,))
    message = operation_for(change).interruption_message(change, ChangeStage.SENT)
    assert "Line 1 is stored. Line 2 may or may not be stored." in message


async def test_all_records_are_reported_as_written_if_the_producer_is_interrupted_while_closing(
    state: Producing, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(BufferedWriter, "close", AsyncMock(side_effect=asyncio.CancelledError))
    change = Produce("orders", Given(*numbered(3)))
    with pytest.raises(asyncio.CancelledError):
        await state.operator.apply(await state.operator.plan(change))
    assert state.results() == [("unknown", INTERRUPTED)]


@pytest.mark.parametrize(
    ("error", "is_sent"),
    [
        (RequestWithheldError("ZooKeeper seems down"), True),
        (AuthorizationError(29, "DENIED", "denied"), False),
    ],
)
async def test_broker_decides_about_a_large_record_if_the_configs_are_only_unavailable(
    state: Producing, error: AdapterError, is_sent: bool
) -> None:
    state.cluster.intercept(ApiKey.DESCRIBE_CONFIGS, Mock(side_effect=error))
    change = Produce("orders", Given(NewRecord(b"v" * 2_000_000)), largest_record=JAVA_LIMIT)
    with suppress(RequestError):
        await state.operator.apply(await state.operator.plan(change))
    assert change.tally.records == is_sent
