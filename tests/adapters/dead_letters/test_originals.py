"""Why the original of a dead letter cannot be had."""

from __future__ import annotations

import pytest

from ktui.adapters.dead_letters.letter import letter_of
from ktui.adapters.dead_letters.logs import TopicLog
from ktui.adapters.dead_letters.originals import GONE, Originals
from tests.adapters.changes.fake_admin import FakeAdmin
from tests.adapters.changes.little_letters import DLQ, with_letters


@pytest.mark.parametrize(
    ("is_open", "why"),
    [(True, "the original could not be read (a transaction is still open)"), (False, GONE)],
)
async def test_an_original_behind_an_open_transaction_is_not_gone(is_open: bool, why: str) -> None:
    little = with_letters(FakeAdmin(), 1)
    (record,) = await (await TopicLog.of(little.admin, DLQ)).newest(1)
    if is_open:
        little.put(("orders", 0), b"k0", b"v0")
        little.logs["orders", 0][0].state = "open"
    assert await Originals(little.admin).of(letter_of(record)) == why
