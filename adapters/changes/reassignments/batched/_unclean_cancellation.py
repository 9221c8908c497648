"""Keeps the cancellation of a reassignment from electing a stale replica.

A KRaft controller drops the new replicas at once. If no original replica is in the ISR, it refuses, unless the topic
allows unclean elections. It then declares the first original replica in sync, even if another one is eligible
(`PartitionReassignmentRevert`). A ZooKeeper controller waits until the original replicas have caught up.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Final

from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.changes.guard import GuardName, GuardRefusal
from ktui.adapters.changes.optional_reads import best_effort, unknown_to_none
from ktui.adapters.changes.reassignments.batched.verdicts import name_partitions
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import Mode
from ktui.adapters.parsing.fields import Field

ALLOW_UNCLEAN: Final = Field(
    "allows_unclean",
    "Allow unclean election",
    "Cancel even if no original replica is in sync, which can lose records.",
    option="--allow-unclean",
    is_flag=True,
    is_for_shell=True,
)
_UNCLEAN: Final = "unclean.leader.election.enable"
_Originals = Mapping[TopicPartition, Collection[int]]
"""The replicas that each partition had before its reassignment."""


async def find_unclean(admin: AdminClient, originals: _Originals) -> list[TopicPartition]:
    """Return the partitions whose reassignment can be cancelled only by an unclean election."""
    topics = await admin.describe_topics(sorted({topic for topic, _ in originals}))
    found = [
        key
        for name, topic in topics.items()
        for row in topic.partitions
        if (key := (name, row.index)) in originals and set(row.isr).isdisjoint(originals[key])
    ]
    return found if found and (await admin.identity()).mode is not Mode.ZOOKEEPER else []


async def check_cancellation(
    admin: AdminClient, originals: _Originals, *, is_overridden: bool
) -> tuple[tuple[str, ...], tuple[GuardRefusal, ...]]:
    """Return a warning about such partitions, or a refusal unless the controller is known to refuse by itself."""
    if not (unclean := await find_unclean(admin, originals)):
        return (), ()
    reading = admin.client.configs_of_topics(sorted({topic for topic, _ in unclean}), [_UNCLEAN])
    guarded = {
        topic
        for topic, configs in (unknown_to_none(await best_effort(reading)) or {}).items()
        if isinstance(configs, Mapping) and _UNCLEAN in configs and configs[_UNCLEAN].value == "false"
    }
    if not (exposed := [key for key in unclean if key[0] not in guarded]):
        return (
            f"Kafka will refuse to cancel {name_partitions(unclean)}: no original replica is in sync.",
        ), ()
    harm = (
        f"No original replica of {name_partitions(exposed)} is in sync, so cancelling can make a stale replica the "
        "leader and lose acknowledged records."
    )
    if is_overridden:
        return (harm,), ()
    reason = (
        f"Nothing was cancelled. {harm} First start the brokers that `ktui status` names, and let them catch up. To "
        f"accept the risk, run partition cancel with {ALLOW_UNCLEAN.option}."
    )
    return (), (GuardRefusal(GuardName.CLEAN_ELECTION, reason),)
