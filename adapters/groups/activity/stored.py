"""Converts the ledger to and from JSON, in which all times are seconds since the epoch.

Release 0.4.0 reads and writes only each group's `at` and `topics`, so every other key is optional.
The file has no version number: new keys are added, and old ones keep their types.
"""

from itertools import islice
from math import inf

from msgspec import Struct

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.state_directory import convert_document
from ktui.adapters.common.steps import Steps, StepTimer
from ktui.adapters.groups.activity.commit_lag import CommitLag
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
            {**_encode_progress(key, progress, clock_offset_s), "ground": record.commit_lags.get(key)}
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


class _SavedProgress(Struct):
    topic: str
    index: int
    offset: int
    waiting_since: float
    sampled_at: float
    is_whole: bool
    pause_s: float | None
    stuck_since: float | None = None
    ground: CommitLag | None = None


class _SavedGroup(Struct):
    at: float
    topics: tuple[str, ...] | None
    has_members: bool | None = None
    returns: tuple[float, ...] = ()
    restarts: tuple[float, ...] | None = None
    resumed_at: float | None = None
    resumptions: int = 0
    is_slow: bool = False
    lags: tuple[tuple[int, int], ...] = ()
    loss: Loss | None = None
    partitions: tuple[_SavedProgress, ...] = ()
    unstarted: tuple[_SavedProgress, ...] = ()
    commit_interval: tuple[str, int, float | None, float] | None = None


def decode_ledger(document: object, clock_offset_s: float) -> ActivityLedger:
    """Restore a ledger. Raises ValueError if it is malformed."""
    groups = convert_document(document, dict[str, _SavedGroup])
    ledger = ActivityLedger()
    ledger.records = {name: _decode_record(saved, clock_offset_s) for name, saved in groups.items()}
    return ledger


def _decode_record(saved: _SavedGroup, clock_offset_s: float) -> GroupRecord:
    restarts = saved.returns if saved.restarts is None else saved.restarts
    record = GroupRecord(
        Presence(saved.has_members, saved.at or None, saved.topics, is_restored=True),
        Interruptions(
            returns=tuple(at - clock_offset_s for at in saved.returns),
            restarts=tuple(at - clock_offset_s for at in restarts),
            resumed_at=(saved.resumed_at or -inf) - clock_offset_s,
            resumptions=saved.resumptions,
        ),
        lags=saved.lags,
        is_slow=saved.is_slow,
        loss=saved.loss,
    )
    for parts, table in ((saved.partitions, record.progress), (saved.unstarted, record.unstarted.waiting)):
        for part in parts:
            key = part.topic, part.index
            table[key] = _decode_progress(part, record.interruptions, clock_offset_s)
            if part.ground is not None:
                record.commit_lags[key] = part.ground
    record.lasting = tuple(record.progress)
    if saved.commit_interval is not None:
        topic, index, pause_s, sampled_at = saved.commit_interval
        progress = record.progress_of((topic, index))
        progress.pause_s = _decode_pause(pause_s)
        progress.sampled_at = sampled_at - clock_offset_s
    return record


def _decode_progress(part: _SavedProgress, interruptions: Interruptions, clock_offset_s: float) -> Progress:
    return Progress(
        interruptions,
        part.offset,
        part.waiting_since - clock_offset_s,
        part.sampled_at - clock_offset_s,
        part.is_whole,
        _decode_pause(part.pause_s),
        stuck_since=None if part.stuck_since is None else part.stuck_since - clock_offset_s,
    )


def _decode_pause(stored: float | None) -> float | None:
    """Return None for an impossible pause. An infinite one would never decay, so no stall would be overdue."""
    return stored if stored is not None and 0 <= stored < inf else None
