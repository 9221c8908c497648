"""Released checks of plans, which preconditions have replaced."""

from __future__ import annotations

from collections.abc import Mapping

from ktui._adapters.changes.groups.readers import read_record_use, read_topic_use
from ktui._adapters.changes.operation import PlanContext
from ktui._adapters.client.types import TopicDescription
from ktui._adapters.common.errors import RequestError
from ktui._adapters.common.request_errors import PreconditionError


async def read_consumer_warnings(context: PlanContext, topic: TopicDescription) -> tuple[str, ...]:
    """Return the warnings about a topic's users before it is deleted."""
    return (await read_topic_use(context, topic))[0]


async def read_unread_warnings(
    context: PlanContext, topic: TopicDescription, deleted: Mapping[int, range]
) -> tuple[str, ...]:
    """Name the users that need some of the `deleted` offsets."""
    return (await read_record_use(context, topic, deleted))[0]


def subject_modified_error(subject: str, undone: str) -> RequestError:
    """Return the error for a subject that was modified after the plan was made."""
    text = (
        f"{subject} was not {undone}: it has been modified since the plan was made. Review it and try again."
    )
    return PreconditionError("CHANGED_MEANWHILE", text)
