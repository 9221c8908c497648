"""Checks whether a new schema satisfies a subject's compatibility level, and explains why it does not."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import chain
from typing import Any, Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.text_files import commented_json
from ktui.adapters.records.decoding.registry_client import Absent, Failed, Schema
from ktui.adapters.schemas.avro_fields import avro_fields
from ktui.adapters.schemas.avro_reading import obstacles
from ktui.adapters.schemas.difference import differences, fields_of, version_fields
from ktui.adapters.schemas.subjects import SchemaReference, SchemaVerdict, SubjectRegistry, Version
from ktui.frozen import frozen

TRANSITIVE: Final = "_TRANSITIVE"
_DESCRIPTION: Final = re.compile(r"""description\s*:\s*(['"])(.+?)\1\s*(?:,\s*additionalInfo|})""", re.DOTALL)
_MOST_TOLD: Final = 3
_LONGEST: Final = 300


@frozen
class Candidate:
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


def check(registry: SubjectRegistry, subject: str, candidate: Candidate) -> SchemaCheck:
    """Check a schema against each version that the subject's compatibility level covers, newest first.

    Raises `Failed` if a registry request fails, and ConfigError if the schema is invalid.
    """
    try:
        newest = registry.version(subject)
    except Absent:
        _read_for_new_subject(registry, subject, candidate)
        return SchemaCheck(None)
    rule = registry.rule(subject)
    uses = newest.uses if candidate.uses is None else candidate.uses
    numbers = [newest.number]
    if rule.endswith(TRANSITIVE):
        numbers = sorted({*registry.numbers(subject), newest.number}, reverse=True)
    for place, number in enumerate(numbers):
        verdict = registry.verdict(subject, candidate.text, newest.kind, uses, number, beside=newest.beside)
        if not verdict.is_compatible:
            new = replace(newest, text=candidate.text, uses=uses)
            older = (
                newest if one == newest.number else registry.version(subject, one) for one in numbers[place:]
            )
            return SchemaCheck(rule, tuple(numbers), *_blamed(registry, rule, older, new, verdict))
    if registry.is_apicurio:
        _refuse_what_is_no_schema(newest.kind, candidate.text, uses)
    return SchemaCheck(rule, tuple(numbers))


def _read_for_new_subject(registry: SubjectRegistry, subject: str, candidate: Candidate) -> None:
    """Validate the first schema of a new subject, through Confluent's registry or locally for other registries."""
    if candidate.kind is None:
        return
    try:
        registry.verdict(subject, candidate.text, candidate.kind, candidate.uses or ())
        is_read = not registry.is_apicurio
    except Absent:
        is_read = False
    if not is_read:
        _refuse_what_is_no_schema(candidate.kind, candidate.text, candidate.uses or ())


def _refuse_what_is_no_schema(kind: str, text: str, uses: Sequence[SchemaReference]) -> None:
    """Raise ConfigError if the text is not a valid schema of the given type."""
    fields_of(kind, text)
    if kind != "AVRO" or uses:
        return
    try:
        from ktui.adapters.records.decoding import avro
    except ImportError:
        return  # Without the `registry` extra, validation is less strict.
    try:
        avro.parsed_schema(Schema(kind, text))
    except avro.FAILURES as error:
        raise ConfigError(f"the schema is not valid Avro: {error}") from None


def _blamed(
    registry: SubjectRegistry, rule: str, older: Iterator[Version], new: Version, verdict: SchemaVerdict
) -> tuple[int, str]:
    """Return the number of the incompatible version and the reason.

    For Avro the reason is computed locally, which gives more detail than registries do. Otherwise it is the
    registry's description or, failing that, the changed fields. `older` starts with the version that was
    checked. Later entries matter because Karapace compares with all versions, whichever one is named.
    """
    asked = next(older)
    for old in chain((asked,), older) if new.kind == "AVRO" else ():
        if found := _avro_reason(registry, rule, old, new):
            return old.number, found
    return asked.number, _described(verdict) or _difference(asked, new) or _as_told(verdict)


def _avro_reason(registry: SubjectRegistry, rule: str, old: Version, new: Version) -> str | None:
    """Describe the first Avro incompatibility in the directions that the compatibility level requires, or
    return None.
    """
    try:
        then, now = commented_json(old.text), commented_json(new.text)
        old_uses, new_uses = (list(_used(registry, version.uses)) for version in (old, new))
        backward = () if rule.startswith("FORWARD") else obstacles(now, then, new_uses, old_uses)
        forward = () if rule.startswith("BACKWARD") else obstacles(then, now, old_uses, new_uses)
        for path, how in backward:
            if how == "missing":
                return f"{path} is new and has no default"
            return (
                _changed_type(path, then, now)
                if how == "type"
                else f"{how} of {path or 'the enum'} was removed"
            )
        for path, how in forward:
            if how == "missing":
                return f"{path} was removed and had no default"
            return (
                _changed_type(path, then, now)
                if how == "type"
                else f"{how} of {path or 'the enum'} was added"
            )
    except (LookupError, TypeError, AttributeError, ValueError, RecursionError, Failed):
        pass  # The registry parsed and rejected the schema, so its reason is used instead.
    return None


def _used(registry: SubjectRegistry, uses: Sequence[SchemaReference]) -> Iterator[Any]:
    """Fetch and yield the parsed schemas behind these references, recursively."""
    for use in uses:
        version = registry.version(use.subject, use.version)
        yield commented_json(version.text)
        yield from _used(registry, version.uses)


def _changed_type(path: str, old: Any, new: Any) -> str:
    """Describe a field's type change, such as `amount changed from long to int`."""
    then, now = (dict(avro_fields(schema)).get(path) for schema in (old, new))
    if then is None or now is None or then.type == now.type:
        return f"{path or 'the schema'} has a different type or name"
    return f"{path} changed from {then.type} to {now.type}"


def _described(verdict: SchemaVerdict) -> str | None:
    """Return the first description in the registry's reasons, or None. Confluent 7.4 and later provide them."""
    found = next(filter(None, map(_DESCRIPTION.search, verdict.reasons)), None)
    return None if found is None else " ".join(found[2].split()).rstrip(".")


def _difference(old: Version, new: Version) -> str | None:
    """Summarize the field changes between two versions, or return None if there are none or parsing fails."""
    try:
        found = differences(version_fields(old), version_fields(new))
    except ConfigError:
        return None
    if len(found) < 2:
        return found[0].sentence if found else None
    more = f"; or {len(found) - _MOST_TOLD} more" if len(found) > _MOST_TOLD else ""
    return f"one of these: {'; '.join(change.sentence for change in found[:_MOST_TOLD])}{more}"


def _as_told(verdict: SchemaVerdict) -> str:
    """Return the registry's first reason, truncated, or a fallback message if it gave none."""
    told = " ".join(next(iter(verdict.reasons), "").split())[:_LONGEST]
    return told or "the registry gave no reason, and no field has changed"
