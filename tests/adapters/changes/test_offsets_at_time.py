"""The offsets that a change uses for a time."""

from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.changes.offsets_at_time import require_offsets_at_time
from ktui.adapters.client.time_lookup.lookup import TimeLookup
from ktui.adapters.client.types import OffsetRange


@pytest.mark.parametrize(
    ("options", "method"), [({}, "find"), ({"deletes_earlier": True}, "find_including_tiered")]
)
async def test_only_partitions_with_records_are_searched(monkeypatch, options, method) -> None:
    find = AsyncMock(return_value={})
    monkeypatch.setattr(TimeLookup, "for_topics", lambda *_: Mock(**{method: find}))
    filled = {("orders", 0): OffsetRange(4, 5)}
    empty = {("orders", 1): OffsetRange(5, 5), ("orders", 2): OffsetRange(7, 6)}
    offsets = await require_offsets_at_time(Mock(), (), filled | empty, 99, "Not changed", **options)
    find.assert_awaited_once_with(filled, 99)
    assert [offsets[key] for key in empty] == [5, 6]
