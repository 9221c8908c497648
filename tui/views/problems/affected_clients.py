"""Describes the clients that a problem affects: the producers and consumers of its topics, or a group's members."""

from collections.abc import Iterator, Sequence
from typing import Final

from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC, TRANSACTION_TOPIC
from ktui.adapters.common.formats import counted
from ktui.adapters.connectors.model import CONNECT_NOT_CONFIGURED, SINK, ConnectorsSnapshot
from ktui.adapters.groups.model import GroupDetail, GroupPartition, LagStatus
from ktui.adapters.groups.snapshot import EMPTY_GROUPS, GroupsSnapshot
from ktui.adapters.problems.model import Problem, ProblemKind
from ktui.frozen import frozen
from ktui.tui.lists.impact import ImpactLevel, PartitionImpact
from ktui.tui.problems.descriptions import join_with_conjunction
from ktui.tui.text.formats import age, number
from ktui.tui.text.names import short_name
from ktui.tui.text.sanitise import safe
from ktui.tui.views.groups.topic_consumers import UNKNOWN_CONSUMERS, ConsumerIndex
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import cut_start

LABEL: Final = "Affects  "
MAX_NAMES: Final = 4
MAX_NAME_WIDTH: Final = 40
"""The maximum width of one name on a screen, in cells."""
MAX_PARTITIONS: Final = 3
MAX_TOPICS_CHECKED: Final = 100
"""The maximum number of topics whose consumers are looked up."""
_INTERNAL_TOPIC_USES: Final = {
    OFFSETS_TOPIC: "offset commits",
    TRANSACTION_TOPIC: "transactions",
    "__share_group_state": "share groups",
}
"""The purpose of each internal topic, which is shown because its producers have no names."""
_STOPPED: Final = (ImpactLevel.OFFLINE, ImpactLevel.NO_WRITES)
_AT_RISK: Final = (ImpactLevel.WRITES_UNKNOWN, ImpactLevel.WRITES_AT_RISK, ImpactLevel.LAST_COPY)


@frozen
class KnownClients:
    """The known consumers, groups and connectors of the cluster."""

    readers: ConsumerIndex = UNKNOWN_CONSUMERS
    groups: GroupsSnapshot = EMPTY_GROUPS
    connectors: ConnectorsSnapshot = CONNECT_NOT_CONFIGURED


def affected_client_lines(
    problem: Problem,
    damage: PartitionImpact,
    users: KnownClients,
    *,
    is_hung: bool = False,
    name_width: int = MAX_NAME_WIDTH,
) -> Iterator[Line]:
    """Yield lines that say which clients a problem affects, or would affect after one more failure.

    Metadata cannot show that no client is affected. If the problem's broker is hung, clients keep waiting for it
    even after its partitions have new leaders.
    """
    subject = problem.subject
    stopped, at_risk = _affected_topics(problem, damage)
    if subject.group is not None:
        yield from _problem_partition_lines(users.groups.details.get(subject.group))
    elif subject.connector is not None:
        yield from _connector_impact_lines(problem, users, name_width)
    elif subject.waiting_groups:
        more = (problem.impact.groups_waiting or 0) - len(subject.waiting_groups)
        names = [
            short_name(name, subject.waiting_groups, name_width, cut_start) for name in subject.waiting_groups
        ]
        yield _affects_line(join_with_conjunction([*names, f"{more:,} more"] if more > 0 else names, "and"))
    else:
        affected = [_describe_clients(problem, stopped, users.readers, name_width)] if stopped else []
        if is_hung:
            affected.append(
                f"clients still waiting for broker {subject.broker}, until their requests time out"
            )
        if affected:
            yield _affects_line(", and ".join(affected))
        elif at_risk:
            clients = _describe_clients(problem, at_risk, users.readers, name_width)
            yield (TextRun("At risk  ", Tone.TITLE), TextRun(f"one more failure would block {clients}"))


def _affects_line(text: str) -> Line:
    """Return `text` as a line with the "Affects" label."""
    return (TextRun(LABEL, Tone.TITLE), TextRun(text))


def _affected_topics(problem: Problem, damage: PartitionImpact) -> tuple[Sequence[str], Sequence[str]]:
    """Return the topics that the problem blocks, and the topics that one more failure would block."""
    topic = problem.subject.topic
    impact = problem.impact
    if topic is None:
        return _topics_at_levels(damage, _STOPPED), _topics_at_levels(damage, _AT_RISK)
    is_stopped = bool(impact.offline or impact.refuse_writes)
    is_at_risk = (
        bool(impact.one_from_offline or impact.one_from_refusing) or problem.kind is ProblemKind.ONE_COPY
    )
    return (topic,) * is_stopped, (topic,) * is_at_risk


def _topics_at_levels(impact: PartitionImpact, levels: Sequence[ImpactLevel]) -> Sequence[str]:
    """Return the distinct names of the topics that have any of the given impact levels."""
    return list(
        dict.fromkeys(affected.topic.name for level in levels for affected in impact.of.get(level, ()))
    )


def _describe_clients(
    problem: Problem, topics: Sequence[str], readers: ConsumerIndex, name_width: int
) -> str:
    """Describe the clients of the topics, as in `offset commits, and producers to orders (consumed by billing)`."""
    internal_uses = [_INTERNAL_TOPIC_USES[name] for name in topics if name in _INTERNAL_TOPIC_USES]
    others = [name for name in topics if name not in _INTERNAL_TOPIC_USES]
    if not others:
        return join_with_conjunction(internal_uses, "and")
    # The heading already names the problem's own topic.
    producers = (
        f"producers to {_join_names(others, name_width)}"
        if problem.subject.topic is None
        else "its producers"
    )
    prefix = ", ".join([*internal_uses, "and "]) if internal_uses else ""
    return f"{prefix}{producers} ({_describe_consumers(others, readers, name_width)})"


def _describe_consumers(topics: Sequence[str], readers: ConsumerIndex, name_width: int) -> str:
    """Name the groups that consume the topics, or say that there are none or that they are unknown."""
    names = list(
        dict.fromkeys(
            reader.name for topic in topics[:MAX_TOPICS_CHECKED] for reader in readers.for_topic(topic)
        )
    )
    if names:
        return f"consumed by {_join_names(sorted(names), name_width)}"
    is_known = readers.is_complete and len(topics) <= MAX_TOPICS_CHECKED
    return "no consumer groups" if is_known else "consumer groups unknown"


def _join_names(names: Sequence[str], name_width: int) -> str:
    """Join the first few names and count the rest, as in `billing, reports and 3 more`."""
    limit = MAX_NAMES if len(names) > MAX_NAMES + 1 else len(names)
    shown = [short_name(name, tuple(names[:limit]), name_width, cut_start) for name in names[:limit]]
    omitted = len(names) - len(shown)
    return join_with_conjunction([*shown, f"{omitted:,} more"] if omitted else shown, "and")


def _problem_partition_lines(detail: GroupDetail | None) -> Iterator[Line]:
    """Yield a line for each of the worst partitions on which a group has a lag problem or lost records."""
    parts = () if detail is None else detail.partitions or ()
    unhealthy = [part for part in parts if part.status not in (None, LagStatus.OK) or part.lost]
    unhealthy.sort(key=lambda part: (-(part.lost or 0), -(part.lag or 0)))
    for part in unhealthy[:MAX_PARTITIONS]:
        yield (TextRun("At  ", Tone.TITLE), TextRun(", ".join(_partition_progress_phrases(part))))
    if len(unhealthy) > MAX_PARTITIONS:
        yield (TextRun(f"    and {counted(len(unhealthy) - MAX_PARTITIONS, 'more partition')}", Tone.MUTED),)


def _partition_progress_phrases(part: GroupPartition) -> Iterator[str]:
    """Yield phrases with a group's offset, lost records, lag, stall time and assigned member on one partition."""
    offset = "" if part.committed is None else f" offset {number(part.committed)}"
    yield f"{safe(part.topic)}-{part.index}{offset}"
    if part.lost:
        yield f"{counted(part.lost, 'record')} lost"
    if part.lag:
        yield f"lag {number(part.lag)}"
    if part.stall is not None:
        yield f"no progress for {age(part.stall.for_s)}"
    if part.member is not None:
        yield f"assigned to {safe(part.member.client_id)} at {safe(part.member.host.removeprefix('/'))}"


def _connector_impact_lines(problem: Problem, clients: KnownClients, name_width: int) -> Iterator[Line]:
    """Yield a line that says which topics a failed connector no longer fully delivers or produces."""
    connector = clients.connectors.by_name.get(problem.subject.connector or "")
    if connector is None or not connector.topics:
        return
    amount = "only some records" if problem.impact.tasks_running else "no records"
    topics = _join_names(connector.topics, name_width)
    if connector.kind == SINK:
        yield _affects_line(f"{safe(connector.class_name)} is delivering {amount} from {topics}")
    else:
        consumers = _describe_consumers(connector.topics, clients.readers, name_width)
        yield _affects_line(f"{topics} ({consumers}): the connector is producing {amount}")
