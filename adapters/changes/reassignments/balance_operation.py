"""What starting, resuming and cancelling a disk balance share: permissions, wording and the audit entry."""

import asyncio
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.changes.change import (
    YES,
    Change,
    ChangeSubject,
    PermissionRequirement,
    PermissionTemplate,
    SubjectKind,
)
from ktui.adapters.changes.operation import Operation, PlanContext
from ktui.adapters.changes.plan import ChangeStage
from ktui.adapters.changes.reassignments.batched.journal import BatchSettings, MoveJournal
from ktui.adapters.changes.reassignments.batched.journal_file import find_journal
from ktui.adapters.changes.reassignments.batched.meter import format_estimate
from ktui.adapters.changes.reassignments.batched.outcome import interruption_text
from ktui.adapters.changes.reassignments.broker_rates import ExistingRates, format_rate, lowest_rate
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.common.errors import NothingToDoError
from ktui.adapters.common.formats import counted, format_size
from ktui.adapters.common.suggestions import suggest
from ktui.adapters.partitions.model import Move

BALANCE_PERMISSIONS: Final = (
    PermissionTemplate(AclOperation.DESCRIBE, SubjectKind.CLUSTER),
    PermissionTemplate(AclOperation.ALTER, SubjectKind.CLUSTER),
    PermissionTemplate(AclOperation.ALTER_CONFIGS, SubjectKind.CLUSTER),
    PermissionTemplate(AclOperation.DESCRIBE, SubjectKind.TOPIC),
    PermissionTemplate(AclOperation.ALTER_CONFIGS, SubjectKind.TOPIC),
)
UNDO: Final = "Cancel the balance, or reassign with its rollback file."
UNTHROTTLED_PERMISSIONS: Final = (PermissionRequirement.cluster(AclOperation.ALTER),)
"""The permissions for resuming or cancelling a batched reassignment that has no throttle."""
_MAX_AUDITED_TOPICS: Final = 20
_LOW_THROTTLE: Final = 100_000
"""The rate in bytes per second below which the user may have forgotten a unit."""


class BalanceOperation[C: Change](Operation[C]):
    """The base class of the operations on a disk balance.

    Their subject is the cluster, because a balance can touch thousands of topics. The guards still check each.
    """

    spares_internal = False
    has_journal = True
    _confirmation = YES

    def subject(self, change: C) -> ChangeSubject:
        return ChangeSubject(SubjectKind.CLUSTER)

    def resources(self, change: C) -> Mapping[SubjectKind, Collection[str]]:
        return {SubjectKind.TOPIC: self.topics(change)}

    def interruption_message(self, change: C, stage: ChangeStage) -> str:
        return interruption_text(stage)


async def require_journal(context: PlanContext) -> MoveJournal:
    """Read the journal of the cluster's unfinished balance. Raises NothingToDoError if there is none."""
    journal = await asyncio.to_thread(find_journal, context.state_directory, context.identity.cluster_id)
    if journal is None:
        raise NothingToDoError(
            f"No unfinished balance of this cluster is saved in {context.state_directory}. A balance can only be "
            "resumed or cancelled by the user who started it, on the same machine. To stop someone else's, run: "
            + suggest("partition", "cancel", "--all")
        )
    return journal


def moved_topics(moves: Sequence[Move]) -> tuple[str, ...]:
    """Return the topics of these moves, each once."""
    return tuple(dict.fromkeys(move.partition[0] for move in moves))


def copied_bytes(moves: Sequence[Move]) -> int | None:
    """Return the bytes that the moves copy, or None if one of them adds a replica of unknown size."""
    if any(move.added and move.size is None for move in moves):
        return None
    return sum(move.moved_bytes or 0 for move in moves)


def describe_work(moves: Sequence[Move]) -> str:
    """Return a phrase such as `12 partitions of 3 topics, 4.0 GiB`."""
    total = copied_bytes(moves)
    copied = "size unknown" if total is None else format_size(total)
    return f"{counted(len(moves), 'partition')} of {counted(len(moved_topics(moves)), 'topic')}, {copied}"


def estimate_seconds(moves: Sequence[Move], throttle: int | None) -> float | None:
    """Return the time that the busiest broker needs to send or receive its bytes, if nothing is written meanwhile.

    Returns None if there is no throttle or a size is unknown.
    """
    if throttle is None or copied_bytes(moves) is None:
        return None
    received = Counter[int]()
    sent = Counter[int]()
    for move in moves:
        received.update(dict.fromkeys(move.added, move.size or 0))
        sent[move.before[0]] += move.moved_bytes or 0  # New replicas fetch from the leader.
    return max((*received.values(), *sent.values()), default=0) / throttle


async def check_existing_rates(
    context: PlanContext, journal: MoveJournal, settings: BatchSettings
) -> tuple[BatchSettings, tuple[str, ...]]:
    """Return the settings with the lowest rate at which moves will run, and warnings about others' throttles."""
    if settings.throttle is None or journal.is_abandoned:
        return settings, ()
    involved = {broker for move in journal.remaining if move.added for broker in (*move.before, *move.added)}
    found = await ExistingRates.read(context.admin, involved & context.identity.brokers.keys())
    others = {
        broker: rates
        for broker, rates in found.throttled.items()
        if broker not in journal.earlier_rates
        or not {None, str(journal.settings.throttle)}.issuperset(rates.values())
    }
    warnings = replace(found, throttled=others).warnings(
        settings.throttle, keeps_lower=settings.keeps_lower_rates
    )
    kept = others.values() if settings.keeps_lower_rates else ()
    return replace(settings, throttle=lowest_rate(kept, settings.throttle)), tuple(warnings)


def pace_facts(moves: Sequence[Move], settings: BatchSettings) -> Iterator[str]:
    """Yield the estimated duration and the throttle that it rests on."""
    seconds = estimate_seconds(moves, settings.throttle)
    if settings.throttle is not None and seconds is not None:
        duration = format_estimate(seconds)
        yield f"Takes about {duration} at {format_rate(settings.throttle)} per broker, longer if producers are busy."


def pace_warnings(settings: BatchSettings) -> Iterator[str]:
    """Yield a warning about a throttle that seems to lack its unit."""
    if settings.throttle is not None and settings.throttle < _LOW_THROTTLE:
        yield f"The throttle is only {format_rate(settings.throttle)}. For 20 MB per second, use 20M."


def settings_parameters(settings: BatchSettings) -> dict[str, object]:
    """Return the settings of a balance for the audit log."""
    return {
        "throttle": settings.throttle,
        "limit": settings.limit,
        "moves_per_broker": settings.moves_per_broker,
        "keeps_lower_rates": settings.keeps_lower_rates,
    }


def audit_parameters(journal: MoveJournal, moves: Sequence[Move]) -> dict[str, object]:
    """Summarize moves for the audit log, in bounded space. `run` links the entries of one balance."""
    topics = moved_topics(moves)
    return {
        "run": journal.run_id,
        "partitions": len(moves),
        "bytes": copied_bytes(moves),
        "topics": topics[:_MAX_AUDITED_TOPICS],
        "topic_count": len(topics),
        "rollback_file": str(journal.rollback_path),
    }
