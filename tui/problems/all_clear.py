"""The message shown when no problem is listed, which confirms health or names what is unknown."""

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.formats import and_more, counted
from ktui.adapters.problems.tracker import NOT_CHECKED, ProblemsSnapshot
from ktui.tui.problems.descriptions import problem_title
from ktui.tui.problems.stopped_groups import stopped_groups_notice
from ktui.tui.problems.verdict import format_unknown_areas, snoozed_root_problems
from ktui.tui.text.formats import number
from ktui.tui.text.verdict import NO_BROKER_RESPONDS, NO_VISIBLE_TOPICS_MESSAGE
from ktui.widgets.text.fitting import text_width


def no_problems_message(
    snapshot: ClusterSnapshot,
    problems: ProblemsSnapshot = NOT_CHECKED,
    *,
    elect_key: str | None = "E",
    is_stale: bool = False,
    width: int | None = None,
) -> str:
    """Return the message for an empty problem list, noting anything that is unknown, still loading or snoozed.

    `elect_key` is the user's key for electing leaders, or None in a replay.
    """
    if not snapshot.is_loaded:
        return "Topics have not been loaded yet."
    if snapshot.authentication_fault is not None:
        return "ktui cannot authenticate. The data shown may be out of date."
    if snapshot.is_unanswered:
        return NO_BROKER_RESPONDS
    if is_stale:
        return "The cluster's health is unknown: the data is out of date."
    if snapshot.sees_no_topic:
        return NO_VISIBLE_TOPICS_MESSAGE
    health = snapshot.topics.health
    if health.not_loaded:
        return f"No problems found so far: {counted(health.not_loaded, 'partition')} not loaded yet."
    return _loaded_cluster_message(snapshot, problems, elect_key, width)


def _loaded_cluster_message(
    snapshot: ClusterSnapshot, problems: ProblemsSnapshot, elect_key: str | None, width: int | None
) -> str:
    health = snapshot.topics.health
    topics = counted(len(snapshot.topics), "topic")
    partitions = counted(snapshot.topics.partition_count, "partition")
    replication = (
        f"{number(health.without_replicas)} without a replica list"
        if health.without_replicas
        else "all in sync"
    )
    summary = (
        f"{topics}, {partitions}, {replication}." if snapshot.topics else "the cluster has no topics yet."
    )
    if snoozed := snoozed_root_problems(problems):
        more = and_more(len(snoozed) - 1)
        missing = f" Unknown: {format_unknown_areas(problems)}." if problems.not_known else ""
        return f"No active problems. Snoozed: {problem_title(snoozed[0])}{more}.{missing}"
    if notice := stopped_groups_notice(problems, width and width - len(".")):
        if problems.not_known:
            return f"{notice}. Unknown: {format_unknown_areas(problems)}."
        whole = f"{notice}. No other problems."
        return whole if width is None or text_width(whole) <= width else f"{notice}."
    if problems.not_known:
        missing = format_unknown_areas(problems)
        # The topic count is omitted so that the sentence fits in 80 columns.
        rest = f"{partitions}, {replication}." if snapshot.topics else "The cluster has no topics yet."
        return f"No problems found so far. Unknown: {missing}. {rest}"
    if (non_preferred := health.not_preferred_leader) and not health.without_replicas:
        description = counted(non_preferred, "non-preferred leader")
        advice = "" if elect_key is None else f" Press {elect_key} to elect."
        return f"All in sync, with {description}.{advice}"
    return f"No problems found: {summary}"
