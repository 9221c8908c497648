"""Compares a dead letter with its original, which can differ because some frameworks serialize the record again."""

from collections import Counter

from ktui.adapters.dlq.dead_letter import DeadLetter, application_headers
from ktui.adapters.records.record import Record


def differing_parts(dead_letter: DeadLetter, original: Record) -> tuple[str, ...]:
    """Return which of "key", "value" and "headers" differ, ignoring failure headers and header order."""
    record = dead_letter.record
    differs = {
        "key": record.key != original.key,
        "value": record.value != original.value,
        "headers": dead_letter.keeps_headers
        and Counter(application_headers(record.headers)) != Counter(application_headers(original.headers)),
    }
    return tuple(part for part, is_different in differs.items() if is_different)
