"""Records keep every field on their way through columns, and leave the garbage collector nothing to scan."""

import gc
import random

import pytest

from ktui.adapters.records.lazy_records import LazyRecords
from ktui.adapters.records.reading.time_order import TimestampMerger
from ktui.adapters.records.record import Record, TimestampType

KIND = TimestampType.CREATE


def merge(records):
    merger = TimestampMerger()
    for one in records:
        raw = one._replace(headers=list(one.headers))
        merger.add(one.partition, LazyRecords("t", one.partition, KIND, [raw]))
    return merger.next(())


def test_merged_records_equal_the_originals_when_iterated_indexed_or_sliced():
    choose = random.Random(1).choice
    parts = (None, b"", b"a", b"b")
    headers = ((), (("h", None),), (("h", b"1"), ("h", b"2")))
    records = [
        Record("t", choose(range(3)), n, 1_000 + n, KIND, choose(parts), choose(parts), choose(headers))
        for n in range(200)
    ]
    merged = merge(records)
    assert list(merged) == [merged[n] for n in range(200)] == records
    assert (list(merged[7:90]), list(merged[:0]), merged[-1]) == (records[7:90], [], records[-1])


@pytest.mark.parametrize("per_ms", [1, 7, 100, 1_000])
def test_merge_is_a_stable_sort_at_any_density(per_ms):
    chance = random.Random(per_ms)
    records = [
        Record("t", chance.randrange(3), n, 1 + n // per_ms, KIND, None, b"%d" % n) for n in range(600)
    ]
    records.sort(key=lambda one: one.partition)
    assert list(merge(records)) == sorted(records, key=lambda one: one.timestamp)


def test_merged_records_retain_no_tracked_object_per_record():
    merged = merge(Record("t", n % 2, n, 1_000 + n, KIND, b"k", b"v") for n in range(100))
    assert not any(gc.is_tracked(field) for row in merged.raws.rows() for field in row)
