"""`ktui schema`: the subjects of a schema registry, their versions, and whether a file may follow them."""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from pathlib import PurePath
from typing import TYPE_CHECKING, Any, Final, TypeVar

import click

from ktui.adapters.common.errors import BadSettings
from ktui.adapters.connections.target import Target
from ktui.adapters.schemas.rules import INHERITED, RULES
from ktui.tui.cli.changes.change_command import CONFIRMED, ChangeCommand, values_given
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.options import connection_options

if TYPE_CHECKING:
    from ktui.adapters.changes.change import Change
    from ktui.adapters.changes.operation import Operation
    from ktui.adapters.schemas.subjects import SubjectRegistry

R = TypeVar("R")
_KINDS: Final = {".avsc": "AVRO", ".json": "JSON", ".proto": "PROTOBUF"}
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
    def with_registry(target: Target, schema_registry: str | None, **given: Any) -> R:
        return command(registry=_registry(schema_registry, target), **given)

    return _registry_option(connection_options(with_registry))


def _registry(typed: str | None, target: Target) -> SubjectRegistry:
    from ktui.adapters.schemas.subjects import SubjectRegistry

    url = typed or target.schema_registry
    if not url:
        raise BadSettings(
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


def _schema_options(command: Callable[..., R]) -> Callable[..., R]:
    """What is said of the schema in a file."""
    kind = click.option(
        "--type",
        "kind",
        type=click.Choice(["AVRO", "JSON", "PROTOBUF"], case_sensitive=False),
        help="Of a new subject. Default: as the file is called (.avsc, .json, .proto).",
    )
    references = click.option(
        "--reference",
        "references",
        metavar="NAME=SUBJECT[:VERSION]",
        multiple=True,
        help="A schema that it refers to by this name. Default: those of the newest version.",
    )
    return kind(references(command))


def _kind_of(kind: str | None, file: str) -> str | None:
    return kind or _KINDS.get(PurePath(file).suffix.lower())


@schema.command("check")
@_subject
@click.argument("file", metavar="FILE")
@_schema_options
@_as_json
@_registry_options
def check(
    registry: SubjectRegistry,
    subject: str,
    file: str,
    *,
    kind: str | None,
    references: tuple[str, ...],
    as_json: bool,
) -> None:
    """Whether the schema in FILE may be the next version; exits 1 when it breaks the rule, and says where.

    The registry decides, and nothing is registered. A subject that is not there yet has no rule to break.
    """
    from ktui.tui.cli.schemas.checking import check

    known = _kind_of(kind, file)
    run_command(lambda: check(registry, subject, file, known, references, as_json=as_json))


@schema.command("register")
@_subject
@click.argument("file", metavar="FILE")
@_schema_options
@_registry_option
@connection_options
def register(
    target: Target,
    schema_registry: str | None,
    subject: str,
    file: str,
    kind: str | None,
    references: tuple[str, ...],
) -> None:
    """Make the schema in FILE the next version, unless it breaks the rule."""
    from ktui.adapters.changes.operations.register_schema import RegisterSchema
    from ktui.adapters.common.text_files import read_text
    from ktui.adapters.schemas.references import read_uses
    from ktui.adapters.schemas.subjects import in_thread
    from ktui.tui.cli.changes.change_service import change_service

    registry = _registry(schema_registry, target)
    known = _kind_of(kind, file)
    if known is None:
        raise click.UsageError("Say with --type what kind of schema this is: AVRO, JSON or PROTOBUF.")
    text = read_text(file)

    async def make() -> int:
        uses = await in_thread(lambda: read_uses(registry, references))
        return await change_service(target, RegisterSchema(registry, subject, file, text, known, uses))

    run_command(make)


@schema.command("compatibility")
@click.argument("subject", metavar="[SUBJECT]", required=False)
@click.option(
    "--set",
    "rule",
    metavar="RULE",
    type=click.Choice((*RULES, INHERITED), case_sensitive=False),
    help=f"{', '.join(RULES)}; {INHERITED} is that of the registry.",
)
@click.option("--confirm", "confirmed", metavar="TEXT", help="'all subjects', where none is named.")
@_registry_option
@connection_options
def compatibility(
    target: Target, schema_registry: str | None, subject: str | None, rule: str | None, confirmed: str | None
) -> None:
    """The rule that new versions must keep: of SUBJECT, or of all that have none of their own.

    --set changes it.
    """
    registry = _registry(schema_registry, target)
    if rule is None:
        from ktui.tui.cli.schemas.reading import show_rule

        run_command(lambda: show_rule(registry, subject))
    from ktui.adapters.changes.operations.set_compatibility import SetCompatibility

    _change(target, SetCompatibility(registry, subject, rule), confirmed=confirmed)


class _SchemaChange(ChangeCommand):
    """The registry is asked, so the cluster need not be named."""

    def run(self, operation: Operation[Any], target: Target, given: dict[str, Any]) -> None:
        values = values_given(operation, given)
        change = operation.asked({**values, "registry": _registry(given["schema_registry"], target)})
        operation.check(change)
        _change(target, change, confirmed=given.get(CONFIRMED))


delete = _SchemaChange(
    "delete",
    "delete-schema",
    """Delete a subject or one version of it, unless other schemas refer to it.

    Records stay readable, and the same schema can be registered again, unless it is --permanent.
    """,
)
schema.add_command(_registry_option(delete))


def _change(target: Target, change: Change, *, confirmed: str | None = None) -> None:
    from ktui.tui.cli.changes.change_service import change_service

    run_command(lambda: change_service(target, change, confirmed=confirmed))
