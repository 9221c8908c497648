"""Runs a preferred leader election, which moves leadership to each partition's first replica if it is in sync."""

from collections.abc import Iterator, Mapping
from typing import Final

from ktui.adapters.changes.change import (
    YES,
    Change,
    ChangeSubject,
    DocumentedChange,
    PermissionTemplate,
    SubjectKind,
)
from ktui.adapters.changes.evidence import ChangeEvidence
from ktui.adapters.changes.kafka_admin import SERVER_TIMEOUT_FRACTION, BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext, Operation, PlanContext
from ktui.adapters.changes.optional_reads import UNKNOWN, Unknown, best_effort
from ktui.adapters.changes.plan import ChangePlan, PlanDraft
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.elect_leaders import elect_preferred
from ktui.adapters.cluster.partitions import Partition, can_elect_preferred
from ktui.adapters.common.errors import ConfigError, NothingToDoError, RequestError
from ktui.adapters.common.formats import counted
from ktui.adapters.common.parsing.fields import Field
from ktui.adapters.common.request_errors import kafka_error
from ktui.adapters.common.shell_words import Positional
from ktui.frozen import frozen

MAX_ELECTION_PARTITIONS: Final = 10_000
_MAX_PLAN_LINES: Final = 200
type PartitionsToElect = Mapping[str, tuple[int, ...]]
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
    _confirmation = YES
    documented_changes = (
        DocumentedChange(
            "elect preferred leaders",
            "partition elect",
            PermissionTemplate(AclOperation.ALTER, SubjectKind.CLUSTER),
            PermissionTemplate(AclOperation.DESCRIBE, SubjectKind.TOPIC),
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
        """Raise ConfigError if there are no partitions or too many."""
        count = sum(map(len, change.partitions.values()))
        if not count:
            raise ConfigError(
                "No partitions were specified, or all are already led by their preferred leader."
            )
        if count > MAX_ELECTION_PARTITIONS:
            raise ConfigError(
                f"An election can include at most {MAX_ELECTION_PARTITIONS:,} partitions, not {count:,}."
            )

    def subject(self, change: ElectLeaders) -> ChangeSubject:
        return ChangeSubject.topics(*change.partitions)

    def heading(self, change: ElectLeaders) -> str | None:
        if len(change.partitions) < 2:
            return None
        count = sum(map(len, change.partitions.values()))
        return f"{counted(count, 'partition')} in {counted(len(change.partitions), 'topic')}"

    def command_args(self, change: ElectLeaders) -> tuple[str, ...]:
        return ("partition", "elect", *partition_args(change.partitions))

    def kafka_command_args(self, change: ElectLeaders) -> tuple[str, ...]:
        if sum(map(len, change.partitions.values())) != 1:
            return ("kafka-leader-election.sh", "--election-type", "preferred", "--path-to-json-file", "FILE")
        ((topic, (index,)),) = change.partitions.items()
        args = ("kafka-leader-election.sh", "--election-type", "preferred", "--topic", topic)
        return (*args, "--partition", str(index))

    async def plan(self, context: PlanContext, change: ElectLeaders) -> PlanDraft:
        rows = await describe_partitions(context.admin, change.partitions)
        candidates = {key: row for key, row in rows.items() if row.leader != row.replicas[0]}
        electable = {
            key: row
            for key, row in candidates.items()
            if can_elect_preferred(row.leader, row.replicas, row.isr)
        }
        if not candidates:
            raise NothingToDoError(
                "Nothing to do: all of these partitions are already led by their preferred leader."
            )
        if not electable:
            raise kafka_error(
                ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE,
                _out_of_sync_message(candidates),
            )
        chosen: dict[str, list[int]] = {}
        for topic, index in electable:
            chosen.setdefault(topic, []).append(index)
        return PlanDraft(
            ElectLeaders({topic: tuple(indexes) for topic, indexes in chosen.items()}),
            request=f"ElectLeaders (preferred): {counted(len(electable), 'partition')}",
            undo="not possible. Leadership moves again automatically when a broker goes down.",
            facts=tuple(_plan_lines(electable)),
            warnings=tuple(_plan_warnings(candidates, electable)),
        )

    def parameters(self, plan: ChangePlan, change: ElectLeaders) -> Mapping[str, object]:
        return {"partitions": {topic: list(indexes) for topic, indexes in change.partitions.items()}}

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: ElectLeaders) -> ChangeEvidence:
        context.report_sent(plan)
        timeout_s = context.timeout_s * SERVER_TIMEOUT_FRACTION
        results, lost = await context.await_response(
            context.admin.client.on_controller(
                lambda link: elect_preferred(link, change.partitions, timeout_s=timeout_s), context.timeout_s
            )
        )
        rejected = {} if results is None else {key: result for key, result in results.items() if result.code}
        requested = {(topic, index) for topic, indexes in change.partitions.items() for index in indexes}
        if len(rejected) == len(requested):
            key, result = next(iter(rejected.items()))
            raise RequestError(
                result.code, result.code_name, f"No leader was changed: {result.text_for(key)}."
            )
        if lost is None:
            context.report_waiting("Election accepted. Waiting for the brokers to report the new leaders.")
        pending = await context.patience.poll_until(
            lambda: _unelected_partitions(context, requested - rejected.keys()),
            lambda found: found is not UNKNOWN and not found,
        )
        done = 0 if pending is UNKNOWN else len(requested) - len(pending) - len(rejected)
        summary = (
            counted(done, "partition")
            if done == len(requested)
            else f"{done:,} of {counted(len(requested), 'partition')}"
        )
        reason = "the current leaders cannot be read" if pending is UNKNOWN else "no leader has changed yet"
        return ChangeEvidence(
            lost,
            done > 0,
            done=f"Elected the preferred leader for {summary}.",
            unknown=f"It is unknown whether the leaders will change: {reason}.",
            unconfirmed=f"The election was accepted, but {reason}.",
            is_complete=done == len(requested),
            notes=tuple(f"{result.text_for(key)}." for key, result in list(rejected.items())[:10]),
        )


async def describe_partitions(
    admin: BrokerAdmin, partitions: PartitionsToElect
) -> dict[tuple[str, int], Partition]:
    """Return the current metadata of the given partitions. Raises RequestError if any of them does not exist."""
    topics = await admin.describe_topics(tuple(partitions))
    rows: dict[tuple[str, int], Partition] = {}
    for name, indexes in partitions.items():
        known = {p.index: p for p in topics[name].partitions} if name in topics else {}
        for index in indexes:
            if index not in known:
                text = f"Partition {name}-{index} does not exist, or you are not authorized to describe its topic."
                raise kafka_error(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, text)
            rows[name, index] = known[index]
    return rows


async def _unelected_partitions(
    context: ApplyContext, requested: set[tuple[str, int]]
) -> list[tuple[str, int]] | Unknown:
    """Return the requested partitions that are not led by their preferred replica, or UNKNOWN if metadata
    cannot be read.
    """
    topics = await best_effort(
        context.admin.describe_topics(tuple(sorted({topic for topic, _ in requested})))
    )
    if topics is UNKNOWN:
        return UNKNOWN
    elected = {
        (name, p.index)
        for name, topic in topics.items()
        for p in topic.partitions
        if p.leader == p.replicas[0]
    }
    return sorted(requested - elected)


def _out_of_sync_message(candidates: Mapping[tuple[str, int], Partition]) -> str:
    """Return an error message saying that the first partition's preferred leader is not in sync."""
    (topic, index), row = next(iter(candidates.items()))
    last_resort = (
        " The partition is offline. If no in-sync replica can come back, consider an unclean election "
        "(--unclean, or :elect-unclean in the console)."
    )
    return (
        f"No leader was changed: the preferred leader of {topic}-{index}, broker {row.replicas[0]}, "
        f"is not in sync.{last_resort if row.leader < 0 else ''}"
    )


def _plan_lines(electable: Mapping[tuple[str, int], Partition]) -> Iterator[str]:
    """Yield a line per partition with its current and new leader."""
    for (topic, index), row in list(electable.items())[:_MAX_PLAN_LINES]:
        leader = "none" if row.leader < 0 else str(row.leader)
        yield f"{topic}-{index}   leader {leader} → {row.replicas[0]}"
    if len(electable) > _MAX_PLAN_LINES:
        yield f"and {len(electable) - _MAX_PLAN_LINES:,} more"


def _plan_warnings(
    candidates: Mapping[tuple[str, int], Partition], electable: Mapping[tuple[str, int], Partition]
) -> Iterator[str]:
    """Warn about the pause for clients, and about partitions whose preferred leader is not in sync."""
    yield "Producers and consumers of these partitions will switch to another broker. Expect a short pause."
    skipped = len(candidates) - len(electable)
    if skipped:
        yield f"Skipping {counted(skipped, 'partition')} whose preferred leader is not in sync."


def partition_args(partitions: PartitionsToElect) -> tuple[str, ...]:
    """Return the partitions as command-line arguments, such as `orders:0,1 payments:2`."""
    return tuple(
        Positional(f"{topic}:{','.join(map(str, indexes))}") for topic, indexes in partitions.items()
    )
