"""Checks the records that `produce` is about to write, and chooses the partitions of their keys."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from dataclasses import replace
from itertools import repeat
from typing import TYPE_CHECKING

from ktui.adapters.changes.harms import (
    Findings,
    Harm,
    HarmCheck,
    harms_to_confirm,
    unmeasured_warnings,
)
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.kept_timestamps import check_expiry, replaces_timestamps
from ktui.adapters.changes.key_placement import AUTO, NAME_A_PARTITIONER, KeyPlacement, sample_key_placement
from ktui.adapters.changes.operation import ApplyContext
from ktui.adapters.changes.optional_reads import (
    BEST_EFFORT_TIMEOUT_S,
    optional_reads_timeout,
)
from ktui.adapters.changes.target_configs import known_configs
from ktui.adapters.client.protocol.topic_settings import topic_settings
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.common.errors import (
    ConfigError,
    GuardError,
)
from ktui.adapters.records.partitioning.partitioners import DEFAULT_PARTITIONER
from ktui.adapters.records.writing.buffered_writer import BufferedWriter
from ktui.adapters.records.writing.new_records import (
    NewRecord,
    NewRecords,
    has_any,
    line_prefix,
)
from ktui.adapters.records.writing.preparation import RecordPreparer
from ktui.adapters.records.writing.record_sizes import (
    RecordTooLargeError,
    SizeLimit,
    batch_size,
)

if TYPE_CHECKING:
    from ktui.adapters.changes.operations.produce import Produce


async def detect_partitioner(admin: BrokerAdmin, change: Produce, timeout_s: float) -> KeyPlacement:
    """Sample the topic's keys. Raises ConfigError if `--partitioner auto` finds no partitioner."""
    assert change.seen is not None
    is_compacted = topic_settings(known_configs(change.configs)).is_compacted
    placement = await sample_key_placement(admin, change.seen, is_compacted=is_compacted, within_s=timeout_s)
    if change.partitioner == AUTO:
        placement.require_fit()
    return placement


def _with_placement_advice(harm: Harm, placement: KeyPlacement) -> Harm:
    """Name the options that put a key in its partition, which confirming the harm does not."""
    advice = (
        "Choose the key's partition with --partition, or with --keep-partition for lines of `ktui tail --json`"
        if placement.unread is None
        else NAME_A_PARTITIONER
    )
    return replace(harm, message=f"{harm.message} {advice}.")


def previewed_harms(change: Produce, placement: KeyPlacement | None) -> tuple[HarmCheck, ...]:
    """Return the harms that any record would cause, for a dry run, which reads no input."""
    harms = []
    if placement is not None and placement.is_compacted and placement.is_unexplained:
        harms.append(_with_placement_advice(placement.misplacement(), placement))
    if change.has_text_keys and change.key_sample and (harm := change.key_sample.text_key_harm()):
        harms.append(harm)
    return (HarmCheck.settled(tuple(harms)),) if harms else ()


async def sample_key_format(admin: BrokerAdmin, topic: TopicDescription) -> KeyPlacement:
    """Sample the topic's keys for their format. Only a number is worth that, as ktui displays Long keys as numbers."""
    with optional_reads_timeout(0):  # A hung broker must not delay the write by the whole --timeout.
        return await sample_key_placement(admin, topic, is_compacted=None, within_s=BEST_EFFORT_TIMEOUT_S)


def is_number(key: bytes | None) -> bool:
    return key is not None and key.removeprefix(b"-").isdigit()


def _has_number(keys: Sequence[bytes | None]) -> bool:
    """Return whether `is_number` holds for any key, without a Python call for each."""
    return any(map(bytes.isdigit, map(bytes.removeprefix, filter(None, keys), repeat(b"-"))))


class RecordChecks:
    """The checks between the input and the writer, which choose a key's partition and stop before a harm."""

    def __init__(self, context: ApplyContext, change: Produce, limit: SizeLimit) -> None:
        assert change.seen is not None
        self._context = context
        self._change = change
        self._limit = limit
        self._count = len(change.seen.partitions)
        named = None if change.partitioner == AUTO else change.partitioner
        self._preparer = RecordPreparer(change.seen, named or DEFAULT_PARTITIONER, change.warn)
        self._placement = change.placement
        self._checks_keys = change.detects_partitioner
        """False once no further key needs `_check_key`."""
        self._checks_format = True
        """False once a number among the keys has been compared with the topic's keys."""
        self._checks_timestamps = True
        """False once no further timestamp can be a finding."""
        self._warned: Findings = ()
        self._is_compacted = topic_settings(known_configs(change.configs)).is_compacted
        if self._placement is not None:
            self._use_placement(self._placement)

    async def write(self, records: NewRecords, writer: BufferedWriter) -> None:
        """Pass the records to the writer. At the first that fails a check, pass those before it, and raise."""
        passed = 0
        try:
            for record in records if self._has_suspects(records) else ():
                await self._check(record)
                passed += 1
        except ConfigError, RecordTooLargeError, GuardError:
            await self._put(records[:passed], writer)
            raise
        await self._put(records, writer)

    async def _put(self, records: NewRecords, writer: BufferedWriter) -> None:
        await writer.put(records, self._preparer.partitions_for(records))

    def _has_suspects(self, records: NewRecords) -> bool:
        """Return whether `_check` may object to one of the records."""
        return (
            max(filter(None, records.partitions), default=0) >= self._count
            or not self._limit.surely_accepts(records)
            or self._has_suspect_timestamp(records)
            or self._has_suspect_placement(records)
            or self._has_suspect_key_format(records)
        )

    def _has_suspect_timestamp(self, records: NewRecords) -> bool:
        if not (self._checks_timestamps and has_any(records.timestamps_ms)):
            return False
        oldest_ms = min([timestamp for timestamp in records.timestamps_ms if timestamp is not None])
        return replaces_timestamps(self._change.configs) or bool(self._new_expiry(oldest_ms))

    def _has_suspect_placement(self, records: NewRecords) -> bool:
        if not (self._checks_keys and has_any(records.keys) and None in records.partitions):
            return False
        return self._placement is None or self._placement.checks_values or None in records.values

    def _has_suspect_key_format(self, records: NewRecords) -> bool:
        if not self._checks_format:
            return False
        if (sample := self._placement or self._change.key_sample) is not None:
            self._checks_format = bool(sample.text_key_warning())
            return self._checks_format and _has_number(records.keys)
        is_worth_a_sample = self._change.has_text_keys and (self._is_compacted or None in records.values)
        return is_worth_a_sample and _has_number(records.keys)

    async def _check(self, record: NewRecord) -> None:
        _check_partition(self._change.topic, record, self._count)
        if batch_size(record) > self._limit.bytes:
            await asyncio.to_thread(self._limit.check, record)
        if self._checks_timestamps and record.timestamp_ms is not None:
            await self._check_timestamp(record)
        if self._checks_keys and record.key is not None and record.partition is None:
            await self._check_key(record)
        if self._checks_format and is_number(record.key):
            await self._check_key_format(record)

    async def accept(self, *harms: Harm) -> None:
        """Return if the user confirms the harms. Raises `GuardError` otherwise."""
        assert self._context.late_harms is not None
        self._change.tally.harms.extend(harms)
        await self._context.late_harms.accept(harms, self._change.ask)

    def _new_expiry(self, timestamp_ms: int | None) -> Findings:
        findings = check_expiry(self._change.topic, self._change.configs, timestamp_ms)
        return () if findings == self._warned else findings

    async def _check_timestamp(self, record: NewRecord) -> None:
        """Have the user confirm a timestamp that may expire at once. A warning does not excuse an older one."""
        change = self._change
        if replaces_timestamps(change.configs):
            self._checks_timestamps = False
            reason = f"{change.topic} has message.timestamp.type=LogAppendTime"
            change.warn(record.number, f"--keep-timestamp has no effect, because {reason}")
        findings = self._new_expiry(record.timestamp_ms)
        if harms := harms_to_confirm(findings):
            await self.accept(*(_at_line(harm, record) for harm in harms))
            self._checks_timestamps = False
        elif findings:
            self._warned = findings
            for warning in unmeasured_warnings([HarmCheck.settled(findings)]):
                change.warn(record.number, warning.rstrip("."))

    def _use_placement(self, placement: KeyPlacement) -> None:
        self._placement = placement
        self._preparer.partitioner = placement.partitioner
        self._checks_keys = placement.is_in_doubt

    async def _check_key(self, record: NewRecord) -> None:
        """Detect the partitioner once, and have the user confirm a record that may miss its key."""
        if (placement := self._placement) is None:
            placement = await detect_partitioner(self._context.admin, self._change, self._context.timeout_s)
            self._use_placement(placement)
            for warning in placement.warnings():
                self._change.note(warning)
        if harms := harms_to_confirm(placement.check(record)):
            await self.accept(*(_with_placement_advice(harm, placement) for harm in harms))
            self._checks_keys = False

    async def _check_key_format(self, record: NewRecord) -> None:
        """Have the user confirm a number as text among binary keys.

        Only a record that must match its key is worth an extra sample, which a script's loop would repeat.
        """
        change = self._change
        assert change.seen is not None
        sample = self._placement or change.key_sample
        if sample is None and change.has_text_keys and (self._is_compacted or record.value is None):
            sample = await sample_key_format(self._context.admin, change.seen)
        if sample is None:
            return
        self._checks_format = False
        if change.has_text_keys and (harm := sample.text_key_harm()):
            await self.accept(_at_line(harm, record))
        elif change.has_text_keys and record.value is None and (unread := sample.unread) is not None:
            # Most keys that look like numbers are text, so this is not worth a confirmation.
            change.note(
                f"If the keys of {change.topic} are binary, a number as text deletes nothing. {unread.text}"
            )
        elif not change.key_warning and (warning := sample.text_key_warning()):
            change.note(warning)


def _at_line(harm: Harm, record: NewRecord) -> Harm:
    return replace(harm, message=line_prefix(record.number) + harm.message)


def _check_partition(topic: str, record: NewRecord, count: int) -> None:
    """Raise ConfigError if the record names a partition that the topic does not have."""
    if record.partition is not None and record.partition >= count:
        known = f"{count} partitions (0 to {count - 1})" if count > 1 else "one partition (0)"
        raise ConfigError(
            f"{line_prefix(record.number)}partition {record.partition} does not exist: {topic} has {known}"
        )
