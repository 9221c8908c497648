"""Describes lagging controllers, and whether a majority has caught up with the quorum leader."""

from ktui.adapters.cluster.model import Quorum, QuorumReplica
from ktui.adapters.cluster.problems.quorum_lag import (
    MAX_VOTER_LAG_RECORDS,
    MAX_VOTER_LAG_S,
    has_current_log,
    is_caught_up,
    lagging_voters,
)
from ktui.adapters.common.formats import counted
from ktui.tui.text.formats import age
from ktui.widgets.text.cells import TextRun, Tone

__all__ = [
    "MAX_VOTER_LAG_RECORDS",
    "MAX_VOTER_LAG_S",
    "describe_replica_lag",
    "has_current_log",
    "is_caught_up",
    "lagging_voters",
    "majority_status",
]


def describe_replica_lag(replica: QuorumReplica) -> str:
    """Describe how far a quorum replica lags in time and records, or say that it is not responding."""
    if replica.log_end_offset is None:
        return f"{replica.id} is not responding"
    records = "" if replica.lag_records is None else f", {counted(replica.lag_records, 'record')}"
    seconds = "" if replica.caught_up_age_s is None else f" {age(replica.caught_up_age_s)}"
    return f"{replica.id} lagging{seconds}{records}"


def majority_status(quorum: Quorum, *, unconfirmed: frozenset[int] = frozenset()) -> TextRun:
    """Return styled text that says whether a majority of voters has caught up, such as `3/3 voters caught up`."""
    states = [is_caught_up(voter) for voter in quorum.voters]
    doubtful = sum(1 for voter in quorum.voters if voter.id in unconfirmed and is_caught_up(voter))
    caught_up = states.count(True) - doubtful
    unknown = states.count(None) + doubtful
    voters = len(quorum.voters)
    if 2 * caught_up > voters:
        tone = Tone.NORMAL if caught_up == voters else Tone.WARN
        return TextRun(f"{caught_up}/{voters} voters caught up", tone)
    if 2 * (caught_up + unknown) > voters:
        return TextRun(f"majority unknown: {caught_up} of {voters} confirmed caught up", Tone.WARN)
    return TextRun(f"NO MAJORITY caught up: {caught_up} of {voters}", Tone.BAD)
