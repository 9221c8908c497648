"""What stands where nothing is listed as wrong: that all is well, or what is not known."""

from __future__ import annotations

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.problems.book import NOT_LOOKED, ProblemsView
from ktui.tui.problems.verdict import gaps, put_off
from ktui.tui.problems.words import what
from ktui.tui.text.formats import counted, number
from ktui.tui.text.verdict import NO_BROKER_ANSWERS, NO_TOPIC_SEEN


def calm_sentence(
    snapshot: ClusterSnapshot, problems: ProblemsView = NOT_LOOKED, *, elect_key: str | None = "E"
) -> str:
    """`elect_key`: as the user has it; None in a replay."""
    if not snapshot.is_loaded:
        return "Nothing is known of the topics yet."
    if snapshot.is_unanswered:
        return NO_BROKER_ANSWERS
    if snapshot.sees_no_topic:
        return NO_TOPIC_SEEN
    health = snapshot.topics.health
    if health.not_loaded:
        return f"Nothing is seen to be wrong; {counted(health.not_loaded, 'partition')} not read yet."
    topics = counted(len(snapshot.topics), "topic")
    partitions = counted(snapshot.topics.partition_count, "partition")
    replication = (
        f"{number(health.without_replicas)} without a replica list"
        if health.without_replicas
        else "all in sync"
    )
    known = f"{topics}, {partitions}, {replication}." if snapshot.topics else "there are no topics yet."
    if left := put_off(problems):
        more = f" and {number(len(left) - 1)} more" if len(left) > 1 else ""
        missing = f" Not known: {gaps(problems)}." if problems.not_known else ""
        return f"Nothing is wrong but what was put off: {what(left[0])}{more}.{missing}"
    if problems.not_known:
        missing = gaps(problems)
        return f"Nothing is seen to be wrong, as far as known. Not known: {missing}. {known[0].upper()}{known[1:]}"
    if (strayed := health.not_preferred_leader) and not health.without_replicas:
        places = "leader is not where it" if strayed == 1 else "leaders are not where they"
        advice = "" if elect_key is None else f": press {elect_key}"
        return f"All in sync, but {strayed:,} {places} should be{advice}."
    return f"Nothing is wrong: {known}"
