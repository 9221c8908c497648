"""Serialization of timeline entries in the format of `ktui events --json`."""

import json
from datetime import UTC, datetime
from typing import Any

from ktui.adapters.events.entries import EntryValue, TimelineEntry
from ktui.adapters.events.kinds import EventKind
from ktui.adapters.events.past.model import EventHistory

OBSERVED = "observed"
"""The marker in `detail` for a change that was detected by comparing two responses."""


def entry_line(entry: TimelineEntry) -> str:
    """Serialize a timeline entry as one line of JSON, without a trailing newline."""
    return json.dumps(entry_document(entry), ensure_ascii=False)


def entry_document(entry: TimelineEntry) -> dict[str, Any]:
    """Convert a timeline entry to a JSON object, omitting fields that are unknown or do not apply."""
    cause = entry.cause
    happened_at = entry.stamp.happened_at
    detail = [entry.detail] if entry.detail else []
    is_bound = entry.kind is EventKind.LEADER_EPOCH_CHANGED
    if entry.is_observed and not is_bound:
        detail.append(OBSERVED)
    document = {
        "seq": entry.seq,
        "at": None if happened_at is None else format_timestamp(happened_at),
        "after" if is_bound else "seen_at": format_timestamp(entry.stamp.seen_at),
        "kind": str(entry.kind),
        "broker": entry.broker,
        "topic": entry.topic,
        "partition": entry.partition,
        "connector": entry.connector,
        "tasks": list(entry.tasks) or None,
        "from": _to_json_value(entry.before),
        "to": _to_json_value(entry.after),
        "cause": None if cause is None else _drop_none(
            {"seq": cause.seq, "kind": str(cause.kind), "broker": cause.broker}
        ),
        "detail": ", ".join(detail) or None,
        "last_only": entry.is_last_only or None,
    }  # fmt: skip
    return _drop_none(document)


def coverage_line(past: EventHistory) -> str:
    """Serialize the source, period and limits of the past as one line of JSON."""
    document = {
        "kind": "coverage",
        "source": past.source,
        "begins_at": format_timestamp(past.begins_at),
        "ends_at": format_timestamp(past.ends_at),
        "unknown": list(past.unknown) if past.source else ["everything"],
        "notes": list(past.notes),
        "sampled_partitions": past.sampled,
    }
    return json.dumps(_drop_none(document), ensure_ascii=False)


def _drop_none(document: dict[str, Any]) -> dict[str, Any]:
    """Return the dictionary without its None values."""
    return {name: value for name, value in document.items() if value is not None}


def _to_json_value(value: EntryValue) -> Any:
    """Convert a tuple to a list, and return any other value unchanged."""
    return list(value) if isinstance(value, tuple) else value


def format_timestamp(at: float) -> str:
    """Format seconds since the epoch as an ISO 8601 UTC timestamp with milliseconds."""
    return datetime.fromtimestamp(at, UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")
