"""A format-independent description of one schema field."""

import json

from ktui.frozen import frozen


@frozen
class SchemaField:
    """A schema field's type and default value, written in the terms of its schema language."""

    type: str
    default: str | None = None
    """The default value formatted for display, or None if the field has none."""

    def __str__(self) -> str:
        return self.type if self.default is None else f"{self.type}, default {self.default}"


def default_text(value: object) -> str:
    """Format a default value as JSON, omitting the quotes of a string that is unambiguous without them.

    >>> default_text("EUR"), default_text("7"), default_text(7), default_text("")
    ('EUR', '"7"', '7', '""')
    """
    text = json.dumps(value, ensure_ascii=False)
    if not isinstance(value, str) or value != value.strip() or not value:
        return text
    try:
        json.loads(value)
    except ValueError:
        return value
    return text
