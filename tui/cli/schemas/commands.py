"""`ktui schema`: the subjects of a schema registry, their versions, and whether a file may follow them."""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from typing import TYPE_CHECKING, Any, Final, TypeVar

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import ConfigError
from ktui.tui.cli.changes.change_command import CONFIRMED, ChangeCommand, values_given
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.options import connection_options

if TYPE_CHECKING:
    from ktui.adapters.changes.operation import Operation
    from ktui.adapters.schemas.subjects import SubjectRegistry
    from ktui.adapters.typed.fields import Values

R = TypeVar("R")
_registry_option: Final = click.option(
    "--schema-registry",
    metavar="URL",
    envvar="KTUI_SCHEMA_REGISTRY",
    help="Confluent-compatible; default: the profile's.",
)


@click.group()
def schema() -> None:
    """Schemas of a registry."""


def _registry_options(command: Callable[..., R]) -> Callable[..., R]:
    """Hands the registry to the command as `registry`."""

    @wraps(command)
    def with_registry(target: ConnectionConfig, schema_registry: str | None, **given: Any) -> R:
        return command(registry=_registry(schema_registry, target), **given)

    return _registry_option(connection_options(with_registry))


def _registry(typed: str | None, target: ConnectionConfig) -> SubjectRegistry:
    from ktui.adapters.schemas.subjects import SubjectRegistry

    url = typed or target.schema_registry
    if not url:
        raise ConfigError(
            "no schema registry given: name it with --schema-registry URL (or set KTUI_SCHEMA_REGISTRY), "
            "or name a profile that has one with -p NAME"
        )
    return SubjectRegistry(url, target.timeout_s, target.via, target.trust(url))


_as_json = click.option("--json", "as_json", is_flag=True, help="One JSON document.")
_subject = click.argument("subject", metavar="SUBJECT")
_VERSION = click.IntRange(min=1)


@schema.command("list")
@click.option("--names", "is_short", is_flag=True, help="Names only: one question, however many there are.")
@_as_json
@_registry_options
def list_subjects(registry: SubjectRegistry, *, is_short: bool, as_json: bool) -> None:
    """All subjects: type, versions, the rule that is in force, and the topic that the name stands for."""
    from ktui.tui.cli.schemas.reading import list_subjects

    run_command(lambda: list_subjects(registry, is_short=is_short, as_json=as_json))


@schema.command("show")
@_subject
@click.argument("version", metavar="[VERSION]", type=_VERSION, required=False)
@_as_json
@_registry_options
def show(registry: SubjectRegistry, subject: str, version: int | None, *, as_json: bool) -> None:
    """A schema, ready for a file; the newest one without a version."""
    from ktui.tui.cli.schemas.reading import show

    run_command(lambda: show(registry, subject, version, as_json=as_json))


@schema.command("diff")
@_subject
@click.argument("old", metavar="[OLD]", type=_VERSION, required=False)
@click.argument("new", metavar="[NEW]", type=_VERSION, required=False)
@_as_json
@_registry_options
def diff(registry: SubjectRegistry, subject: str, old: int | None, new: int | None, *, as_json: bool) -> None:
    """What differs between two versions, a field a line: the newest two, or OLD and the newest."""
    from ktui.tui.cli.schemas.reading import diff

    run_command(lambda: diff(registry, subject, old, new, as_json=as_json))


class _SchemaChange(ChangeCommand):
    """The registry is asked, so the cluster need not be named."""

    def run(self, operation: Operation[Any], target: ConnectionConfig, given: dict[str, Any]) -> None:
        values = {**values_given(operation, given), "registry": _registry(given["schema_registry"], target)}
        run_command(lambda: self.make(operation, target, values, given))

    async def make(
        self, operation: Operation[Any], target: ConnectionConfig, values: Values, given: Values
    ) -> int:
        from ktui.adapters.schemas.subjects import in_thread
        from ktui.tui.cli.changes.change_service import change_service

        asked = operation.asked(values)
        operation.check(asked)
        change = await in_thread(lambda: operation.with_files(asked))
        return await change_service(target, change, confirmed=given.get(CONFIRMED))


class _Check(_SchemaChange):
    """Takes what `register` takes, and only asks."""

    def is_strict(self, ctx: click.Context) -> bool:
        del ctx
        return False

    async def make(
        self, operation: Operation[Any], target: ConnectionConfig, values: Values, given: Values
    ) -> int:
        from ktui.adapters.changes.operations.register_schema import kind_of
        from ktui.tui.cli.schemas.checking import check

        registry, subject, file = values["registry"], values["subject"], values["file"]
        return await check(
            registry, subject, file, kind_of(values), values["references"], as_json=given["as_json"]
        )


class _Compatibility(_SchemaChange):
    """Without `--set` it only shows the rule."""

    def is_strict(self, ctx: click.Context) -> bool:
        return ctx.params["rule"] is not None

    async def make(
        self, operation: Operation[Any], target: ConnectionConfig, values: Values, given: Values
    ) -> int:
        from ktui.tui.cli.schemas.reading import show_rule

        if values["rule"] is None:
            return await show_rule(values["registry"], values["subject"])
        return await super().make(operation, target, values, given)


check = _Check(
    "check",
    "register-schema",
    """Whether the schema in FILE may be the next version; exits 1 when it breaks the rule, and says where.

    The registry decides, and nothing is registered. A subject that is not there yet has no rule to break.
    """,
)
register = _SchemaChange(
    "register", "register-schema", "Make the schema in FILE the next version, unless it breaks the rule."
)
compatibility = _Compatibility(
    "compatibility",
    "set-compatibility",
    """The rule that new versions must keep: of SUBJECT, or of all that have none of their own.

    --set changes it.
    """,
)
delete = _SchemaChange(
    "delete",
    "delete-schema",
    """Delete a subject or one version of it, unless other schemas refer to it.

    Records stay readable, and the same schema can be registered again, unless it is --permanent.
    """,
)
for _command in (_as_json(check), register, compatibility, delete):
    schema.add_command(_registry_option(_command))
