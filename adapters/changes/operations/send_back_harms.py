"""Checks what the selected dead letters would do to their target topics."""

from collections.abc import Mapping, Sequence
from typing import Final

from ktui.adapters.changes.dlq.newer_values import NewerValues
from ktui.adapters.changes.dlq.plan_text import format_dead_letter_count, format_superseded
from ktui.adapters.changes.dlq.selection import SendBackSelection
from ktui.adapters.changes.dlq.targets import TargetTopic
from ktui.adapters.changes.harm_evidence import Unread
from ktui.adapters.changes.harms import HARMLESS, Findings, Harm, HarmKind, IfUnmeasured, Unmeasured
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.kept_timestamps import check_expiry
from ktui.adapters.changes.key_placement import NAME_A_PARTITIONER, unread_keys
from ktui.adapters.changes.optional_reads import optional_timeout_s
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.formats import counted
from ktui.adapters.dlq.dead_letter import RecordId

_UNKNOWN_POLICY_SCAN_S: Final = 10.0
"""A topic that only may be compacted can be an event log that takes hours to read."""

type Scans = Mapping[str, NewerValues | Unread]
"""The scan of each target that may be compacted, or why there is none."""


async def scan_for_newer_values(
    admin: BrokerAdmin, choice: SendBackSelection, *, replaces_newer: bool
) -> Scans:
    """Scan each target that may be compacted for the keys of the selected dead letters."""
    scans: dict[str, NewerValues | Unread] = {}
    for target in choice.written_to:
        name = target.topic.name
        if not (replacements := choice.replacements.get(name)):
            continue
        if isinstance(target.configs, Unread) and replaces_newer:  # The scan could only ask the same again.
            scans[name] = target.configs
            continue
        within_s = None if target.is_compacted else optional_timeout_s(_UNKNOWN_POLICY_SCAN_S)
        scan = NewerValues(target.topic, replacements, within_s=within_s)
        try:
            await scan.scan(admin.client)
        except AdapterError as error:
            scans[name] = Unread.from_error(error, f"the records of {name}", f"Read on topic {name}")
            continue
        # Without Read, a scan succeeds only if the partitions are empty, and it could not continue.
        if not target.is_unreadable:
            scans[name] = scan
    return scans


def check_newer_values(choice: SendBackSelection, scans: Scans) -> dict[str, Harm | Unmeasured]:
    """Return a finding for each target in which the selected dead letters may replace newer values."""
    findings: dict[str, Harm | Unmeasured] = {}
    for target in choice.written_to:
        name = target.topic.name
        if (scan := scans.get(name)) is None or not (selected := choice.replacements.get(name)):
            continue
        if isinstance(scan, Unread):
            findings[name] = _unscanned(target, scan)
        elif superseded := [record_id for record_id in scan.superseded() if record_id in selected]:
            findings[name] = _replacing(target, superseded)
    return findings


def _replacing(target: TargetTopic, superseded: Sequence[RecordId]) -> Harm | Unmeasured:
    name = target.topic.name
    text = (
        f"{format_dead_letter_count(len(superseded))} {'will' if target.is_compacted else 'may'} replace newer "
        f"values in {name}, which {target.compaction_clause}: {format_superseded(superseded)}."
    )
    if not isinstance(target.configs, Unread):
        return Harm(HarmKind.REPLACE_NEWER_VALUES, text, name)
    # Records cannot settle this: keys recur in any topic, and one without a key may predate the cleanup policy.
    text = f"{text} Nothing is replaced if the topic is not compacted."
    return Unmeasured(Harm(HarmKind.REPLACE_NEWER_VALUES, text, name), target.configs, IfUnmeasured.CONFIRM)


def _unscanned(target: TargetTopic, unread: Unread) -> Unmeasured:
    name = target.topic.name
    text = (
        f"{name} {target.compaction_clause}, and was not checked for newer values. In a compacted topic, "
        "each record sent back replaces the current value of its key."
    )
    if isinstance(target.configs, Unread) and target.configs is not unread:
        text = f"{text} {target.configs.text}"
    return Unmeasured(Harm(HarmKind.REPLACE_NEWER_VALUES, text, name), unread, IfUnmeasured.CONFIRM)


def check_targets(choice: SendBackSelection) -> Findings:
    """Check that each record reaches its key's partition, and that retention keeps it."""
    return tuple(
        finding
        for target in choice.written_to
        for finding in (
            *_check_placement(target, choice),
            *check_expiry(target.topic.name, target.configs, choice.oldest_kept_ms.get(target.topic.name)),
        )
    )


def _check_placement(target: TargetTopic, choice: SendBackSelection) -> Findings:
    """Check whether a record that should replace or delete its key may go to another partition than the key's."""
    name = target.topic.name
    if not (target.has_unsampled_keys and choice.guessed[name]):
        return HARMLESS
    if target.is_compacted:
        text = (
            f"{name} is compacted, and its partitioner is unknown, so "
            f"{format_dead_letter_count(choice.guessed[name])} may go to another partition than the key's "
            "current value, and leave that value in place. Name the partitioner with --partitioner."
        )
    elif (tombstones := choice.guessed_tombstones[name]) and (
        target.may_be_compacted or not target.is_sampled
    ):
        text = (
            f"The partitioner of {name} is unknown, so {counted(tombstones, 'tombstone')} may go to the wrong "
            f"partition and delete nothing. {NAME_A_PARTITIONER}."
        )
    else:
        return HARMLESS
    harm = Harm(HarmKind.MISPLACE_KEYS, text, name)
    if target.is_sampled:
        return (harm,)
    return (Unmeasured(harm, unread_keys(name, is_denied=target.is_unreadable), IfUnmeasured.CONFIRM),)
