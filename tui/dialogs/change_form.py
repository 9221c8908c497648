"""The generic form for a change, built from its operation's fields. Values known from the selection are not
requested.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from datetime import tzinfo
from typing import Any, Final

from ktui.adapters.changes.operation import Operation
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.parsing.fields import (
    AnyField,
    Field,
    FieldError,
    FieldTimeContext,
    OneOf,
    Values,
    parse_field_value,
    parse_positive_number,
    parse_whole_number,
    parse_zoned_timestamp,
    split_lines,
)
from ktui.adapters.common.parsing.timestamps import format_timestamp_ms
from ktui.tui.text.sanitise import safe
from ktui.tui.tty.terminal import is_served
from ktui.widgets.forms.form import FormScreen
from ktui.widgets.forms.form_fields import FieldKind, FieldSpec
from ktui.widgets.text.cells import TextRun, Tone, line

YES: Final = "yes"
NO: Final = "no"
NOTHING_OFFERED: Final[Mapping[str, str]] = {}
NOTHING_KNOWN: Final[Values] = {}
_REPEAT_SUFFIX: Final = " again"
"""The name suffix of the input that repeats a secret. It cannot collide, because no field name contains a space."""


class ChangeForm(FormScreen):
    """A form that collects and validates the fields of a change operation.

    Its result is the raw text of the inputs, which `parse_form` converts.
    """

    def __init__(
        self,
        operation: Operation[Any],
        title: str,
        here: Mapping[str, Any],
        now: FieldTimeContext,
        snapshot: ClusterSnapshot,
        *,
        offered: Mapping[str, str] | None = None,
    ) -> None:
        """Set up the form. `here` holds the values that are already known, and `offered` the initial text of
        the inputs.
        """
        self._operation = operation
        self._known = here
        self._now = now
        self._snapshot = snapshot
        self._input_fields = form_fields(operation, here)
        self._offered = offered or {}
        hints = operation.hints(snapshot, here)
        specs = tuple(
            spec for field in self._input_fields for spec in _input_specs(field, self._offered, hints, now)
        )
        super().__init__(
            title,
            specs,
            check=self.faults,
            action="Review plan",
            intro=(line(TextRun(operation.intro, Tone.MUTED)),) if operation.intro else (),
        )

    def faults(self, typed: Mapping[str, str]) -> Mapping[str, str]:
        """Validate the input and return an error message per field. An error under the empty key appears below
        all fields.
        """
        values, errors = parse_fields(self._input_fields, typed, self._now, self._offered)
        if errors:
            return errors
        try:
            change = self._operation.build_change({**self._known, **values})
            self._operation.check(change)
        except ConfigError as error:
            return {"": safe(str(error))}
        return self._operation.field_errors(self._snapshot, change)


def parse_fields(
    fields: Iterable[AnyField],
    typed: Mapping[str, str],
    now: FieldTimeContext,
    offered: Mapping[str, str] = NOTHING_OFFERED,
) -> tuple[dict[str, Any], dict[str, str]]:
    """Parse the typed text of the fields, and return the valid values and an error message for each invalid input."""
    values = {}
    errors = {}
    for field in fields:
        try:
            values[field.name] = parse_field(field, typed, now, offered)
        except FieldError as error:
            errors[error.field.name] = safe(error.message)
    return values, errors


def parse_form(
    operation: Operation[Any],
    typed: Mapping[str, str],
    now: FieldTimeContext,
    *,
    known: Values = NOTHING_KNOWN,
    offered: Mapping[str, str] = NOTHING_OFFERED,
) -> dict[str, Any]:
    """Parse the values of all fields that the operation's form asks for. Raises FieldError for the first
    invalid input.
    """
    return {field.name: parse_field(field, typed, now, offered) for field in form_fields(operation, known)}


def form_fields(operation: Operation[Any], known: Values = NOTHING_KNOWN) -> tuple[AnyField, ...]:
    """Return the operation's fields that the form must ask for.

    `known` holds the values that the selection supplies, by field name.
    """
    known_choices = {
        field.name: field.label_for(known[field.name])
        for field in operation.fields
        if isinstance(field, OneOf) and field.name in known
    }

    def needs_input(field: AnyField) -> bool:
        """Return whether a field applies to the known choices and must be entered in the form."""
        if isinstance(field, OneOf):
            return True
        applies = field.when is None or known_choices.get(field.when[0]) in (None, *field.when[1])
        return applies and not (field.is_here or field.is_for_shell or _is_server_file(field))

    return tuple(field for field in operation.fields if field.name not in known and needs_input(field))


def parse_field(
    field: AnyField,
    typed: Mapping[str, str],
    now: FieldTimeContext,
    offered: Mapping[str, str] = NOTHING_OFFERED,
) -> Any:
    """Parse one field's typed text into its value, or into the chosen option's name and value for a `OneOf` field.

    Raises FieldError if the text is invalid.
    """
    text = typed.get(field.name, "")
    if isinstance(field, OneOf):
        if not field.is_needed and text == field.unset:
            return None
        option = next(option for option in field.ways if option.label == text)
        if option.is_flag:
            return option.name, True
        option_name = option.name
        option = replace(option, name=_option_input_name(field, option))
        option_text = typed.get(option.name, "").strip()
        if not option_text:
            raise FieldError(option, "is required")
        return option_name, parse_field_value(
            option, _split_names(option, option_text) if option.is_many else option_text, now
        )
    if field.is_flag:
        return text == YES
    if field.is_secret:
        if text and typed.get(field.name + _REPEAT_SUFFIX, "") != text:
            raise FieldError(replace(field, name=field.name + _REPEAT_SUFFIX), "the two entries do not match")
        return parse_field_value(field, text, now)
    # Lines of NAME=VALUE carry data, which can end in a Unicode space.
    text = text.strip(" \n" if field.split is split_lines else None)
    initial_text = offered.get(field.name, "")
    # Someone may have changed the value since, so an untouched input must not set it back.
    if field.emptied and initial_text:
        text = "" if text == initial_text else text or field.emptied
    return parse_field_value(field, _split_names(field, text) if field.is_many else text, now)


def _split_names(field: Field, text: str) -> list[str]:
    """Split the text of a multi-value field into names.

    Raises FieldError if the text has only separators, because an empty list would mean "all".
    """
    names = [*field.split(text)]
    if text.strip() and not names:
        raise FieldError(field, "enter at least one name")
    return names


def _option_input_name(choice: OneOf, option: Field) -> str:
    """Return the name of the input that holds the value for one option of a choice."""
    return f"{choice.name} {option.value_label.lower()}"


def _choice_specs(
    field: OneOf, offered: Mapping[str, str], hint: str, now: FieldTimeContext
) -> Iterator[FieldSpec]:
    """Yield the input for a choice, with the offered option first, followed by the value inputs that its
    options need.
    """
    options = [option for option in field.ways if not _is_server_file(option)]
    labels = [*(() if field.is_needed else (field.unset,)), *(option.label for option in options)]
    first = labels.index(offered[field.name]) if offered.get(field.name) in labels else 0
    # Swap instead of rotating, so that the same arrow keys reach the other options whichever one is offered.
    labels[0], labels[first] = labels[first], labels[0]
    yield FieldSpec(
        field.name, field.label, kind=FieldKind.CHOICE, choices=tuple(labels), value=labels[0],
        hint=hint or field.help, lists_choices=not (hint or field.help),
    )  # fmt: skip
    inputs: dict[str, list[Field]] = {}
    for option in options:
        if not option.is_flag:
            inputs.setdefault(_option_input_name(field, option), []).append(option)
    for key, sharing in inputs.items():
        when = field.name, frozenset(option.label for option in sharing)
        text = offered.get(key, "")
        option_hint = _field_hint(sharing[0], now)
        yield FieldSpec(key, sharing[0].value_label, value=text, hint=option_hint, when=when, required=True)


def _input_specs(
    field: AnyField, offered: Mapping[str, str], hints: Mapping[str, str], now: FieldTimeContext
) -> Iterator[FieldSpec]:
    """Yield the form inputs for a field: several for a choice, two for a secret and one otherwise."""
    text = offered.get(field.name, "")
    hint = hints.get(field.name, "")
    if isinstance(field, OneOf):
        yield from _choice_specs(field, offered, hint, now)
        return
    if field.is_secret:
        hint = hint or _field_hint(field, now)
        yield FieldSpec(field.name, field.label, kind=FieldKind.SECRET, hint=hint, required=field.is_needed)
        yield FieldSpec(field.name + _REPEAT_SUFFIX, f"{field.label} again", kind=FieldKind.SECRET)
        return
    yield input_spec(field, text, hint or _field_hint(field, now))


def input_spec(field: Field, text: str = "", hint: str = "") -> FieldSpec:
    """Return the specification of the form input for a field, with `text` as its initial value."""
    choices = (NO, YES) if field.is_flag else field.choices
    is_number = field.read in (parse_whole_number, parse_positive_number) and not field.is_many
    kind = FieldKind.LINES if field.split is split_lines else FieldKind.INT if is_number else FieldKind.TEXT
    return FieldSpec(
        field.name,
        field.label,
        kind=FieldKind.CHOICE if choices else kind,
        choices=choices,
        value=text or field.first or next(iter(choices), ""),
        hint=hint or field.hint,
        required=field.is_needed,
        when=field.when,
    )


def _is_server_file(field: Field) -> bool:
    """Return whether this is a file field in the web view, where it would read the server's files."""
    return field.is_file and is_served()


def _field_hint(field: Field, now: FieldTimeContext) -> str:
    """Return a field's hint. The hint of a time field names the default time zone."""
    return (
        time_format_hint(now.ms(), now.zone)
        if field.read is parse_zoned_timestamp
        else field.hint or field.help
    )


def time_format_hint(now_ms: int, zone: tzinfo | None) -> str:
    """Return examples of the accepted time formats, with the name of the default time zone."""
    name = format_timestamp_ms(now_ms, zone).rpartition(" ")[2]
    return f"2026-01-31 12:00 ({name}), 12:00 or 2h ago"
