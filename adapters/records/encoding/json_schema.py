"""Validation and encoding of JSON with a JSON Schema.

jsonschema is part of the `registry` extra, and no other module imports it.
"""

import json
import re
from collections.abc import Iterator
from typing import Any, Final

import jsonschema
from jsonschema.exceptions import ValidationError, best_match
from jsonschema.validators import extend, validator_for
from referencing import Registry, Resource
from referencing.exceptions import NoSuchResource, Unresolvable
from referencing.jsonschema import DRAFT7

from ktui.adapters.common.decoded_text import SchemaReader
from ktui.adapters.common.exact_json import dump_exact_json, parse_json_last_wins
from ktui.adapters.common.parsing.safe_regex import matches_schema_pattern
from ktui.adapters.records.decoding.connect_types import convert, write_logical
from ktui.adapters.records.decoding.json_schema import connect_schema, create_json_reader
from ktui.adapters.records.decoding.registry_client import Schema
from ktui.adapters.records.encoding.encoder import Encoder
from ktui.adapters.records.encoding.errors import SchemaMismatchError, field_path, type_mismatch
from ktui.adapters.records.encoding.json_patch import patch_json

_MAX_MESSAGE_LENGTH: Final = 200


def _validate_pattern(validator: Any, pattern: str, instance: Any, _: Any) -> Iterator[ValidationError]:
    """Validate the `pattern` keyword, using JSON Schema's regular expression syntax."""
    if validator.is_type(instance, "string") and not matches_schema_pattern(pattern, instance):
        yield ValidationError(f"{instance!r} does not match {pattern!r}")


def _validate_pattern_properties(
    validator: Any, patterns: Any, instance: Any, _: Any
) -> Iterator[ValidationError]:
    """Validate the `patternProperties` keyword, using JSON Schema's regular expression syntax."""
    for name in instance if validator.is_type(instance, "object") else ():
        for pattern, schema in patterns.items():
            if matches_schema_pattern(pattern, name):
                yield from validator.descend(instance[name], schema, path=name, schema_path=pattern)


def _validate_additional_properties(
    validator: Any, allowed: Any, instance: Any, schema: Any
) -> Iterator[ValidationError]:
    """Validate the `additionalProperties` keyword, using JSON Schema's regular expression syntax for property
    patterns.
    """
    if validator.is_type(instance, "object"):
        properties = dict(schema.get("properties", {}))
        patterns = schema.get("patternProperties", ())
        properties |= {
            name: True
            for name in instance
            if any(matches_schema_pattern(pattern, name) for pattern in patterns)
        }
        default_validator = jsonschema.Draft7Validator.VALIDATORS["additionalProperties"]
        yield from default_validator(validator, allowed, instance, {"properties": properties})


_KEYWORDS: Final = {
    "pattern": _validate_pattern,
    "patternProperties": _validate_pattern_properties,
    "additionalProperties": _validate_additional_properties,
}
"""Replacements for the keywords whose patterns jsonschema treats as Python regular expressions.

Extending a validator with a `version` registers it globally for that `$schema`.
"""
_DRAFTS: Final = {
    draft: extend(getattr(jsonschema, f"Draft{draft}Validator"), _KEYWORDS, version=f"draft{draft}")
    for draft in (4, 6, 7, 201909, 202012)
}


def create_encoder(schema: Schema) -> Encoder:
    """Create an encoder that validates JSON against the schema and serializes it.

    Raises jsonschema's own exceptions if the schema is invalid.
    """
    content = json.loads(schema.text)
    validator_class = validator_for(content, default=_DRAFTS[7])  # Registries default to draft 7.
    validator_class.check_schema(content, format_checker=None)
    validator = validator_class(content, registry=_reference_registry(schema))
    types = connect_schema(schema)
    displayed = create_json_reader(schema)

    def check(instance: object) -> None:
        try:
            violation = best_match(validator.iter_errors(instance))
        except Unresolvable as error:
            raise SchemaMismatchError("", f"cannot resolve the schema reference {error.ref}") from None
        except (ValueError, re.error) as error:
            raise SchemaMismatchError("", str(error)) from None
        if violation is not None:
            raise _to_mismatch_error(violation)

    def encode(instance: object) -> bytes:
        instance = convert(instance, types, write_logical)
        check(instance)
        return dump_exact_json(instance).encode()

    def read(payload: bytes) -> str:
        text = payload.decode()
        check(parse_json_last_wins(text))
        return text

    def patch(payload: bytes, before: object, after: object) -> bytes:
        text = patch_json(payload.decode(), before, after, convert(after, types, write_logical))
        check(parse_json_last_wins(text))
        return text.encode()

    if types is None:
        return Encoder(encode, reader=SchemaReader(read), patch=patch)
    reader = SchemaReader(lambda payload: displayed(read(payload).encode()), read_underlying=read)
    return Encoder(encode, reader=reader, patch=patch)


def _reference_registry(schema: Schema) -> Any:
    """Build a registry that resolves `$ref` from the schema's own references, without fetching anything."""
    resources = {
        name: Resource.from_contents(json.loads(text), default_specification=DRAFT7)
        for name, text in _walk_references(schema)
    }

    def retrieve(address: str) -> Any:
        for name, resource in resources.items():
            if address == name or address.endswith(f"/{name}"):
                return resource
        raise NoSuchResource(address)

    return Registry(retrieve=retrieve)  # type: ignore[call-arg]


def _walk_references(schema: Schema) -> Iterator[tuple[str, str]]:
    """Yield the name and text of each referenced schema recursively."""
    for reference in schema.references:
        yield reference.name, reference.schema.text
        yield from _walk_references(reference.schema)


def _to_mismatch_error(error: ValidationError) -> SchemaMismatchError:
    """Convert a jsonschema validation error to a `SchemaMismatchError` with the field path."""
    path = ""
    for step in error.absolute_path:
        path = f"{path}[{step}]" if isinstance(step, int) else field_path(path, step)
    if error.validator == "type":
        kinds = error.validator_value if isinstance(error.validator_value, list) else [error.validator_value]
        return type_mismatch(" or ".join(map(str, kinds)), path, error.instance)
    message = error.message
    return SchemaMismatchError(
        path, message if len(message) <= _MAX_MESSAGE_LENGTH else f"{message[: _MAX_MESSAGE_LENGTH - 1]}…"
    )
