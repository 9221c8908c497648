"""The screen and commands for Schema Registry subjects."""

from collections.abc import Mapping
from typing import Any, Final

from ktui.frozen import frozen
from ktui.tui.actions.command import Command, CommandLocation, HelpGroup
from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.resource_type import ResourceType
from ktui.tui.actions.screen import Screen
from ktui.tui.actions.selection import Resource, SelectionSource
from ktui.tui.resources.topics import TOPICS_FILTER
from ktui.tui.screen_names import ScreenName
lazy from ktui.tui.actions.required_permissions import DataAccess
lazy from ktui.tui.views.schemas import changes
lazy from ktui.tui.views.schemas.view import SchemasView


@frozen
class SelectedSubject(Resource):
    """The Schema Registry subject under the cursor."""

    kind = "schema"
    name: str

    @property
    def values(self) -> Mapping[str, Any]:
        """Return the subject name as the `subject` field of a change."""
        return {"subject": self.name}


def _selected_schema_location(view: SelectionSource) -> Location | None:
    """Return the location of the selected record's schema, or else of the topic's schemas, or None if neither
    is selected.
    """
    topic = view.current_topic()
    return view.location_for_command("show-schema") or (
        None if topic is None else Location(ScreenName.SCHEMAS, topic)
    )


def _read_access() -> tuple[DataAccess, ...]:
    """Return the access requirements for viewing schemas."""
    return (
        DataAccess("schemas", (), "schemas",
             ("schema list", "schema show", "schema diff", "schema check", "schema compatibility"),
             without="no Kafka permission is required. Schema Registry has its own credentials"),
    )  # fmt: skip


_SELECT: Final = CommandLocation("schemas", "Select a subject")

RESOURCE_TYPE: Final = ResourceType(
    "schema",
    (
        Screen("schemas", lambda: SchemasView, "", "list Schema Registry subjects and versions", ("schemas",),
               words=("schema", "subjects"), argument=TOPICS_FILTER, in_replay=False,
               keywords="schema registry, registry, sr, avro, protobuf, json schema, schema diff, schema evolution, "
               "schema versions, compare schemas"),
    ),
    (
        Command("show-schema", "v", "schema", "show the schema of the record or topic", HelpGroup.MOVING,
                aliases=("show-schema",), destination=_selected_schema_location, is_local=True, in_replay=False,
                where=CommandLocation("tail", "Select a record that has a schema")),
        Command("compatibility", "", "set compatibility", "set the subject's compatibility level",
                HelpGroup.CHANGING, aliases=("compatibility",), operation="set-compatibility",
                opens=lambda: changes.set_compatibility, specializes="edit-config", is_local=True,
                where=_SELECT,
                keywords="compatibility level, schema compatibility, backward, forward, transitive, "
                "compatibility mode", accepts_marks=True),
        Command("delete-schema", "", "delete schema", "delete the subject or one of its versions", HelpGroup.CHANGING,
                aliases=("delete-schema",), operation="delete-schema", opens=lambda: changes.delete_schema,
                specializes="delete", is_local=True, where=_SELECT, keywords="delete subject", accepts_marks=True),
    ),
    _read_access,
)  # fmt: skip
