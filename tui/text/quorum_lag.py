"""Describes lagging controllers, and whether a majority has caught up with the quorum leader."""

from __future__ import annotations

from ktui.adapters.cluster.model import Quorum, QuorumReplica
from ktui.adapters.cluster.problems.quorum_lag import (
    FRESH_RECORDS,
    FRESH_S,
    behind,
    has_log,
    is_caught_up,
)
from ktui.tui.text.formats import age, counted
from ktui.widgets.text.cells import Run, Tone

__all__ = [
    "FRESH_RECORDS",
    "FRESH_S",
    "behind",
    "behind_words",
    "has_log",
    "is_caught_up",
    "majority_sentence",
]


def behind_words(replica: QuorumReplica) -> str:
    """Describe how far a quorum replica lags in time and records, or say that it is not responding."""
    if replica.log_end_offset is None:
        return f"{replica.id} is not responding"
    records = "" if replica.lag_records is None else f", {counted(replica.lag_records, 'record')}"
    seconds = "" if replica.caught_up_age_s is None else f" {age(replica.caught_up_age_s)}"
    return f"{replica.id} lagging{seconds}{records}"


def majority_sentence(quorum: Quorum) -> Run:
    """Return styled text that says whether a majority of voters has caught up, such as `majority caught up: 3 of 3`."""
    caught_up = sum(1 for voter in quorum.voters if is_caught_up(voter))
    unknown = sum(1 for voter in quorum.voters if is_caught_up(voter) is None)
    voters = len(quorum.voters)
    if 2 * caught_up > voters:
        tone = Tone.NORMAL if caught_up == voters else Tone.WARN
        return Run(f"majority caught up: {caught_up} of {voters}", tone)
    if 2 * (caught_up + unknown) > voters:
        return Run(f"majority unknown: {caught_up} of {voters} confirmed caught up", Tone.WARN)
    return Run(f"NO MAJORITY caught up: {caught_up} of {voters}", Tone.BAD)
