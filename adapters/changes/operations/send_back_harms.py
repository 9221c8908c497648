"""Checks what the selected dead letters would do to their target topics."""

from __future__ import annotations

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

_UNKNOWN_POLICY_SCAN_S: Final = 10.0
"""A topic that only may be compacted can be an event log that takes hours to read."""


async def scan_for_newer_values(
    admin: BrokerAdmin, choice: SendBackSelection, *, replaces_newer: bool
) -> tuple[dict[str, NewerValues], dict[str, Harm | Unmeasured]]:
    """Scan each target that may be compacted. Return the scans that decide what is skipped, and the other findings."""
    scans = {}
    findings: dict[str, Harm | Unmeasured] = {}
    for target in choice.written_to:
        name = target.topic.name
        if not (replacements := choice.replacements.get(name)):
            continue
        if isinstance(target.configs, Unread) and replaces_newer:  # The scan could only ask the same again.
            findings[name] = _unscanned(target, target.configs)
            continue
        within_s = None if target.is_compacted else optional_timeout_s(_UNKNOWN_POLICY_SCAN_S)
        scan = NewerValues(target.topic, replacements, within_s=within_s)
        try:
            await scan.scan(admin.client)
        except AdapterError as error:
            unread = Unread.from_error(error, f"the records of {name}", f"Read on topic {name}")
            findings[name] = _unscanned(target, unread)
            continue
        superseded = [record_id for record_id in scan.replacements if scan.is_superseded(record_id)]
        if superseded and replaces_newer:
            text = (
                f"{format_dead_letter_count(len(superseded))} will replace newer values in {name}, which "
                f"{target.compaction_clause}: {format_superseded(superseded)}."
            )
            findings[name] = Harm(HarmKind.REPLACE_NEWER_VALUES, text, name)
        elif (
            not target.is_unreadable
        ):  # Otherwise the partitions were empty, and the scan could not continue.
            scans[name] = scan
    return scans, findings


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
