"""The form that edits topic, broker and group configs, with name completion and the broker's documentation."""

import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.changes.topic_spec import parse_configs, to_broker_value
from ktui.adapters.changes.topics.configs import SETTINGS, ConfigOwner
from ktui.adapters.client.requests.config_values import ConfigResourceType, ConfigType, ConfigValue
from ktui.adapters.common.errors import ConfigError
from ktui.tui.dialogs.change_form import input_spec
from ktui.tui.dialogs.config_help import config_help_text
from ktui.tui.text.sanitise import safe
from ktui.widgets.forms.form import FormScreen, Values
from ktui.widgets.forms.form_fields import FieldKind, FieldSpec
from ktui.widgets.text.cells import TextRun, Tone, line

SET: Final = "set"
SEVERAL: Final = "set several configs"
RESET: Final = "reset to inherited value"
_INTEGER_TYPES: Final = frozenset({ConfigType.INT, ConfigType.LONG, ConfigType.SHORT})

_PREFERRED_CONFIGS: Final = frozenset(
    {"retention.ms", "max.message.bytes", "min.insync.replicas", "cleanup.policy"}
)
"""The common configs that win when a prefix such as `ret` matches several names."""


def complete_config_name(typed: str, names: Collection[str]) -> str:
    """Complete a prefix to the first suggested config name, or return it unchanged if it is exact or matches none."""
    if not typed or typed in names:
        return typed
    return next((name for name in _sort_suggestions(names) if name.startswith(typed)), typed)


def _config_with_words(typed: str, names: Collection[str]) -> str | None:
    """Return the first suggested config whose name has all the typed words. Kafka spells ISR as `insync`."""
    words = ["insync" if word == "isr" else word for word in re.findall(r"[^\W_]+", typed.lower())]
    return next(
        (name for name in _sort_suggestions(names) if words and all(word in name for word in words)), None
    )


def _sort_suggestions(names: Collection[str]) -> tuple[str, ...]:
    """Sort config names alphabetically, with the most common ones first."""
    return tuple(sorted(names, key=lambda name: (name not in _PREFERRED_CONFIGS, name)))


def parse_extra_configs(values: Values) -> dict[str, str]:
    """Parse the additional configs to set in the same change. Raises `ConfigError` if they are malformed."""
    return parse_configs(SETTINGS.split(values.get(SETTINGS.name, "")))


class EditConfigForm(FormScreen):
    """A form that sets or resets configs of topics, brokers or groups.

    Its result holds the fields `key`, `what`, `value` and `sets`, and for a broker also `whose`.
    """

    def __init__(
        self,
        owners: Sequence[ConfigOwner],
        known: Mapping[str, ConfigValue],
        key: str | None,
    ) -> None:
        """Create the form.

        `owners` is one resource, or several of one type. `known` holds the configs of the first owner.
        """
        first = owners[0]
        self._has_single_owner = len(owners) == 1
        subject = first.text if self._has_single_owner else f"{len(owners)} {first.kind.name.lower()}s"
        self._known = {name: value for name, value in known.items() if not value.is_read_only}
        value = self._known.get(key or "")
        text = "" if value is None or value.is_sensitive or value.value is None else value.value
        self._prefilled_value = text
        self._is_config_chosen = bool(key)
        names = _sort_suggestions(self._known)
        fields: tuple[FieldSpec, ...] = (
            FieldSpec(
                "key", "Config", value=key or "", required=True, suggestions=names,
                hint="start typing for suggestions",
            ),
            FieldSpec("what", "Action", kind=FieldKind.CHOICE, choices=(SET, RESET, SEVERAL), value=SET),
            FieldSpec("value", "Value", value=text, hint="units are accepted, e.g. 2d, 36h, 1 GiB"),
            replace(input_spec(SETTINGS), required=False, suggestions=names, when=("what", frozenset({SEVERAL}))),
        )  # fmt: skip
        if first.kind is ConfigResourceType.BROKER:
            scopes = (subject, ConfigOwner.all_brokers().text)
            fields = (
                *fields,
                FieldSpec("whose", "Apply to", kind=FieldKind.CHOICE, choices=scopes, value=subject),
            )
        super().__init__(
            f"Edit configs of {safe(subject)}",
            fields,
            check=self.validation_errors,
            preview=self._config_help,
            action="Preview changes",
            intro=(line(TextRun("Only the configs that you specify are changed.", Tone.MUTED)),),
        )

    def _first_field(self) -> str | None:
        """Start at the value if the config is already chosen, so that typing does not overwrite its name."""
        return "value" if self._is_config_chosen else None

    def values(self) -> dict[str, str]:
        """Return the form's values, with the config name completed from its prefix."""
        values = super().values()
        return {**values, "key": complete_config_name(values["key"].strip(), self._known)}

    def validation_errors(self, values: Values) -> Values:
        """Return the first validation error keyed by its field, or an empty mapping if there is none."""
        key = values["key"].strip()
        text = to_broker_value(key, values["value"].strip())
        known = self._known.get(key)
        if self._known and known is None and key:
            similar = _config_with_words(key, self._known)
            return {"key": f"did you mean {safe(similar)}?" if similar else "unknown or read-only config"}
        try:
            if key in parse_extra_configs(values):
                return {SETTINGS.name: f"{safe(key)} is already specified above"}
        except ConfigError as error:
            return {SETTINGS.name: safe(str(error))}
        if values["what"] == RESET:
            is_typed = values["value"].strip() not in ("", self._prefilled_value)
            return {"value": f'leave empty to reset, or choose the action "{SET}"'} if is_typed else {}
        if known is None:
            return {}
        if known.type in _INTEGER_TYPES and not text.removeprefix("-").isdecimal():
            units = {
                ".ms": " or a duration such as 3d, 36h or 90m",
                ".bytes": " or a size such as 20M or 1 GiB",
            }
            unit_hint = next((hint for suffix, hint in units.items() if key.endswith(suffix)), "")
            return {"value": f"must be a whole number{unit_hint}"}
        if known.type is ConfigType.BOOLEAN and text.lower() not in ("true", "false"):
            return {"value": "must be true or false"}
        return {}

    def _config_help(self, values: Values) -> str:
        """Return the documentation of the typed config, with its current value if there is a single owner."""
        return config_help_text(values["key"].strip(), self._known, includes_value=self._has_single_owner)
