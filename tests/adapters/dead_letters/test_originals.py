"""Why the original of a dead letter cannot be had."""

from __future__ import annotations

import pytest

from ktui.adapters.client.requests.fetch_wire import FetchedPartition
from ktui.adapters.dead_letters.letter import letter_of
from ktui.adapters.dead_letters.logs import TopicLog
from ktui.adapters.dead_letters.originals import GONE, Originals
from tests.adapters.changes.fake_admin import FakeAdmin
from tests.adapters.changes.little_letters import DLQ, with_letters


@pytest.mark.parametrize(
    ("end", "why"), [(100, "the original could not be read (a transaction is still open)"), (0, GONE)]
)
async def test_an_original_behind_an_open_transaction_is_not_gone(
    end: int, why: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    admin = with_letters(FakeAdmin(), 1).admin
    (record,) = await (await TopicLog.of(admin, DLQ)).newest(1)

    async def nothing(log: TopicLog, partition: int, offset: int, size: int) -> object:
        return b"", FetchedPartition(partition, 0, end, 0, 0, (), -1, 0, 0)

    monkeypatch.setattr(TopicLog, "fetched", nothing)
    assert await Originals(admin).of(letter_of(record)) == why
