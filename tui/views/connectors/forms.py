"""The forms that create a connector and edit its config. Validation errors appear next to their fields."""

from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from typing import Final

from ktui.adapters.changes.topic_spec import parse_configs
from ktui.adapters.common.errors import AdapterError, ConfigError
from ktui.adapters.common.secret import Secret
from ktui.adapters.connectors.config_file import parse_config_json
from ktui.adapters.connectors.configuration import (
    ConfigSecrets,
    ConnectorConfig,
    InvalidConnectorConfigError,
    SettingValidation,
)
from ktui.tui.dialogs.config_help import truncate_to_sentences
from ktui.tui.text.sanitise import safe
from ktui.widgets.forms.form import FormOutcome, FormScreen
from ktui.widgets.forms.form_fields import FieldKind, FieldSpec
from ktui.widgets.text.cells import TextRun, Tone, line

type ConnectorFormValues = Mapping[str, str]
type ConfigValidator = Callable[[ConnectorFormValues], Awaitable[object]]
"""A callback that has the Connect worker validate the form's values. It raises AdapterError on failure."""
NAME_FIELD: Final = " name"
EXTRA_CONFIGS_FIELD: Final = " more"
"""The key of the free-form config field.

Like the name field's key, it starts with a space so that it cannot collide with a config name.
"""
CLASS_FIELD: Final = "connector.class"
_LABEL_WIDTH: Final = 36
_EXTRA_CONFIGS_SPEC: Final = FieldSpec(
    EXTRA_CONFIGS_FIELD, "More configs", kind=FieldKind.LINES, hint="NAME=VALUE per line, or JSON"
)


class ConnectorForm(FormScreen):
    """The base class for connector config forms, whose values are validated by the Connect worker on submit."""

    DEFAULT_CSS = f"""
    ConnectorForm FieldRow #label {{ width: {_LABEL_WIDTH}; }}
    ConnectorForm FieldRow #note {{ margin-left: {_LABEL_WIDTH + 2}; }}
    """

    def __init__(
        self, title: str, fields: Sequence[FieldSpec], attempt: ConfigValidator, *, action: str, intro: str
    ) -> None:
        self._validator = attempt
        super().__init__(
            title,
            fields,
            check=_syntax_errors,
            submit=self._validate_on_worker,
            action=action,
            intro=(line(TextRun(intro, Tone.MUTED)),),
        )

    async def _validate_on_worker(self, values: ConnectorFormValues) -> FormOutcome:
        """Send the values to the Connect worker for validation, and convert any error to a form outcome."""
        try:
            await self._validator(values)
        except InvalidConnectorConfigError as error:
            return _rejection_outcome(error.settings, values)
        except AdapterError as error:
            return FormOutcome(False, safe(str(error)))
        return FormOutcome(True)


class EditConnectorForm(ConnectorForm):
    """A form with a field for each of a connector's current configs, and a field for additional configs."""

    def __init__(self, connector: str, now: ConnectorConfig, attempt: ConfigValidator) -> None:
        shown = now.masked()
        names = sorted(shown, key=lambda name: (name != CLASS_FIELD, name))
        super().__init__(
            f"Configuration of {safe(connector)}",
            (
                *(_config_field(name, str(shown[name])) for name in names if name != "name"),
                _EXTRA_CONFIGS_SPEC,
            ),
            attempt,
            action="Review changes",
            intro="Clear a value to remove that config. Secrets (***) are kept unless you replace them.",
        )


class CreateConnectorForm(ConnectorForm):
    """A form that asks for a new connector's name, class and configs."""

    def __init__(self, kinds: tuple[str, ...], attempt: ConfigValidator) -> None:
        known = (*kinds, *classes_by_short_name(kinds))
        fields = (
            FieldSpec(NAME_FIELD, "Name", required=True),
            FieldSpec(
                CLASS_FIELD, CLASS_FIELD, required=True, suggestions=known, hint="→ accepts the suggestion"
            ),
            _EXTRA_CONFIGS_SPEC,
        )
        intro = "After you choose a class, the form asks for any other required configs."
        super().__init__("Create a connector", fields, attempt, action="Review plan", intro=intro)


def classes_by_short_name(kinds: Sequence[str]) -> Mapping[str, str]:
    """Map unqualified class names to fully qualified names, omitting names that are ambiguous."""
    names = [class_name.rpartition(".")[2] for class_name in kinds]
    return {name: class_name for name, class_name in zip(names, kinds, strict=True) if names.count(name) == 1}


def changed_configs(typed: ConnectorFormValues, now: ConnectorConfig | None = None) -> ConfigSecrets:
    """Return the form's non-empty configs, omitting fields that are unchanged from the current config `now`.

    Raises ConfigError if the free-form field cannot be parsed.
    """
    shown = {} if now is None else now.masked()
    edited = {
        name: text.strip()
        for name, text in typed.items()
        if name not in (NAME_FIELD, EXTRA_CONFIGS_FIELD) and text != str(shown.get(name, ""))
    }
    configs = {**edited, **_parse_extra_configs(typed)}
    return {name: Secret(text) for name, text in configs.items() if text}


def cleared_configs(typed: ConnectorFormValues, now: ConnectorConfig) -> tuple[str, ...]:
    """Return the names of the configs whose fields the user has cleared in order to remove them."""
    return tuple(
        name for name, value in now.values.items() if value and name in typed and not typed[name].strip()
    )


def _parse_extra_configs(values: ConnectorFormValues) -> ConnectorFormValues:
    """Parse the free-form field as NAME=VALUE lines, or as JSON, which connector manuals use.

    Raises ConfigError if the text is invalid.
    """
    text = values.get(EXTRA_CONFIGS_FIELD, "")
    if not text.lstrip().startswith("{"):
        return parse_configs(filter(str.strip, text.splitlines()))
    return {name: value for name, value in parse_config_json(text, "The input").items() if name != "name"}


def _syntax_errors(values: ConnectorFormValues) -> ConnectorFormValues:
    """Return the free-form field's parse error, keyed by field, or an empty mapping if the field is valid."""
    try:
        _parse_extra_configs(values)
    except ConfigError as error:
        return {EXTRA_CONFIGS_FIELD: str(error)}
    return {}


def _rejection_outcome(settings: Iterable[SettingValidation], values: ConnectorFormValues) -> FormOutcome:
    """Attach the Connect worker's validation errors to their fields, and add a field for each missing config."""
    extra_configs = _parse_extra_configs(values)
    errors = {}
    fields = []
    for setting in settings:
        error = safe(setting.complaint or "")
        if setting.name in extra_configs:
            errors[EXTRA_CONFIGS_FIELD] = f"{safe(setting.name)}: {error}"
        elif setting.name in values:
            errors[setting.name] = error
        else:
            fields.append(_config_field(setting.name, "", hint=safe(setting.documentation)))
    message = "" if errors else "The connector requires more configs."
    return FormOutcome(False, message, errors, fields)


def _config_field(name: str, value: str, *, hint: str = "") -> FieldSpec:
    """Return the form field for a config. A name too long for the label is repeated in the hint."""
    full_name = safe(name) if len(name) >= _LABEL_WIDTH else ""
    full_hint = " ".join(filter(None, (full_name, truncate_to_sentences(hint))))
    kind = FieldKind.LINES if "\n" in value else FieldKind.TEXT
    return FieldSpec(name, safe(name), value=value, hint=full_hint, kind=kind)
