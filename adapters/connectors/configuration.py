"""The configuration of one connector: as it may be seen, and as it is sent."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import field
from typing import Any, Final

from ktui.adapters.common.errors import ConfigError, RequestError
from ktui.adapters.common.masking import MASK
from ktui.adapters.common.secret import Secret
from ktui.adapters.connectors.secrets import has_stars_for_secrets, hidden, without_secrets
from ktui.frozen import frozen

Values = Mapping[str, Secret]
"""All of them, so that none is written down by accident."""
INVALID: Final = 400


@frozen
class Configuration:
    """`declared`: what the connector says is a password; None: it could not be asked."""

    values: Values = field(default_factory=dict)
    declared: Collection[str] | None = frozenset()

    def shown(self, values: Values | None = None) -> Mapping[str, str | Secret]:
        """These, or others for the same connector, which may repeat a secret of these."""
        chosen = self.values if values is None else values
        told = hidden(
            {name: value.reveal() for name, value in {**self.values, **chosen}.items()}, self.declared
        )
        return {name: told[name] for name in chosen}

    def changed(self, sets: Values, deletes: Collection[str] = ()) -> Values:
        """With other values, as `meant` by them. ConfigError."""
        kept = {name: value for name, value in self.values.items() if name not in deletes}
        return {**kept, **self.meant(sets)}

    def meant(self, sets: Values) -> Values:
        """One that is given as it is shown is the one that there is.

        ConfigError where *** stands for nothing that is known.
        """
        shown, told = self.shown(), self.shown(sets)
        values = {}
        for name, value in sets.items():
            text = value.reveal()
            is_same = name in self.values and text == str(shown[name])
            is_hidden = has_stars_for_secrets(text) or (text == MASK and isinstance(told[name], Secret))
            was_hidden = name in self.values and str(shown[name]) != self.values[name].reveal()
            if not is_same and (is_hidden or (was_hidden and MASK in text)):
                raise ConfigError(
                    f"{name} contains ***, a placeholder for a hidden value. Replace it with the real value."
                )
            values[name] = self.values[name] if is_same else value
        return values


@frozen
class Setting:
    """What a connector says of one of its settings, and of the value that it was given."""

    name: str
    documentation: str = ""
    complaint: str | None = None


class InvalidConfiguration(RequestError):
    """The connector does not take it; `settings`: those with a complaint."""

    def __init__(self, undone: str, settings: Collection[Setting]) -> None:
        told = " ".join(f"{each.name}: {each.complaint}" for each in settings)
        super().__init__(INVALID, "INVALID_CONFIG", f"{undone}: {told}")
        self.settings = tuple(settings)


def settings_in(answer: Any, shown: Mapping[str, str | Secret]) -> tuple[Setting, ...]:
    """Of the answer to a question for validation. LookupError, TypeError and the like for what no worker says."""
    return tuple(
        Setting(
            name=str(each["value"]["name"]),
            documentation=str((each.get("definition") or {}).get("documentation") or ""),
            complaint=_sentence(each["value"].get("errors") or (), shown),
        )
        for each in answer["configs"]
    )


def _sentence(errors: Collection[Any], shown: Mapping[str, str | Secret]) -> str | None:
    """Workers quote the value that they refuse."""
    told = dict.fromkeys(" ".join(str(error).split()).rstrip(".") for error in errors)
    return without_secrets(f"{'; '.join(told)}.", shown) if told else None
