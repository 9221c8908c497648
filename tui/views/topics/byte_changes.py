"""Finds the changes in the topics' byte rates. Only a list that is sorted by bytes shows them, and pays for them."""

from ktui.adapters.common.steps import Steps
from ktui.adapters.rates.changes import ChangeFinder
from ktui.adapters.rates.snapshot import RatesSnapshot


class ByteChanges:
    """The byte rates with their changes, which are checked again whenever the byte rates are new."""

    def __init__(self) -> None:
        self._finder = ChangeFinder()
        self._checked: object = None
        self._at = 0.0

    def in_bytes(self, rates: RatesSnapshot) -> Steps[RatesSnapshot]:
        """Return `rates.in_bytes` with its changes."""
        history = rates.in_bytes
        if rates.byte_series is not self._checked:
            if history.at < self._at:  # A replay has gone back.
                self._finder = ChangeFinder()
            names = history.topics.slots
            self._finder.forget(self._finder.changes.keys() - names.keys())
            yield from self._finder.check(history, names, is_new=True, record_size=rates.record_bytes)
            self._checked = rates.byte_series
            self._at = history.at
        return history.with_changes(self._finder.changes)
