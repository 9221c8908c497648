"""Each offset of a record set is counted once, wherever a read starts and stops."""

from itertools import combinations
from unittest.mock import Mock

import pytest

from ktui.adapters.client.batches.verified import read_batches
from ktui.adapters.client.fetching.account import account_for_offsets
from ktui.adapters.client.fetching.record_set import Damage
from ktui.adapters.client.reader import RecordSet
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.offset_account import OffsetAccount
from tests.adapters.records.reading.batch_builders import SampleRecord, batch, legacy


def records(*offsets: int) -> list[SampleRecord]:
    return [SampleRecord(offset, 0, None, b"v", []) for offset in offsets]


def test_account_of_every_range_matches_the_kinds_of_its_offsets() -> None:
    log = [
        ("rrr", batch(records(0, 1, 2))),
        ("rcrc", batch(records(3, 5), last=6)),
        ("aa", batch(records(7, 8), attributes=0x10)),
        ("m", batch(records(9), attributes=0x30)),
        ("uu", b""),
        ("r", legacy(records(12), magic=0)),
        ("rcr", legacy(records(13, 15), magic=1, codec=1)),
        ("rc", batch(records(16), last=17)),
    ]
    kinds = "".join(kind for kind, _ in log)
    data = b"".join(part for _, part in log)
    batches = read_batches(data, 0, len(data)).batches
    visible = [one for one in batches if kinds[one.base_offset] == "r"]
    for start, stop in combinations(range(len(kinds) + 1), 2):
        fetched = RecordSet(
            start, data, batches, visible, None, len(kinds), damage=[Damage(0, range(10, 12), 1, "checksum")]
        )
        assert account_for_offsets(fetched, stop) == tuple(map(kinds[start:stop].count, "rmacu")), (
            start,
            stop,
        )


@pytest.mark.parametrize(("read", "unreadable"), [(2, 10), (9, 3), (10, 3)])
def test_promised_records_that_were_not_decoded_count_as_unreadable(read: int, unreadable: int) -> None:
    assert OffsetAccount(records=9, unreadable=3).after_reading(read) == (read, 0, 0, 0, unreadable)


@pytest.mark.parametrize(
    ("data", "stop", "decoded", "count"),
    [
        (batch(records(500, 502)), 503, 0, 2),
        (batch(records(500, 501, 502)), 502, 0, 2),
        (batch(records(502, 504)), 502, 0, 0),
        (legacy(records(500), magic=0), 501, 0, 1),
        (legacy(records(500), magic=1), 501, 0, 1),
        (batch(records(500, 502)), 502, 1, 2),
    ],
    ids=["whole", "dense", "outside", "magic 0", "magic 1", "sparse"],
)
def test_batch_is_decoded_only_if_its_header_cannot_give_the_count(
    monkeypatch, data, stop, decoded, count
) -> None:
    monkeypatch.setattr(
        f"{account_for_offsets.__module__}.iter_record_chunks",
        decode := Mock(side_effect=AdapterError("undecodable")),
    )
    batches = read_batches(data, 0, len(data)).batches
    account = account_for_offsets(RecordSet(500, data, batches, batches, None, 600), stop)
    assert (account, decode.call_count) == (OffsetAccount(count, compacted=stop - 500 - count), decoded)
