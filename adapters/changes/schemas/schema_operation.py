"""The base operation for changing one subject, or all subjects, of a schema registry.

Kafka ACLs do not apply to a registry. It is protected by the guards of the cluster that it is used with, and of
the topic that the subject is named after.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import TypeVar

from ktui.adapters.changes.change import Change, ChangeSubject, SubjectKind
from ktui.adapters.changes.operation import Operation
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.common._request_errors import PreconditionError
from ktui.adapters.common.errors import RequestError
from ktui.adapters.schemas.subjects import SubjectRegistry, possible_topics, subject_topic
from ktui.frozen import frozen

ALL_SUBJECTS = "all subjects"


@frozen
class SchemaChange(Change):
    """The base class for changes to a schema registry."""

    registry: SubjectRegistry
    subject: str | None
    """The subject to change, or None for all subjects."""


def subject_modified_error(subject: str, undone: str) -> RequestError:
    """Return the error for a subject that was modified after the plan was made."""
    text = (
        f"{subject} was not {undone}: it has been modified since the plan was made. Review it and try again."
    )
    return PreconditionError("CHANGED_MEANWHILE", text)


C = TypeVar("C", bound=SchemaChange)


class SchemaOperation(Operation[C]):
    """The base class for operations on a schema registry.

    The values that a change is built from must include `registry` as well as the fields.
    """

    def subject(self, change: C) -> ChangeSubject:
        return ChangeSubject(SubjectKind.SCHEMA, (change.subject or ALL_SUBJECTS,))

    def topics(self, change: C) -> Collection[str]:
        """Return the topic that the subject is named after, or every candidate if the name is ambiguous."""
        if change.subject is None:
            return ()
        topic = subject_topic(change.subject)
        return possible_topics(change.subject) if topic is None else (topic,)

    def parameters(self, plan: ChangePlan, change: C) -> Mapping[str, object]:
        """Return the registry's URL and the plan's facts for the audit log."""
        return {"registry": change.registry.url, "facts": list(plan.facts)}
