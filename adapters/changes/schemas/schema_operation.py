"""The base operation for changing one subject, or all subjects, of a schema registry.

Kafka ACLs do not apply to a registry. It is protected by the guards of the cluster that it is used with, and of
the topic that the subject is named after.
"""

from collections.abc import Collection, Mapping

from ktui.adapters.changes.change import Change, ChangeSubject, SubjectKind
from ktui.adapters.changes.operation import Operation
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.schemas.subjects import SubjectRegistry, possible_topics, subject_topic
from ktui.frozen import frozen

ALL_SUBJECTS = "all subjects"


@frozen
class SchemaChange(Change):
    """The base class for changes to a schema registry."""

    registry: SubjectRegistry
    subject: str | None
    """The subject to change, or None for all subjects."""


class SchemaOperation[C: SchemaChange](Operation[C]):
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
        return {"registry": change.registry.url, "facts": list(plan.facts)}
