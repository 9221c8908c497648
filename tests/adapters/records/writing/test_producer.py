"""What is told when some batches are refused and others are not: why, and the first record that is not stored."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace
from typing import Any, NoReturn
from unittest.mock import AsyncMock

import pytest
from aiokafka.errors import MessageSizeTooLargeError, UnknownError
from aiokafka.producer.message_accumulator import BatchBuilder

from ktui.adapters.client.protocol.error_code_list import ErrorCode
from ktui.adapters.common.errors import RequestError
from ktui.adapters.records.writing.new_records import NewRecord, ProduceResult
from ktui.adapters.records.writing.producer import RecordWriter, refusal_of

REFUSED = 1
"""The partition whose batches are refused; of the others nothing is heard."""


class Producer:
    """Has the batches of a real one, and sends none."""

    def __init__(self, real: Any) -> None:
        self.create_batch = real.create_batch
        self.refusal: Exception = MessageSizeTooLargeError()
        real._closed = True

    async def send_batch(self, _builder: BatchBuilder, _topic: str, *, partition: int) -> asyncio.Future[Any]:
        future: asyncio.Future[Any] = asyncio.get_running_loop().create_future()
        if partition == REFUSED:
            future.set_exception(self.refusal)
        return future


async def connects_to_nobody(*_: Any, **__: Any) -> NoReturn:
    raise AssertionError


@pytest.fixture
async def writer() -> RecordWriter:
    made = RecordWriter(connects_to_nobody, [1], "t", {0: True, 1: True}, timeout_s=0.05, batch_bytes=1_000)
    made._producer = Producer(made._producer)  # type: ignore[assignment]
    return made


async def test_a_record_that_waits_in_a_batch_comes_before_the_refused_one(writer: RecordWriter) -> None:
    async def write() -> None:
        await writer.put(NewRecord(b"x", partition=0, number=1))
        for number in range(2, 50):
            await writer.put(NewRecord(b"y" * 300, partition=REFUSED, number=number))

    with pytest.raises(RequestError):
        await write()
    assert writer.first_unwritten == 1


async def test_a_record_that_is_on_its_way_comes_before_the_refused_one(writer: RecordWriter) -> None:
    await writer.put(NewRecord(b"x", partition=0, number=1))
    await writer.put(NewRecord(b"y", partition=REFUSED, number=2))
    with pytest.raises(RequestError):
        await writer.flush()
    assert writer.first_unwritten == 1


async def test_what_was_acknowledged_last_counts(writer: RecordWriter) -> None:
    acknowledged: asyncio.Future[Any] = asyncio.get_running_loop().create_future()
    writer._producer.send_batch = AsyncMock(return_value=acknowledged)
    await writer.put(NewRecord(b"x", partition=0, number=1))
    await writer.send()
    acknowledged.set_result(SimpleNamespace(offset=7))
    await writer.close()
    assert writer.landed == {0: ProduceResult(1, 7, 7)}
    assert writer.first_unwritten is None


def test_a_topic_in_an_old_format_names_its_setting() -> None:
    error = refusal_of(ErrorCode.UNSUPPORTED_FOR_MESSAGE_FORMAT, "t")
    assert str(error).startswith("t: its message.format.version is older than 0.11")
    assert "once every consumer of the topic supports the newer format" in str(error)


async def test_a_refusal_that_aiokafka_has_no_name_for_is_told_whatever_others_answered(
    writer: RecordWriter,
) -> None:
    writer._producer.refusal = UnknownError()
    writer._client.refusals[REFUSED] = ErrorCode.INVALID_RECORD
    writer._client.was_sent, writer._client.last_code = True, 0
    await writer.put(NewRecord(b"y", partition=REFUSED, number=1))
    with pytest.raises(RequestError, match=r"a compacted topic wants a key, for example$"):
        await writer.flush()
