"""Asks what a change of the subject under the cursor should be, and opens its dialog. Each runs in a worker."""

from __future__ import annotations

from typing import Final

from ktui import old_names_of
from ktui.adapters.changes.change import Change
from ktui.adapters.changes.operations.delete_schema import DeleteSchemaOperation
from ktui.adapters.changes.operations.set_compatibility import SetCompatibility
from ktui.adapters.changes.schemas.schema_operation import ALL_SUBJECTS
from ktui.adapters.common.errors import BadSettings
from ktui.adapters.schemas.rules import INHERITED, RULES
from ktui.adapters.schemas.subjects import SubjectRegistry, in_thread
from ktui.tui.actions.selected import Selection
from ktui.tui.dialogs.asking import ask_and_show
from ktui.tui.dialogs.asking_form import AskingForm, Values
from ktui.tui.dialogs.host import DialogHost
from ktui.tui.dialogs.opening import fill_in
from ktui.tui.kinds.schemas import SubjectHere
from ktui.tui.text.sanitise import safe
from ktui.widgets.forms.form_fields import FieldKind, FieldSpec

TIMEOUT_S: Final = 10.0
NONE_HERE: Final = "There is no schema here."


class CompatibilityForm(AskingForm):
    def __init__(self, subject: str, rule: str) -> None:
        """`rule`: the one in force."""
        whose = (safe(subject), ALL_SUBJECTS)
        hint = f"{ALL_SUBJECTS}: those without a rule of their own"
        rules = tuple(dict.fromkeys((*RULES, INHERITED, rule)))
        fields = (
            FieldSpec("whose", "Of", kind=FieldKind.CHOICE, choices=whose, value=whose[0], hint=hint),
            FieldSpec("rule", "Compatibility", kind=FieldKind.CHOICE, choices=rules, value=rule,
                      hint=f"{INHERITED}: that of the registry"),
        )  # fmt: skip
        super().__init__("What a new version must keep", fields)

    def faults(self, values: Values) -> Values:
        is_empty = values["whose"] == ALL_SUBJECTS and values["rule"] == INHERITED
        return {"rule": "the registry needs one of its own"} if is_empty else {}


async def set_compatibility(app: DialogHost, chosen: Selection) -> None:
    registry, subject = _here(app, chosen)
    rule = await in_thread(lambda: registry.own_rule(subject)) or INHERITED

    async def change_of(values: Values) -> Change:
        whose = None if values["whose"] == ALL_SUBJECTS else subject
        return SetCompatibility(registry, whose, values["rule"])

    title = "Set the compatibility"
    await ask_and_show(app, lambda: CompatibilityForm(subject, rule), change_of, title=title, action="Set")


async def delete_schema(app: DialogHost, chosen: Selection) -> None:
    registry, subject = _here(app, chosen)
    here = {"registry": registry, "subject": subject}
    await fill_in(app, DeleteSchemaOperation(), here, f"Delete {safe(subject)}")


def _here(app: DialogHost, chosen: Selection) -> tuple[SubjectRegistry, str]:
    settings, subject = app.state.settings, chosen.one(SubjectHere)
    if settings.schema_registry is None or subject is None:
        raise BadSettings(NONE_HERE)
    registry = SubjectRegistry(settings.schema_registry, TIMEOUT_S, settings.via, settings.registry_trust)
    return registry, subject.name


__getattr__ = old_names_of(__name__)
