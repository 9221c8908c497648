"""Declares and parses the inputs of a change. Each operation describes its fields once.

Both the CLI options and the console's form are generated from these declarations, so they parse input the same
way.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import KW_ONLY
from datetime import UTC, tzinfo
from pathlib import Path
from typing import Any, Final, NamedTuple

from ktui.adapters.common.parsing.sizes import parse_size_bytes
from ktui.adapters.common.parsing.timestamps import InvalidTimeError, parse_timestamp_ms
from ktui.frozen import frozen

_SEPARATORS: Final = re.compile(r"[\s,]+")
_PERCENT: Final = re.compile(r"([0-9]{1,3}(?:\.[0-9]{1,6})?)\s*%?")


@frozen
class FieldTimeContext:
    """The clock and time zone for interpreting times that have no date or zone.

    `ms` is a function, because a form can stay open for a while.
    """

    ms: Callable[[], int]
    zone: tzinfo | None = UTC


type FieldParser = Callable[[str, FieldTimeContext], Any]
"""A parser for a field's text. It raises ValueError with a message that follows the field's name: `must be a
whole number`.
"""


def parse_text(text: str, now: FieldTimeContext) -> str:
    """Return the text unchanged. This is the default parser of a field."""
    del now
    return text


def parse_path(text: str, now: FieldTimeContext) -> Path:
    """Parse a path, expanding `~` as a shell does."""
    del now
    try:
        return Path(text).expanduser()
    except RuntimeError:  # There is no such user.
        return Path(text)


def parse_whole_number(text: str, now: FieldTimeContext) -> int:
    """Parse a non-negative integer. Raises ValueError for anything else."""
    del now
    if not (text.isascii() and text.isdigit()):
        raise ValueError("must be a whole number")
    try:
        return int(text)
    except ValueError:  # Python limits the number of digits that it converts.
        raise ValueError("has too many digits") from None


def parse_signed_number(text: str, now: FieldTimeContext) -> int:
    """Parse an integer with an optional plus or minus sign."""
    number = parse_whole_number(text[1:] if text.startswith(("+", "-")) else text, now)
    return -number if text.startswith("-") else number


def parse_positive_number(text: str, now: FieldTimeContext) -> int:
    """Parse an integer of at least 1."""
    number = parse_signed_number(text, now)
    if number < 1:
        raise ValueError("must be at least 1")
    return number


def parse_byte_rate(text: str, now: FieldTimeContext) -> int:
    """Parse a positive rate in bytes per second, such as `20M`."""
    del now
    try:
        size = parse_size_bytes(text)
    except ValueError:
        size = 0
    if size < 1:
        raise ValueError("expected bytes per second, such as 20M, 500k or 1000")
    return size


def parse_percent(text: str, now: FieldTimeContext) -> float:
    """Parse `80` or `80%` into a fraction. A value below 1 is refused, because `0.8` is probably meant as 80%."""
    del now
    match = _PERCENT.fullmatch(text)
    if match is None or not 1 <= float(match[1]) <= 100:
        raise ValueError("expected a percentage from 1 to 100, such as 80 or 80%")
    return round(float(match[1]) / 100, 8)


class ZonedTimestamp(NamedTuple):
    """A timestamp in milliseconds since the epoch, with the time zone in which to display it."""

    ms: int
    zone: tzinfo | None


def parse_zoned_timestamp(text: str, now: FieldTimeContext) -> ZonedTimestamp:
    """Parse an absolute or relative time. Raises ValueError with a hint about the expected format."""
    try:
        return ZonedTimestamp(parse_timestamp_ms(text, now.ms(), now.zone), now.zone)
    except InvalidTimeError as error:
        raise ValueError(error.advice) from None


def split_names(text: str) -> Iterator[str]:
    """Split a line into names, keeping partition numbers with their topic, as in `orders:0,2 payments`.

    A number after a semicolon is a name, because a topic can be called `2024`.
    """
    for part in text.split(";"):
        pending = ""
        for word in filter(None, _SEPARATORS.split(part)):
            if ":" in pending and word.isdigit():
                pending += word if pending.endswith(":") else f",{word}"
                continue
            if pending:
                yield pending
            pending = word
        if pending:
            yield pending


def split_single(text: str) -> Iterator[str]:
    """Yield the stripped line as one name, which may contain spaces and commas, unless the line is blank."""
    if text.strip():
        yield text.strip()


def split_lines(text: str) -> Iterator[str]:
    """Yield each non-blank line. A form shows a multi-line input for a field that is split this way."""
    return (line for line in text.split("\n") if line.strip())


@frozen
class Field:
    """The declaration of one input of a change.

    In the CLI it is an option, or a positional argument if `option` is empty. In a form it is an input line.
    """

    name: str
    label: str
    """The name that is shown to the user."""
    help: str = ""
    _: KW_ONLY
    option: str = ""
    metavar: str = ""
    read: FieldParser = parse_text
    choices: tuple[str, ...] = ()
    first: str = ""
    """The default value."""
    is_flag: bool = False
    is_file: bool = False
    """True if the value names a local file. The web view does not offer such fields."""
    is_needed: bool = False
    is_many: bool = False
    """True if the field takes several values: by repeating the option in the CLI, or through `split` in a form."""
    split: Callable[[str], Iterable[str]] = split_names
    is_here: bool = False
    """True if the console takes the value from the resource under the cursor."""
    is_secret: bool = False
    """True if the value is hidden and typed twice. The CLI also accepts a file or command, but never an argument."""
    is_for_shell: bool = False
    """True if only the CLI has this field. A form uses another field instead."""
    is_for_form: bool = False
    """True if only the form has this field. The CLI uses another field instead."""
    may_be_blank: bool = False
    """True if whitespace or an empty string is a valid value, as it is for a record key."""
    hint: str = ""
    """The text that a form shows instead of `help`."""
    value_label: str = ""
    """The label of the input line for an alternative of a `OneOf`. Alternatives with the same label share the line."""
    emptied: str = ""
    """The value to use when the user clears a prefilled input. An input that is left unchanged requests no change."""
    when: tuple[str, frozenset[str]] | None = None
    """The name of a choice field, and the values of that field for which a form shows this one."""


@frozen
class OneOf:
    """A group of mutually exclusive fields (`ways`). A form shows it as a choice and an input for the chosen field."""

    name: str
    label: str
    ways: tuple[Field, ...]
    help: str = ""
    is_needed: bool = True
    unset: str = "none"
    """The label that a form shows for choosing none of the alternatives, if the group is optional."""

    def label_for(self, value: tuple[str, Any] | None) -> str:
        """Return the label of the chosen alternative, or the `unset` label for None."""
        return self.unset if value is None else next(way.label for way in self.ways if way.name == value[0])


type AnyField = Field | OneOf
type Values = Mapping[str, Any]


class FieldError(ValueError):
    """Raised when an input is missing or invalid. `field` is the field to fix, and `message` is the message."""

    def __init__(self, field: Field | OneOf, message: str) -> None:
        super().__init__(message)
        self.field = field
        self.message = message


def parse_field_value(field: Field, text: str | Sequence[str] | bool | None, now: FieldTimeContext) -> Any:
    """Parse a field's raw input. Empty input gives the default, or else None, False or (), depending on the field.

    Raises FieldError if the input is invalid or a required value is missing.
    """
    if field.is_flag:
        return bool(text)
    if field.is_many:
        return tuple(
            _parse_one_value(field, item, now) for item in (text if isinstance(text, Sequence) else ())
        )
    entered = "" if text is None else str(text)
    if (field.is_secret and entered) or (field.may_be_blank and text is not None):
        return field.read(entered, now)  # Surrounding whitespace is part of the value.
    entered = entered if entered.strip() else field.first
    if not entered:
        if field.is_needed:
            raise FieldError(field, "is required")
        return None
    return _parse_one_value(field, entered, now)


def _parse_one_value(field: Field, text: str, now: FieldTimeContext) -> Any:
    """Parse one value with the field's choices or parser. Raises FieldError if it is invalid.

    Plain text is not stripped, because a name from the shell may have surrounding spaces.
    """
    text = text if field.read is parse_text and not field.choices else text.strip()
    if field.choices:
        found = next((choice for choice in field.choices if choice.lower() == text.lower()), None)
        if found is None:
            raise FieldError(field, f"must be one of {', '.join(field.choices)}, not {text!r}")
        return found
    try:
        return field.read(text, now)
    except ValueError as error:
        raise FieldError(field, str(error)) from None
