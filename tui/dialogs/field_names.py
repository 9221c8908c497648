"""Rewrites advice about command-line options for the console, where a form has a field for each."""

import re
from collections.abc import Iterable
from typing import Final

from ktui.adapters.common.parsing.fields import Field

_OPTION: Final = re.compile(r"`[^`]*`|(?<![^ (])(?P<option>--[a-z-]+)(?: (?P<setting>[\w.]+=\S*[^\s.,]))?")
"""An option with its `NAME=VALUE`, if any. A quoted shell command is matched whole, so that it stays as it is."""


def with_field_names(text: str, fields: Iterable[Field]) -> str:
    """Replace the options of these fields with their labels."""
    labels = {field.option: field.label for field in fields if field.option}

    def field_name(found: re.Match[str]) -> str:
        if (label := labels.get(found["option"])) is None:
            return found[0]
        return f'{found["setting"]} in "{label}"' if found["setting"] else f'"{label}" in the form'

    return _OPTION.sub(field_name, text)
