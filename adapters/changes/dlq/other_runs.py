"""Finds the dead letters that another user or machine has already sent back, which the local journal cannot know.

All runs for a topic share a transactional ID, so its coordinator knows when the last run wrote. A target is read only
if that was after a selected dead letter, and the journal does not cover every run.
"""

import asyncio
import time
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack
from functools import partial
from itertools import count
from typing import Final

from ktui.adapters.changes.dlq.plan_text import format_dead_letter_count, format_superseded
from ktui.adapters.changes.dlq.selection import SendBack, SendBackSelection, fingerprint
from ktui.adapters.changes.harm_evidence import Unread, read_evidence
from ktui.adapters.changes.harms import HARMLESS, Findings, Harm, HarmKind, IfUnmeasured, Unmeasured
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.requests.transactions import Transaction, describe_transactions
from ktui.adapters.client.time_lookup.lookup import TimeLookup
from ktui.adapters.client.time_lookup.results import offset_or_end
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.common.concurrency import gather_all, in_background
from ktui.adapters.common.errors import AdapterError, AuthorizationError, RequestError
from ktui.adapters.dlq.dead_letter import RecordId, times_sent_back
from ktui.adapters.dlq.own_runs import covers_all_runs
from ktui.adapters.dlq.topic_log import TopicLog
from ktui.adapters.records.record import Record

_SCAN_BUDGET_S: Final = 3.0
_BLOCK_OFFSETS: Final = 2_000


async def check_other_runs(admin: BrokerAdmin, change: SendBack, choice: SendBackSelection) -> Findings:
    """Check whether a target already has selected records. Duplicates lose nothing, so a doubt is only a warning."""
    if not choice.fingerprints or (change.resends and change.only is not None):
        return HARMLESS
    name = change.transactional_id
    last = await read_evidence(
        _last_transaction(admin.client, name), f"the state of {name}", f"Describe on transactional ID {name}"
    )
    if last is None:
        return HARMLESS
    if isinstance(last, Unread):  # Searching the targets on every run would delay the usual principal.
        message = "If another user or machine has sent these dead letters back, they will be duplicated."
        return (Unmeasured(Harm(HarmKind.DUPLICATE_RECORDS, message, change.topic), last, IfUnmeasured.WARN),)
    if choice.history and covers_all_runs(choice.journal, last.producer_id, last.producer_epoch):
        return HARMLESS
    # A run that began no transaction has erased the time of the run before it.
    last_run_ms = int((last.started_at or time.time()) * 1_000)
    scans = [_TargetScan(admin, target.topic, choice) for target in choice.written_to]
    await gather_all(scan.run(last_run_ms) for scan in scans)
    doubt = (
        f"Dead letters from {change.topic} were sent back before. Any that another user or machine sent will be "
        "duplicated."
    )
    return tuple(
        scan.harm() if scan.found else scan.unmeasured(doubt)
        for scan in scans
        if scan.found or not scan.is_complete
    )


async def _last_transaction(client: KafkaClient, transactional_id: str) -> Transaction | None:
    """Return the coordinator's state of the ID, or None if no broker knows the ID. Raises AdapterError.

    Every broker is queried, because FindCoordinator would create `__transaction_state`.
    """
    describe = partial(describe_transactions, ids=[transactional_id])
    with ExitStack() as stack:
        requests = [
            stack.enter_context(
                in_background(client.on_broker(ApiKey.DESCRIBE_TRANSACTIONS, broker, describe))
            )
            for broker in client.known_brokers()
        ]
        errors = []
        for request in asyncio.as_completed(requests):
            try:
                return next(iter(await request), None)
            except AdapterError as error:  # Only the coordinator responds without an error.
                errors.append(error)
    for failure in errors:
        if isinstance(failure, AuthorizationError) or not isinstance(failure, RequestError):
            raise failure
    return None


class _TargetScan:
    """A search of one target topic for the records that a plan would write to it."""

    def __init__(self, admin: BrokerAdmin, topic: TopicDescription, choice: SendBackSelection) -> None:
        self.name = topic.name
        self.found: set[RecordId] = set()
        self.is_complete = False
        self._is_denied = False
        self._log = TopicLog(admin, topic)
        self._wanted = choice.fingerprints.get(topic.name, {})
        self._own = {
            (receipt.partition, offset)
            for receipt, records in Counter(choice.receipts.get(topic.name, ())).items()
            for offset in range(receipt.offset, receipt.offset + records)
        }
        """The positions that the journal accounts for. Two dead letters can have the same content."""

    async def run(self, last_run_ms: int) -> None:
        """Read as much as the time allows, nearest to the last run first."""
        timestamps = (timestamp for ids in self._wanted.values() for _, _, timestamp in ids)
        oldest_ms = max(0, min(timestamps, default=last_run_ms + 1))
        try:
            if oldest_ms <= last_run_ms:
                async with asyncio.timeout(_SCAN_BUDGET_S):
                    await self._read(oldest_ms, last_run_ms)
        except (AdapterError, TimeoutError) as error:
            self._is_denied = isinstance(error, AuthorizationError)
        else:
            self.is_complete = not (self._log.faults or self._log.damage)

    async def _read(self, oldest_ms: int, last_run_ms: int) -> None:
        spans = await self._log.spans()
        starts, centers = await gather_all(self._offsets_at(spans, at) for at in (oldest_ms, last_run_ms))
        spans = {partition: range(starts[partition], span.stop) for partition, span in spans.items()}
        for partition, block in _blocks_around(centers, spans):
            async for record in self._log.records({partition: block}):
                self._take(record)

    async def _offsets_at(self, spans: Mapping[int, range], at_ms: int) -> dict[int, int]:
        """Return each partition's first offset at or after the time, its end without one, or its start if unknown."""
        results = await TimeLookup.for_reader(self._log.reader).find(
            [(self.name, each) for each in spans], at_ms
        )
        offsets = {}
        for partition, span in spans.items():
            result = results[self.name, partition]
            offset = span.start if isinstance(result, AdapterError) else offset_or_end(result, span.stop)
            offsets[partition] = min(max(offset, span.start), span.stop)
        return offsets

    def _take(self, record: Record) -> None:
        if times_sent_back(record.headers) and (record.partition, record.offset) not in self._own:
            same: Sequence[RecordId] = self._wanted.get(fingerprint(record), ())
            self.found.update(record_id for record_id in same if record_id[2] <= record.timestamp)

    def unmeasured(self, message: str) -> Unmeasured:
        cause = None if self._is_denied else "the search did not finish"
        unread = Unread(f"all recent records of {self.name}", f"Read on topic {self.name}", cause)
        return Unmeasured(Harm(HarmKind.DUPLICATE_RECORDS, message, self.name), unread, IfUnmeasured.WARN)

    def harm(self) -> Harm:
        amount = f"{'' if self.is_complete else 'at least '}{format_dead_letter_count(len(self.found))}"
        return Harm(
            HarmKind.DUPLICATE_RECORDS,
            f"Another user or machine has already sent {amount} back to {self.name}: "
            f"{format_superseded(sorted(self.found))}. To avoid duplicates, continue with that run's state "
            "directory, or select others with --cause or --record.",
            self.name,
        )


def _blocks_around(centers: Mapping[int, int], spans: Mapping[int, range]) -> Iterator[tuple[int, range]]:
    """Split the partitions' spans into blocks, and yield them by their distance from each partition's center."""
    for distance in count(0, _BLOCK_OFFSETS):
        blocks = [
            (partition, block)
            for partition, span in spans.items()
            for start in (centers[partition] - distance - _BLOCK_OFFSETS, centers[partition] + distance)
            if (block := range(max(start, span.start), min(start + _BLOCK_OFFSETS, span.stop)))
        ]
        if not blocks:
            return
        yield from blocks
