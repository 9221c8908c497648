"""The words for MirrorMaker flows, which the Mirror screen and `ktui mirror status` share. They are not sanitised."""

from typing import Final

from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.formats import counted, first_few
from ktui.adapters.mirror.model import Flow, MirroredTopic, Readiness, StandbyGroup
from ktui.adapters.topics.diff.compare import Difference, DifferenceKind
from ktui.tui.text.formats import UNKNOWN, age, number
from ktui.widgets.text.cells import Tone

TARGET_ONLY: Final = (
    "Only the target was read. Duplicates are estimates, and groups may miss uncopied records."
)
NO_FLOW_ADVICE: Final = (
    "Check the direction, and that you may describe and read MirrorMaker's internal topics."
)
_GROUP_TEXTS: Final = {
    Readiness.READY: ("ready", "The group has offsets on the target, and would skip no copied record."),
    Readiness.SYNCED: (
        "offsets synced",
        "The group can continue on the target. Without the source, the records that it would miss are unknown.",
    ),
    Readiness.NO_CHECKPOINT: (
        "no checkpoint",
        "MirrorMaker has not translated the group's offsets. Check its groups and groups.exclude settings. "
        "By default, it looks for new groups every 10 minutes.",
    ),
    Readiness.NOT_SYNCED: (
        "offsets not synced",
        "The group lacks offsets on the target. Set sync.group.offsets.enabled=true in MirrorMaker.",
    ),
    Readiness.ACTIVE: (
        "active on target",
        "MirrorMaker does not update the group's offsets while it has members on the target.",
    ),
    Readiness.AHEAD: (
        "ahead on target",
        "This is expected if the group has already failed over. Otherwise, it would skip records, "
        "because MirrorMaker does not sync a rewind: reset its offsets on the target.",
    ),
    Readiness.OUT_OF_RANGE: (
        "offset out of range",
        "The copy lacks the group's offset, so auto.offset.reset would apply. Check the copy's retention.",
    ),
    Readiness.INCOMPLETE: (
        "copy incomplete",
        "The copy was recreated or truncated, and lacks records that the group has not consumed. "
        "Let the group consume them on the source, or reset MirrorMaker's offsets to copy them again.",
    ),
    Readiness.UNCONFIRMED: (
        "copy unconfirmed",
        "The records on the two clusters do not confirm MirrorMaker's offsets. "
        "Check whether the topic or its copy was recreated.",
    ),
    Readiness.UNCOPIED: (
        "records not copied",
        "Records that the group has not consumed are not known to be on the target. "
        "Restart a stopped flow or a failed task, and let MirrorMaker catch up.",
    ),
    Readiness.UNMIRRORED: (
        "topic not mirrored",
        "The group also consumes a topic that the flow does not copy. Check MirrorMaker's topics setting.",
    ),
    Readiness.UNKNOWN: ("unknown", "Some of the group's offsets could not be read or translated."),
}
_FLOW_STATES: Final = {True: "running", False: "stopped", None: "unknown"}
_LAYOUT_NAMES: Final = {
    DifferenceKind.PARTITIONS: "partitions",
    DifferenceKind.REPLICATION_FACTOR: "replication factor",
}


def describe_outage(name: str, error: AdapterError) -> str:
    """Return the entry of `not_checked` for a cluster that cannot be read."""
    return f"the cluster {name}: {str(error).rstrip('.')}"


def describe_flow(flow: Flow) -> str:
    """Return a line such as `a → b: running, last heartbeat 1s ago, 2 of 3 groups ready`."""
    heartbeat_age_s = flow.heartbeat_age_s
    parts = [
        _FLOW_STATES[flow.is_running],
        "no heartbeat" if heartbeat_age_s is None else f"last heartbeat {age(heartbeat_age_s)} ago",
    ]
    if flow.failures:
        parts.append(counted(len(flow.failures), "failed task"))
    if flow.are_tasks_unreadable:
        parts.append("task states unreadable")
    if not flow.topics:
        parts.append("no topic mirrored")
    if lossy := sum(topic.has_loss for topic in flow.topics):
        parts.append(f"{counted(lossy, 'topic')} lost records")
    if flow.groups:
        best, label = (Readiness.READY, "ready") if flow.has_source else (Readiness.SYNCED, "synced")
        count = sum(group.readiness is best for group in flow.groups)
        parts.append(f"{number(count)} of {counted(len(flow.groups), 'group')} {label}")
        if unknown := sum(
            group.readiness in (Readiness.UNKNOWN, Readiness.UNCONFIRMED) for group in flow.groups
        ):
            parts.append(f"{number(unknown)} unknown")
    return f"{flow.source} → {flow.target}: {', '.join(parts)}"


def describe_failures(flow: Flow) -> list[str]:
    """Return a line for each failed task."""
    return [f"{failure.describe().rstrip('.')}. Fix the cause, then restart it." for failure in flow.failures]


def flow_tone(flow: Flow) -> Tone:
    if flow.has_failed:
        return Tone.BAD
    is_copying = flow.is_running and flow.has_source and flow.topics
    is_ready = is_copying and all(group.is_ready for group in flow.groups)
    return Tone.GOOD if is_ready else Tone.WARN


def topic_figures(topic: MirroredTopic) -> tuple[str, str, str]:
    """Return the lag, the time lag and the lost records."""
    figures = number(topic.lag), UNKNOWN if topic.lag_s is None else age(topic.lag_s), number(topic.lost)
    lag, lag_s, lost = (f"≥{text}" if topic.is_partial and text != UNKNOWN else text for text in figures)
    return lag, lag_s, lost


def topic_state(topic: MirroredTopic) -> str:
    """Return everything that is wrong with a copy, or else its progress."""
    if topic.is_deleted:
        return "deleted on source"
    problems = ["recreated on source"] if topic.is_recreated else ["lost records"] if topic.lost else []
    if topic.is_incomplete or topic.is_contradicted:
        problems.append("copy lacks records" if topic.is_incomplete else "copy does not match")
    if problems := problems + list(map(describe_weakness, topic.weaker_settings)):
        return ", ".join(problems)
    if topic.lag is None and topic.last_copy_age_s is not None:
        return f"last copied {age(topic.last_copy_age_s)} ago"
    return "lagging" if topic.lag else "unknown" if topic.lag is None or topic.is_partial else "caught up"


def describe_weakness(difference: Difference) -> str:
    """Return a phrase such as `min.insync.replicas 1 (source: 2)`."""
    if difference.kind is DifferenceKind.MISSING:
        return "missing on target"
    name = difference.config or _LAYOUT_NAMES[difference.kind]
    return f"{name} {difference.target} (source: {difference.source})"


def topic_tone(topic: MirroredTopic) -> Tone:
    if topic.has_loss:
        return Tone.BAD
    return (
        Tone.WARN
        if topic.weaker_settings or topic.is_contradicted
        else Tone.MUTED
        if topic.lag is None
        else Tone.NORMAL
    )


def group_figures(flow: Flow, group: StandbyGroup) -> tuple[str, str]:
    """Return the duplicates and the missed records. Without the source, the duplicates can be far off either way."""
    is_estimate = not flow.has_source and group.duplicates is not None
    return f"{'~' if is_estimate else ''}{number(group.duplicates)}", number(group.missed)


def group_state(group: StandbyGroup) -> str:
    return _GROUP_TEXTS[group.readiness][0]


def group_state_with_topics(group: StandbyGroup) -> str:
    """Return the group's state, and the topics that keep it from being ready."""
    if not group.topics or group.readiness in (Readiness.READY, Readiness.SYNCED):
        return group_state(group)
    return f"{group_state(group)}: {first_few(group.topics, 2)}"


def group_advice(group: StandbyGroup) -> str:
    """Return the group's state with its meaning and, if the group is not ready, what to do."""
    state, advice = _GROUP_TEXTS[group.readiness]
    return f"{state.capitalize()}: {advice}"


def group_tone(group: StandbyGroup) -> Tone:
    if group.readiness is Readiness.SYNCED:
        return Tone.NORMAL
    return {True: Tone.GOOD, False: Tone.WARN, None: Tone.MUTED}[group.is_ready]
