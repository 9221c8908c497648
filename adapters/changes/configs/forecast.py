"""Collects the harms of a config change, and names the groups that have not read the records that it deletes."""

from collections.abc import Sequence
from typing import Any

from ktui.adapters.changes.configs.broker_names import unknown_key_harms
from ktui.adapters.changes.configs.effects import TopicEffect, read_effects
from ktui.adapters.changes.configs.record_harms import MAX_NAMED_TOPICS, losses_of_any_topic, read_losses
from ktui.adapters.changes.configs.retention import TopicLoss
from ktui.adapters.changes.configs.service_harms import client_harms, topic_harms
from ktui.adapters.changes.configs.state import ConfigState
from ktui.adapters.changes.configs.unit_harms import read_unit_harms
from ktui.adapters.changes.configs.unseen_harms import (
    find_unseen_topics,
    harms_to_any_topic,
    unread_config_harms,
)
from ktui.adapters.changes.groups.readers import read_record_use
from ktui.adapters.changes.harm_evidence import Unread, read_evidence
from ktui.adapters.changes.harms import (
    Findings,
    IfUnmeasured,
    Unmeasured,
    harms_to_confirm,
    unconfirmed_harms,
)
from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.changes.preconditions import Precondition
from ktui.adapters.cluster.min_isr import has_strict_min_isr
from ktui.adapters.common.concurrency import gather_all
from ktui.frozen import frozen


@frozen
class Forecast:
    """What a config change does."""

    effects: Sequence[TopicEffect] | None
    """None if the topics that inherit the change could not be read."""
    losses: Sequence[TopicLoss]
    findings: Findings


async def read_forecast(context: PlanContext, state: ConfigState) -> Forecast:
    read = await read_evidence(
        read_effects(context, state),
        "the topics that inherit it",
        "Describe and DescribeConfigs on the topics",
    )
    effects = [] if isinstance(read, Unread) else read
    of_records, losses = await read_losses(context, state, effects)
    is_min_isr_strict = has_strict_min_isr(context.identity.release)
    of_topics = list(topic_harms(state, effects, is_min_isr_strict=is_min_isr_strict))
    found: Findings = (
        *of_records,
        *await read_unit_harms(context.admin.client, state, effects),
        *of_topics,
        *client_harms(state),
        *unknown_key_harms(state),
        *unread_config_harms(state, effects, of_topics),
    )
    # A harm that the user has to confirm anyway is not worth listing every replica of the cluster.
    possible = unconfirmed_harms(
        (*losses_of_any_topic(state), *harms_to_any_topic(state)), harms_to_confirm(found)
    )
    if possible and (unseen := await find_unseen_topics(context.admin, state, read)) is not None:
        found += tuple(Unmeasured(harm, unseen, IfUnmeasured.CONFIRM) for harm in possible)
    return Forecast(None if isinstance(read, Unread) else read, losses, found)


async def read_unread(
    context: PlanContext, state: ConfigState, losses: Sequence[TopicLoss]
) -> tuple[list[str], list[Precondition[Any]]]:
    """Warn about the users that need the deleted records, and require that no other group comes to need them.

    Each topic costs a search of all groups, so only those with the largest losses are checked.
    """
    losing = [loss for loss in losses if loss.deleted]
    checked = losing[:MAX_NAMED_TOPICS]
    uses = await gather_all(read_record_use(context, loss.topic, loss.deleted) for loss in checked)
    warnings = [
        text if state.topic else f"{loss.topic.name}: {text}"
        for loss, (texts, _) in zip(checked, uses, strict=True)
        for text in texts
    ]
    if len(losing) > len(checked):
        warnings.append(
            f"Consumer groups were checked only on the {len(checked)} topics that lose the most records."
        )
    return warnings, [fact for _, facts in uses for fact in facts]
