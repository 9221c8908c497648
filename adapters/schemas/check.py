"""Checks whether a new schema satisfies a subject's compatibility level, and explains why it does not."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import chain
from typing import Any, Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.text_files import parse_commented_json
from ktui.adapters.records.decoding.registry_client import RegistryError, RegistryNotFoundError, Schema
from ktui.adapters.schemas.avro_fields import avro_fields
from ktui.adapters.schemas.avro_resolution import find_incompatibilities
from ktui.adapters.schemas.difference import diff_fields, parse_schema_fields, version_fields
from ktui.adapters.schemas.subjects import SchemaReference, SchemaVerdict, SchemaVersion, SubjectRegistry
from ktui.frozen import frozen

TRANSITIVE: Final = "_TRANSITIVE"
_DESCRIPTION: Final = re.compile(r"""description\s*:\s*(['"])(.+?)\1\s*(?:,\s*additionalInfo|})""", re.DOTALL)
_MAX_LISTED_CHANGES: Final = 3
_MAX_REASON_LENGTH: Final = 300


@frozen
class CandidateSchema:
    """A schema proposed as the next version of a subject.

    An existing subject keeps its schema type. If `uses` is None, the references of the latest version apply.
    """

    text: str
    kind: str | None = None
    uses: tuple[SchemaReference, ...] | None = None


@frozen
class SchemaCheck:
    """The result of a compatibility check.

    `broken_with` is the version that the schema is incompatible with, and `reason` explains why.
    """

    rule: str | None
    """The compatibility level, or None if the subject does not exist and nothing can break."""
    checked: tuple[int, ...] = ()
    broken_with: int | None = None
    reason: str | None = None


def check_compatibility(registry: SubjectRegistry, subject: str, candidate: CandidateSchema) -> SchemaCheck:
    """Check a schema against each version that the subject's compatibility level covers, newest first.

    Raises `RegistryError` if a registry request fails, and ConfigError if the schema is invalid.
    """
    try:
        newest = registry.version(subject)
    except RegistryNotFoundError:
        _validate_for_new_subject(registry, subject, candidate)
        return SchemaCheck(None)
    level = registry.effective_compatibility(subject)
    references = newest.uses if candidate.uses is None else candidate.uses
    numbers = [newest.number]
    if level.endswith(TRANSITIVE):
        numbers = sorted({*registry.version_numbers(subject), newest.number}, reverse=True)
    for index, number in enumerate(numbers):
        verdict = registry.test_compatibility(
            subject, candidate.text, newest.kind, references, number, beside=newest.beside
        )
        if not verdict.is_compatible:
            new = replace(newest, text=candidate.text, uses=references)
            older = (
                newest if older_number == newest.number else registry.version(subject, older_number)
                for older_number in numbers[index:]
            )
            return SchemaCheck(
                level, tuple(numbers), *_explain_incompatibility(registry, level, older, new, verdict)
            )
    if registry.is_apicurio:
        _validate_locally(newest.kind, candidate.text, references)
    return SchemaCheck(level, tuple(numbers))


def _validate_for_new_subject(registry: SubjectRegistry, subject: str, candidate: CandidateSchema) -> None:
    """Validate the first schema of a new subject, through Confluent's registry or locally for other registries."""
    if candidate.kind is None:
        return
    try:
        registry.test_compatibility(subject, candidate.text, candidate.kind, candidate.uses or ())
        is_validated = not registry.is_apicurio
    except RegistryNotFoundError:
        is_validated = False
    if not is_validated:
        _validate_locally(candidate.kind, candidate.text, candidate.uses or ())


def _validate_locally(kind: str, text: str, uses: Sequence[SchemaReference]) -> None:
    """Raise ConfigError if the text is not a valid schema of the given type."""
    parse_schema_fields(kind, text)
    if kind != "AVRO" or uses:
        return
    try:
        from ktui.adapters.records.decoding import avro
    except ImportError:
        return  # Without the `registry` extra, validation is less strict.
    try:
        avro.parse_avro_schema(Schema(kind, text))
    except avro.FAILURES as error:
        raise ConfigError(f"the schema is not valid Avro: {error}") from None


def _explain_incompatibility(
    registry: SubjectRegistry,
    level: str,
    older: Iterator[SchemaVersion],
    new: SchemaVersion,
    verdict: SchemaVerdict,
) -> tuple[int, str]:
    """Return the number of the incompatible version and the reason.

    For Avro the reason is computed locally, which gives more detail than registries do. Otherwise it is the
    registry's description or, failing that, the changed fields. `older` starts with the version that was
    checked. Later entries matter because Karapace compares with all versions, whichever one is named.
    """
    checked = next(older)
    for old in chain((checked,), older) if new.kind == "AVRO" else ():
        if reason := _avro_reason(registry, level, old, new):
            return old.number, reason
    return checked.number, _extract_description(verdict) or _describe_field_changes(
        checked, new
    ) or _raw_reason(verdict)


def _avro_reason(registry: SubjectRegistry, level: str, old: SchemaVersion, new: SchemaVersion) -> str | None:
    """Describe the first Avro incompatibility in the directions that the compatibility level requires, or
    return None.
    """
    try:
        old_schema = parse_commented_json(old.text)
        new_schema = parse_commented_json(new.text)
        old_references, new_references = (
            list(_referenced_schemas(registry, version.uses)) for version in (old, new)
        )
        backward = (
            ()
            if level.startswith("FORWARD")
            else find_incompatibilities(new_schema, old_schema, new_references, old_references)
        )
        forward = (
            ()
            if level.startswith("BACKWARD")
            else find_incompatibilities(old_schema, new_schema, old_references, new_references)
        )
        for path, problem in backward:
            if problem == "missing":
                return f"{path} is new and has no default"
            return (
                _describe_type_change(path, old_schema, new_schema)
                if problem == "type"
                else f"{problem} of {path or 'the enum'} was removed"
            )
        for path, problem in forward:
            if problem == "missing":
                return f"{path} was removed and had no default"
            return (
                _describe_type_change(path, old_schema, new_schema)
                if problem == "type"
                else f"{problem} of {path or 'the enum'} was added"
            )
    except LookupError, TypeError, AttributeError, ValueError, RecursionError, RegistryError:
        pass  # The registry parsed and rejected the schema, so its reason is used instead.
    return None


def _referenced_schemas(registry: SubjectRegistry, references: Sequence[SchemaReference]) -> Iterator[Any]:
    """Fetch and yield the parsed schemas behind these references, recursively."""
    for reference in references:
        version = registry.version(reference.subject, reference.version)
        yield parse_commented_json(version.text)
        yield from _referenced_schemas(registry, version.uses)


def _describe_type_change(path: str, old: Any, new: Any) -> str:
    """Describe a field's type change, such as `amount changed from long to int`."""
    old_field, new_field = (dict(avro_fields(schema)).get(path) for schema in (old, new))
    if old_field is None or new_field is None or old_field.type == new_field.type:
        return f"{path or 'the schema'} has a different type or name"
    return f"{path} changed from {old_field.type} to {new_field.type}"


def _extract_description(verdict: SchemaVerdict) -> str | None:
    """Return the first description in the registry's reasons, or None. Confluent 7.4 and later provide them."""
    found = next(filter(None, map(_DESCRIPTION.search, verdict.reasons)), None)
    return None if found is None else " ".join(found[2].split()).rstrip(".")


def _describe_field_changes(old: SchemaVersion, new: SchemaVersion) -> str | None:
    """Summarize the field changes between two versions, or return None if there are none or parsing fails."""
    try:
        changes = diff_fields(version_fields(old), version_fields(new))
    except ConfigError:
        return None
    if len(changes) < 2:
        return changes[0].description if changes else None
    more = f"; or {len(changes) - _MAX_LISTED_CHANGES} more" if len(changes) > _MAX_LISTED_CHANGES else ""
    return (
        f"possible causes: {'; '.join(change.description for change in changes[:_MAX_LISTED_CHANGES])}{more}"
    )


def _raw_reason(verdict: SchemaVerdict) -> str:
    """Return the registry's first reason, truncated, or a fallback message if it gave none."""
    reason = " ".join(next(iter(verdict.reasons), "").split())[:_MAX_REASON_LENGTH]
    return reason or "the registry gave no reason, and no field has changed"
