"""Opens the dialogs that change the selected subject. Each command runs in a worker."""

from typing import Final

from ktui.adapters.changes.operations.delete_schema import DeleteSchemaOperation
from ktui.adapters.changes.operations.set_compatibility import SetCompatibilityOperation
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.schemas.compatibility_levels import INHERITED
from ktui.adapters.schemas.subjects import SubjectRegistry, call_registry
from ktui.tui.actions.selection import Selection
from ktui.tui.dialogs.host import DialogHost
from ktui.tui.dialogs.opening import show_change_form
from ktui.tui.resources.schemas import SelectedSubject
from ktui.tui.text.sanitise import safe

TIMEOUT_S: Final = 10.0
NO_SUBJECT_MESSAGE: Final = "No subject is selected."


async def set_compatibility(app: DialogHost, chosen: Selection) -> None:
    """Open the form that sets the compatibility level of the selected subject."""
    registry, subject = _registry_and_subject(app, chosen)
    level = await call_registry(lambda: registry.subject_compatibility(subject)) or INHERITED
    fixed_values: dict[str, object] = {"registry": registry, "subject": subject}
    if chosen.marked:  # "For all subjects" would read as "all marked subjects", but sets the global level.
        fixed_values["is_for_all"] = False
    title = f"Set the compatibility level: {_subjects_text(chosen)}"
    each = [one.values for one in chosen.marked]
    await show_change_form(
        app, SetCompatibilityOperation(), fixed_values, title, offered={"rule": level}, each=each
    )


async def delete_schema(app: DialogHost, chosen: Selection) -> None:
    """Open the form that deletes the selected subject or one of its versions."""
    registry, subject = _registry_and_subject(app, chosen)
    fixed_values = {"registry": registry, "subject": subject}
    title = f"Delete {_subjects_text(chosen)}"
    each = [one.values for one in chosen.marked]
    await show_change_form(app, DeleteSchemaOperation(), fixed_values, title, each=each)


def _subjects_text(chosen: Selection) -> str:
    """Return the name of the selected subject, or the number of marked subjects."""
    subjects = chosen.resources_as(SelectedSubject)
    return safe(subjects[0].name) if len(subjects) == 1 else f"{len(subjects)} subjects"


def _registry_and_subject(app: DialogHost, chosen: Selection) -> tuple[SubjectRegistry, str]:
    """Return a registry client and the selected subject's name. Raises `ConfigError` if either is missing."""
    settings = app.state.settings
    subject = chosen.resource_as(SelectedSubject)
    if settings.schema_registry is None or subject is None:
        raise ConfigError(NO_SUBJECT_MESSAGE)
    registry = SubjectRegistry(settings.schema_registry, TIMEOUT_S, settings.via, settings.registry_trust)
    return registry, subject.name
