"""Checks a backup's holes against the size of the log: compaction frees bytes, and damage only hides them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from ktui.adapters.backups.backup import BackupResult
from ktui.adapters.client.client import KafkaClient, known_values
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.requests.log_dirs import describe_log_dirs
from ktui.adapters.client.types import TopicDescription, TopicPartition
from ktui.adapters.cluster.compatible import KAFKA_COMPATIBLE
from ktui.adapters.common.formats import counted, format_size
from ktui.adapters.polling.releases import infer_release


async def find_unread_bytes(client: KafkaClient, topic: TopicDescription, backup: BackupResult) -> str | None:
    """Describe a partition with holes whose leader stores more than it returned. The topic must not have grown."""
    # A segment keeps its bytes below the log start offset, and another leader may have compacted less.
    comparable = [
        (topic.name, index)
        for index, holes in enumerate(backup._holes)
        if holes
        and backup.header.partitions[index].start == 0
        and topic.partitions[index].leader_epoch == backup._leader_epochs[index]
    ]
    sizes = await client.on_leaders(ApiKey.DESCRIBE_LOG_DIRS, comparable, _log_sizes, LeaderMap([topic]))
    for (_, index), size in sorted(known_values(sizes).items()):
        if (unread := size - backup._log_bytes[index]) > 0:
            return (
                f"Partition {index} has {counted(backup._holes[index], 'unexplained offset')}, and broker "
                f"{topic.partitions[index].leader} stores {format_size(unread)} more than it returned. Check its "
                "segments with kafka-dump-log."
            )
    return None


async def _log_sizes(link: Link, led: Mapping[str, Sequence[int]]) -> dict[TopicPartition, int]:
    """Return the size of each log, or 0 if the server does not report one that can be compared."""
    # Only Apache Kafka is known to store batches exactly as it sends them.
    is_apache = infer_release(await link.versions()) != KAFKA_COMPATIBLE
    sizes = (await describe_log_dirs(link, led)).replica_bytes if is_apache else {}
    return {(name, index): sizes.get(name, {}).get(index, 0) for name in led for index in led[name]}
