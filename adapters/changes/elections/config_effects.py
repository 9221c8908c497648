"""Checks what a config change does to the leader elections of partitions that lack a replica.

Whenever the controller writes `min.insync.replicas`, it erases the eligible leader replicas (ELR) and last known
leaders of the topic, or of all topics (`ConfigurationControlManager.createClearElrRecordsAsNeeded`). With ELR, an
offline partition has an empty ISR, so nothing then records which replica has its data.
"""

from collections.abc import Collection, Iterator, Mapping
from functools import partial
from typing import Final

from ktui.adapters.changes.guard import GuardName, GuardRefusal
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.optional_reads import UNKNOWN, Unknown, best_effort
from ktui.adapters.changes.preconditions import Objections
from ktui.adapters.changes.reassignments.batched.verdicts import name_partitions
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.client.connections.codec import ApiKey, supports
from ktui.adapters.client.requests.config_values import ConfigResourceType
from ktui.adapters.client.requests.topic_partitions import ElrPartition, describe_partitions_by_topic
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import MIN_ISR
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.common.errors import AdapterError, NotSupportedError
from ktui.adapters.common.formats import name_brokers
from ktui.adapters.common.parsing.fields import Field
from ktui.adapters.common.suggestions import STATUS

IGNORE_ELR: Final = Field(
    "ignores_elr",
    "Ignore ELR",
    f"Change {MIN_ISR} even if an offline partition then needs an unclean leader election.",
    option="--ignore-elr",
    is_flag=True,
    is_for_shell=True,
)
_ERASES: Final = f"Writing {MIN_ISR} erases the eligible leader replicas (ELR)"
_UNCHECKED: Final = (
    f"{_ERASES} on Kafka 4, and they could not be read. A partition that is offline now would stay offline."
)
_Candidates = Mapping[TopicPartition, ElrPartition]


async def check_min_isr_write(admin: BrokerAdmin, owner: ConfigOwner, *, is_overridden: bool) -> Objections:
    """Return the warnings about erased eligibility, and a refusal if an offline partition depends on it."""
    try:
        degraded = await read_degraded(admin, owner)
    except AdapterError as error:
        if is_overridden or not await _may_have_elr(admin):
            return (_UNCHECKED,), ()
        return (), (_refusal(owner, f"{_UNCHECKED} Reading the metadata failed ({error}). Try again."),)
    candidates = await best_effort(read_candidates(admin, degraded))
    if candidates is UNKNOWN:
        warnings: tuple[str, ...] = (_UNCHECKED,)
        stranded = [key for key, row in degraded.items() if row.leader < 0 and not row.isr]
    else:
        warnings = tuple(_lost_eligibility(candidates))
        stranded = [key for key, row in candidates.items() if row.leader < 0]
    if not stranded:
        return warnings, ()
    harm = (
        f"{_ERASES}, so {name_partitions(stranded)} would stay offline after all brokers return, until an "
        "unclean leader election."
    )
    if is_overridden:
        return (harm, *warnings), ()
    return warnings, (_refusal(owner, f"{harm} {_way_back(candidates)}"),)


def _refusal(owner: ConfigOwner, reason: str) -> GuardRefusal:
    override = f"To accept the risk, pass {IGNORE_ELR.option} on the command line."
    return GuardRefusal(GuardName.CLEAN_ELECTION, f"{owner.subject_text} not changed. {reason} {override}")


async def _may_have_elr(admin: BrokerAdmin) -> bool:
    """Return True unless a broker lacks the request that reports the ELR."""
    check = partial(supports, api=ApiKey.DESCRIBE_TOPIC_PARTITIONS)
    return await best_effort(admin.client.on_any_broker(ApiKey.API_VERSIONS, check)) is not False


async def read_degraded(admin: BrokerAdmin, owner: ConfigOwner) -> dict[TopicPartition, Partition]:
    """Return the partitions without a leader or a full ISR, of one topic or else of the whole cluster."""
    is_topic = owner.kind is ConfigResourceType.TOPIC
    names = [owner.name] if is_topic else await admin.client.topic_names(only_degraded=True)
    return {
        (name, row.index): row
        for name, topic in (await admin.existing_topics(names)).items()
        for row in topic.partitions
        if row.leader < 0 or len(row.isr) < len(row.replicas)
    }


async def read_candidates(admin: BrokerAdmin, degraded: Collection[TopicPartition]) -> _Candidates:
    """Return the partitions of the degraded topics that have an ELR or a last known leader."""
    if not degraded:
        return {}
    describe = partial(describe_partitions_by_topic, names=sorted({topic for topic, _ in degraded}))
    try:
        topics = await admin.client.on_any_broker(ApiKey.DESCRIBE_TOPIC_PARTITIONS, describe)
    except NotSupportedError:  # A release without this request has no ELR either.
        return {}
    return {
        (name, row.index): row
        for name, rows in topics.items()
        for row in rows
        if row.eligible or row.last_known
    }


def _lost_eligibility(candidates: _Candidates) -> Iterator[str]:
    """Name the eligible replicas of the partitions that still have a leader."""
    by_broker: dict[int, list[TopicPartition]] = {}
    for key, row in candidates.items():
        for broker in (row.eligible or ()) if row.leader >= 0 else ():
            by_broker.setdefault(broker, []).append(key)
    if by_broker:
        replicas = (
            f"{name_partitions(keys)} on broker {broker}" for broker, keys in sorted(by_broker.items())
        )
        yield (
            f"{_ERASES}: {'; '.join(replicas)}. They cannot replace a failed leader until they are back in sync. "
            "Restore the ISR first if you can."
        )
        yield (
            "Kafka 4.4.0 has a bug: if such a topic is deleted later, a broker that lost its eligibility cannot "
            "register after a crash."
        )


def _way_back(candidates: _Candidates | Unknown) -> str:
    """Say which brokers to start so that the offline partitions get a leader."""
    if candidates is UNKNOWN:
        return f"First start the brokers that `{STATUS}` names."
    offline = [row for row in candidates.values() if row.leader < 0]
    # A broker leaves the ELR if it crashed, which shows only when it returns. The last leader is the fallback.
    needed = sorted({broker for row in offline for broker in row.eligible or row.last_known})
    return f"First start {name_brokers(needed)}, and Kafka will elect a leader by itself."
