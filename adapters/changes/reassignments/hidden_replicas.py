"""Detects replicas on a broker that belong to topics the principal may not describe.

Metadata omits those topics, so a plan to drain the broker misses them. DescribeLogDirs still lists them for any
principal with Describe on the cluster.
"""

from collections.abc import Callable
from functools import partial
from typing import Final

from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.requests.log_dirs import describe_log_dirs
from ktui.adapters.client.requests.metadata.missing import classify_missing_topics
from ktui.adapters.common.formats import counted
from ktui.frozen import frozen

_TIMEOUT_S: Final = 10.0
"""The timeout for listing a broker's replicas, which is slow if it has many."""


@frozen
class HiddenReplicasWarning:
    """A warning that a drained broker may still hold replicas that the principal cannot see."""

    message: str
    is_down: bool = False
    """Whether the broker is down and therefore could not be checked."""


async def check_hidden_replicas(
    admin: BrokerAdmin, broker: int, is_seen: Callable[[str], bool]
) -> HiddenReplicasWarning | None:
    """Return a warning if the broker has, or may have, replicas of topics the principal may not describe, else None.

    `is_seen` says whether a topic is already known to be visible. The other topics are looked up. This never
    raises AdapterError, which would be reported as a failure of the preceding reassignments.
    """
    identity = await best_effort(admin.identity())
    if identity is not UNKNOWN and broker not in identity.brokers:
        text = f"Broker {broker} is down, so ktui cannot check it for topics that you are not authorized to describe."
        return HiddenReplicasWarning(text, is_down=True)
    held = await best_effort(_count_hidden_partitions(admin, broker, is_seen), within_s=_TIMEOUT_S)
    if held is UNKNOWN:
        return HiddenReplicasWarning(
            f"Broker {broker} could not be checked for topics that you are not authorized to describe."
        )
    if not held:
        return None
    partitions = counted(sum(held.values()), "partition")
    remain = "remains" if sum(held.values()) == 1 else "remain"
    topics = counted(len(held), "topic")
    return HiddenReplicasWarning(
        f"{partitions} {remain} on broker {broker}, in {topics} that you are not authorized to describe."
    )


async def _count_hidden_partitions(
    admin: BrokerAdmin, broker: int, is_seen: Callable[[str], bool]
) -> dict[str, int]:
    """Return the number of partitions on the broker for each topic that the principal may not describe."""
    log_dirs = await admin.client.on_broker(ApiKey.DESCRIBE_LOG_DIRS, broker, describe_log_dirs)
    held = {name: len(sizes) for name, sizes in log_dirs.replica_bytes.items() if not is_seen(name)}
    if not held:
        return {}
    # Directories outlive deleted topics for a while, and some of Kafka's own belong to no topic.
    missing = await admin.client.on_any_broker(
        ApiKey.METADATA, partial(classify_missing_topics, names=list(held))
    )
    return {name: held[name] for name in missing.hidden}
