"""Every form keeps the cluster's name visible, selects a value on focus, and is refilled after its plan."""

import re
from collections.abc import Callable, Mapping
from functools import partial
from pathlib import Path
from typing import Any, Final

import pytest

from ktui import tui
from ktui.adapters.changes.admin import TopicDefaults
from ktui.adapters.changes.change import Change
from ktui.adapters.changes.operation import Operation
from ktui.adapters.changes.operations.clear_throttle import ClearThrottle
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.common.parsing.fields import Field, FieldTimeContext
from ktui.adapters.common.secret import Secret
from ktui.adapters.connectors.configuration import ConnectorConfig
from ktui.adapters.records.record import Record, TimestampType
from ktui.adapters.records.resend.loader import create_resend_draft
from ktui.tui.actions.commands import BY_NAME
from ktui.tui.connect.form import ConnectForm
from ktui.tui.console.state import ConsoleState
from ktui.tui.dialogs.change_dialog import ChangeDialog
from ktui.tui.dialogs.change_form import ChangeForm, form_fields
from ktui.tui.dialogs.form_flow import run_form_flow
from ktui.tui.dialogs.records.produce_form import ProduceForm
from ktui.tui.views.connectors.forms import CreateConnectorForm, EditConnectorForm
from ktui.tui.views.records.resend.form import ResendForm
from ktui.tui.views.records.tail.read_options import create_decoder
from ktui.tui.views.records.tail.trace_form import TraceForm
from ktui.tui.views.topics.create_topic import CreateTopicForm
from ktui.tui.views.topics.edit_config import EditConfigForm
from ktui.widgets.forms.form import FormScreen
from ktui.widgets.forms.form_fields import FieldRow
from ktui.widgets.forms.line_input import LineInput
from tests.tui.builders import small, without_broker_2
from tests.tui.harness import Console, console

pytestmark = pytest.mark.slow

NAME: Final = "payments-eu-central-1-primary"
ABSTRACT: Final = {"ConnectorForm"}
IN_THE_DEMO: Final = {"_CreateForm"}
"""A `CreateTopicForm` that stops at the last step."""
RECORD: Final = Record("orders", 0, 7, 0, TimestampType.CREATE, b"key", b"value", ())
SELECTED: Final[Mapping[str, Any]] = {
    "topic": "orders",
    "topics": ("orders",),
    "partitions": {"orders": (0,)},
}
MakeForm = Callable[[ConsoleState, Any], FormScreen]
"""A function that builds a form from the console's state and a resend draft."""


async def accept(values: Mapping[str, str]) -> None:
    """Stand in for a Connect worker that accepts any config."""


def change_form(operation: Operation[Any], state: ConsoleState, _: Any) -> FormScreen:
    selected = (field for field in operation.fields if isinstance(field, Field) and field.is_here)
    here = {field.name: SELECTED.get(field.name, "selected") for field in selected}
    if operation.name in ("set-compatibility", "delete-schema", "register-schema"):
        here["registry"] = None
    return ChangeForm(operation, "Change", here, FieldTimeContext(lambda: 0), state.newest)


def generic_forms() -> dict[str, MakeForm]:
    """Return the generic form of each operation that a console command runs and that needs input."""
    operations = (OPERATIONS_BY_NAME[command.operation] for command in BY_NAME.values() if command.operation)
    return {
        f"ChangeForm-{operation.name}": partial(change_form, operation)
        for operation in operations
        if form_fields(operation) and operation.name not in OWN_FORMS
    }


OWN_FORMS: Final = {
    "create-topic",
    "produce",
    "alter-config",
    "alter-configs",
    "create-connector",
    "edit-connector",
}
FORMS: Final[Mapping[str, MakeForm]] = {
    **generic_forms(),
    "ConnectForm": lambda state, _: ConnectForm(Path("config.toml"), frozenset(), is_profile=True),
    "CreateConnectorForm": lambda state, _: CreateConnectorForm(("a.Sink",), accept),
    "CreateTopicForm": lambda state, _: CreateTopicForm(state, TopicDefaults(1, 1, 1)),
    "EditConfigForm": lambda state, _: EditConfigForm((ConfigOwner.broker(1),), {}, "log.retention.ms"),
    "EditConnectorForm": lambda state, _: EditConnectorForm(
        "sink", ConnectorConfig({"topics": Secret("a")}), accept
    ),
    "ProduceForm": lambda state, _: ProduceForm(state, "orders", key="key"),
    "ResendForm": lambda state, draft: ResendForm(state, draft, create_decoder(state.settings, lambda: None)),
    "TraceForm": lambda state, _: TraceForm(state, RECORD, ("the key",)),
}


def test_shared_form_tests_cover_every_form() -> None:
    sources = (path.read_text(encoding="utf-8") for path in Path(tui.__file__).parent.rglob("*.py"))
    pattern = re.compile(r"^class (\w+)\(\w*Form(?:Screen)?\):", re.MULTILINE)
    found = {name for source in sources for name in pattern.findall(source)}
    assert found - ABSTRACT - IN_THE_DEMO == {name.partition("-")[0] for name in FORMS}


def assert_names_the_cluster(ui: Console) -> None:
    assert NAME in ui.header
    assert "prod" in ui.header.lower()
    assert "╭" in ui.text
    assert "╰" in ui.text


async def retype_every_input(ui: Console, form: FormScreen) -> None:
    """Give each single-line input a value, focus it, and check that typing replaces the value."""
    for row in form.query(FieldRow):
        if isinstance(row.field, LineInput) and row.display:
            form.query_one("#cancel").focus()
            row.field.put("2")
            await ui.settle()
            row.field.focus()
            await ui.settle()
            await ui.press("3")
            assert row.value == "3", row.spec.key


@pytest.mark.extended(unless=["ChangeForm-reassign", "CreateTopicForm", "ResendForm"])
@pytest.mark.parametrize("name", FORMS)
async def test_every_form_keeps_its_input_after_going_back_from_the_confirmation_dialog(
    name: str,
) -> None:
    async def any_change(values: Mapping[str, str]) -> Change:
        return ClearThrottle()

    async with console(small(), name=NAME, environment="production") as ui:
        app = ui.app
        draft = await create_resend_draft(RECORD, create_decoder(app.state.settings, lambda: None), None)
        make_form = partial(FORMS[name], app.state, draft)
        app.run_worker(run_form_flow(app, make_form, any_change, title="Plan", action="Apply"))
        await ui.until(lambda: "╭" in ui.text)
        form = app.screen
        assert isinstance(form, FormScreen)
        assert_names_the_cluster(ui)
        await ui.publish(without_broker_2(small()))
        assert re.search(r"broker 2 down.* 2/3 ", ui.header)
        assert_names_the_cluster(ui)

        await retype_every_input(ui, form)
        typed = form.values()
        form.dismiss(typed)
        await ui.until(lambda: isinstance(app.screen, ChangeDialog) and "Back to form" in ui.text)
        assert_names_the_cluster(ui)
        await ui.press("escape")
        await ui.until(lambda: isinstance(app.screen, FormScreen) and "Cancel esc" in ui.text)
        again = app.screen
        assert isinstance(again, FormScreen)
        assert again.values() == typed
        await ui.press("escape")
        await ui.until(lambda: not app.has_dialog)
