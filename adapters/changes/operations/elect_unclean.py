"""Runs an unclean leader election, which brings an offline partition back on an out-of-sync replica."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from ktui.adapters.changes.change import (
    Change,
    ChangeSubject,
    DocumentedChange,
    PermissionTemplate,
    SubjectKind,
)
from ktui.adapters.changes.elections import plan_text
from ktui.adapters.changes.elections.forecast import Candidate, ElectionForecast, OfflinePartition
from ktui.adapters.changes.elections.stale_leaders import require_live_leaders
from ktui.adapters.changes.elections.survey import (
    read_candidates,
    read_commits,
    survey_offline_partitions,
    with_last_epochs,
)
from ktui.adapters.changes.evidence import ChangeEvidence
from ktui.adapters.changes.kafka_admin import SERVER_TIMEOUT_FRACTION, BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext, Operation, PlanContext
from ktui.adapters.changes.operations.elect_leaders import MAX_ELECTION_PARTITIONS, partition_args
from ktui.adapters.changes.optional_reads import best_effort, unknown_to_none
from ktui.adapters.changes.outdated_plans import outdated_plan_error
from ktui.adapters.changes.plan import ChangePlan, PlanDraft
from ktui.adapters.changes.preconditions import Precondition, Preconditions
from ktui.adapters.changes.refusals import refusal_error
from ktui.adapters.changes.topic_checks import require_topic
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.elect_leaders import elect_unclean
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.partitions import NO_LEADER, partitions
from ktui.adapters.common.errors import ConfigError, NothingToDoError
from ktui.adapters.common.formats import counted
from ktui.adapters.common.parsing.fields import Field, Values
from ktui.adapters.common.request_errors import kafka_error
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.rates.last_offsets import LastEndOffsets
from ktui.frozen import frozen

_MAX_NOTES: Final = 10


@frozen
class ElectUnclean(Change):
    """A request to elect out-of-sync replicas. Without `partitions`, it covers every offline partition of the topic."""

    topic: str
    partitions: tuple[int, ...] = ()
    observed: LastEndOffsets | None = None
    """The end offsets that the console saw before the partitions went offline."""
    forecasts: tuple[ElectionForecast, ...] = ()
    """The forecast for each offline partition, including those without a live replica. Set during planning."""
    topic_id: bytes | None = None


class ElectUncleanOperation(Operation[ElectUnclean]):
    """The operation that runs an unclean election, provided that the replicas are still as the plan showed them."""

    name = "elect-unclean"
    change = ElectUnclean
    _confirms_by_name = True
    documented_changes = (
        DocumentedChange(
            "run an unclean leader election",
            "partition elect --unclean",
            PermissionTemplate(AclOperation.ALTER, SubjectKind.CLUSTER),
            PermissionTemplate(AclOperation.DESCRIBE, SubjectKind.TOPIC),
        ),
    )
    fields = (Field("topic", "Topic", "A topic with offline partitions.", metavar="TOPIC", is_needed=True),)
    confirm_option = ("TOPIC", "Confirm an unclean election without a prompt by repeating the topic name.")
    action = "Elect"
    done = "changed"
    spares_internal = False

    def hints(self, snapshot: ClusterSnapshot, here: Values) -> Mapping[str, str]:
        names = offline_topics(snapshot)
        return {"topic": f"offline: {', '.join(names[:_MAX_NOTES])}{', …' if names[_MAX_NOTES:] else ''}"}

    def subject(self, change: ElectUnclean) -> ChangeSubject:
        return ChangeSubject.topics(change.topic)

    def command_args(self, change: ElectUnclean) -> tuple[str, ...]:
        selection = (
            partition_args({change.topic: change.partitions})
            if change.partitions
            else (Positional(change.topic),)
        )
        return ("partition", "elect", "--unclean", *selection, "--execute", "--confirm", change.topic)

    def kafka_command_args(self, change: ElectUnclean) -> tuple[str, ...]:
        command = ("kafka-leader-election.sh", "--election-type", "unclean")
        if len(change.partitions) != 1:
            return (*command, "--path-to-json-file", "FILE")
        return (*command, "--topic", change.topic, "--partition", str(change.partitions[0]))

    async def plan(self, context: PlanContext, change: ElectUnclean) -> PlanDraft:
        topic = await require_topic(context.admin, change.topic)
        selected = frozenset(change.partitions)
        leaders = {row.leader for row in topic.partitions if not selected or row.index in selected}
        if all(leader >= 0 for leader in leaders):
            await require_live_leaders(context.admin.client, topic.name, leaders)
        offline = await survey_offline_partitions(context.admin, topic, _offline_indexes(topic, change))
        _require_predictable(topic.name, offline)
        electable = tuple(partition.index for partition in offline if partition.candidates)
        if not electable:
            advice = plan_text.recovery_advice(offline)
            text = f"No leader can be elected for {topic.name}: no replica is live. {advice}"
            raise kafka_error(ErrorCode.LEADER_NOT_AVAILABLE, text)
        offline = await with_last_epochs(context.admin, topic.name, offline)
        commits = await read_commits(context.admin, topic.name, [partition.index for partition in offline])
        observed = {} if change.observed is None else change.observed.valid_for(topic)
        forecasts = tuple(
            ElectionForecast(one, one.winner, observed.get(one.index), commits.by_partition[one.index])
            for one in offline
        )
        return PlanDraft(
            replace(change, partitions=electable, forecasts=forecasts, topic_id=topic.id),
            request=f"ElectLeaders (unclean): {counted(len(electable), 'partition')}",
            undo="not possible. The other replicas truncate their logs to match the new leader.",
            facts=tuple(plan_text.plan_facts(topic.name, forecasts)),
            warnings=tuple(
                plan_text.plan_warnings(topic.name, forecasts, knows_all_groups=commits.is_complete)
            ),
        )

    def parameters(self, plan: ChangePlan, change: ElectUnclean) -> Mapping[str, object]:
        """Return the forecast for the audit log, because the lost offsets cannot be determined later."""
        return {"partitions": forecast_documents(change)}

    def preconditions(self, change: ElectUnclean) -> Preconditions:
        async def read(admin: BrokerAdmin) -> dict[int, OfflinePartition]:
            topic = await require_topic(admin, change.topic, change.topic_id)
            return {
                one.index: one for one in await survey_offline_partitions(admin, topic, change.partitions)
            }

        def check(now: dict[int, OfflinePartition]) -> None:
            for index in (index for index in seen if now.get(index) != seen[index]):
                what = "changed its live replicas or end offsets" if index in now else "regained a leader"
                raise outdated_plan_error(f"{change.topic}-{index} has {what}")

        seen = {one.partition.index: one.partition for one in change.forecasts if one.leader}
        yield Precondition("offline replicas", seen, read, check)

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: ElectUnclean) -> ChangeEvidence:
        context.report_sent(plan)
        send = partial(
            elect_unclean,
            partitions={change.topic: change.partitions},
            timeout_s=context.timeout_s * SERVER_TIMEOUT_FRACTION,
        )
        results, lost = await context.await_response(
            context.admin.client.on_controller(send, context.timeout_s)
        )
        rejected = {index: result for (_, index), result in (results or {}).items() if result.code}
        accepted = [index for index in change.partitions if index not in rejected]
        if not accepted:
            not_done = f"No leader was elected for {change.topic}"
            raise refusal_error(next(iter(rejected.values())), not_done, needs="Alter on Cluster")
        if lost is None:
            context.report_waiting("Election accepted. Waiting for the brokers to report the new leaders.")
        leaders = await context.patience.poll_until(
            partial(_read_leaders, context.admin, change, accepted), lambda found: len(found) == len(accepted)
        )
        elected = await _actual_results(context.admin, change, leaders)
        waiting = [index for index in accepted if index not in leaders]
        failures = [f"{change.topic}-{index}: {result.reason}." for index, result in rejected.items()]
        if waiting and elected:
            failures.append(f"No leader is reported yet for {plan_text.format_partitions(waiting)}.")
        return ChangeEvidence(
            lost,
            bool(elected),
            done=_outcome_message(change, elected),
            unknown=f"It is unknown whether a leader will be elected for {change.topic}.",
            unconfirmed="The election was accepted, but the brokers do not report a leader yet.",
            is_complete=len(elected) == len(change.partitions),
            notes=(*failures[:_MAX_NOTES], *_outcome_notes(change, elected)),
        )


def offline_topics(snapshot: ClusterSnapshot, broker: int | None = None) -> list[str]:
    """Return the topics that have an offline partition. With `broker`, only partitions with a replica there count."""
    chunks = (chunk for chunk in snapshot.topics.chunks if chunk.health.offline)
    return [
        topic.name
        for chunk in chunks
        for topic in chunk.topics
        if topic.health.offline
        and (
            broker is None
            or any(row.leader == NO_LEADER and broker in row.replicas for row in partitions(topic.table))
        )
    ]


def _offline_indexes(topic: TopicDescription, change: ElectUnclean) -> list[int]:
    """Return the requested partitions that have no leader. Raises an error if one is missing or none is offline."""
    existing = {row.index for row in topic.partitions}
    wanted = frozenset(change.partitions)
    if missing := wanted - existing:
        text = f"{topic.name} has no partition {min(missing)}. Nothing was changed."
        raise kafka_error(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, text)
    offline = [index for index in topic.leaderless if not wanted or index in wanted]
    if not offline:
        scope = "every selected partition" if wanted else "every partition"
        raise NothingToDoError(f"No election is needed: {scope} of {topic.name} has a leader.")
    if len(offline) > MAX_ELECTION_PARTITIONS:
        raise ConfigError(
            f"An election can include at most {MAX_ELECTION_PARTITIONS:,} partitions, not {len(offline):,}."
        )
    return offline


def _require_predictable(topic: str, offline: Sequence[OfflinePartition]) -> None:
    """Raise RequestError if an in-sync replica appears to be live, although its partition has no leader.

    Metadata still lists a broker that is shutting down, but the controller would skip it and elect a stale replica.
    """
    for partition in offline:
        if (winner := partition.winner) is not None and winner.broker in partition.in_sync:
            text = (
                f"Cannot predict the election for {topic}-{partition.index}: broker {winner.broker} is in sync and "
                "listed as running, but Kafka has not elected it. The broker may be starting or shutting down. "
                "Try again once it leads the partition or has stopped. Nothing was changed."
            )
            raise kafka_error(ErrorCode.LEADER_NOT_AVAILABLE, text)


async def _read_leaders(admin: BrokerAdmin, change: ElectUnclean, indexes: Collection[int]) -> dict[int, int]:
    """Return the leaders of those partitions that are known to have one, by index."""
    topic = unknown_to_none(await best_effort(require_topic(admin, change.topic, change.topic_id)))
    wanted = frozenset(indexes)
    rows = () if topic is None else topic.partitions
    return {row.index: row.leader for row in rows if row.index in wanted and row.leader >= 0}


async def _actual_results(
    admin: BrokerAdmin, change: ElectUnclean, leaders: Mapping[int, int]
) -> list[ElectionForecast]:
    """Return the forecasts, corrected for the leaders that were elected.

    An end offset from before the election is exact. A later one may include new writes, which understates the loss.
    """
    elected = [forecast for forecast in change.forecasts if forecast.partition.index in leaders]
    known: dict[int, Candidate] = {
        forecast.partition.index: candidate
        for forecast in elected
        for candidate in forecast.partition.candidates
        if candidate.broker == leaders[forecast.partition.index] and candidate.end_offset is not None
    }
    for broker in {leader for index, leader in leaders.items() if index not in known}:
        unread = [index for index, leader in leaders.items() if leader == broker and index not in known]
        read = unknown_to_none(await best_effort(read_candidates(admin, broker, change.topic, unread)))
        known |= read or dict.fromkeys(unread, Candidate(broker, None))
    return [replace(forecast, leader=known[forecast.partition.index]) for forecast in elected]


def _outcome_message(change: ElectUnclean, elected: Sequence[ElectionForecast]) -> str:
    """Return the message that names the new leader, or counts the partitions, and gives the loss."""
    if len(change.partitions) == 1 and elected and (leader := elected[0].leader):
        summary = f"Broker {leader.broker} now leads {change.topic}-{change.partitions[0]}."
    else:
        total = counted(len(change.partitions), "partition")
        summary = f"Elected a leader for {len(elected):,} of {total} of {change.topic}."
    return f"{summary} {plan_text.total_loss(elected)}"


def _outcome_notes(change: ElectUnclean, elected: Sequence[ElectionForecast]) -> list[str]:
    """Return a note per partition with its new end and its loss, followed by the groups that need a reset."""
    notes = []
    for result in elected[:_MAX_NOTES]:
        actual = result.leader
        planned = result.partition.winner
        assert actual is not None
        assert planned is not None
        surprise = "" if actual.broker == planned.broker else f" (not {planned.broker} as planned)"
        end = "" if actual.end_offset is None else f" from offset {actual.end_offset:,}"
        # The outcome's message already gives the loss of a single partition.
        loss = f" Loss: {plan_text.describe_loss(result)}." if len(elected) > 1 else ""
        notes.append(
            f"{change.topic}-{result.partition.index} continues on broker {actual.broker}{surprise}{end}.{loss}"
        )
    return [*notes, *plan_text.group_warnings(change.topic, elected)]


def forecast_documents(change: ElectUnclean) -> list[dict[str, object]]:
    """Return a JSON object for the forecast of each partition. Unknown values are None."""
    return [
        {
            "topic": change.topic,
            "partition": forecast.partition.index,
            "leader": None if forecast.leader is None else forecast.leader.broker,
            "candidates": [
                {"broker": candidate.broker, "end_offset": candidate.end_offset}
                for candidate in forecast.partition.candidates
            ],
            "best_candidate": best.broker if (best := forecast.partition.most_recent) else None,
            "last_known_end_offset": forecast.last_known_end,
            "last_known_from": forecast.basis,
            "records_lost": forecast.records_lost,
            "lossless_brokers": list(forecast.partition.in_sync),
            "needed_after_crash": list(forecast.partition.needed_after_crash),
            "groups_past_end": [
                {"group": group, "offset": offset} for group, offset in forecast.groups_past_end.items()
            ],
        }
        for forecast in change.forecasts
    ]
