"""Converts the ledger to and from JSON, in which all times are seconds since the epoch.

Release 0.4.0 reads and writes only each group's `at` and `topics`, so every other key is optional.
The file has no version number: new keys are added, and old ones keep their types.
"""

from __future__ import annotations

from itertools import islice
from math import inf
from typing import Any

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.steps import Steps, StepTimer
from ktui.adapters.groups.activity.ground import Ground
from ktui.adapters.groups.activity.ledger import ActivityLedger
from ktui.adapters.groups.activity.presence import Presence
from ktui.adapters.groups.activity.progress import Interruptions, Progress
from ktui.adapters.groups.activity.record import MAX_LASTING_PARTITIONS, GroupRecord
from ktui.adapters.groups.activity_summary import Loss
from ktui.adapters.groups.health import ABANDONED_S


def encode_ledger(ledger: ActivityLedger, now: float, clock_offset_s: float) -> Steps[dict[str, object]]:
    """Encode the groups that are in use. `clock_offset_s` converts monotonic to wall time."""
    document: dict[str, object] = {}
    pace = StepTimer()
    for name, record in list(ledger.records.items()):
        presence = record.presence
        is_lagging = record.lasting or record.unstarted.waiting
        if is_lagging or record.loss or now - (presence.seen_at or -inf) < ABANDONED_S:
            document[name] = {
                "at": presence.seen_at or 0,
                "topics": presence.topics,
                "has_members": presence.has_members,
                **(_encode_lag if is_lagging else _encode_commit_interval)(record, clock_offset_s),
                **({"loss": record.loss} if record.loss else {}),
            }
        if pace.is_over():
            yield
            pace.restart()
    return document


def _encode_commit_interval(record: GroupRecord, clock_offset_s: float) -> dict[str, object]:
    """Encode the usual pause of the partition with the latest commit.

    Without it, a consumer that hangs during a restart would be removed from its group before it was overdue.
    """
    timed = (item for item in record.progress.items() if item[1].pause_s is not None)
    if (latest := max(timed, key=lambda item: item[1].moves[-1:], default=None)) is None:
        return {}
    key, progress = latest
    return {"commit_interval": (*key, progress.pause_s, progress.sampled_at + clock_offset_s)}


def _encode_lag(record: GroupRecord, clock_offset_s: float) -> dict[str, object]:
    interruptions = record.interruptions
    return {
        "returns": [at + clock_offset_s for at in interruptions.returns],
        "restarts": [at + clock_offset_s for at in interruptions.restarts],
        "resumed_at": max(0.0, interruptions.resumed_at + clock_offset_s),
        "resumptions": interruptions.resumptions,
        "is_slow": record.is_slow,
        "lags": record.lags,
        "partitions": [
            {**_encode_progress(key, progress, clock_offset_s), "ground": record.ground.get(key)}
            for key in record.lasting
            if (progress := record.progress.get(key)) is not None and progress.offset is not None
        ],
        "unstarted": [
            _encode_progress(key, progress, clock_offset_s)
            for key, progress in islice(record.unstarted.waiting.items(), MAX_LASTING_PARTITIONS)
        ],
    }


def _encode_progress(key: TopicPartition, progress: Progress, clock_offset_s: float) -> dict[str, object]:
    return {
        "topic": key[0],
        "index": key[1],
        "offset": progress.offset,
        "waiting_since": progress.waiting_since + clock_offset_s,
        "sampled_at": progress.sampled_at + clock_offset_s,
        "is_whole": progress.is_whole,
        "pause_s": progress.pause_s,
        "stuck_since": None if progress.stuck_since is None else progress.stuck_since + clock_offset_s,
    }


def decode_ledger(document: Any, clock_offset_s: float) -> ActivityLedger:
    """Restore a ledger. A malformed one raises an error that `WatchStateStore.read` handles, such as ValueError."""
    ledger = ActivityLedger()
    ledger.records = {name: _decode_record(entry, clock_offset_s) for name, entry in document.items()}
    return ledger


def _decode_record(entry: Any, clock_offset_s: float) -> GroupRecord:
    topics = None if entry["topics"] is None else tuple(map(str, entry["topics"]))
    record = GroupRecord(
        Presence(entry.get("has_members"), float(entry["at"]) or None, topics, is_restored=True),
        Interruptions(
            returns=tuple(float(at) - clock_offset_s for at in entry.get("returns", ())),
            restarts=tuple(
                float(at) - clock_offset_s for at in entry.get("restarts", entry.get("returns", ()))
            ),
            resumed_at=float(entry.get("resumed_at") or -inf) - clock_offset_s,
            resumptions=int(entry.get("resumptions", 0)),
        ),
        lags=tuple((int(step), int(lag)) for step, lag in entry.get("lags", ())),
        is_slow=bool(entry.get("is_slow")),
        loss=Loss(int(entry["loss"][0]), float(entry["loss"][1])) if "loss" in entry else None,
    )
    for name, table in (("partitions", record.progress), ("unstarted", record.unstarted.waiting)):
        for part in entry.get(name, ()):
            key = str(part["topic"]), int(part["index"])
            table[key] = _decode_progress(part, record.interruptions, clock_offset_s)
            if part.get("ground") is not None:
                record.ground[key] = Ground(*map(int, part["ground"]))
    record.lasting = tuple(record.progress)
    if "commit_interval" in entry:
        topic, index, pause_s, sampled_at = entry["commit_interval"]
        progress = record.progress_of((str(topic), int(index)))
        progress.pause_s, progress.sampled_at = _decode_pause(pause_s), float(sampled_at) - clock_offset_s
    return record


def _decode_progress(part: Any, interruptions: Interruptions, clock_offset_s: float) -> Progress:
    return Progress(
        interruptions,
        int(part["offset"]),
        float(part["waiting_since"]) - clock_offset_s,
        float(part["sampled_at"]) - clock_offset_s,
        bool(part["is_whole"]),
        _decode_pause(part["pause_s"]),
        stuck_since=None if part.get("stuck_since") is None else float(part["stuck_since"]) - clock_offset_s,
    )


def _decode_pause(stored: Any) -> float | None:
    """Return None for an impossible pause. An infinite one would never decay, so no stall would be overdue."""
    return float(stored) if stored is not None and 0 <= float(stored) < inf else None
