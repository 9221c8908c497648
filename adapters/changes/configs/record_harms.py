"""Words the records that a config change deletes as harms."""

from collections.abc import Iterator, Sequence
from typing import Final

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
from ktui.adapters.changes.harm_evidence import Unread
from ktui.adapters.changes.harms import Findings, Harm, HarmKind, IfUnmeasured, Unmeasured
from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.changes.size_bound import MAX_MESSAGE_BYTES
from ktui.adapters.changes.topics.remote_metadata import remote_metadata_warnings
from ktui.adapters.common.formats import counted, first_few, format_size

MAX_NAMED_TOPICS: Final = 5


async def read_losses(
    context: PlanContext, state: ConfigState, effects: Sequence[TopicEffect]
) -> tuple[Findings, list[TopicLoss]]:
    """Return the harms of a lower retention or of compaction, and the losses with the largest first."""
    reduced = [
        ReducedTopic(effect.topic, reduction, _max_message_bytes(effect))
        for effect in effects
        if (reduction := find_reduction(effect.transitions))
    ]
    guard = ChangeGuard.from_config(context.target)
    # A protected topic refuses the change if its loss is uncounted, so it must not be among the last.
    reduced.sort(key=lambda one: guard.protecting_pattern(one.topic.name) is None)
    losses = await count_losses(context.admin.client, reduced) if reduced else []
    losses.sort(key=lambda loss: -loss.records)
    return (*_loss_harms(state, losses), *_remote_metadata_harms(state, reduced)), losses


def _max_message_bytes(effect: TopicEffect) -> str | None:
    config = (effect.configs or {}).get(MAX_MESSAGE_BYTES)
    return None if config is None else config.value


def losses_of_any_topic(state: ConfigState) -> list[Harm]:
    """Return the harm that a lower default can do to a topic that is not visible."""
    if _default_reduction(state) is None:
        return []
    return [_harm(state, "The records that this default deletes cannot be counted.")]


def _harm(state: ConfigState, text: str, topics: Sequence[str] = ()) -> Harm:
    return Harm(HarmKind.LOSE_RECORDS, text, state.owner.name, () if state.topic else tuple(topics))


def name_topics(names: Sequence[str]) -> str:
    return first_few(names, MAX_NAMED_TOPICS)


def _loss_harms(state: ConfigState, losses: Sequence[TopicLoss]) -> Iterator[Harm | Unmeasured]:
    if names := [loss.topic.name for loss in losses if loss.deleted]:
        sizes = [loss.deleted_bytes for loss in losses if loss.deleted_bytes is not None]
        size = f"about {format_size(sum(sizes))}" if len(sizes) == len(losses) else "size unknown"
        bound = "up to " if any(loss.may_overcount for loss in losses) else ""
        records = counted(sum(loss.records for loss in losses), "record")
        text = f"The new retention permanently deletes {bound}{records} ({size}) that the current one keeps"
        yield _harm(state, f"{text}, in {name_topics(names)}.", names)
    if names := [loss.topic.name for loss in losses if loss.compacted]:
        records = counted(sum(loss.compacted for loss in losses), "record")
        text = f"Of {records} in {name_topics(names)}, compaction keeps only the latest for each key."
        yield _harm(state, f"{text} Records without a key are deleted, and new ones are rejected.", names)
    if names := [loss.topic.name for loss in losses if loss.uncounted]:
        count = sum(loss.uncounted for loss in losses)
        text = f"The new retention may permanently delete records in {counted(count, 'partition')}"
        possible = _harm(state, f"{text} of {name_topics(names)}.", names)
        yield Unmeasured(possible, _why_uncounted(losses), IfUnmeasured.CONFIRM)


def _why_uncounted(losses: Sequence[TopicLoss]) -> Unread:
    if sum(len(loss.topic.partitions) for loss in losses) > MAX_COUNTED_PARTITIONS:
        cause = f"it counts at most {MAX_COUNTED_PARTITIONS:,} partitions"
        return Unread("their offsets", "Describe on the topics", cause)
    if all(loss.lacks_sizes for loss in losses if loss.uncounted):
        return Unread.unreported("their size", "Describe on Cluster")
    return Unread.unreported(
        "the new limit, their offsets or their size", "Describe and DescribeConfigs on Cluster"
    )


def _remote_metadata_harms(state: ConfigState, reduced: Sequence[ReducedTopic]) -> Iterator[Harm]:
    for one in reduced:
        for text in remote_metadata_warnings(one.topic.name):
            yield _harm(state, text, [one.topic.name])


def _default_reduction(state: ConfigState) -> Reduction | None:
    """Return what a broker change does to a topic without overrides."""
    transitions = list(default_transitions(state).values())
    return find_reduction(transitions or [Transition({}, inherited_changes(state))])
