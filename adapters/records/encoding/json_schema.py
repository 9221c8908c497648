"""JSON that fits a JSON Schema, by jsonschema, of the extra `registry`; the one import of it."""

from __future__ import annotations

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
from ktui.adapters.common.exact_json import exact_text, last_of_each
from ktui.adapters.records.decoding.registry_client import Schema
from ktui.adapters.records.encoding.encoder import Encoder
from ktui.adapters.records.encoding.misfit import Misfit, expected, inner
from ktui.adapters.typed.expressions import is_found_by_schema

_LONGEST: Final = 200


def _pattern(validator: Any, pattern: str, instance: Any, _: Any) -> Iterator[ValidationError]:
    if validator.is_type(instance, "string") and not is_found_by_schema(pattern, instance):
        yield ValidationError(f"{instance!r} does not match {pattern!r}")


def _by_patterns(validator: Any, patterns: Any, instance: Any, _: Any) -> Iterator[ValidationError]:
    for name in instance if validator.is_type(instance, "object") else ():
        for pattern, schema in patterns.items():
            if is_found_by_schema(pattern, name):
                yield from validator.descend(instance[name], schema, path=name, schema_path=pattern)


def _additional(validator: Any, allowed: Any, instance: Any, schema: Any) -> Iterator[ValidationError]:
    if validator.is_type(instance, "object"):
        named, patterns = dict(schema.get("properties", {})), schema.get("patternProperties", ())
        named |= {name: True for name in instance if any(is_found_by_schema(one, name) for one in patterns)}
        usual = jsonschema.Draft7Validator.VALIDATORS["additionalProperties"]
        yield from usual(validator, allowed, instance, {"properties": named})


_KEYWORDS: Final = {
    "pattern": _pattern,
    "patternProperties": _by_patterns,
    "additionalProperties": _additional,
}
"""The library takes patterns for Python's. With a version each of these stands for its `$schema` from now on."""
_DRAFTS: Final = {
    draft: extend(getattr(jsonschema, f"Draft{draft}Validator"), _KEYWORDS, version=f"draft{draft}")
    for draft in (4, 6, 7, 201909, 202012)
}


def encoder_of(schema: Schema) -> Encoder:
    """The content is JSON too. What jsonschema raises for what is not a schema."""
    content = json.loads(schema.text)
    kind = validator_for(content, default=_DRAFTS[7])  # As registries take one that does not say.
    kind.check_schema(content, format_checker=None)
    validator = kind(content, registry=_known(schema))

    def check(instance: object) -> None:
        try:
            wrong = best_match(validator.iter_errors(instance))
        except Unresolvable as error:
            raise Misfit("", f"cannot resolve the schema reference {error.ref}") from None
        except (ValueError, re.error) as error:
            raise Misfit("", str(error)) from None
        if wrong is not None:
            raise _misfit(wrong)

    def encode(instance: object) -> bytes:
        check(instance)
        return exact_text(instance).encode()

    def read(payload: bytes) -> str:
        text = payload.decode()
        check(last_of_each(text))
        return text

    return Encoder(encode, reader=SchemaReader(read))


def _known(schema: Schema) -> Any:
    """Nothing is fetched: what is referred to has come with the schema, under the name that it has there."""
    named = {
        name: Resource.from_contents(json.loads(text), default_specification=DRAFT7)
        for name, text in _referred(schema)
    }

    def retrieve(address: str) -> Any:
        for name, resource in named.items():
            if address == name or address.endswith(f"/{name}"):
                return resource
        raise NoSuchResource(address)

    return Registry(retrieve=retrieve)  # type: ignore[call-arg]


def _referred(schema: Schema) -> Iterator[tuple[str, str]]:
    for reference in schema.references:
        yield reference.name, reference.schema.text
        yield from _referred(reference.schema)


def _misfit(error: ValidationError) -> Misfit:
    path = ""
    for step in error.absolute_path:
        path = f"{path}[{step}]" if isinstance(step, int) else inner(path, step)
    if error.validator == "type":
        kinds = error.validator_value if isinstance(error.validator_value, list) else [error.validator_value]
        return expected(" or ".join(map(str, kinds)), path, error.instance)
    said = error.message
    return Misfit(path, said if len(said) <= _LONGEST else f"{said[: _LONGEST - 1]}…")
