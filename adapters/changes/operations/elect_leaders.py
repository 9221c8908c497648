"""Runs a preferred leader election, which makes each partition's first replica its leader if that replica is in sync."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final

from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.changes.change import (
    YES,
    Change,
    Confirmation,
    DocumentedChange,
    Grant,
    Subject,
    SubjectKind,
)
from ktui.adapters.changes.endings import Evidence
from ktui.adapters.changes.extras import UNKNOWN, Unknown, best_effort
from ktui.adapters.changes.operation import SERVER_SHARE, ApplyContext, Operation, PlanContext
from ktui.adapters.changes.plan import Draft, Plan
from ktui.adapters.changes.topic_checks import counted
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.requests.elect_leaders import elect_preferred
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.common.errors import ConfigError, NothingToDo, RequestError
from ktui.adapters.typed.fields import Field
from ktui.frozen import frozen

MOST: Final = 10_000
_MOST_FACTS: Final = 200
PartitionsToElect = Mapping[str, tuple[int, ...]]
"""Partition indexes, grouped by topic name."""
PARTITIONS: Final = Field("partitions", "Partitions", metavar="[TOPIC[:P,P]]...", is_many=True, is_here=True)


@frozen
class ElectLeaders(Change):
    """A request to elect preferred leaders. Partitions that already have their preferred leader are skipped."""

    partitions: PartitionsToElect


class ElectLeadersOperation(Operation[ElectLeaders]):
    """The operation that runs a preferred leader election and waits until the new leaders are reported."""

    name = "elect-leaders"
    change = ElectLeaders
    uses = (
        DocumentedChange(
            "elect preferred leaders",
            "partition elect",
            Grant(AclOperation.ALTER, SubjectKind.CLUSTER),
            Grant(AclOperation.DESCRIBE, SubjectKind.TOPIC),
        ),
    )
    done = "changed"
    spares_internal = False
    fields = (
        PARTITIONS,
        Field("is_all", "All",
              "Include every partition that is not led by its preferred leader.", option="--all-topic-partitions",
              is_flag=True,
              is_for_shell=True),
    )  # fmt: skip

    def check(self, change: ElectLeaders) -> None:
        count = sum(map(len, change.partitions.values()))
        if not count:
            raise ConfigError(
                "No partitions were specified, or all are already led by their preferred leader."
            )
        if count > MOST:
            raise ConfigError(f"An election can include at most {MOST:,} partitions, not {count:,}.")

    def subject(self, change: ElectLeaders) -> Subject:
        return Subject.topics(*change.partitions)

    def confirmation(self, change: ElectLeaders) -> Confirmation:
        return YES

    def words(self, change: ElectLeaders) -> tuple[str, ...]:
        return ("partition", "elect", *partition_words(change.partitions))

    def kafka_words(self, change: ElectLeaders) -> tuple[str, ...]:
        if sum(map(len, change.partitions.values())) != 1:
            return ("kafka-leader-election.sh", "--election-type", "preferred", "--path-to-json-file", "FILE")
        ((topic, (index,)),) = change.partitions.items()
        words = ("kafka-leader-election.sh", "--election-type", "preferred", "--topic", topic)
        return (*words, "--partition", str(index))

    async def plan(self, context: PlanContext, change: ElectLeaders) -> Draft:
        rows = await partitions_there(context.admin, change.partitions)
        wanted = {key: row for key, row in rows.items() if row.leader != row.replicas[0]}
        off = {key: row for key, row in wanted.items() if row.replicas[0] in row.isr}
        if not wanted:
            raise NothingToDo(
                "Nothing to do: all of these partitions are already led by their preferred leader."
            )
        if not off:
            raise RequestError(
                ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE, "PREFERRED_LEADER_NOT_AVAILABLE", _why_none(wanted)
            )
        chosen: dict[str, list[int]] = {}
        for topic, index in off:
            chosen.setdefault(topic, []).append(index)
        return Draft(
            ElectLeaders({topic: tuple(indexes) for topic, indexes in chosen.items()}),
            request=f"ElectLeaders (preferred): {counted(len(off), 'partition')}",
            undo="not possible. Leadership moves again automatically when a broker goes down.",
            facts=tuple(_facts(off)),
            warnings=tuple(_warnings(wanted, off)),
        )

    def parameters(self, plan: Plan, change: ElectLeaders) -> Mapping[str, object]:
        return {"partitions": {topic: list(indexes) for topic, indexes in change.partitions.items()}}

    async def apply(self, context: ApplyContext, plan: Plan, change: ElectLeaders) -> Evidence:
        context.sent(plan)
        timeout_s = context.timeout_s * SERVER_SHARE
        told, lost = await context.told(
            context.admin.client.on_controller(
                lambda link: elect_preferred(link, change.partitions, timeout_s=timeout_s), context.timeout_s
            )
        )
        refused = {} if told is None else {key: one for key, one in told.items() if one.code}
        asked = {(topic, index) for topic, indexes in change.partitions.items() for index in indexes}
        if len(refused) == len(asked):
            key, one = next(iter(refused.items()))
            raise RequestError(one.code, one.code_name, f"No leader was changed: {_why(key, one)}.")
        if lost is None:
            context.waiting("Election accepted. Waiting for the brokers to report the new leaders.")
        missing = await context.patience.until(
            lambda: _missing(context, asked - refused.keys()),
            lambda found: found is not UNKNOWN and not found,
        )
        done = 0 if missing is UNKNOWN else len(asked) - len(missing) - len(refused)
        some = (
            counted(done, "partition")
            if done == len(asked)
            else f"{done:,} of {counted(len(asked), 'partition')}"
        )
        why = "the current leaders cannot be read" if missing is UNKNOWN else "no leader has changed yet"
        return Evidence(
            lost,
            done > 0,
            done=f"Elected the preferred leader for {some}.",
            unknown=f"It is unknown whether the leaders will change: {why}.",
            unseen=f"The election was accepted, but {why}.",
            is_whole=done == len(asked),
            notes=tuple(f"{_why(key, one)}." for key, one in list(refused.items())[:10]),
        )


async def partitions_there(
    admin: AdminClient, partitions: PartitionsToElect
) -> dict[tuple[str, int], Partition]:
    """Return the current metadata of the given partitions. Raises RequestError if any of them does not exist."""
    topics = await admin.topics_named(tuple(partitions))
    rows: dict[tuple[str, int], Partition] = {}
    for name, indexes in partitions.items():
        known = {p.index: p for p in topics[name].partitions} if name in topics else {}
        for index in indexes:
            if index not in known:
                text = f"Partition {name}-{index} does not exist, or you are not authorized to describe its topic."
                raise RequestError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, "UNKNOWN_TOPIC_OR_PARTITION", text)
            rows[name, index] = known[index]
    return rows


async def _missing(context: ApplyContext, asked: set[tuple[str, int]]) -> list[tuple[str, int]] | Unknown:
    """Return the requested partitions that are not led by their preferred replica, or UNKNOWN if metadata
    cannot be read.
    """
    topics = await best_effort(context.admin.topics_named(tuple(sorted({topic for topic, _ in asked}))))
    if topics is UNKNOWN:
        return UNKNOWN
    led = {
        (name, p.index)
        for name, topic in topics.items()
        for p in topic.partitions
        if p.leader == p.replicas[0]
    }
    return sorted(asked - led)


def _why_none(wanted: Mapping[tuple[str, int], Partition]) -> str:
    """Return an error message saying that the first partition's preferred leader is not in sync."""
    (topic, index), row = next(iter(wanted.items()))
    return (
        f"No leader was changed: the preferred leader of {topic}-{index}, broker {row.replicas[0]}, "
        "is not in sync."
    )


def _facts(off: Mapping[tuple[str, int], Partition]) -> Iterator[str]:
    """Yield a line per partition with its current and new leader."""
    for (topic, index), row in list(off.items())[:_MOST_FACTS]:
        now = "none" if row.leader < 0 else str(row.leader)
        yield f"{topic}-{index}   leader {now} → {row.replicas[0]}"
    if len(off) > _MOST_FACTS:
        yield f"and {len(off) - _MOST_FACTS:,} more"


def _warnings(
    wanted: Mapping[tuple[str, int], Partition], off: Mapping[tuple[str, int], Partition]
) -> Iterator[str]:
    """Warn about the pause for clients, and about partitions whose preferred leader is not in sync."""
    yield "Producers and consumers of these partitions will switch to another broker. Expect a short pause."
    left_out = len(wanted) - len(off)
    if left_out:
        yield f"Skipping {counted(left_out, 'partition')} whose preferred leader is not in sync."


def _why(key: tuple[str, int], told: ChangeResult) -> str:
    """Format a partition's error as `topic-0: reason`."""
    return f"{key[0]}-{key[1]}: {told.sentence}"


def partition_words(partitions: PartitionsToElect) -> tuple[str, ...]:
    """Return the partitions as command-line arguments, such as `orders:0,1 payments:2`."""
    return tuple(f"{topic}:{','.join(map(str, indexes))}" for topic, indexes in partitions.items())
