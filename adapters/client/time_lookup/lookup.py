"""`TimeLookup`: sends ListOffsets by timestamp, and checks each -1 against the cheapest evidence that settles it.

"No record" is accepted only if the log is empty, its largest timestamp is earlier (Kafka 3.0 and later), or the
records in question were read. Before Kafka 3.0, figures that are only displayed settle for an older record in the
log if reading is impossible or over budget. The backfill of charts and the end offsets of `group why` never read.
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from functools import partial
from math import inf
from typing import Final, NamedTuple

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.reader import Fetcher, OffsetOutOfRangeError, PartitionReader
from ktui.adapters.client.requests.offsets.search import search_offsets
from ktui.adapters.client.requests.offsets.wire import EARLIEST_LOCAL, MAX_TIMESTAMP
from ktui.adapters.client.time_lookup.results import (
    NoRecord,
    Search,
    TimeResult,
    UntimedRecordsError,
)
from ktui.adapters.client.time_lookup.scan import Scan, Scanner, unconfirmed
from ktui.adapters.client.types import (
    OffsetAndTimestamp,
    OffsetRange,
    OffsetSearch,
    OffsetSpec,
    Timestamps,
    TopicDescription,
    TopicPartition,
)
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import AdapterError, NoResponseError, NotSupportedError
from ktui.adapters.common.steps import Steps, run_steps, step_chunks

MAX_OPTIONAL_SCANS: Final = 1_000
"""The number of partitions whose records a lookup reads at most, unless it must be exact."""
_MAX_OPTIONAL_BYTES: Final = 64 << 20

type _Responses = dict[TopicPartition, OffsetAndTimestamp | AdapterError | None]
"""What ListOffsets returned for each partition, with None for -1."""


class _Limit(NamedTuple):
    """A timestamp that no record of a partition exceeds, and the result for any later time."""

    timestamp_ms: int
    result: NoRecord | UntimedRecordsError


class _Query:
    """One call of `find`: its times, and the results so far."""

    def __init__(self, at: int | Mapping[str, int]) -> None:
        # ListOffsets gives negative timestamps a special meaning.
        self.at = max(0, at) if isinstance(at, int) else {topic: max(0, ms) for topic, ms in at.items()}
        self.results: dict[TopicPartition, TimeResult] = {}

    def time_of(self, key: TopicPartition) -> int:
        return self.at if isinstance(self.at, int) else self.at[key[0]]

    async def settle(
        self, keys: Iterable[TopicPartition], decide: Callable[[TopicPartition], TimeResult | None]
    ) -> list[TopicPartition]:
        """Store the results that `decide` returns, and return the partitions for which it returns None."""
        undecided = []

        def steps() -> Steps[None]:
            for number, chunk in enumerate(step_chunks(keys)):
                if number:
                    yield
                for key in chunk:
                    if (result := decide(key)) is None:
                        undecided.append(key)
                    else:
                        self.results[key] = result

        await run_steps(steps())
        return undecided


class TimeLookup:
    """A lookup of the first record at or after a time, for one command or query.

    It keeps its evidence, so an idle partition is checked only once. "No record" covers the records that existed
    when the lookup was created, so read the end offsets first. Transaction markers and aborted records count as
    records, as they do for Kafka.
    """

    def __init__(
        self,
        search: Search,
        fetcher: Fetcher | None,
        *,
        is_exact: bool,
        local_topics: Collection[str] = (),
    ) -> None:
        """Create a lookup that sends ListOffsets through `search`, and reads records only if it has a `fetcher`.

        Unless it `is_exact`, it limits the records that it reads, and then accepts `NoRecord.OLDER_RECORD`.
        `local_topics` are known not to be tiered. Their largest timestamps are read first, which costs a round trip,
        but settles an idle partition with one lookup instead of two.
        """
        self._search = search
        self._is_exact = is_exact
        self._local_topics = local_topics
        max_bytes = inf if is_exact else _MAX_OPTIONAL_BYTES
        self._scanner = None if fetcher is None else Scanner(search, fetcher, max_bytes=max_bytes)
        self._max_timestamps: _Responses = {}
        self._limits: dict[TopicPartition, _Limit] = {}
        self._newest: dict[TopicPartition, OffsetAndTimestamp] = {}
        """The newest record that a lookup has found. All records before it are older."""
        self._scanned: set[TopicPartition] = set()

    @classmethod
    def for_topics(
        cls,
        client: KafkaClient,
        topics: Sequence[TopicDescription | Topic],
        leaders: LeaderMap | None = None,
        *,
        is_exact: bool = True,
    ) -> TimeLookup:
        """Return a lookup that sends its requests through the client. It keeps `leaders` up to date."""
        fetcher = Fetcher(client, topics, read_committed=False)
        if leaders is not None:
            fetcher.leaders = leaders
        return cls(partial(client.search_offsets, leaders=fetcher.leaders), fetcher, is_exact=is_exact)

    @classmethod
    def for_reader(cls, reader: PartitionReader, *, is_exact: bool = True) -> TimeLookup:
        """Return a lookup in the topic of a reader."""
        return cls.for_topics(reader.client, [reader.description], reader.leaders, is_exact=is_exact)

    @classmethod
    def for_link(cls, link: Link) -> TimeLookup:
        """Return a lookup for one leader's partitions that reads no records. Its methods raise AdapterError."""

        async def search(partitions: Mapping[str, Iterable[int]], at: Timestamps) -> OffsetSearch:
            result = OffsetSearch(defaultdict(dict), {})
            await search_offsets(link, {topic: list(own) for topic, own in partitions.items()}, at, result)
            return result

        return cls(search, None, is_exact=False)

    async def find(
        self, partitions: Iterable[TopicPartition], at: int | Mapping[str, int]
    ) -> dict[TopicPartition, TimeResult]:
        """Return the result for each partition. `at` is a time in ms, or one for each topic."""
        query = _Query(at)
        keys = list(partitions)
        if self._local_topics:
            await self._read_max_timestamps([key for key in keys if key[0] in self._local_topics])
            keys = await query.settle(keys, partial(self._result_without_lookup, query))
        if keys := await self._look_up(query, keys):
            keys = await self._compare_with_max_timestamps(query, keys)
        await self._check_records(query, keys)
        # Retention or a purge may have moved a log's start during the scan.
        overtaken = [key for key in keys if isinstance(query.results[key], OffsetOutOfRangeError)]
        for key in overtaken:
            del query.results[key]
        await self._check_records(query, overtaken)
        return query.results

    async def find_including_tiered(
        self, ranges: Mapping[TopicPartition, OffsetRange], at_ms: int, *, deletes_earlier: bool = False
    ) -> dict[TopicPartition, TimeResult]:
        """Return what `find` does, after checking the records in tiered storage that a result passes over.

        A partly deleted remote segment hides the later ones in the same way, and the broker then returns the
        result of its local log. Checking that reads remote storage, which is justified where a missed record is lost.
        If that read fails, an older record in the local log is evidence enough, unless the caller `deletes_earlier`.
        """
        results = await self.find(ranges, at_ms)
        trimmed = [
            key for key, log in ranges.items() if log.first and not isinstance(results[key], AdapterError)
        ]
        local_starts = {}
        for key, local in (await self._send(trimmed, EARLIEST_LOCAL)).items():
            if isinstance(local, OffsetAndTimestamp):
                result = results[key]
                if ranges[key].first < local.offset and (
                    not isinstance(result, OffsetAndTimestamp) or result.offset >= local.offset
                ):
                    local_starts[key] = local.offset
            elif local is not None and not isinstance(local, NotSupportedError):
                results[key] = local
        for scan in await self._scan_tiered(ranges, local_starts, at_ms):
            result = results[scan.key]
            offset = result.offset if isinstance(result, OffsetAndTimestamp) else ranges[scan.key].end
            needs_scan = deletes_earlier or offset <= local_starts[scan.key]
            if isinstance(scan.result, OffsetAndTimestamp) or (
                needs_scan and isinstance(scan.result, AdapterError)
            ):
                results[scan.key] = scan.result
        return results

    async def _scan_tiered(
        self,
        ranges: Mapping[TopicPartition, OffsetRange],
        local_starts: Mapping[TopicPartition, int],
        at_ms: int,
    ) -> list[Scan]:
        """Search the records before each local log, and return the finished scans."""
        scans = []
        # Retention or a purge since `ranges` were read makes any partition look tiered.
        for key, start in (await self._send(list(local_starts), OffsetSpec.EARLIEST)).items():
            first = start.offset if isinstance(start, OffsetAndTimestamp) else ranges[key].first
            if first < (stop := local_starts[key]):
                scans.append(Scan(key, max(0, at_ms), first, stop, probe_limit=stop))
        assert self._scanner is not None
        await self._scanner.run(scans)
        return scans

    def is_settled(self, key: TopicPartition, at_ms: int) -> bool:
        """Return whether `find` needs no request for this partition and time."""
        return self._result_without_lookup(_Query(at_ms), key) is not None

    async def max_timestamps(self, partitions: Sequence[TopicPartition]) -> dict[TopicPartition, int]:
        """Return the largest timestamp of each partition whose leader reports one, without asking twice."""
        await self._read_max_timestamps(partitions)
        records = ((key, self._max_timestamps[key]) for key in partitions)
        return {key: record.timestamp_ms for key, record in records if isinstance(record, OffsetAndTimestamp)}

    def _result_without_lookup(self, query: _Query, key: TopicPartition) -> TimeResult | None:
        """Return what the evidence says about a local partition. A leader that was silent is not asked again."""
        return self._result_from_evidence(query, key) if key[0] in self._local_topics else None

    def _result_from_evidence(self, query: _Query, key: TopicPartition) -> TimeResult | None:
        if (limit := self._limits.get(key)) is not None and limit.timestamp_ms < query.time_of(key):
            return limit.result
        error = self._max_timestamps.get(key)
        return error if isinstance(error, NoResponseError) else None

    async def _look_up(self, query: _Query, keys: Sequence[TopicPartition]) -> list[TopicPartition]:
        """Store the records and errors that ListOffsets returns, and return the partitions that got -1."""
        responses = await self._send(keys, query.at)

        def decide(key: TopicPartition) -> TimeResult | None:
            if isinstance(record := responses[key], OffsetAndTimestamp):
                self._remember(key, record)
            return record

        return await query.settle(keys, decide)

    async def _compare_with_max_timestamps(
        self, query: _Query, keys: Sequence[TopicPartition]
    ) -> list[TopicPartition]:
        """Settle the partitions whose largest timestamp is too early, and return the others."""
        unread = {key for key in keys if key not in self._max_timestamps and key not in self._limits}
        await self._read_max_timestamps([key for key in keys if key in unread])
        keys = await query.settle(keys, partial(self._result_from_evidence, query))
        # The record with that timestamp may have arrived since the lookup.
        await self._look_up(query, [key for key in keys if key in unread and key in self._limits])
        return [key for key in keys if key not in query.results]

    async def _read_max_timestamps(self, keys: Iterable[TopicPartition]) -> None:
        responses = await self._send([key for key in keys if key not in self._max_timestamps], MAX_TIMESTAMP)
        self._max_timestamps |= responses

        def set_limits() -> Steps[None]:
            for chunk in step_chunks(responses.items()):
                for key, record in chunk:
                    if isinstance(record, OffsetAndTimestamp) and record.timestamp_ms >= 0:
                        self._limits.setdefault(key, _Limit(record.timestamp_ms, NoRecord.MAX_TIMESTAMP))
                    elif not isinstance(record, AdapterError):
                        self._max_timestamps[key] = None
                yield

        await run_steps(set_limits())

    async def _check_records(self, query: _Query, keys: Sequence[TopicPartition]) -> None:
        """Give a result to each partition whose -1 is still unexplained."""
        if keys:
            ranges = await self._read_ranges(query, keys)
            await self._scan(query, await self._without_tiered(query, ranges))
            if not self._is_exact:
                await self._accept_older_records(query, ranges)

    async def _read_ranges(
        self, query: _Query, keys: Sequence[TopicPartition]
    ) -> dict[TopicPartition, OffsetRange]:
        """Settle the empty partitions, and return the offsets of the others."""
        firsts = await self._send(keys, OffsetSpec.EARLIEST)
        ends = await self._send(
            [key for key in keys if not isinstance(firsts[key], AdapterError)], OffsetSpec.LATEST
        )
        ranges = {}

        def decide(key: TopicPartition) -> TimeResult | None:
            first = firsts[key]
            end = ends.get(key)
            if not isinstance(first, OffsetAndTimestamp) or not isinstance(end, OffsetAndTimestamp):
                return first if isinstance(first, AdapterError) else end
            if first.offset >= end.offset:
                return NoRecord.EMPTY_LOG
            ranges[key] = OffsetRange(first.offset, end.offset)
            return None

        await query.settle(keys, decide)
        return ranges

    async def _without_tiered(
        self, query: _Query, ranges: Mapping[TopicPartition, OffsetRange]
    ) -> dict[TopicPartition, OffsetRange]:
        """Settle the partitions that lack a largest timestamp because the leader's disk holds no record."""
        suspects = [
            key for key in ranges if key in self._max_timestamps and self._max_timestamps[key] is None
        ]
        for key, local in (await self._send(suspects, EARLIEST_LOCAL)).items():
            if isinstance(local, OffsetAndTimestamp) and local.offset >= ranges[key].end:
                query.results[key] = NoRecord.TIERED
        return {key: log for key, log in ranges.items() if key not in query.results}

    async def _scan(self, query: _Query, ranges: Mapping[TopicPartition, OffsetRange]) -> None:
        """Give each partition a result by reading its records, as far as this lookup may."""
        scans = []

        def decide(key: TopicPartition) -> TimeResult | None:
            has_room = self._is_exact or key in self._scanned or len(self._scanned) < MAX_OPTIONAL_SCANS
            if self._scanner is None or not has_room:
                return unconfirmed(key, "no records were read")
            self._scanned.add(key)
            scan = Scan(key, query.time_of(key), ranges[key].first, ranges[key].end)
            if (newest := self._newest.get(key)) is not None and newest.timestamp_ms < scan.at_ms:
                scan.add_probe(newest)
            scans.append(scan)
            return None

        await query.settle(ranges, decide)
        if self._scanner is not None:
            await self._scanner.run(scans)
        for scan in scans:
            assert scan.result is not None
            query.results[scan.key] = result = scan.result
            if isinstance(result, OffsetAndTimestamp):
                self._remember(scan.key, result)
            elif isinstance(result, NoRecord | UntimedRecordsError):
                self._limits[scan.key] = _Limit(scan.max_timestamp_ms, result)

    async def _accept_older_records(self, query: _Query, keys: Iterable[TopicPartition]) -> None:
        """Replace the inconclusive results of brokers that do not report the largest timestamp, where possible."""
        doubtful = [
            key
            for key in keys
            if isinstance(result := query.results[key], AdapterError)
            and not isinstance(result, UntimedRecordsError | NoResponseError)
            and isinstance(self._max_timestamps.get(key), AdapterError)
        ]
        await self._look_up(_Query(0), [key for key in doubtful if key not in self._newest])

        def decide(key: TopicPartition) -> TimeResult | None:
            newest = self._newest.get(key)
            at_ms = query.time_of(key)
            if newest is None or newest.timestamp_ms >= at_ms:
                return None
            self._limits[key] = _Limit(at_ms - 1, NoRecord.OLDER_RECORD)
            return NoRecord.OLDER_RECORD

        await query.settle(doubtful, decide)

    def _remember(self, key: TopicPartition, record: OffsetAndTimestamp) -> None:
        if record.offset > self._newest.setdefault(key, record).offset:
            self._newest[key] = record

    async def _send(self, keys: Sequence[TopicPartition], at: Timestamps) -> _Responses:
        """Send ListOffsets, unless there are no partitions."""
        if not keys:
            return {}
        found, errors = await self._search(await run_steps(_by_topic(keys)), at)

        def collect() -> Steps[_Responses]:
            responses: _Responses = {}
            for chunk in step_chunks(keys):
                responses |= {key: errors.get(key) or found[key[0]].get(key[1]) for key in chunk}
                yield
            return responses

        return await run_steps(collect())


def _by_topic(keys: Iterable[TopicPartition]) -> Steps[dict[str, list[int]]]:
    partitions: dict[str, list[int]] = {}
    for chunk in step_chunks(keys):
        for topic, index in chunk:
            partitions.setdefault(topic, []).append(index)
        yield
    return partitions
