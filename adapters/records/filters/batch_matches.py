"""Applies a filter to a batch, and resumes after each wait for a schema, a decoder command or a slow match."""

from collections.abc import Iterator, Sequence

from ktui.adapters.common.parsing.json_fields import EvaluationPendingError
from ktui.adapters.records.filters.conditions import RecordContents, Verdicts
from ktui.adapters.records.filters.filter import Filter


class BatchMatches:
    """The outcome of a filter for each record of a batch. It is complete once `waits` is exhausted."""

    def __init__(self, wanted: Filter, records: Sequence[RecordContents]) -> None:
        self._filter = wanted
        self._records = records
        self.verdicts: Verdicts = []

    def waits(self) -> Iterator[EvaluationPendingError]:
        """Test the records, and yield each dependency that the caller must wait for before it continues."""
        wanted = self._filter
        records = self._records
        index = 0
        interpreter = wanted.interpreter
        while True:
            try:
                if not self.verdicts:
                    self.verdicts = (interpreter and interpreter.decide(records)) or [None] * len(records)
                verdicts = self.verdicts
                for index in [at for at, verdict in enumerate(verdicts) if verdict is None]:
                    verdicts[index] = wanted.holds(records[index])
            except EvaluationPendingError as missing:
                if interpreter is not None and interpreter.uses_external_decoder:
                    yield interpreter.prefetch(records[index:], missing)
                else:
                    yield missing
            else:
                return
