"""The account of the offsets that a tail, count, export or backup has passed."""

from typing import NamedTuple


class OffsetAccount(NamedTuple):
    """The number of offsets of each kind. The field names appear in JSON."""

    records: int = 0
    markers: int = 0
    aborted: int = 0
    compacted: int = 0
    unreadable: int = 0
    """Offsets that are damaged, or whose records could not be decoded."""

    def plus(self, *others: OffsetAccount) -> OffsetAccount:
        return OffsetAccount(*map(sum, zip(self, *others, strict=True)))

    def after_reading(self, records: int) -> OffsetAccount:
        """Return the account for a reader that got only this many of the records that the batches promise."""
        return self._replace(records=records, unreadable=self.unreadable + max(0, self.records - records))
