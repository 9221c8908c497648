"""Schemas of a registry: their screen, and what can be done with a subject."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

from ktui.frozen import frozen
from ktui.tui.actions.command_kinds import Command, HelpGroup
from ktui.tui.actions.kind import Kind
from ktui.tui.actions.page_stack import Place
from ktui.tui.actions.screen import Screen
from ktui.tui.actions.selected import Shown, Thing
from ktui.tui.kinds.topics import TOPICS_FILTER
from ktui.tui.screen_names import ScreenName

if TYPE_CHECKING:
    from ktui.tui.actions.rights import Seen


@frozen
class SubjectHere(Thing):
    """The subject under the cursor."""

    kind = "schema"
    name: str

    @property
    def values(self) -> Mapping[str, Any]:
        return {"subject": self.name}


def _schema_here(view: Shown) -> Place | None:
    """That of the record under the cursor, else those of the topic."""
    topic = view.topic_here()
    return view.leads("schema-here") or (None if topic is None else Place(ScreenName.SCHEMAS, topic))


def _seen() -> tuple[Seen, ...]:
    from ktui.tui.actions.rights import Seen

    return (
        Seen("schemas", (), "schemas",
             ("schema list", "schema show", "schema diff", "schema check", "schema compatibility"),
             without="nothing of Kafka is needed; the registry has a login of its own"),
    )  # fmt: skip


KIND: Final = Kind(
    "schema",
    (
        Screen("schemas", "schemas.view.SchemasView", "", "which schemas, and what a version changed", ("schemas",),
               words=("schema", "subjects"), argument=TOPICS_FILTER, in_replay=False),
    ),
    (
        Command("schema-here", "v", "schema", "of the record or the topic here", HelpGroup.MOVING,
                leads=_schema_here, is_local=True, in_replay=False),
        Command("set-compatibility", "", "compatibility", "what a new version must keep; also e on it",
                HelpGroup.CHANGING, words=("compatibility",), operation="set-compatibility",
                opens="views.schemas.changes.set_compatibility", stands_for="edit-config", is_local=True),
        Command("delete-schema", "", "delete", "the subject here or a version; also ^d", HelpGroup.CHANGING,
                words=("delete-schema",), operation="delete-schema", opens="views.schemas.changes.delete_schema",
                stands_for="delete", is_local=True),
    ),
    _seen,
)  # fmt: skip
