"""A connector's config, in masked form for display and in full for sending to a worker."""

from collections.abc import Collection, Mapping
from dataclasses import field
from typing import Any, Final

from ktui.adapters.common.errors import ConfigError, RequestError
from ktui.adapters.common.masking import MASK
from ktui.adapters.common.secret import Secret
from ktui.adapters.connectors.secrets import has_masked_credentials, mask_config, mask_secrets
from ktui.frozen import frozen

type ConfigSecrets = Mapping[str, Secret]
"""Config values by name. Every value is a `Secret`, so that none is logged or stored by accident."""
INVALID_CONFIG_STATUS: Final = 400


@frozen
class ConnectorConfig:
    """A connector's config values, with the names of those that its plugin declares as passwords.

    `declared` is None if the plugin's definitions could not be fetched.
    """

    values: ConfigSecrets = field(default_factory=dict)
    declared: Collection[str] | None = frozenset()

    def masked(self, values: ConfigSecrets | None = None) -> Mapping[str, str | Secret]:
        """Return this config, or other `values` for the same connector, with secrets masked.

        A secret of this config is also masked where the other values repeat it.
        """
        chosen = self.values if values is None else values
        masked_values = mask_config(
            {name: value.reveal() for name, value in {**self.values, **chosen}.items()}, self.declared
        )
        return {name: masked_values[name] for name in chosen}

    def with_changes(self, sets: ConfigSecrets, deletes: Collection[str] = ()) -> ConfigSecrets:
        """Return the values with `sets` applied and `deletes` removed. Raises ConfigError for an unresolvable `***`."""
        retained = {name: value for name, value in self.values.items() if name not in deletes}
        return {**retained, **self.resolve_masked(sets)}

    def resolve_masked(self, sets: ConfigSecrets) -> ConfigSecrets:
        """Return `sets`, replacing each value that equals its masked form with the current real value.

        Raises ConfigError if a `***` placeholder does not stand for a known value.
        """
        masked_current = self.masked()
        masked_new = self.masked(sets)
        values = {}
        for name, value in sets.items():
            text = value.reveal()
            is_same = name in self.values and text == str(masked_current[name])
            is_hidden = has_masked_credentials(text) or (
                text == MASK and isinstance(masked_new[name], Secret)
            )
            was_hidden = name in self.values and str(masked_current[name]) != self.values[name].reveal()
            if not is_same and (is_hidden or (was_hidden and MASK in text)):
                raise ConfigError(
                    f"{name} contains ***, a placeholder for a hidden value. Replace it with the real value."
                )
            values[name] = self.values[name] if is_same else value
        return values


@frozen
class SettingValidation:
    """The validation result for one connector setting: its documentation, and an error in `complaint` if it is
    invalid.
    """

    name: str
    documentation: str = ""
    complaint: str | None = None


class InvalidConnectorConfigError(RequestError):
    """Raised when a connector rejects a config. `settings` holds the invalid settings."""

    def __init__(self, not_done_text: str, settings: Collection[SettingValidation]) -> None:
        details = " ".join(f"{setting.name}: {setting.complaint}" for setting in settings)
        super().__init__(INVALID_CONFIG_STATUS, "INVALID_CONFIG", f"{not_done_text}: {details}")
        self.settings = tuple(settings)


def parse_validation_response(
    response: Any, shown: Mapping[str, str | Secret]
) -> tuple[SettingValidation, ...]:
    """Parse a worker's config validation response into one result per setting.

    Raises LookupError, TypeError or a similar error if the response is malformed.
    """
    return tuple(
        SettingValidation(
            name=str(entry["value"]["name"]),
            documentation=str((entry.get("definition") or {}).get("documentation") or ""),
            complaint=_format_errors(entry["value"].get("errors") or (), shown),
        )
        for entry in response["configs"]
    )


def _format_errors(errors: Collection[Any], masked_config: Mapping[str, str | Secret]) -> str | None:
    """Join validation errors into one message, or return None. Secrets are masked because workers quote
    rejected values.
    """
    messages = dict.fromkeys(" ".join(str(error).split()).rstrip(".") for error in errors)
    return mask_secrets(f"{'; '.join(messages)}.", masked_config) if messages else None
