"""Unregisters a broker that is not up from the KRaft controllers.

There is no way to know that the broker is really gone: a broker that is starting, or is cut off from the
controllers, is not up either. Once unregistered, it does not register again until it is restarted.
"""

from collections.abc import Iterator, Mapping
from functools import partial

from ktui.adapters.changes.change import (
    Change,
    ChangeSubject,
    DocumentedChange,
    PermissionTemplate,
    SubjectKind,
)
from ktui.adapters.changes.elections.config_effects import read_candidates, read_degraded
from ktui.adapters.changes.evidence import ChangeEvidence
from ktui.adapters.changes.harm_evidence import Unread, read_evidence
from ktui.adapters.changes.harms import (
    HARMLESS,
    Findings,
    Harm,
    HarmCheck,
    HarmKind,
    IfUnmeasured,
    Unmeasured,
)
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext, ChangeFollower, Operation, PlanContext
from ktui.adapters.changes.optional_reads import best_effort
from ktui.adapters.changes.plan import ChangePlan, PlanDraft
from ktui.adapters.changes.preconditions import Precondition, Preconditions
from ktui.adapters.changes.reassignments.batched.verdicts import name_partitions
from ktui.adapters.changes.refusals import refusal_error
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.describe_cluster import describe_cluster
from ktui.adapters.client.requests.unregister_broker import unregister_broker
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.broker_shares import BrokerShare
from ktui.adapters.cluster.health import PartitionClass
from ktui.adapters.cluster.model import Mode
from ktui.adapters.cluster.partitions import Partition, partition_at
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.formats import counted
from ktui.adapters.common.parsing.fields import Field, parse_whole_number
from ktui.adapters.common.request_errors import kafka_error
from ktui.frozen import frozen


@frozen
class UnregisterBroker(Change):
    """A request to remove a broker's registration from a KRaft cluster."""

    broker: int


class UnregisterBrokerOperation(Operation[UnregisterBroker]):
    """The operation that unregisters a broker that is not up."""

    name = "unregister-broker"
    change = UnregisterBroker
    _confirms_by_name = True
    documented_changes = (
        DocumentedChange(
            "unregister a broker (KRaft)",
            "broker unregister",
            PermissionTemplate(AclOperation.ALTER, SubjectKind.CLUSTER),
        ),
    )
    fields = (Field("broker", "Broker", metavar="ID", read=parse_whole_number, is_needed=True, is_here=True),)
    confirm_option = ("ID", "Confirm without a prompt by repeating the broker ID.")
    done = "unregistered"
    reads_snapshot = True

    def subject(self, change: UnregisterBroker) -> ChangeSubject:
        return ChangeSubject(SubjectKind.BROKER, (str(change.broker),))

    def command_args(self, change: UnregisterBroker) -> tuple[str, ...]:
        return ("broker", "unregister", str(change.broker), "--confirm", str(change.broker))

    def kafka_command_args(self, change: UnregisterBroker) -> tuple[str, ...]:
        return ("kafka-cluster.sh", "unregister", "--id", str(change.broker))

    async def plan(self, context: PlanContext, change: UnregisterBroker) -> PlanDraft:
        await self.recheck(context.admin, change)
        offline = _offline_partitions(change.broker, context.snapshot.topics)
        harms = await _eligibility_harms(context.admin, change.broker, offline)
        return PlanDraft(
            change,
            request=f"UnregisterBroker: {change.broker}",
            undo=f"Start or restart broker {change.broker}. It will register again automatically.",
            facts=(f"broker {change.broker}   not up   → not registered",),
            warnings=(
                *(() if harms else _offline_warnings(change.broker, offline)),
                *_plan_warnings(change, context.snapshot.shares.get(change.broker)),
            ),
            harm_checks=(HarmCheck(harms, partial(_measure_harms, broker=change.broker)),),
        )

    def parameters(self, plan: ChangePlan, change: UnregisterBroker) -> Mapping[str, object]:
        """Return no extra audit details, since the subject already names the broker."""
        return {}

    def preconditions(self, change: UnregisterBroker) -> Preconditions:
        yield Precondition("stopped broker", None, partial(self._require_stopped, change=change))

    async def _require_stopped(self, admin: BrokerAdmin, change: UnregisterBroker) -> None:
        """Raise RequestError if the cluster uses ZooKeeper, or the broker is up or known not to be registered."""
        identity = await admin.identity()
        prefix = f"Broker {change.broker} was not unregistered"
        if identity.mode is Mode.ZOOKEEPER:
            text = f"{prefix}: in ZooKeeper mode, a broker is unregistered automatically when it stops."
            raise kafka_error(ErrorCode.UNSUPPORTED_VERSION, text)
        if change.broker in identity.brokers:
            text = f"{prefix}: it is still up. Reassign its partitions and stop it first."
            raise kafka_error(ErrorCode.INVALID_REQUEST, text)
        if await best_effort(_is_registered(admin, change.broker)) is False:
            raise kafka_error(ErrorCode.BROKER_ID_NOT_REGISTERED, f"{prefix}: it is not registered.")

    def on_accepted(self, follower: ChangeFollower, change: UnregisterBroker) -> None:
        follower.on_broker_unregistered(change.broker)

    async def apply(
        self, context: ApplyContext, plan: ChangePlan, change: UnregisterBroker
    ) -> ChangeEvidence:
        context.report_sent(plan)
        send = partial(unregister_broker, broker_id=change.broker)
        result, lost = await context.await_result(context.admin.client.on_controller(send, context.timeout_s))
        if result is not None and result.code:
            raise refusal_error(
                result, f"Broker {change.broker} was not unregistered", needs="Alter on Cluster"
            )
        is_registered = await context.patience.poll_until(
            lambda: best_effort(_is_registered(context.admin, change.broker)),
            lambda registered: registered is False or registered is None,
        )
        # If brokers do not report fenced brokers, the response is the only evidence.
        return ChangeEvidence(
            lost,
            is_registered is False or (is_registered is None and lost is None),
            done=f"Unregistered broker {change.broker}.",
            unknown=f"It is unknown whether broker {change.broker} is still registered.",
            unconfirmed=f"The request was accepted, but the cluster does not report broker {change.broker} as "
            "unregistered yet.",
        )


async def _is_registered(admin: BrokerAdmin, broker: int) -> bool | None:
    """Return whether the broker is registered, or None before Kafka 4.0, which does not report fenced brokers."""
    described = await admin.client.on_any_broker(ApiKey.DESCRIBE_CLUSTER, describe_cluster)
    if not described.reports_fenced:
        return None
    return any(node.id == broker for node in described.brokers)


def _offline_partitions(broker: int, topics: TopicMap) -> dict[TopicPartition, Partition]:
    """Return the offline partitions that have a replica on the broker."""
    return {
        (topic.name, index): row
        for topic in topics
        if topic.health.offline
        for index, which in topic.unhealthy_partitions()
        if which is PartitionClass.OFFLINE and broker in (row := partition_at(topic.table, index)).replicas
    }


async def _measure_harms(admin: BrokerAdmin, broker: int) -> Findings:
    """Check again. Raises AdapterError if the partitions cannot be read."""
    degraded = await read_degraded(admin, ConfigOwner.all_brokers())
    offline = {key: row for key, row in degraded.items() if row.leader < 0 and broker in row.replicas}
    return await _eligibility_harms(admin, broker, offline)


async def _eligibility_harms(
    admin: BrokerAdmin, broker: int, offline: Mapping[TopicPartition, Partition]
) -> Findings:
    """Check whether the broker is the last eligible leader replica (ELR) of one of these partitions.

    The controller removes an unregistered broker from every ELR. Without ELR, the last member stays in the ISR.
    """
    candidates = await read_evidence(
        read_candidates(admin, offline), "the eligible leader replicas", "Describe on the topics"
    )
    if isinstance(candidates, Unread):
        verb = "may be"
        stranded = [key for key, row in offline.items() if not row.isr]
    else:
        verb = "is"
        stranded = [key for key, row in candidates.items() if row.leader < 0 and row.eligible == (broker,)]
    if not stranded:
        return HARMLESS
    text = (
        f"Broker {broker} {verb} the last eligible leader of {name_partitions(stranded)}, offline now. Once "
        "unregistered, it returns as if it had crashed, and Kafka may elect a replica that lacks acknowledged "
        "records. Start the broker first if you can."
    )
    harm = Harm(HarmKind.LOSE_ELIGIBLE_LEADER, text, str(broker))
    return (Unmeasured(harm, candidates, IfUnmeasured.CONFIRM) if isinstance(candidates, Unread) else harm,)


def _offline_warnings(broker: int, offline: Mapping[TopicPartition, Partition]) -> Iterator[str]:
    if offline:
        yield (
            f"Offline now, with a replica on broker {broker}: {name_partitions(list(offline))}. Unregistering elects "
            "no leader."
        )


def _plan_warnings(change: UnregisterBroker, share: BrokerShare | None) -> Iterator[str]:
    """Warn that a live broker would need a restart, and about replicas still assigned to the broker."""
    yield (
        f"If broker {change.broker} is only starting up or disconnected, you will have to restart it before it "
        "can rejoin the cluster."
    )
    if share is not None and share.replicas:
        yield (
            f"Broker {change.broker} still has {counted(share.replicas, 'replica')} assigned. Its replicas "
            "will stay out of sync until the broker returns or you reassign the partitions."
        )
