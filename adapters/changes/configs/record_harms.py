"""Words the records that a config change deletes as harms."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from ktui.adapters.changes.concurrent_reads import best_effort_each
from ktui.adapters.changes.configs.effects import (
    TopicEffect,
    Transition,
    default_transitions,
    inherited_changes,
)
from ktui.adapters.changes.configs.reductions import Reduction, find_reduction
from ktui.adapters.changes.configs.retention import (
    MAX_COUNTED_PARTITIONS,
    ReducedTopic,
    TopicLoss,
    count_losses,
)
from ktui.adapters.changes.configs.state import ConfigState
from ktui.adapters.changes.guard import ChangeGuard
from ktui.adapters.changes.harms import Harm, HarmKind
from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.changes.topics.remote_metadata import remote_metadata_warnings
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.requests.log_dirs import describe_log_dirs
from ktui.adapters.common.errors import AuthorizationError
from ktui.adapters.common.formats import counted, first_few, format_size
from ktui.adapters.parsing.duration_text import format_exact_duration

MAX_NAMED_TOPICS: Final = 5


async def read_losses(
    context: PlanContext, state: ConfigState, effects: Sequence[TopicEffect] | None
) -> tuple[list[Harm], list[TopicLoss]]:
    """Return the harms of a lower retention or of compaction, and the losses with the largest first.

    `effects` is None if the topics that inherit the change are unknown.
    """
    reduced = [
        ReducedTopic(effect.topic, reduction)
        for effect in effects or ()
        if (reduction := find_reduction(effect.transitions))
    ]
    guard = ChangeGuard.from_config(context.target)
    # A protected topic refuses the change if its loss is uncounted, so it must not be among the last.
    reduced.sort(key=lambda one: guard.protecting_pattern(one.topic.name) is None)
    losses = await count_losses(context.admin.client, reduced) if reduced else []
    losses.sort(key=lambda loss: -loss.records)
    harms = [*_loss_harms(state, losses), *_limit_harms(state, reduced)]
    if not harms and (reason := await _why_topics_are_unknown(context, state, effects)):
        harms.append(
            _harm(state, f"The records that this default deletes cannot be counted, because {reason}.")
        )
    return harms, losses


def _harm(state: ConfigState, text: str, topics: Sequence[str] = ()) -> Harm:
    return Harm(HarmKind.LOSE_RECORDS, text, state.owner.name, () if state.topic else tuple(topics))


def name_topics(names: Sequence[str]) -> str:
    return first_few(names, MAX_NAMED_TOPICS)


def _loss_harms(state: ConfigState, losses: Sequence[TopicLoss]) -> Iterator[Harm]:
    if names := [loss.topic.name for loss in losses if loss.deleted]:
        sizes = [loss.deleted_bytes for loss in losses if loss.deleted_bytes is not None]
        size = f" (about {format_size(sum(sizes))})" if len(sizes) == len(losses) else ""
        records = counted(sum(loss.records for loss in losses), "record")
        text = f"The new retention permanently deletes {records}{size} that the current one keeps"
        yield _harm(state, f"{text}, in {name_topics(names)}.", names)
    if names := [loss.topic.name for loss in losses if loss.compacted]:
        records = counted(sum(loss.compacted for loss in losses), "record")
        text = f"Of {records} in {name_topics(names)}, compaction keeps only the latest for each key."
        yield _harm(state, f"{text} Records without a key are deleted, and new ones are rejected.", names)
    if names := [loss.topic.name for loss in losses if loss.uncounted]:
        count = sum(loss.uncounted for loss in losses)
        text = f"The new retention may permanently delete records in {counted(count, 'partition')}"
        yield _harm(state, f"{text} of {name_topics(names)}. {_why_uncounted(losses)}.", names)


def _why_uncounted(losses: Sequence[TopicLoss]) -> str:
    if sum(len(loss.topic.partitions) for loss in losses) > MAX_COUNTED_PARTITIONS:
        return f"ktui counts at most {MAX_COUNTED_PARTITIONS:,} partitions"
    if all(loss.lacks_sizes for loss in losses if loss.uncounted):
        return "Their size could not be read, which requires Describe on Cluster"
    return "The new limit, their offsets or their size could not be read"


def _limit_harms(state: ConfigState, reduced: Sequence[ReducedTopic]) -> Iterator[Harm]:
    """Yield the harms that hold whatever the topics contain now."""
    purged = {one.topic.name: one.reduction.time for one in reduced if one.reduction.purges}
    default = _default_reduction(state)
    lowerings = [*purged.values(), *((default.time,) if default and default.purges else ())]
    if limits := [one.new for one in lowerings if one and one.new is not None]:
        where = name_topics(list(purged)) or "every new topic"
        text = f"Records in {where} will be permanently deleted once they are {format_exact_duration(min(limits))} old."
        yield _harm(state, text, list(purged))
    for one in reduced:
        for text in remote_metadata_warnings(one.topic.name):
            yield _harm(state, text, [one.topic.name])


def _default_reduction(state: ConfigState) -> Reduction | None:
    """Return what a broker change does to a topic without overrides."""
    transitions = list(default_transitions(state).values())
    return find_reduction(transitions or [Transition({}, inherited_changes(state))])


async def _why_topics_are_unknown(
    context: PlanContext, state: ConfigState, effects: Sequence[TopicEffect] | None
) -> str | None:
    """Return why a lower default may delete records in other topics than those of the effects, or else None."""
    if _default_reduction(state) is None:
        return None
    if effects is None:
        return "the topics that inherit it could not be read"
    seen = {effect.topic.name for effect in effects}

    async def hidden_topics(broker: int) -> bool:
        # Metadata silently omits the topics that the principal may not describe, but their replicas are listed.
        try:
            dirs = await context.admin.client.on_broker(ApiKey.DESCRIBE_LOG_DIRS, broker, describe_log_dirs)
        except AuthorizationError:
            return True
        return any(name not in seen and any(sizes.values()) for name, sizes in dirs.replica_bytes.items())

    found = await best_effort_each(hidden_topics, state.brokers)
    return "ACLs may hide topics that inherit it" if any(one is True for one in found) else None
