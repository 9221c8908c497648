"""What a change asks for: each value is described once, at its operation.

The options of the shell and the lines of a form are made from it, and both read what was typed in the same way.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import KW_ONLY
from datetime import UTC, tzinfo
from typing import Any, Final, NamedTuple, TypeAlias

from ktui.adapters.typed.moments import NotAMoment, read_moment
from ktui.adapters.typed.sizes import size_bytes
from ktui.frozen import frozen

_BETWEEN: Final = re.compile(r"[\s,]+")


@frozen
class Now:
    """By what a time without a date or a zone is read: a form stands for a while."""

    ms: Callable[[], int]
    zone: tzinfo | None = UTC


Read: TypeAlias = Callable[[str, Now], Any]
"""ValueError says how it must be written, behind the name of the field: `must be a whole number`."""


def as_typed(text: str, now: Now) -> str:
    del now
    return text


def whole_number(text: str, now: Now) -> int:
    del now
    if not (text.isascii() and text.isdigit()):
        raise ValueError("must be a whole number")
    return int(text)


def signed_number(text: str, now: Now) -> int:
    """With a plus, a minus or neither."""
    number = whole_number(text[1:] if text.startswith(("+", "-")) else text, now)
    return -number if text.startswith("-") else number


def positive_number(text: str, now: Now) -> int:
    number = signed_number(text, now)
    if number < 1:
        raise ValueError("must be at least 1")
    return number


def bytes_a_second(text: str, now: Now) -> int:
    del now
    try:
        size = size_bytes(text)
    except ValueError:
        size = 0
    if size < 1:
        raise ValueError("expected bytes per second, such as 20M, 500k or 1000")
    return size


class Moment(NamedTuple):
    """Milliseconds since the epoch, and the zone in which it is written for people."""

    ms: int
    zone: tzinfo | None


def moment(text: str, now: Now) -> Moment:
    try:
        return Moment(read_moment(text, now.ms(), now.zone), now.zone)
    except NotAMoment as error:
        raise ValueError(error.advice) from None


def separate(text: str) -> Iterator[str]:
    """Names that were typed into one line; the numbers of partitions stay with their topic: `orders:0,2 payments`.

    A topic may be called `2024`: behind a semicolon a number is a name.
    """
    for part in text.split(";"):
        held = ""
        for word in filter(None, _BETWEEN.split(part)):
            if ":" in held and word.isdigit():
                held += word if held.endswith(":") else f",{word}"
                continue
            if held:
                yield held
            held = word
        if held:
            yield held


def whole_line(text: str) -> Iterator[str]:
    """One name, which may have blanks and commas in it."""
    if text.strip():
        yield text.strip()


def each_line(text: str) -> Iterator[str]:
    """A form gives such a field several lines."""
    return (line for line in text.split("\n") if line.strip())


@frozen
class Field:
    """One value. In a shell an option, or an argument where it has none; in a form a line."""

    name: str
    label: str
    """What a person calls it."""
    help: str = ""
    _: KW_ONLY
    option: str = ""
    metavar: str = ""
    read: Read = as_typed
    choices: tuple[str, ...] = ()
    first: str = ""
    """What it is unless somebody says otherwise."""
    is_flag: bool = False
    is_file: bool = False
    """Whether it names a file of this machine: a page in a browser does not offer it."""
    is_needed: bool = False
    is_many: bool = False
    """In a shell the option is given again; in a form `split` finds them in the line."""
    split: Callable[[str], Iterable[str]] = separate
    is_here: bool = False
    """In the console it is what is under the cursor."""
    is_secret: bool = False
    """Typed twice, and nobody can read it; a shell may also take it from a file or a command, never as an argument."""
    is_for_shell: bool = False
    """A form says it by another field."""
    is_for_form: bool = False
    """A shell says it by another field."""
    may_be_blank: bool = False
    """Whether blanks, or no character at all, are a value too, as of a key."""
    hint: str = ""
    """What a form says in place of the help."""
    value_label: str = ""
    """Of a way of a `OneOf`: the line in which its value is typed. Ways with the same one share that line."""
    emptied: str = ""
    """What it is when somebody empties the line of a form in which a value stood. One that was left as it stood is
    not asked for."""
    when: tuple[str, frozenset[str]] | None = None
    """The name of a choice, and what it must say so that a form asks for this too."""


@frozen
class OneOf:
    """Ways to say the same thing, of which one is taken: in a form a choice and what goes with it."""

    name: str
    label: str
    ways: tuple[Field, ...]
    help: str = ""
    is_needed: bool = True
    unset: str = "none"
    """What a form calls it that none of them is taken, where none is needed."""

    def label_of(self, value: tuple[str, Any] | None) -> str:
        """What a form shows for this value of it."""
        return self.unset if value is None else next(way.label for way in self.ways if way.name == value[0])


AnyField: TypeAlias = Field | OneOf
Values: TypeAlias = Mapping[str, Any]


class FieldFault(ValueError):
    """`field` is the one that must be mended."""

    def __init__(self, field: Field | OneOf, sentence: str) -> None:
        super().__init__(sentence)
        self.field = field
        self.sentence = sentence


def value_of(field: Field, text: str | Sequence[str] | bool | None, now: Now) -> Any:
    """What was typed, read; None, False or () where nothing was. FieldFault."""
    if field.is_flag:
        return bool(text)
    if field.is_many:
        return tuple(_read(field, each, now) for each in (text if isinstance(text, Sequence) else ()))
    typed = "" if text is None else str(text)
    if (field.is_secret and typed) or (field.may_be_blank and text is not None):
        return field.read(typed, now)  # blanks at its ends are a part of it
    typed = typed if typed.strip() else field.first
    if not typed:
        if field.is_needed:
            raise FieldFault(field, "is required")
        return None
    return _read(field, typed, now)


def _read(field: Field, text: str, now: Now) -> Any:
    """A name may have blanks at its ends, which a shell hands on."""
    text = text if field.read is as_typed and not field.choices else text.strip()
    if field.choices:
        found = next((choice for choice in field.choices if choice.lower() == text.lower()), None)
        if found is None:
            raise FieldFault(field, f"must be one of {', '.join(field.choices)}, not {text!r}")
        return found
    try:
        return field.read(text, now)
    except ValueError as error:
        raise FieldFault(field, str(error)) from None
