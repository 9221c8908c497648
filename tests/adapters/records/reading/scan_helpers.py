"""Builds and runs scan jobs."""

from ktui.adapters.client.batches.aborted import AbortedTransactionFilter
from ktui.adapters.client.batches.record_batch import parse_batches
from ktui.adapters.records.filters.filter import MATCH_ALL, Filter
from ktui.adapters.records.reading.scan import ScanJob, scan
from ktui.adapters.records.record import Record


class Wanted:
    def __init__(self, wanted: Filter = MATCH_ALL, looks: int = 0) -> None:
        self.filter = wanted
        self.heard: list[bytes | None] = []
        self._looks = looks

    def claim_samples(self, records: int) -> int:
        return min(self._looks, records)

    def observe(self, partition: int, key: bytes | None) -> None:
        self.heard.append(key)


def job(
    data: bytes, *, first: int = 0, stop: int | None = None, aborted: AbortedTransactionFilter | None = None
) -> ScanJob:
    return ScanJob("t", 3, data, parse_batches(data, 0, len(data)), first, stop, aborted)


def scanned(of: ScanJob, wanted: Wanted) -> tuple[int, list[Record], list[str]]:
    found = list(scan(of, wanted))
    records = [record for one in found for record in one.matched]
    return sum(one.seen for one in found), records, [one.damage for one in found if one.damage]
