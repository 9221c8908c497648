"""The `ktui schema` commands, which manage Schema Registry subjects, versions and compatibility."""

from collections.abc import Callable
from functools import wraps
from typing import Any, Final

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import ConfigError
from ktui.tui.cli.changes.change_command import CONFIRMED, ChangeCommand, parse_field_values
from ktui.tui.cli.context_keys import CHANGE_JSON
from ktui.tui.cli.csv_output import csv_option
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.help_pages import CommandGroup
from ktui.tui.cli.options import connection_options
from ktui.tui.cli.reports.gaps import allow_incomplete_option
lazy from ktui.adapters.changes.operation import Operation
lazy from ktui.adapters.changes.operations.register_schema import infer_schema_type
lazy from ktui.adapters.common.parsing.fields import Values
lazy from ktui.adapters.schemas.subjects import SubjectRegistry, call_registry
lazy from ktui.tui.cli.changes.change_service import change_service
lazy from ktui.tui.cli.guarded_clusters import with_known_profiles
lazy from ktui.tui.cli.schemas import checking, reading
lazy from ktui.tui.cli.schemas.reading import show_compatibility

_registry_option: Final = click.option(
    "--schema-registry",
    metavar="URL",
    envvar="KTUI_SCHEMA_REGISTRY",
    help="Schema Registry URL (Confluent-compatible).  [default: from the profile]",
)


@click.group(cls=CommandGroup)
def schema() -> None:
    """Manage Schema Registry subjects and compatibility."""


def _registry_options[R](command: Callable[..., R]) -> Callable[..., R]:
    """Add the connection and registry options to a command, and pass it a client as `registry`."""

    @wraps(command)
    def with_registry(target: ConnectionConfig, schema_registry: str | None, **given: Any) -> R:
        return command(registry=_create_registry(schema_registry, target), **given)

    return _registry_option(connection_options(with_registry))


def _create_registry(url_option: str | None, target: ConnectionConfig) -> SubjectRegistry:
    """Create a Schema Registry client for the given URL, or for the profile's URL.

    Raises ConfigError if neither is set.
    """
    url = url_option or target.schema_registry
    if not url:
        raise ConfigError(
            "no Schema Registry specified. Use --schema-registry URL, set KTUI_SCHEMA_REGISTRY, or "
            "use -p NAME with a profile that sets schema_registry."
        )
    return SubjectRegistry(url, target.timeout_s, target.via, target.registry_trust(url))


_as_json = click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
_subject = click.argument("subject", metavar="SUBJECT")
_VERSION = click.IntRange(min=1)


@schema.command("list")
@click.option(
    "--names", "is_short", is_flag=True, help="List only the subject names. This takes a single request."
)
@_as_json
@csv_option
@allow_incomplete_option
@_registry_options
def list_subjects(registry: SubjectRegistry, *, is_short: bool, as_json: bool, as_csv: bool) -> None:
    """List subjects with their type, versions, compatibility level and topic."""
    run_command(lambda: reading.list_subjects(registry, is_short=is_short, as_json=as_json, as_csv=as_csv))


@schema.command("show")
@_subject
@click.argument("version", metavar="[VERSION]", type=_VERSION, required=False)
@_as_json
@_registry_options
def show(registry: SubjectRegistry, subject: str, version: int | None, *, as_json: bool) -> None:
    """Print a schema.

    Prints the latest version unless you specify VERSION. The output can be saved as a schema file.
    """
    run_command(lambda: reading.show(registry, subject, version, as_json=as_json))


@schema.command("diff")
@_subject
@click.argument("old", metavar="[OLD]", type=_VERSION, required=False)
@click.argument("new", metavar="[NEW]", type=_VERSION, required=False)
@_as_json
@_registry_options
def diff(registry: SubjectRegistry, subject: str, old: int | None, new: int | None, *, as_json: bool) -> None:
    """Compare two versions of a schema, field by field.

    By default, the two latest versions are compared. With only OLD, that version is compared with the latest.
    """
    run_command(lambda: reading.diff(registry, subject, old, new, as_json=as_json))


class _SchemaChangeCommand(ChangeCommand):
    """A change command that uses only the Schema Registry, so it needs no broker address."""

    def run(self, operation: Operation[Any], target: ConnectionConfig, given: dict[str, Any]) -> None:
        """Create the registry client and run the command with the given options."""
        values = {
            **parse_field_values(operation, given),
            "registry": _create_registry(given["schema_registry"], target),
        }
        run_command(lambda: self.execute(operation, target, values, given))

    async def execute(
        self, operation: Operation[Any], target: ConnectionConfig, values: Values, given: Values
    ) -> int:
        """Validate the change, read its files, apply it to the registry and return the exit code."""
        target = with_known_profiles(target, given["schema_registry"])
        request = operation.build_change(values)
        operation.check(request)
        change = await call_registry(lambda: operation.with_files(request))
        return await change_service(target, change, confirmed=given.get(CONFIRMED))


class _CheckCommand(_SchemaChangeCommand):
    """The `schema check` command, which takes the arguments of `register` but changes nothing."""

    makes_changes = False

    def is_strict(self, ctx: click.Context) -> bool:
        """Return False to allow repeated options, since a compatibility check is read-only."""
        del ctx
        return False

    async def execute(
        self, operation: Operation[Any], target: ConnectionConfig, values: Values, given: Values
    ) -> int:
        """Check the schema file's compatibility and return the exit code."""
        registry = values["registry"]
        subject = values["subject"]
        file = values["file"]
        return await checking.check(
            registry,
            subject,
            file,
            infer_schema_type(values),
            values["references"],
            as_json=given["as_json"],
            is_new=given["is_new"],
        )


class _CompatibilityCommand(_SchemaChangeCommand):
    """The `schema compatibility` command, which only prints the level unless `--set` is given."""

    def is_strict(self, ctx: click.Context) -> bool:
        """Return whether to reject repeated options, which is only when `--set` changes the level."""
        return ctx.params["rule"] is not None

    def invoke(self, ctx: click.Context) -> Any:
        if ctx.params[CHANGE_JSON] and ctx.params["rule"] is None:
            raise click.UsageError("--json requires --set.", ctx)
        return super().invoke(ctx)

    async def execute(
        self, operation: Operation[Any], target: ConnectionConfig, values: Values, given: Values
    ) -> int:
        """Print the compatibility level, or change it if `--set` was given, and return the exit code."""
        if values["rule"] is None:
            return await show_compatibility(values["registry"], values["subject"])
        return await super().execute(operation, target, values, given)


check = _CheckCommand(
    "check",
    "register-schema",
    """Check if a schema is compatible with a subject.

    The registry runs the check, and nothing is registered. If the schema in FILE is incompatible, the reason is
    shown and the exit code is 1. Any schema is compatible with a subject that does not exist yet, but the check
    fails if its name is evidently a misspelling of another subject.
    """,
    besides=(
        click.Option(
            ["--new-subject", "is_new"],
            is_flag=True,
            help="Accept a new subject whose name resembles another.",
        ),
    ),
)
register = _SchemaChangeCommand(
    "register", "register-schema", "Register a new schema version, if it is compatible."
)
compatibility = _CompatibilityCommand(
    "compatibility",
    "set-compatibility",
    "Get or set the compatibility level.\n\n    Without SUBJECT, the command applies to the global level. "
    "Subjects with no level of their own use that level.\n    ",
)
delete = _SchemaChangeCommand(
    "delete",
    "delete-schema",
    """Delete a subject or one of its versions.

    Schemas that other schemas reference cannot be deleted. This is a soft delete unless you add --permanent:
    existing records can still be decoded, and the same schema can be registered again.
    """,
)
for _command in (_as_json(check), register, compatibility, delete):
    schema.add_command(_registry_option(_command))
