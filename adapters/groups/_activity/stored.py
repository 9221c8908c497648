"""Converts the ledger to and from JSON, in which all times are seconds since the epoch.

Release 0.4.0 reads and writes only each group's `at` and `topics`, so every other key is optional.
"""

from __future__ import annotations

from math import inf
from typing import Any

from ktui.adapters.common.steps import Steps, StepTimer
from ktui.adapters.groups._activity.ground import Ground
from ktui.adapters.groups._activity.ledger import ActivityLedger, GroupRecord
from ktui.adapters.groups._activity.presence import Presence
from ktui.adapters.groups._activity.progress import Interruptions, Progress
from ktui.adapters.groups.health import ABANDONED_S


def encode_ledger(ledger: ActivityLedger, now: float, clock_offset_s: float) -> Steps[dict[str, object]]:
    """Encode the groups that are in use. `clock_offset_s` converts monotonic to wall time."""
    document: dict[str, object] = {}
    pace = StepTimer()
    for name, record in list(ledger.records.items()):
        presence = record.presence
        is_slow = any(record.ground[key].losses for key in record.lasting if key in record.ground)
        if is_slow or now - (presence.seen_at or -inf) < ABANDONED_S:
            document[name] = {
                "at": presence.seen_at or 0,
                "topics": presence.topics,
                "has_members": presence.has_members,
                **(_encode_lag(record, clock_offset_s) if record.lasting else {}),
            }
        if pace.is_over():
            yield
            pace.restart()
    return document


def _encode_lag(record: GroupRecord, clock_offset_s: float) -> dict[str, object]:
    interruptions = record.interruptions
    return {
        "returns": [at + clock_offset_s for at in interruptions.returns],
        "resumed_at": max(0.0, interruptions.resumed_at + clock_offset_s),
        "resumptions": interruptions.resumptions,
        "lags": record.lags,
        "partitions": [
            {
                "topic": key[0],
                "index": key[1],
                "offset": progress.offset,
                "waiting_since": progress.waiting_since + clock_offset_s,
                "sampled_at": progress.sampled_at + clock_offset_s,
                "is_whole": progress.is_whole,
                "pause_s": progress.pause_s,
                "ground": record.ground.get(key),
            }
            for key in record.lasting
            if (progress := record.progress.get(key)) is not None
        ],
    }


def decode_ledger(document: Any, clock_offset_s: float) -> ActivityLedger:
    """Restore a ledger. Raises LookupError, TypeError, ValueError or AttributeError if the document is malformed."""
    ledger = ActivityLedger()
    ledger.records = {name: _decode_record(entry, clock_offset_s) for name, entry in document.items()}
    return ledger


def _decode_record(entry: Any, clock_offset_s: float) -> GroupRecord:
    topics = None if entry["topics"] is None else tuple(map(str, entry["topics"]))
    record = GroupRecord(
        Presence(entry.get("has_members"), float(entry["at"]) or None, topics, is_restored=True),
        Interruptions(
            returns=tuple(float(at) - clock_offset_s for at in entry.get("returns", ())),
            resumed_at=float(entry.get("resumed_at") or -inf) - clock_offset_s,
            resumptions=int(entry.get("resumptions", 0)),
        ),
        lags=tuple((int(step), int(lag)) for step, lag in entry.get("lags", ())),
    )
    for part in entry.get("partitions", ()):
        key = str(part["topic"]), int(part["index"])
        record.progress[key] = Progress(
            record.interruptions,
            int(part["offset"]),
            float(part["waiting_since"]) - clock_offset_s,
            float(part["sampled_at"]) - clock_offset_s,
            bool(part["is_whole"]),
            None if part["pause_s"] is None else float(part["pause_s"]),
        )
        if part["ground"] is not None:
            record.ground[key] = Ground(*map(int, part["ground"]))
    record.lasting = tuple(record.progress)
    return record
