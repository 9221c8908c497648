"""Opening the dialog for any change, through the command's own function or a generic form."""

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from ktui.adapters.changes.batch import batch_or_single
from ktui.adapters.changes.change import Change
from ktui.adapters.changes.operation import Operation
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.parsing.fields import Field, FieldTimeContext, Values
from ktui.tui.actions.command import Command
from ktui.tui.actions.commands import COMMANDS
from ktui.tui.actions.resource_types import NOT_IN_DEMO, resource_type_of
from ktui.tui.actions.selection import Selection
from ktui.tui.dialogs.change_dialog import ChangeDialog
from ktui.tui.dialogs.change_form import NOTHING_OFFERED, ChangeForm, form_fields, parse_form
from ktui.tui.dialogs.form_flow import run_form_flow
from ktui.tui.dialogs.host import DialogFactory, DialogHost, show_change
from ktui.tui.text.sanitise import safe


async def open_change(app: DialogHost, command: Command, chosen: Selection) -> None:
    """Open the form or dialog for a change command on the selection. Run this in a worker.

    An AdapterError from the command's own function is shown as a refusal.
    """
    if not app.state.newest.brokers_loaded:
        app.refuse("Not connected to the cluster yet.")
        return
    if command.is_for_one and len(chosen.topics) > 1:
        unmark_hint = f"Press {app.state.key('unmark')} to clear the marks"
        app.refuse(
            f"{len(chosen.topics)} topics are marked, but this command accepts only one. {unmark_hint}."
        )
        return
    if len(chosen.marked) > 1 and not command.accepts_marks:
        app.refuse(
            f"{len(chosen.marked)} rows are marked, but {command.display_name} accepts only one. "
            f"Press {app.state.key('unmark')} to clear the marks."
        )
        return
    if chosen.marked_configs and not command.accepts_marked_configs:
        # Otherwise, the key that deletes marked rows elsewhere would offer to delete the topic.
        editor = next(other for other in COMMANDS if other.accepts_marked_configs)
        app.refuse(
            f"Configs are marked, but {command.display_name} does not apply to configs. Press "
            f"{app.state.key(editor.name)} to change them, or {app.state.key('unmark')} to clear the marks."
        )
        return
    is_demo = app.state.settings.is_demo
    opens = command.opens_in_demo if is_demo else command.opens
    if is_demo and not opens:  # The key that deletes a topic deletes other resources too.
        app.refuse(NOT_IN_DEMO)
        return
    if opens:
        try:
            await opens()(app, chosen)
        except AdapterError as error:
            app.refuse(str(error))
        return
    if command.makes_new:
        chosen = Selection()
    elif (kind := resource_type_of(chosen.resource)) is not None and command not in kind.commands:
        # The user of a quota is not a SCRAM user, although both use the same field name.
        chosen = replace(chosen, resource=None, marked=())
    await prompt_for_change(app, OPERATIONS_BY_NAME[command.operation], chosen)


async def prompt_for_change(
    app: DialogHost, operation: Operation[Any], chosen: Selection, offered: Mapping[str, str] | None = None
) -> None:
    """Take an operation's values from the selection, ask for the rest in a form and show the plan.

    `offered` holds the initial text of the inputs.
    """
    known = chosen.values
    resource = chosen.resource
    resource_values = {} if resource is None else resource.values
    offered = offered or ({} if resource is None or len(chosen.marked) > 1 else resource.offered)
    here = {
        field.name: known.get(field.name)
        for field in operation.fields
        if field.name in resource_values or (isinstance(field, Field) and field.is_here)
    }
    for field in operation.fields:
        if field.name not in resource_values and here.get(field.name, True) in (None, (), ""):
            app.refuse(f"No {field.label.lower()} is selected.")
            return
    topic = here.get("topic")
    newest = app.state.newest
    if topic is not None and newest.knows_topics and newest.topics.get(topic) is None:
        app.refuse(f"Topic {topic} does not exist in this cluster.")
        return
    is_resource_only = resource is not None and here.keys() <= resource_values.keys()
    subject = (
        resource.text if resource is not None and is_resource_only else ", ".join(map(str, here.values()))
    )
    title = _operation_title(operation)
    each = [{name: value for name, value in one.values.items() if name in here} for one in chosen.marked]
    about = (
        f"{title}: {len(each)} marked rows"
        if len(each) > 1
        else f"{title}: {safe(subject)}"
        if subject
        else title
    )
    await show_change_form(app, operation, here, about, offered=offered, each=each)


async def show_change_form(
    app: DialogHost,
    operation: Operation[Any],
    here: Values,
    about: str,
    *,
    offered: Mapping[str, str] = NOTHING_OFFERED,
    finish: Callable[[Any], Awaitable[Change]] | None = None,
    make_dialog: DialogFactory = ChangeDialog,
    each: Sequence[Values] = (),
) -> None:
    """Show a form titled `about` for the fields that are not in `here`, then show the plan.

    The form is skipped if no fields remain. `finish` completes the change with data that only the cluster has.
    With `each`, which holds the values of several marked resources, the same change is made to all of them.
    """
    title = _operation_title(operation)
    action = operation.action or title.partition(" ")[0].capitalize()
    if len(each) > 1:
        title = f"{title}: {len(each)} marked rows"
    targets = [{**here, **own} for own in each or ({},)]
    if not form_fields(operation, here):
        change = batch_or_single([*map(operation.build_change, targets)])
        await show_change(app, change, title, action, make_dialog=make_dialog)
        return
    now = FieldTimeContext(app.state.clock_ms, app.state.times.shown_zone)

    def create_form() -> ChangeForm:
        """Create a fresh form for the operation."""
        return ChangeForm(operation, about, here, now, app.state.newest, offered=offered)

    async def build_change(typed: Mapping[str, str]) -> Change:
        """Build the change from the form's text, reading any files that it refers to."""
        parsed = parse_form(operation, typed, now, known=here, offered=offered)
        changes: list[Change] = []
        for target in targets:
            change = await asyncio.to_thread(
                operation.with_files, operation.build_change({**target, **parsed})
            )
            changes.append(change if finish is None else await finish(change))
        return batch_or_single(changes)

    await run_form_flow(app, create_form, build_change, title=title, action=action, make_dialog=make_dialog)


def _operation_title(operation: Operation[Any]) -> str:
    """Return the operation's description, capitalized for use as a dialog title."""
    description = operation.documented_changes[0].what
    return description[:1].upper() + description[1:]
