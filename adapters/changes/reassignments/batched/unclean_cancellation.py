"""Keeps the cancellation of a reassignment from dropping the last in-sync replica.

A KRaft controller drops the new replicas at once. If no original replica is in the ISR, it refuses, unless the topic
allows unclean elections. It then declares the first original replica in sync, even if another one is eligible
(`PartitionReassignmentRevert`). A ZooKeeper controller never refuses. It deletes the new replicas even if only they are
in sync, and also when another reassignment replaces the running one (`KafkaController.updateCurrentReassignment`).
"""

from collections.abc import Collection, Mapping
from typing import Final

from ktui.adapters.changes.guard import GuardName, GuardRefusal
from ktui.adapters.changes.harm_evidence import without_unread
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.preconditions import Objections
from ktui.adapters.changes.reassignments.batched.verdicts import name_partitions
from ktui.adapters.changes.topics.configs import read_topic_values
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.parsing.fields import Field
from ktui.adapters.common.suggestions import STATUS

ALLOW_UNCLEAN: Final = Field(
    "allows_unclean",
    "Allow unclean election",
    "Cancel even if no original replica is in sync, which can lose records.",
    option="--allow-unclean",
    is_flag=True,
    is_for_shell=True,
)
_UNCLEAN: Final = "unclean.leader.election.enable"
type _Originals = Mapping[TopicPartition, Collection[int]]
"""The replicas that each partition had before its reassignment."""


async def find_unclean(admin: BrokerAdmin, originals: _Originals) -> list[TopicPartition]:
    """Return the partitions whose reassignment can be cancelled only by an unclean election."""
    topics = await admin.existing_topics(sorted({topic for topic, _ in originals}))
    return [
        key
        for name, topic in topics.items()
        for row in topic.partitions
        if (key := (name, row.index)) in originals and set(row.isr).isdisjoint(originals[key])
    ]


async def check_cancellation(admin: BrokerAdmin, originals: _Originals, *, is_overridden: bool) -> Objections:
    """Return a warning about such partitions, or a refusal unless the controller is known to refuse by itself."""
    if not (unclean := await find_unclean(admin, originals)):
        return (), ()
    guarded = await _guarded_topics(admin, {topic for topic, _ in unclean})
    if not (exposed := [key for key in unclean if key[0] not in guarded]):
        return (
            f"Kafka will refuse to cancel {name_partitions(unclean)}: no original replica is in sync. "
            f"First start the brokers that `{STATUS}` names, and let them catch up.",
        ), ()
    harm = (
        f"No original replica of {name_partitions(exposed)} is in sync, so cancelling can leave only stale replicas "
        "and lose acknowledged records."
    )
    if is_overridden:
        return (harm,), ()
    reason = (
        f"Nothing was cancelled. {harm} First start the brokers that `{STATUS}` names, and let them catch up. To "
        f"accept the risk, run partition cancel with {ALLOW_UNCLEAN.option}."
    )
    return (), (GuardRefusal(GuardName.CLEAN_ELECTION, reason),)


async def check_replacement(admin: BrokerAdmin, kept: _Originals) -> Objections:
    """Refuse to replace running reassignments if the controller would keep only replicas that are out of sync."""
    if (await admin.identity()).mode is not Mode.ZOOKEEPER or not (
        exposed := await find_unclean(admin, kept)
    ):
        return (), ()
    reason = (
        f"Nothing was reassigned. Replacing the running reassignment of {name_partitions(exposed)} would delete "
        "every in-sync replica and lose acknowledged records. Keep an in-sync replica in the new assignment, or "
        f"let an original one catch up. To accept the loss, first run partition cancel with {ALLOW_UNCLEAN.option}."
    )
    return (), (GuardRefusal(GuardName.CLEAN_ELECTION, reason),)


async def _guarded_topics(admin: BrokerAdmin, topics: Collection[str]) -> set[str]:
    """Return the topics for which the controller is known to refuse an unclean cancellation."""
    if (await admin.identity()).mode is not Mode.KRAFT:
        return set()
    configs = without_unread(await read_topic_values(admin, topics, (_UNCLEAN,)))
    return {topic for topic, values in configs.items() if values.get(_UNCLEAN) == "false"}
