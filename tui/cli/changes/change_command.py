"""Builds the command for a change operation, generating its options from the operation's fields."""

import sys
import time
from collections.abc import Callable, Coroutine, Iterable, Iterator, Mapping, Sequence
from functools import partial
from typing import Any, ClassVar, Final

import click

from ktui.adapters.common.errors import ConfigError
from ktui.tui.cli.context_keys import CHANGE_JSON, VALIDATE_ONLY
from ktui.tui.cli.exits import print_note, run_command
from ktui.tui.cli.help_pages import command_path
from ktui.tui.cli.option_values import input_file
from ktui.tui.cli.options import connection_options, dry_run_option, require_address
from ktui.tui.cli.repeated_options import StrictCommand
lazy from ktui.adapters.changes.operation import Operation
lazy from ktui.adapters.changes.registry import OPERATIONS_BY_NAME, operation_for
lazy from ktui.adapters.client.connections.config import ConnectionConfig
lazy from ktui.adapters.common.parsing.fields import (
    AnyField,
    Field,
    FieldError,
    FieldTimeContext,
    OneOf,
    parse_field_value,
)
lazy from ktui.adapters.common.password_hints import describe_stray_whitespace
lazy from ktui.adapters.common.secret import Secret
lazy from ktui.tui.cli.changes.run_change import change_cluster
lazy from ktui.tui.cli.changes.stray_words import refuse_stray_words
lazy from ktui.tui.cli.guesses.errors import example
lazy from ktui.tui.profiles.secret_sources import read_secret
lazy from ktui.tui.profiles.table import ConfigTable

CONFIRMED: Final = "confirmed"
_PREFERRED_FLAGS: Final = {("moves", "--move"): "--assignment", ("keys", "--limit"): "--quota"}
"""Flags in Kafka's terms for options that were released under other names, by field name and released flag.

Both work, and the help lists these first.
"""
_CONFIRMED_BY_NAME: Final = ("delete-topics", "delete-groups")
"""The operations that a stray word cannot reach, because each name must be repeated."""
_SECRET_SOURCES: Final = {
    "file": ("FILE", "from this file, which must be readable only by you"),
    "command": ("CMD", "from the output of this command"),
}


def match_option(verb: str) -> click.Option:
    """Return the option that selects the topics of a change by pattern."""
    text = f"{verb} the topics that match this case-sensitive pattern with * and ? (repeatable)."
    return click.Option(["--match", "patterns"], multiple=True, metavar="PATTERN", help=text)


def validate_only_option() -> click.Option:
    text = "Validate the change on the cluster without applying it."
    return click.Option(["--validate-only", VALIDATE_ONLY], is_flag=True, help=text)


class ChangeCommand(StrictCommand):
    """A command that runs one change operation, with options generated from the operation's fields.

    The operation is loaded only when the options are needed, so that listing commands imports no operations.
    """

    makes_changes: ClassVar[bool] = True
    """False for a command that only borrows the fields of an operation."""

    def __init__(
        self,
        name: str,
        operation: str,
        text: str,
        *,
        runs: Callable[[], Callable[[ConnectionConfig, dict[str, Any]], None]] | None = None,
        in_place_of: Mapping[str, Sequence[click.Parameter]] | None = None,
        besides: Sequence[click.Parameter] = (),
    ) -> None:
        """Create a command for the named operation, with `text` as its help.

        `runs` returns a custom handler, which it imports lazily, for commands that do more than
        apply the change. `in_place_of` maps a field to the parameters that replace its generated ones.
        `besides` lists additional parameters.
        """
        super().__init__(name, help=text, params=[*besides])
        self._operation = operation
        self._load_handler = runs
        self._custom_parameters = in_place_of or {}

    def get_params(self, ctx: click.Context) -> list[click.Parameter]:
        """Return the parameters, loading the operation and generating them on first use."""
        if self.callback is None:
            operation = OPERATIONS_BY_NAME[self._operation]
            self.callback = connection_options(lambda target, **given: self.run(operation, target, given))
            if self.makes_changes:
                dry_run_option(self.callback)
            own = [
                parameter
                for field in _cli_fields(operation)
                for parameter in self._generate_parameters(field)
            ]
            if self.makes_changes and not any("--json" in one.opts for one in (*own, *self.params)):
                text = "Print the plan and the outcome as JSON."
                self.params.append(click.Option(["--json", CHANGE_JSON], is_flag=True, help=text))
            has_confirm = any(one.name == CONFIRMED for one in self.params)
            common = reversed(getattr(self.callback, "__click_params__", []))
            self.params = [
                *own,
                *([] if self._load_handler or has_confirm else _safety_options(operation)),
                *self.params,
                *common,
            ]
        return super().get_params(ctx)

    def _check_words(self, ctx: click.Context, args: list[str]) -> None:
        if self._operation not in _CONFIRMED_BY_NAME:
            refuse_stray_words(self, ctx, args)

    def run(self, operation: Operation[Any], target: ConnectionConfig, given: dict[str, Any]) -> None:
        """Build the change from the parsed parameters in `given` and apply it, or call the custom handler."""
        require_address(target)
        if self._load_handler:
            self._load_handler()(target, given)
            return

        confirmed = given.pop(CONFIRMED, None)
        validate_only = given.pop(VALIDATE_ONLY, False)
        change = operation.build_change(parse_field_values(operation, given))
        operation_for(change).check(change)
        run_command(
            lambda: self.finish(
                change_cluster(target, change, confirmed=confirmed, is_tried=validate_only), given
            )
        )

    def finish(
        self, applying: Coroutine[Any, Any, int], given: Mapping[str, Any]
    ) -> Coroutine[Any, Any, int]:
        """Return the coroutine that applies the change. A subclass may wrap it to accept errors that `given` allows."""
        del given
        return applying

    def _generate_parameters(self, field: Field) -> Iterable[click.Parameter]:
        """Return the custom click parameters for the field, or else the generated ones."""
        return self._custom_parameters.get(field.name, _generate_parameters(field))


def _cli_fields(operation: Operation[Any]) -> Iterator[Field]:
    """Yield the operation's fields that appear on the command line, expanding each group of alternatives."""
    for field in operation.fields:
        if isinstance(field, OneOf):
            yield from field.ways
        elif not field.is_for_form:
            yield field


def _generate_parameters(field: Field) -> Iterator[click.Parameter]:
    """Yield the click argument or options for a field."""
    if field.is_secret:
        yield from secret_options(field)
        return
    complete = partial(_complete_choice, field.choices) if field.choices else None
    callback = input_file if field.is_file else None
    if not field.option:
        count = -1 if field.is_many else 1
        yield click.Argument(
            [field.name],
            metavar=field.metavar,
            nargs=count,
            required=field.is_needed,
            shell_complete=complete,
            callback=callback,
        )
        return
    yield click.Option(
        [*_option_flags(field), field.name],
        metavar=None if field.is_flag else field.metavar,
        help=field.help,
        # With False, click would treat an option that lacks its value as not given.
        is_flag=field.is_flag or None,
        multiple=field.is_many,
        required=field.is_needed,
        shell_complete=complete,
        callback=callback,
    )


def _complete_choice(choices: Sequence[str], _: click.Context, __: click.Parameter, begun: str) -> list[str]:
    return [str(choice) for choice in choices if choice.lower().startswith(begun.lower())]


def _option_flags(field: Field) -> tuple[str, ...]:
    """Return the flags of the field's option, with the preferred flag first."""
    preferred = _PREFERRED_FLAGS.get((field.name, field.option))
    return (field.option,) if preferred is None else (preferred, field.option)


def _safety_options(operation: Operation[Any]) -> Iterator[click.Parameter]:
    """Yield the `--confirm` and `--validate-only` options, if the operation supports them."""
    metavar, text = operation.confirm_option
    if text:
        yield click.Option(["--confirm", CONFIRMED], metavar=metavar, help=text)
    if operation.supports_validation:
        yield validate_only_option()


def is_given(value: object) -> bool:
    """Return whether the value shows that an option was specified. A value of 0 counts as specified."""
    return value is not None and value is not False and value != ()


def parse_field_values(operation: Operation[Any], given: Mapping[str, Any]) -> dict[str, Any]:
    """Parse the options into the operation's field values, as a form parses its input. Raises UsageError if any
    is invalid.
    """
    now = FieldTimeContext(lambda: round(time.time() * 1000))
    values: dict[str, Any] = {}
    try:
        _reject_empty_values(operation, given)
        for field in operation.fields:
            if not isinstance(field, OneOf):
                if not field.is_secret:
                    values[field.name] = parse_field_value(field, given.get(field.name), now)
                continue
            chosen = [alternative for alternative in field.ways if is_given(given.get(alternative.name))]
            if len(chosen) > 1 or (field.is_needed and not chosen):
                raise click.UsageError(_exactly_one_message(field.ways))
            values[field.name] = next(
                (
                    (alternative.name, parse_field_value(alternative, given[alternative.name], now))
                    for alternative in chosen
                ),
                None,
            )
    except FieldError as error:
        raise click.UsageError(f"{_display_name(error.field)}: {error.message.rstrip('.')}.") from None
    # Prompt for secrets last, so that nobody types a password for an invalid command.
    secrets = (field for field in _cli_fields(operation) if field.is_secret)
    return {**values, **{field.name: obtain_secret(field, given) for field in secrets}}


def _reject_empty_values(operation: Operation[Any], given: Mapping[str, Any]) -> None:
    """Raise `FieldError` if an option or optional argument is blank.

    Otherwise an empty shell variable would be ignored, and the command could change more than was intended.
    """
    for field in _cli_fields(operation):
        value = given.get(field.name)
        if (
            (field.option or not field.is_needed)
            and not field.may_be_blank
            and any(
                isinstance(item, str) and not item.strip()
                for item in (value if isinstance(value, tuple) else (value,))
            )
        ):
            raise FieldError(field, "must not be empty")


def _display_name(field: AnyField) -> str:
    """Return the name that error messages use for a field: its flag, metavar or label."""
    if isinstance(field, OneOf):
        return field.label
    return _PREFERRED_FLAGS.get((field.name, field.option), field.option) or field.metavar or field.label


def _exactly_one_message(alternatives: tuple[Field, ...]) -> str:
    """Return the usage error that asks for exactly one of the alternative options."""
    *others, last = (_option_flags(field)[0] for field in alternatives)
    context = click.get_current_context(silent=True)
    shown = example(command_path(context)) if context else ""
    return f"Specify exactly one of {', '.join(others)} or {last}. {shown}".rstrip()


# Secrets come from a file, a command or a prompt. They are never arguments, which other users can see.
def secret_options(field: Field) -> Iterator[click.Option]:
    """Yield the options that read a secret field from a file or from a command."""
    for source, (metavar, description) in _SECRET_SOURCES.items():
        text = f"Read the {field.label.lower()} {description}.  [default: prompt]"
        yield click.Option([f"{field.option}-{source}", f"{field.name}_{source}"], metavar=metavar, help=text)


def obtain_secret(field: Field, given: Mapping[str, Any]) -> Secret:
    """Read a secret from the file or command in the options, or else prompt for it twice.

    Raises UsageError if there is no usable source, and ConfigError if the secret cannot be read.
    """
    named = {source: given.get(f"{field.name}_{source}") for source in _SECRET_SOURCES}
    sources = {source: value for source, value in named.items() if value is not None}
    options = [f"{field.option}-{source}" for source in _SECRET_SOURCES]
    if len(sources) > 1:
        raise click.UsageError(f"Specify either {' or '.join(options)}, not both.")
    for source, value in sources.items():
        if not value.strip():
            raise click.UsageError(f"{field.option}-{source}: must not be empty.")
        return _warn_about_whitespace(field, _read_secret(field, source, value))
    if not sys.stdin.isatty():
        raise click.UsageError(
            f"Cannot prompt for the {field.label.lower()} without a terminal. Use {' or '.join(options)}."
        )
    secret = _read_secret(field, "prompt", f"{field.label}: ")
    if _read_secret(field, "prompt", f"Confirm {field.label.lower()}: ") != secret:
        raise ConfigError("Passwords do not match. Nothing was changed.")
    return _warn_about_whitespace(field, secret)


def _warn_about_whitespace(field: Field, secret: Secret) -> Secret:
    """Print a note if the secret has whitespace that is probably accidental, and return it unchanged."""
    if problem := describe_stray_whitespace(secret):
        print_note(
            f"the {field.label.lower()} {problem}, which is kept as part of it. Clients must send it too"
        )
    return secret


def _read_secret(field: Field, source: str, value: str) -> Secret:
    """Read a secret from one source: a file, a command or a prompt."""

    class OptionTable(ConfigTable):
        """A config table whose errors name the command-line option that supplied the secret."""

        def error(self, name: str, reason: str) -> ConfigError:
            """Return a ConfigError that names the option, or that says that nothing was entered at the prompt."""
            del name
            if source not in _SECRET_SOURCES:
                return ConfigError(f"No {field.label.lower()} was entered. Nothing was changed.")
            return ConfigError(f"{field.option}-{source}: {reason}")

    return read_secret(OptionTable({field.name: {source: value}}, (), "", ""), field.name)
