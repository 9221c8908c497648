"""Turns the partitions of a Fetch response into record sets, sending the probes that their inspections need."""

import asyncio
from bisect import bisect
from collections import Counter, defaultdict
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Final, NamedTuple, Protocol

from ktui.adapters.client.batches.aborted import AbortedTransactionFilter
from ktui.adapters.client.batches.record_batch import RecordBatch
from ktui.adapters.client.connections.bursts import burst
from ktui.adapters.client.fetching.excerpt import Excerpt
from ktui.adapters.client.fetching.inspection import (
    Boundary,
    Finding,
    Inspection,
    LogEvidence,
    Probe,
    Probing,
)
from ktui.adapters.client.fetching.record_set import OUTCOME_UNKNOWN, Damage, RecordSet, offsets_of
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.fetch import fetch_error
from ktui.adapters.client.requests.fetch_wire import FetchedPartition
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.concurrency import gather_all, gather_pair
from ktui.adapters.common.errors import AdapterError, NoResponseError
from ktui.adapters.common.request_errors import kafka_error

PROBE_RESPONSE_BYTES: Final = 1 << 30
"""Each probe has its own limit. One that the total cut short would look like the end of a segment."""
_INSPECTED_CODES: Final = frozenset({0, ErrorCode.CORRUPT_MESSAGE})
_PROBE_CODES: Final = _INSPECTED_CODES | {ErrorCode.OFFSET_OUT_OF_RANGE, ErrorCode.OFFSET_NOT_AVAILABLE}
"""The error codes that describe the log. Any other code fails the partition's fetch."""
_SHARED_PROBE_BYTES: Final = 8 << 20
_LARGE_BATCH_BYTES: Final = 1 << 20
_STORAGE_WAIT_MS: Final = 1_000
_STORAGE_WAITS: Final = 5
"""The number of fetches that must stay empty before the rest of a log is skipped. Kafka rarely compacts it away."""

Response = tuple[bytes, Mapping[TopicPartition, FetchedPartition]]


class _Prober(Protocol):
    def __call__(
        self, probes: Mapping[TopicPartition, Probe], wait_ms: int = 0, /
    ) -> Awaitable[Response]: ...


class Replica(NamedTuple):
    """The broker that served a fetch, and the further requests to it. They raise AdapterError."""

    broker: int
    probe: _Prober
    """Fetches with a limit of `PROBE_RESPONSE_BYTES`."""
    find_local: Callable[[Mapping[TopicPartition, int]], Awaitable[set[TopicPartition]]]
    """Returns the partitions that it leads and whose offset is on its disk, as far as it can say."""


class FetchVerifier:
    """A verifier for the consecutive responses of one reader."""

    def __init__(self, *, read_committed: bool) -> None:
        self._read_committed = read_committed
        self._evidence: defaultdict[tuple[int, TopicPartition], LogEvidence] = defaultdict(LogEvidence)

    async def verify(
        self, replica: Replica, offsets: Mapping[TopicPartition, int], response: Response
    ) -> dict[TopicPartition, RecordSet | AdapterError]:
        """Return a result for each partition that was served or is corrupt. Raises AdapterError if a request fails."""
        data, parts = response
        served = {
            key: Excerpt.read(offsets[key], data, part)
            for key, part in parts.items()
            if key in offsets and part.error in _INSPECTED_CODES and part.diverged_at < 0
        }
        exhausted = await self._find_exhausted(replica, served)
        if exhausted and (late := await _wait_for_storage(replica, served, exhausted)) is not None:
            served = served | late
            exhausted = set()
        rounds = _ProbeRounds(replica)
        for key, excerpt in served.items():
            inspection = Inspection(
                excerpt, self._evidence[replica.broker, key], read_committed=self._read_committed
            )
            rounds.add(key, inspection.run(is_exhausted=key in exhausted), inspection.later_probes())
        findings = await rounds.run()
        results: dict[TopicPartition, RecordSet | AdapterError] = {}
        for key in served:
            if isinstance(finding := findings[key], AdapterError):
                results[key] = finding
            elif finding.excerpt.header.error:
                results[key] = fetch_error(key[0], finding.excerpt.header.error)
            elif _is_blank(finding.excerpt.header):
                results[key] = _blank_error()
            else:
                results[key] = self._record_set(finding, offsets[key], replica.broker, rounds.sizes[key])
                if finding.excerpt.batches:
                    self._evidence[replica.broker, key].boundary = Boundary.of(finding.excerpt)
        return results

    async def _find_exhausted(
        self, replica: Replica, served: Mapping[TopicPartition, Excerpt]
    ) -> set[TopicPartition]:
        """Return the partitions in which the broker found no batch, although they have more offsets.

        A leader returns the first batch of a response whatever its size. It also returns no records when tiered
        storage is slow or when it redirects to a follower, and that proves nothing.
        """
        if any(excerpt.size for excerpt in served.values()):
            return set()
        empty = {
            key: excerpt.offset
            for key, excerpt in served.items()
            if excerpt.offset < excerpt.readable_end(self._read_committed) and excerpt.header.preferred < 0
        }
        return await replica.find_local(empty) if empty else set()

    def _record_set(self, finding: Finding, offset: int, broker: int, probed_bytes: int) -> RecordSet:
        excerpt = finding.excerpt
        header = finding.excerpt.header
        end = excerpt.readable_end(self._read_committed)
        aborted = header.aborted if self._read_committed else ()
        hides = AbortedTransactionFilter(aborted).hides
        batches = excerpt.batches
        visible = [batch for batch in batches if not (batch.attributes and hides(batch))]
        lost = list(_damaged_offsets(finding, offset, end))
        if excerpt.damage and aborted:
            doubtful = set(_after_lost_marker(excerpt, aborted)) - set(visible)
            batches = [batch for batch in batches if batch not in doubtful]
            lost += [
                (offsets_of(batch), OUTCOME_UNKNOWN) for batch in doubtful if batch.last_offset >= offset
            ]
        if batches and batches[0].last_offset < offset:
            batches = [batch for batch in batches if batch.last_offset >= offset]
            visible = [batch for batch in visible if batch.last_offset >= offset]
        damage = [Damage(header.partition, offsets, broker, str(cause)) for offsets, cause in lost if offsets]
        damage.sort(key=lambda one: one.offsets.start)
        return RecordSet(
            offset=offset,
            data=excerpt.data,
            batches=batches,
            visible=visible,
            header=header,
            readable_end=end,
            is_gap=finding.is_cleaned,
            damage=damage,
            probed_bytes=probed_bytes,
        )


async def _wait_for_storage(
    replica: Replica, served: Mapping[TopicPartition, Excerpt], empty: set[TopicPartition]
) -> dict[TopicPartition, Excerpt] | None:
    """Repeat empty fetches, and return any records that arrive, or None if all of them stay empty.

    Some servers respond without records while they load them from slow storage.
    """
    probes = {key: Probe(served[key].offset) for key in sorted(empty)}
    clock = asyncio.get_running_loop().time
    for _ in range(_STORAGE_WAITS):
        due = clock() + _STORAGE_WAIT_MS / 1000
        data, parts = await replica.probe(probes, _STORAGE_WAIT_MS)
        valid = {
            key: part for key in probes if (part := parts.get(key)) and not (part.error or _is_blank(part))
        }
        if len(valid) < len(probes) or any(part.end > part.start for part in valid.values()):
            return {key: Excerpt.read(probes[key].offset, data, part) for key, part in valid.items()}
        await asyncio.sleep(due - clock())  # A server need not use the time that it was given.
    return None


def _is_blank(part: FetchedPartition) -> bool:
    """Return whether a response says nothing about the log, as when AutoMQ limits fetches."""
    return part.high_watermark < 0 and part.end == part.start and not part.error and part.preferred < 0


def _blank_error() -> AdapterError:
    return kafka_error(ErrorCode.OFFSET_NOT_AVAILABLE, "the broker returned no records and no high watermark")


def _damaged_offsets(finding: Finding, offset: int, end: int) -> Iterator[tuple[range, str]]:
    """Yield the damaged offsets and their causes. Damage after the last batch is left for the next fetch."""
    if finding.cause is not None:
        first = finding.excerpt.first_from(offset)
        resumes_at = end if first is None else first.base_offset
        yield range(offset, resumes_at), finding.cause
        offset = max(offset, resumes_at)
    for damage in finding.excerpt.damage:
        if damage.stop_offset is not None:
            yield range(max(offset, damage.first_offset), damage.stop_offset), damage.kind


def _after_lost_marker(excerpt: Excerpt, aborted: Sequence[tuple[int, int]]) -> Iterator[RecordBatch]:
    """Yield the batches that damage separates from the start of their producer's last aborted transaction.

    The damage may include the abort marker, and then they belong to a later transaction.
    """
    transactions = sorted(aborted)
    stops = [damage.stop_offset for damage in excerpt.damage if damage.stop_offset is not None]
    for batch in excerpt.batches:
        if batch.is_control or not (index := bisect(transactions, (batch.producer_id, batch.last_offset))):
            continue
        producer, first = transactions[index - 1]
        if producer == batch.producer_id and bisect(stops, first) < bisect(stops, batch.base_offset):
            yield batch


class _ProbeRounds:
    """A runner of inspections. They advance together, so that each round costs one round trip."""

    def __init__(self, replica: Replica) -> None:
        self.sizes: Counter[TopicPartition] = Counter()
        self._replica = replica
        self._inspections: dict[TopicPartition, Probing[Finding]] = {}
        self._probes: dict[TopicPartition, Probe] = {}
        self._findings: dict[TopicPartition, Finding | AdapterError] = {}
        self._later: dict[TopicPartition, list[Probe]] = {}
        self._prefetched: dict[tuple[TopicPartition, Probe], Excerpt] = {}

    def add(self, key: TopicPartition, inspection: Probing[Finding], later: Sequence[Probe]) -> None:
        """Start an inspection. The `later` probes are sent along with its first."""
        self._inspections[key] = inspection
        self._resume(key, None)
        if key in self._probes:
            self._later[key] = [probe for probe in later if probe != self._probes[key]]

    async def run(self) -> Mapping[TopicPartition, Finding | AdapterError]:
        while probes := self._take_probes():
            data, parts = await self._send(probes)
            filled = [key for key, part in parts.items() if part.end > part.start]
            for key, probe in probes.items():
                if (part := parts.get(key)) is None:
                    self._findings[key] = NoResponseError(
                        "the broker omitted the partition from its response"
                    )
                elif part.error not in _PROBE_CODES:
                    self._findings[key] = fetch_error(key[0], part.error)
                elif _is_blank(part):
                    self._findings[key] = _blank_error()
                elif filled and part.end == part.start and not part.error:
                    # Only the first partition with records may exceed its limit (KIP-74), so this proves nothing.
                    larger = max(probe.max_bytes, min(4 * probe.max_bytes, _LARGE_BATCH_BYTES))
                    self._probes[key] = probe._replace(max_bytes=larger)
                else:
                    self.sizes[key] += part.end - part.start
                    self._resume(key, Excerpt.read(probe.offset, data, part))
        return self._findings

    async def _send(self, probes: Mapping[TopicPartition, Probe]) -> Response:
        """Send a round, and the later probes in pipelined requests, because a request names a partition only once."""
        ahead: defaultdict[int, dict[TopicPartition, Probe]] = defaultdict(dict)
        for key in probes:
            for index, probe in enumerate(self._later.pop(key, ())):
                ahead[index][key] = probe
        if not ahead:
            return await self._replica.probe(probes)
        with burst():
            response, _ = await gather_pair(
                self._replica.probe(probes), gather_all(map(self._prefetch, ahead.values()))
            )
        return response

    async def _prefetch(self, probes: Mapping[TopicPartition, Probe]) -> None:
        """Keep the results that have records. The other probes are sent again when their turn comes."""
        with suppress(AdapterError):
            data, parts = await self._replica.probe(probes)
            for key, probe in probes.items():
                if (part := parts.get(key)) is not None and part.end > part.start:
                    self.sizes[key] += part.end - part.start
                    self._prefetched[key, probe] = Excerpt.read(probe.offset, data, part)

    def _take_probes(self) -> dict[TopicPartition, Probe]:
        taken = {}
        size = 0
        for key in list(self._probes):
            if size < _SHARED_PROBE_BYTES:
                taken[key] = self._probes.pop(key)
                size += taken[key].max_bytes
        return taken

    def _resume(self, key: TopicPartition, result: Excerpt | None) -> None:
        inspection = self._inspections[key]
        try:
            probe = next(inspection) if result is None else inspection.send(result)
            while (key, probe) in self._prefetched:
                probe = inspection.send(self._prefetched.pop((key, probe)))
            self._probes[key] = probe
        except StopIteration as done:
            self._findings[key] = done.value
