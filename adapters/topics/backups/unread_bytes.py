"""Checks a backup's holes against the size of the log: compaction frees bytes, and damage only hides them."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Final

from ktui.adapters.client.client import KafkaClient, known_values
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.protocol.error_codes import ThrottledError
from ktui.adapters.client.reader import PartitionReader
from ktui.adapters.client.requests.log_dirs import describe_log_dirs
from ktui.adapters.client.types import TopicDescription, TopicPartition
from ktui.adapters.cluster.compatible import KAFKA_COMPATIBLE
from ktui.adapters.common.errors import AdapterError, NoResponseError
from ktui.adapters.common.formats import format_size
from ktui.adapters.polling.releases import infer_release
from ktui.adapters.records.reading.budget import BandwidthLimiter
from ktui.adapters.topics.backups.file_format import Gap, PartitionRange

_FETCH_BYTES: Final = 1 << 20


class SizeCheck:
    """A comparison of the bytes that a backup has read with those that the leaders store."""

    def __init__(self, client: KafkaClient, topic: TopicDescription, limiter: BandwidthLimiter) -> None:
        self._client = client
        self._topic = topic
        self._limiter = limiter

    async def find_gaps(self, ranges: Sequence[PartitionRange], read_bytes: Mapping[int, int]) -> list[Gap]:
        """Return a gap for each partition in `read_bytes` whose leader provably stores more than it returns."""
        # A segment keeps its bytes below the log start offset.
        sizes = await self._sizes([index for index in read_bytes if ranges[index].start == 0])
        gaps = []
        for index, size in sorted(sizes.items()):
            end = ranges[index].end
            if size > read_bytes[index] and await self._is_confirmed(index, end, size):
                reason = (
                    f"some are missing: broker {self._topic.partitions[index].leader} stores "
                    f"{format_size(size - read_bytes[index])} more than it returned; check its segments with "
                    "kafka-dump-log"
                )
                gaps.append(Gap(index, 0, end, reason))
        return gaps

    async def find_fully_read(self, read_bytes: Mapping[int, int]) -> set[int]:
        """Return the partitions in `read_bytes` whose leader stores exactly what it returned.

        A size of 0 proves nothing, because a broker that uses object storage may report it for any log.
        """
        sizes = await self._sizes(list(read_bytes))
        return {index for index, size in sizes.items() if size and size == read_bytes[index]}

    async def _is_confirmed(self, index: int, end: int, size: int) -> bool:
        """Return whether neither producers, the log cleaner nor a new leader explain a log's extra bytes."""
        before = self._topic.partitions[index]
        name = self._topic.name
        with suppress(AdapterError):
            # The size includes the records above the high watermark.
            if (await self._client.replica_end_offsets(before.leader, name, [index])).get(index) != end:
                return False
            # The log cleaner can enlarge the batches that it rewrites, so the size must hold for a whole read.
            if await self._returns(index, end, size) or await self._sizes([index]) != {index: size}:
                return False
            current = await self._client.describe_topic(name)
            return current is not None and (index, before.leader, before.leader_epoch) in (
                (one.index, one.leader, one.leader_epoch) for one in current.partitions
            )
        return False

    async def _returns(self, index: int, end: int, size: int) -> bool:
        """Read a partition again, and return whether its batches add up to `size`."""
        reader = PartitionReader(self._client, self._topic, read_committed=False)
        offset = 0
        with suppress(ThrottledError, NoResponseError):  # The result of the first read stands.
            while offset < end:
                await self._limiter.ready()
                fetched = await reader.fetch(index, offset, min(_FETCH_BYTES, self._limiter.partition_bytes))
                self._limiter.spend(len(fetched.data) + fetched.probed_bytes)
                if fetched.next_offset <= offset:
                    break
                size -= sum(batch.end - batch.start for batch in fetched.batches)
                offset = fetched.next_offset
        return size <= 0

    async def _sizes(self, indexes: Sequence[int]) -> dict[int, int]:
        keys = [(self._topic.name, index) for index in indexes]
        leaders = LeaderMap([self._topic])
        try:
            sizes = await self._client.on_leaders(ApiKey.DESCRIBE_LOG_DIRS, keys, _log_sizes, leaders)
        except AdapterError:
            return {}
        return {index: size for (_, index), size in known_values(sizes).items()}


async def _log_sizes(link: Link, led: Mapping[str, Sequence[int]]) -> dict[TopicPartition, int]:
    """Return the size of each log, or 0 if the server does not report one that can be compared."""
    # Only Apache Kafka is known to store batches exactly as it sends them.
    is_apache_kafka = infer_release(await link.versions()) != KAFKA_COMPATIBLE
    sizes = (await describe_log_dirs(link, led)).replica_bytes if is_apache_kafka else {}
    return {(name, index): sizes.get(name, {}).get(index, 0) for name in led for index in led[name]}
