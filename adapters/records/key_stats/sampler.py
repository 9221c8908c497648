"""Reads a sample of a topic's records that is bounded in records, bytes and time."""

import asyncio
import time
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final

from ktui.adapters.client.client import KafkaClient, LinkPool
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.protocol.error_codes import ThrottledError
from ktui.adapters.client.protocol.topic_settings import topic_settings
from ktui.adapters.client.reader import OffsetOutOfRangeError
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.topics import UNKNOWN_SETTINGS, Topic
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    ConnectError,
    ConnectionLostError,
    NoResponseError,
    ProtocolError,
)
from ktui.adapters.common.failure_reason import FailureReason
from ktui.adapters.records.key_stats.metered_reader import (
    MAX_FETCH_BYTES,
    MIN_FETCH_BYTES,
    MeteredReader,
    OutOfBytesError,
)
from ktui.adapters.records.key_stats.model import KeyStats, SampleLimit, SampleLimits
from ktui.adapters.records.key_stats.sample_ranges import SampleRange, plan_ranges
from ktui.adapters.records.key_stats.skew import with_skew
from ktui.adapters.records.key_stats.tally import Tally
from ktui.adapters.records.key_stats.write_window import WINDOWS_S, WriteWindow, find_write_window
from ktui.adapters.records.reading.record_stream import RecordStream

Progress = Callable[[int, int], None]
"""A function that receives the number of offsets scanned so far, and the number planned."""

DEFAULT_LIMITS: Final = SampleLimits()
TIMEOUTS_PER_SAMPLE: Final = 4
"""The time limit as a multiple of a request's timeout, so that a hung broker leaves time for the others."""
_RECORDS_PER_STEP: Final = 2_000
_CONFIGS: Final = ("cleanup.policy", "max.message.bytes")
_LEADER_ERRORS: Final = (ThrottledError, AuthorizationError, ConnectError, ConnectionLostError)
"""The errors that further fetches from the same leader would only repeat."""


async def sample_keys(
    pool: LinkPool,
    topic: Topic | TopicDescription,
    limits: SampleLimits = DEFAULT_LIMITS,
    *,
    windows_s: Sequence[float] = WINDOWS_S,
    progress: Progress = lambda scanned, planned: None,
) -> KeyStats:
    """Sample a topic's committed records, and return their statistics.

    The sample covers the first of `windows_s` that has enough records, or else all retained records. Partitions
    that fail are listed in the result. Raises AdapterError if failures leave nothing to report.
    """
    client = KafkaClient(pool, timeout_s=limits.seconds / TIMEOUTS_PER_SAMPLE)
    reader = MeteredReader(client, topic, limits.bytes)
    deadline = asyncio.get_running_loop().time() + limits.seconds
    try:
        async with asyncio.timeout_at(deadline):
            window, configs = await asyncio.gather(
                find_write_window(reader, time.time(), windows_s), _read_configs(client, topic.name)
            )
    except TimeoutError:
        raise NoResponseError(
            f"the offsets of {topic.name} were not read within {limits.seconds:g} s"
        ) from None
    known = topic.settings if isinstance(topic, Topic) else UNKNOWN_SETTINGS
    is_compacted = topic_settings(configs, known).is_compacted
    # Only the newest records of a compacted topic still show how often each key is written.
    sample_ranges = plan_ranges(window.readable, limits.records, newest_only=bool(is_compacted))
    sample = _Sample(reader, window, sample_ranges, limits, progress)
    await sample.read(LeaderMap([topic]), deadline)
    if not sample.tally.records and (errors := sample.errors or window.errors):
        raise next(iter(errors.values()))
    max_bytes = configs.get("max.message.bytes", "")
    stats = replace(
        sample.describe(),
        is_compacted=is_compacted,
        max_message_bytes=int(max_bytes) if max_bytes.isdecimal() else None,
    )
    return with_skew(sample.tally.estimate(stats), window, sample.tally)


async def _read_configs(client: KafkaClient, name: str) -> Mapping[str, str]:
    """Return the configs that put the sample in context, or none if they cannot be read."""
    with suppress(AdapterError):
        response = await client.configs_of_topics([name], _CONFIGS)
        if isinstance(configs := response.get(name), Mapping):
            return {key: config.value for key, config in configs.items() if config.value is not None}
    return {}


class _Sample:
    """One pass over the planned ranges. Each leader is read at its own pace, with one fetch at a time."""

    def __init__(
        self,
        reader: MeteredReader,
        window: WriteWindow,
        ranges: Sequence[SampleRange],
        limits: SampleLimits,
        progress: Progress,
    ) -> None:
        self.tally = Tally(window.readable)
        self.errors: dict[int, AdapterError] = {}
        self._reader = reader
        self._window = window
        self._ranges = ranges
        self._limits = limits
        self._progress = progress
        self._planned = self._unstarted = sum(len(sample_range.offsets) for sample_range in ranges)
        self._scanned = 0
        self._stopped_by: SampleLimit | None = None

    async def read(self, leaders: LeaderMap, deadline: float) -> None:
        """Read the ranges until all are done or the event loop's clock reaches the deadline."""
        by_leader: defaultdict[int, list[SampleRange]] = defaultdict(list)
        for sample_range in self._ranges:
            by_leader[leaders.leader((self._reader.topic.name, sample_range.partition))].append(sample_range)
        try:
            async with asyncio.timeout_at(deadline):
                await asyncio.gather(*map(self._read_from_leader, by_leader.values()))
        except TimeoutError:
            self._stopped_by = SampleLimit.TIME
            if not self.tally.records and not self.errors:
                raise NoResponseError(f"no records were read within {self._limits.seconds:g} s") from None

    async def _read_from_leader(self, ranges: Sequence[SampleRange]) -> None:
        """Read one leader's ranges in order, and note the errors of the partitions that fail."""
        failed: set[int] = set()
        for index, sample_range in enumerate(ranges):
            if sample_range.partition in failed:
                continue
            try:
                await self._read_range(sample_range)
            except OutOfBytesError:
                self._stopped_by = SampleLimit.BYTES
            except OffsetOutOfRangeError as error:
                # Retention has deleted the oldest range in the meantime.
                if sample_range.partition not in self.tally.partitions:
                    self.errors[sample_range.partition] = error
            except _LEADER_ERRORS as error:
                self.errors |= {later.partition: error for later in ranges[index:]}
                return
            except AdapterError as error:
                self.errors[sample_range.partition] = error
                failed.add(sample_range.partition)

    async def _read_range(self, span: SampleRange) -> None:
        """Count the records of one range, within its share of the bytes that are left."""
        reader = self._reader
        partition, offsets = span
        bytes_left = self._limits.bytes - reader.bytes_read
        reader.begin(span, max(MIN_FETCH_BYTES, bytes_left * len(offsets) // self._unstarted))
        self._unstarted -= len(offsets)
        stream = RecordStream(reader, partition, offsets, fetch_bytes=MAX_FETCH_BYTES)
        while not stream.is_done:
            start = stream.position
            records = await stream.read(_RECORDS_PER_STEP)
            self.tally.add(span, records, stream.position - start)
            del records  # Otherwise they would stay in memory while the next ones are decoded.
            for reason in stream.damage.values():
                self.errors.setdefault(partition, ProtocolError(reason))
            self._scanned += stream.position - start
            self._progress(self._scanned, self._planned)
            await asyncio.sleep(0)

    def describe(self) -> KeyStats:
        """Return statistics that say only how much was read, and which partitions were not."""
        window = self._window
        planned = {sample_range.partition for sample_range in self._ranges}
        not_started = (
            "the log was truncated while it was being read"
            if self._stopped_by is None
            else f"the sample reached its {self._stopped_by} limit first"
        )
        held_back = filter(window.is_held_back, window.written)
        errors = {**window.errors, **self.errors}
        unread = (
            dict.fromkeys(planned - self.tally.partitions.keys(), FailureReason(not_started))
            | dict.fromkeys(held_back, FailureReason("an open transaction holds back the records"))
            | {index: FailureReason.from_error(error) for index, error in errors.items()}
        )
        failed = {index for index, error in errors.items() if not isinstance(error, OffsetOutOfRangeError)}
        if self._stopped_by is SampleLimit.TIME:
            failed |= planned - self.tally.partitions.keys()
        return KeyStats(
            self._reader.topic.name,
            len(self._reader.partitions),
            window_s=window.seconds,
            records_written=window.total,
            bytes_read=self._reader.bytes_read,
            skipped_partitions=sum(map(bool, window.readable.values())) - len(planned),
            coverage=self.tally.represented / window.total if window.total and not window.errors else None,
            unread=dict(sorted(unread.items())),
            failed=tuple(sorted(failed)),
            stopped_by=self._stopped_by,
            largest_batch_bytes=self._reader.largest_batch or None,
        )
