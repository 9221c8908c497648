"""Registers a schema as the next version of a subject."""

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Final

from ktui.adapters.changes.change import DocumentedChange
from ktui.adapters.changes.evidence import ChangeEvidence, Proof
from ktui.adapters.changes.operation import ApplyContext, PlanContext
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort
from ktui.adapters.changes.plan import ChangePlan, PlanDraft
from ktui.adapters.changes.schemas.schema_operation import SchemaChange, SchemaOperation
from ktui.adapters.common.errors import ConfigError, NothingToDoError, RequestError
from ktui.adapters.common.parsing.fields import Field, Values
from ktui.adapters.common.request_errors import PreconditionError
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.common.text_files import parse_commented_json, read_text
from ktui.adapters.records.decoding.schema_files import detect_schema_type
from ktui.adapters.schemas.check import CandidateSchema, check_compatibility
from ktui.adapters.schemas.references import parse_references
from ktui.adapters.schemas.subjects import (
    NotInRegistryError,
    RegistryStatusError,
    SchemaReference,
    SchemaVersion,
    call_registry,
)
from ktui.frozen import frozen

_SCHEMA_TYPES: Final = ("AVRO", "JSON", "PROTOBUF")


def infer_schema_type(values: Values) -> str | None:
    """Return the schema type given by the user or implied by the file, or None if neither gives one."""
    return values["kind"] or detect_schema_type(Path(values["file"]))


def read_schema_text(file: str) -> str:
    """Read a schema to send to the registry. Raises ConfigError if it is unreadable or nested too deeply."""
    text = read_text(file)
    try:
        with suppress(ValueError):  # Protobuf is not JSON, and the registry reports other errors.
            parse_commented_json(text)
    except RecursionError:
        raise ConfigError(f"{file} cannot be read: its lists or objects are nested too deeply.") from None
    return text


@frozen
class RegisterSchema(SchemaChange):
    """A request to register a schema from a file.

    `kind` is AVRO, JSON or PROTOBUF. An existing subject keeps its own type.
    """

    subject: str
    file: str
    text: str
    kind: str
    uses: tuple[SchemaReference, ...] | None = None
    """The schema's references, or None to reuse those of the latest version."""
    references: tuple[str, ...] = ()
    """The references as the user typed them."""


class RegisterSchemaOperation(SchemaOperation[RegisterSchema]):
    """The operation that checks a schema for compatibility and registers it as a new version."""

    name = "register-schema"
    change = RegisterSchema
    documented_changes = (DocumentedChange("register a schema", "schema register"),)
    done = "registered"
    fields = (
        Field("subject", "Subject", metavar="SUBJECT", is_needed=True),
        Field("file", "File", metavar="FILE", is_needed=True, is_file=True),
        Field("kind", "Type",
              "Schema type for a new subject.  [default: from the file's content or extension]",
              option="--type", metavar="[avro|json|protobuf]", choices=_SCHEMA_TYPES),
        Field("references", "References",
              "Add a schema reference (repeatable).  [default: the references of the latest version]",
              option="--reference", metavar="NAME=SUBJECT[:VERSION]", is_many=True),
    )  # fmt: skip

    def build_change(self, values: Values) -> RegisterSchema:
        kind = infer_schema_type(values)
        if kind is None:
            raise ConfigError("Specify the schema type with --type: AVRO, JSON or PROTOBUF.")
        return super().build_change({**values, "kind": kind, "text": ""})

    def with_files(self, change: RegisterSchema) -> RegisterSchema:
        """Return the change with the schema text read from its file and the references resolved."""
        return replace(
            change,
            text=read_schema_text(change.file),
            uses=parse_references(change.registry, change.references),
        )

    def command_args(self, change: RegisterSchema) -> tuple[str, ...]:
        uses = (f"{use.name}={use.subject}:{use.version}" for use in change.uses or ())
        references = (word for use in uses for word in ("--reference", use))
        address = ("--schema-registry", change.registry.url)
        return ("schema", "register", Positional(change.subject), change.file, *references, *address)

    async def plan(self, context: PlanContext, change: RegisterSchema) -> PlanDraft:
        """Plan the registration. Raises RequestError if the schema is already registered or is incompatible."""
        prefix = f"{change.file} was not registered"
        latest = await _latest_version(change)
        existing_version = await _find_version(change, latest)
        if existing_version is not None:
            raise NothingToDoError(f"{prefix}: it is already version {existing_version} of {change.subject}.")
        candidate = CandidateSchema(change.text, change.kind, change.uses)
        found = await call_registry(partial(check_compatibility, change.registry, change.subject, candidate))
        if found.reason is not None:
            raise RequestError(
                409, "INCOMPATIBLE", f"{prefix}: it violates {found.rule} compatibility: {found.reason}."
            )
        summary = "new subject" if latest is None else f"follows version {latest.number} ({found.rule})"
        config = await best_effort(call_registry(partial(change.registry.subject_config, change.subject)))
        target = None if config is UNKNOWN else config.alias_target
        return PlanDraft(
            change,
            request=f"POST /subjects/{change.subject}/versions",
            receiver=change.registry.url,
            undo="not possible. Producers may start using the schema immediately.",
            facts=(f"{change.subject}   {summary}",),
            warnings=(f"{change.subject} is an alias, so the schema is registered under {target}.",)
            if target
            else (),
        )

    def parameters(self, plan: ChangePlan, change: RegisterSchema) -> Mapping[str, object]:
        return {**super().parameters(plan, change), "file": change.file}

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: RegisterSchema) -> ChangeEvidence:
        latest = await _latest_version(change)
        kind, uses = _type_and_references(change, latest)
        context.report_sent(plan)
        send = partial(change.registry.register, change.subject, change.text, kind, uses)
        try:
            schema, lost = await context.await_response(call_registry(send))
        except (RegistryStatusError, NotInRegistryError) as error:
            raise PreconditionError("REFUSED", f"{change.file} was not registered: {error}") from None
        found: list[int] = []

        async def is_registered() -> bool:
            number = await _find_version(change, latest)
            if number is None and schema is not None:
                number = await call_registry(partial(change.registry.version_with_id, change.subject, schema))
            found.extend(() if number is None else (number,))
            return number is not None

        is_seen = await context.wait_for_proof(Proof(True, is_registered), backs_off=lost is not None)
        return ChangeEvidence(
            lost,
            is_seen,
            done=f"Registered {change.file} as version {found[-1]} of {change.subject}." if is_seen else "",
            unknown=f"It is unknown whether {change.file} was registered.",
            unconfirmed=f"The registry accepted {change.file}, but does not report it yet.",
        )


async def _latest_version(change: RegisterSchema) -> SchemaVersion | None:
    """Return the subject's latest version, or None if the subject does not exist."""
    try:
        return await call_registry(partial(change.registry.version, change.subject))
    except NotInRegistryError:
        return None


def _type_and_references(
    change: RegisterSchema, latest: SchemaVersion | None
) -> tuple[str, tuple[SchemaReference, ...]]:
    """Return the schema type and references to register, taking the latest version into account."""
    if latest is None:
        return change.kind, change.uses or ()
    return latest.kind, latest.uses if change.uses is None else change.uses


async def _find_version(change: RegisterSchema, latest: SchemaVersion | None) -> int | None:
    """Return the version number under which the subject already has this schema, or None."""
    kind, uses = _type_and_references(change, latest)
    beside = None if latest is None else latest.beside
    find = partial(change.registry.find, change.subject, change.text, kind, uses, beside=beside)
    return await call_registry(find)
