"""Whether a schema may follow those of a subject by the rule that is in force, and which part of it may not."""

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
    """What shall be the next version of a subject, which keeps its kind. Without `uses` it has those of the newest."""

    text: str
    kind: str | None = None
    uses: tuple[SchemaReference, ...] | None = None


@frozen
class SchemaCheck:
    """`broken_with` is the version that the schema may not follow, `reason` what is in the way."""

    rule: str | None
    """None: the registry has no such subject, so there is nothing to break."""
    checked: tuple[int, ...] = ()
    broken_with: int | None = None
    reason: str | None = None


def check(registry: SubjectRegistry, subject: str, candidate: Candidate) -> SchemaCheck:
    """Asks the registry about each version that the rule is about, the newest first. Failed, ConfigError."""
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
    """Confluent's registry reads a schema for a new subject too; for others it is read here."""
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
    """ConfigError."""
    fields_of(kind, text)
    if kind != "AVRO" or uses:
        return
    try:
        from ktui.adapters.records.decoding import avro
    except ImportError:
        return  # Without the extra `registry` it is read less strictly.
    try:
        avro.parsed_schema(Schema(kind, text))
    except avro.FAILURES as error:
        raise ConfigError(f"the schema is not valid Avro: {error}") from None


def _blamed(
    registry: SubjectRegistry, rule: str, older: Iterator[Version], new: Version, verdict: SchemaVerdict
) -> tuple[int, str]:
    """The version that is in the way, and why.

    The reason is found here for Avro, which says more than registries do; else it is theirs; else what differs.
    The first of `older` is the one that was asked about. Karapace compares with all of them, whichever is named.
    """
    asked = next(older)
    for old in chain((asked,), older) if new.kind == "AVRO" else ():
        if found := _avro_reason(registry, rule, old, new):
            return old.number, found
    return asked.number, _described(verdict) or _difference(asked, new) or _as_told(verdict)


def _avro_reason(registry: SubjectRegistry, rule: str, old: Version, new: Version) -> str | None:
    """The first obstacle on the ways that the rule keeps open: the new schema reads the old one's records, or is
    read by it."""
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
        pass  # The registry has read it, and said no: its words follow.
    return None


def _used(registry: SubjectRegistry, uses: Sequence[SchemaReference]) -> Iterator[Any]:
    """The schemas that are referred to, and those that these refer to."""
    for use in uses:
        version = registry.version(use.subject, use.version)
        yield commented_json(version.text)
        yield from _used(registry, version.uses)


def _changed_type(path: str, old: Any, new: Any) -> str:
    """`amount was long and is int`"""
    then, now = (dict(avro_fields(schema)).get(path) for schema in (old, new))
    if then is None or now is None or then.type == now.type:
        return f"{path or 'the schema'} has a different type or name"
    return f"{path} changed from {then.type} to {now.type}"


def _described(verdict: SchemaVerdict) -> str | None:
    """The first description in the registry's reasons: Confluent 7.4 and later give them."""
    found = next(filter(None, map(_DESCRIPTION.search, verdict.reasons)), None)
    return None if found is None else " ".join(found[2].split()).rstrip(".")


def _difference(old: Version, new: Version) -> str | None:
    try:
        found = differences(version_fields(old), version_fields(new))
    except ConfigError:
        return None
    if len(found) < 2:
        return found[0].sentence if found else None
    more = f"; or {len(found) - _MOST_TOLD} more" if len(found) > _MOST_TOLD else ""
    return f"one of these: {'; '.join(change.sentence for change in found[:_MOST_TOLD])}{more}"


def _as_told(verdict: SchemaVerdict) -> str:
    told = " ".join(next(iter(verdict.reasons), "").split())[:_LONGEST]
    return told or "the registry gave no reason, and no field has changed"
