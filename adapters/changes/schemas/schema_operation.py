"""One subject of a schema registry changed, or all.

A registry knows no rights of Kafka's. What guards it is what guards the cluster that it is used with, and the topic
that the subject is named after.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import TypeVar

from ktui.adapters.changes.change import Change, Subject, SubjectKind
from ktui.adapters.changes.operation import Operation
from ktui.adapters.changes.plan import Plan
from ktui.adapters.common.errors import RequestError
from ktui.adapters.schemas.subjects import SubjectRegistry, possible_topics, topic_of
from ktui.frozen import frozen

ALL_SUBJECTS = "all subjects"


@frozen
class SchemaChange(Change):
    registry: SubjectRegistry
    subject: str | None
    """None: all of them."""


def changed_meanwhile(subject: str, undone: str) -> RequestError:
    text = (
        f"{subject} was not {undone}: it has been modified since the plan was made. Review it and try again."
    )
    return RequestError(0, "CHANGED_MEANWHILE", text)


C = TypeVar("C", bound=SchemaChange)


class SchemaOperation(Operation[C]):
    """`asked` needs `registry` beside the values of the fields."""

    def subject(self, change: C) -> Subject:
        return Subject(SubjectKind.SCHEMA, (change.subject or ALL_SUBJECTS,))

    def topics(self, change: C) -> Collection[str]:
        """Where the name does not say where the topic ends, all that it may be named after."""
        if change.subject is None:
            return ()
        topic = topic_of(change.subject)
        return possible_topics(change.subject) if topic is None else (topic,)

    def parameters(self, plan: Plan, change: C) -> Mapping[str, object]:
        return {"registry": change.registry.url, "facts": list(plan.facts)}
