"""Builds the summary that `ktui tail --json` prints at the end."""

from dataclasses import replace
from typing import Any

from ktui.adapters.common.offset_account import OffsetAccount
from ktui.adapters.common.parsing.timestamps import iso_utc
from ktui.adapters.records.account import Gap
from ktui.adapters.records.tail_snapshot import StopReason, TailSnapshot
from ktui.adapters.records.tail_start import Since

type Json = dict[str, Any]


def summary_document(view: TailSnapshot, stopped: StopReason) -> Json:
    """Return the JSON summary of how much a tail read and whether the result is complete."""
    counts = view.counts
    evidence = view.evidence
    start = view.spec.start
    has_failed = view.stopped in (StopReason.DELETED, StopReason.FAILED)
    account = (view if has_failed else replace(view, stopped=stopped)).account
    document = {
        "seen": counts.seen,
        "matched": counts.matched,
        "dropped": counts.dropped,
        "bytes": counts.bytes,
        "partitions_read": list(account.partitions_read),
        "partitions": len(view.places) if view.places else None,
        "partitioner": evidence.partitioner,
        "samples": evidence.samples,
        "complete": account.is_complete,
        "stopped": str(stopped),
        "why_all": evidence.why_all,
        "lost": counts.lost,
        "damaged": counts.damaged,
        "held_back": counts.held_back,
        "notes": [*view.notes, *view.hints],
        "from": iso_utc(start.at_ms) if isinstance(start, Since) else str(start),
        "older_than_start": account.older_than_start if isinstance(start, Since) else None,
        "confirmed": account.is_confirmed,
        "gaps": [_gap_document(gap) for gap in account.gaps],
        "offsets": _offsets_document(account.offsets) if stopped is StopReason.END else None,
    }
    return document | _multi_topic_fields(view) if view.topics else document


def _gap_document(gap: Gap) -> Json:
    return {
        "kind": str(gap.kind),
        "topic": gap.topic,
        "partitions": list(gap.partitions),
        "message": gap.message,
    }


def _multi_topic_fields(view: TailSnapshot) -> Json:
    """Return the summary fields for a search across several topics.

    Partition numbers are meaningless without their topic, so each topic lists its own.
    """
    partitioners = {topic.evidence.partitioner for topic in view.topics}
    return {
        "partitions": sum(len(topic.places) for topic in view.topics),
        "partitioner": partitioners.pop() if len(partitioners) == 1 else None,
        "samples": sum(topic.evidence.samples for topic in view.topics),
        "topics": [_topic_summary(topic) for topic in view.topics],
        "no_match_in": list(view.topics_without_matches),
    }


def _topic_summary(view: TailSnapshot) -> Json:
    """Return the JSON summary for one topic of a search."""
    return {
        "topic": view.spec.topic,
        "partitions_read": list(view.account.partitions_read),
        "partitions": len(view.places) if view.places else None,
        "partitioner": view.evidence.partitioner,
        "samples": view.evidence.samples,
        "why_all": view.evidence.why_all,
        "seen": view.counts.seen,
        "matched": view.counts.matched,
        "read_through": view.is_read_through,
    }


def _offsets_document(offsets: OffsetAccount) -> dict[str, int]:
    return {
        "records": offsets.records,
        "markers": offsets.markers,
        "aborted": offsets.aborted,
        "compacted": offsets.compacted,
        "unreadable": offsets.unreadable,
    }
