"""Encoding of JSON to Protobuf, following Protobuf's "ProtoJSON Format"."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any, Final

from google.protobuf import descriptor_pb2, json_format, message_factory

from ktui.adapters.records.decoding.protobuf import file_of, message_in, message_names, reader_of
from ktui.adapters.records.decoding.registry_client import Schema
from ktui.adapters.records.encoding.encoder import Encoder
from ktui.adapters.records.encoding.misfit import Misfit, expected, inner

_REPEATED: Final = descriptor_pb2.FieldDescriptorProto.LABEL_REPEATED
_REFUSALS: Final = (json_format.Error, ValueError, TypeError, LookupError, AttributeError)
_EXAMPLES: Final = {
    "google.protobuf.Timestamp": "2026-01-31T12:00:00Z", "google.protobuf.Duration": "1.5s",
}  # fmt: skip


def encoder_of(schema: Schema) -> Encoder:
    """Create a Protobuf encoder.

    Raises one of `decoding.protobuf.FAILURES` if the schema is invalid or lacks the selected message.
    """
    file, pool = file_of(schema)
    steps, descriptor = message_in(file, schema.message)
    path = b"\0" if steps == (0,) else b"".join(map(_zigzag, (len(steps), *steps)))
    made = message_factory.GetMessageClass(descriptor)
    writer = _Writer(pool)

    def encode(content: object) -> bytes:
        filled = made()
        writer.fill(filled, content)
        return bytes(filled.SerializeToString())

    types = message_names(file) if schema.message is None else (str(descriptor.full_name),)
    return Encoder(encode, path, reader_of(schema), types=types)


class _Writer:
    """A builder that populates Protobuf messages from JSON and locates the field that causes an error."""

    def __init__(self, pool: Any) -> None:
        self._pool = pool

    def fill(self, message: Any, content: object) -> None:
        """Populate a message from JSON. Raises `Misfit` if a field is invalid or a required field is missing."""
        misfit = _no_object(message.DESCRIPTOR, content, "")
        if misfit is not None:
            raise misfit
        try:
            json_format.ParseDict(content, message, descriptor_pool=self._pool)
        except _REFUSALS as error:
            raise self._misfit(message.DESCRIPTOR, content, "") or Misfit("", str(error)) from None
        missing = message.FindInitializationErrors()
        if missing:
            raise Misfit(missing[0], "required field is missing")

    def _misfit(self, kind: Any, content: object, path: str) -> Misfit | None:
        """Return the error for the first field that fails to parse on its own, or None if every field parses."""
        if _has_own_json(kind) or not isinstance(content, dict):
            example = _EXAMPLES.get(kind.full_name)
            return expected(f"{kind.full_name}{f' such as {example}' if example else ''}", path, content)
        for name, value in content.items():
            if self._fits(kind, name, value):
                continue
            field, place = _field(kind, name), inner(path, name)
            if field is None:
                return Misfit(place, f"{kind.full_name} has no such field")
            return self._misfit_in(kind, field, name, value, place)
        return None

    def _misfit_in(self, kind: Any, field: Any, name: str, value: object, path: str) -> Misfit:
        """Return the error for an invalid field, narrowed to one element if the field is repeated or a map."""
        if not _is_repeated(field):
            return self._misfit_of(field, value, path)
        what, is_several = f"array of {_type(field)}", isinstance(value, list)
        if _is_map(field):
            what, is_several = (
                f"map<{', '.join(map(_type, field.message_type.fields))}>",
                isinstance(value, dict),
            )
            field = field.message_type.fields_by_name["value"]
        if not is_several:
            return expected(what, path, value)
        for place, one, alone in _alone(value, path):
            if not self._fits(kind, name, alone):
                return self._misfit_of(field, one, place)
        return expected(what, path, value)

    def _misfit_of(self, field: Any, value: object, path: str) -> Misfit:
        """Return the error for one invalid value, narrowed to a nested field if the value is a message."""
        found = None if field.message_type is None else self._misfit(field.message_type, value, path)
        return found or expected(_type(field), path, value)

    def _fits(self, kind: Any, name: str, value: object) -> bool:
        """Return whether a message with only this field parses."""
        try:
            json_format.ParseDict(
                {name: value}, message_factory.GetMessageClass(kind)(), descriptor_pool=self._pool
            )
        except _REFUSALS:
            return False
        return True


def _no_object(kind: Any, content: object, path: str) -> Misfit | None:
    """Return an error for the first message that is not given as a JSON object, or None.

    Protobuf itself accepts an empty string or list as an empty message.
    """
    if _has_own_json(kind):
        return None
    if not isinstance(content, dict):
        return expected(kind.full_name, path, content)
    for name, value in content.items():
        field = _field(kind, name)
        if field is None or field.message_type is None or value is None:
            continue
        place, inside = inner(path, name), field.message_type
        parts: Iterable[tuple[str, object, object]] = ((place, value, None),)
        if _is_repeated(field):
            parts = _alone(value, place) if isinstance(value, dict if _is_map(field) else list) else ()
            inside = inside.fields_by_name["value"].message_type if _is_map(field) else inside
        for at, one, _ in parts if inside is not None else ():
            if (misfit := _no_object(inside, one, at)) is not None:
                return misfit
    return None


def _has_own_json(kind: Any) -> bool:
    """Return whether a message is a `google.protobuf` type, which has its own JSON mapping."""
    return bool(kind.full_name.startswith("google.protobuf."))


def _field(kind: Any, name: str) -> Any:
    """Return the field with this name or JSON name, or None."""
    return next((field for field in kind.fields if name in (field.json_name, field.name)), None)


def _alone(several: Any, path: str) -> Iterator[tuple[str, object, object]]:
    """Yield the path and value of each element of a list or map, and a collection of only that element."""
    if isinstance(several, dict):
        yield from ((inner(path, key), value, {key: value}) for key, value in several.items())
    else:
        yield from ((f"{path}[{index}]", value, [value]) for index, value in enumerate(several))


def _zigzag(number: int) -> bytes:
    """Encode a non-negative integer as a zigzag varint."""
    number, encoded = number << 1, bytearray()
    while number > 0x7F:
        encoded.append(number & 0x7F | 0x80)
        number >>= 7
    return bytes((*encoded, number))


def _is_map(field: Any) -> bool:
    return field.message_type is not None and bool(field.message_type.GetOptions().map_entry)


def _is_repeated(field: Any) -> bool:
    """Return whether a field is repeated.

    Older protobuf releases only have `label`, which newer releases deprecate.
    """
    told = getattr(field, "is_repeated", None)
    return bool(field.label == _REPEATED if told is None else told)


def _type(field: Any) -> str:
    """Return the `.proto` type name of a field, or the allowed values of an enum, for an error message."""
    if field.message_type is not None:
        return str(field.message_type.full_name)
    if field.enum_type is not None:
        return f"one of {', '.join(value.name for value in field.enum_type.values)}"
    name: str = descriptor_pb2.FieldDescriptorProto.Type.Name(field.type)
    return name.removeprefix("TYPE_").lower()
