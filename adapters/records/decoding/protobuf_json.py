"""Conversion of Protobuf messages to JSON, even if some of their values have no JSON form.

Protobuf rejects a whole message for a Timestamp outside the years 1 to 9999, a NaN in a Value, or an Any whose
type is not in the schema. Only such values are written as their raw fields instead. See Protobuf's "ProtoJSON
Format".
"""

from base64 import b64encode
from collections.abc import Callable, Sequence
from typing import Any, Final

from google.protobuf import json_format, message, message_factory

from ktui.adapters.common.columns import map_distinct
from ktui.adapters.records.decoding.protobuf_printer import PlannedPrinter, map_key

_CONVERSION_ERRORS: Final = (json_format.Error, ValueError, TypeError)


class ProtobufJsonWriter:
    """A converter from Protobuf messages to JSON values, using the types of one descriptor pool."""

    def __init__(self, pool: Any) -> None:
        self._pool = pool
        self._printer = PlannedPrinter(pool)
        self._fallbacks: dict[str, Callable[[Any], object]] = {
            "google.protobuf.Timestamp": _raw_time_fields,
            "google.protobuf.Duration": _raw_time_fields,
            "google.protobuf.FieldMask": lambda mask: ",".join(mask.paths),
            "google.protobuf.Struct": lambda struct: self._convert_map(struct.fields),
            "google.protobuf.ListValue": lambda list_value: [
                self._convert_leniently(value) for value in list_value.values
            ],
            "google.protobuf.Value": self._convert_value,
            "google.protobuf.Any": self._convert_any,
        }

    def to_json(self, contents: Sequence[Any]) -> list[Any]:
        """Convert messages to values that `json.dumps` accepts."""
        converters = map_distinct(self._printer.converter, list(map(type, contents)))
        documents = []
        for convert, content in zip(converters, contents, strict=True):
            try:
                documents.append(convert(content))
            except _CONVERSION_ERRORS:
                documents.append(self._convert_leniently(content))
        return documents

    def _convert_standard(self, content: Any) -> Any:
        """Convert a message with Protobuf's own JSON mapping, which raises if any value has no JSON form."""
        return self._printer.converter(type(content))(content)

    def _convert_leniently(self, content: Any) -> Any:
        """Convert each nested message separately, using fallbacks for values that have no JSON form."""
        fallback = self._fallbacks.get(content.DESCRIPTOR.full_name)
        if fallback is None:
            return self._convert_by_field(content)
        try:
            return self._convert_standard(content)
        except _CONVERSION_ERRORS:
            return fallback(content)

    def _convert_by_field(self, content: Any) -> object:
        """Convert the message-typed fields one at a time, and all other fields with the standard mapping."""
        rest = type(content)()
        rest.CopyFrom(content)
        nested: dict[str, Any] = {}
        for field, value in content.ListFields():
            if field.message_type is None or field.is_extension or _is_scalar_map_entry(field.message_type):
                continue
            rest.ClearField(field.name)
            if isinstance(value, message.Message):
                nested[field.name] = self._convert_leniently(value)
            elif field.message_type.GetOptions().map_entry:
                nested[field.name] = self._convert_map(value)
            else:
                nested[field.name] = [self._convert_leniently(item) for item in value]
        plain = self._convert_standard(rest)
        return {**plain, **nested} if nested else plain  # Wrappers such as StringValue do not map to objects.

    def _convert_map(self, content: Any) -> dict[str, Any]:
        """Convert a map with message values to a dict with string keys."""
        return {map_key(key): self._convert_leniently(value) for key, value in content.items()}

    def _convert_value(self, value: Any) -> object:
        """Convert a `google.protobuf.Value` that the standard mapping rejects, writing NaN and infinity as strings."""
        kind = value.WhichOneof("kind")
        if kind == "number_value":
            number = value.number_value
            return "NaN" if number != number else "Infinity" if number > 0 else "-Infinity"
        return self._convert_leniently(getattr(value, kind))

    def _convert_any(self, packed: Any) -> object:
        """Convert a `google.protobuf.Any`, keeping its bytes as base64 if the type is unknown or parsing fails."""
        named = {"@type": packed.type_url}
        try:
            descriptor = self._pool.FindMessageTypeByName(packed.type_url.rpartition("/")[2])
            content = message_factory.GetMessageClass(descriptor).FromString(packed.value)
        except KeyError, message.DecodeError:
            return {**named, "value": b64encode(packed.value).decode()}
        inner = self._convert_leniently(content)
        return {
            **named,
            **(
                inner
                if isinstance(inner, dict) and descriptor.full_name not in self._fallbacks
                else {"value": inner}
            ),
        }


def _is_scalar_map_entry(descriptor: Any) -> bool:
    """Return whether a descriptor is the entry type of a map whose values are not messages."""
    return bool(descriptor.GetOptions().map_entry) and descriptor.fields_by_name["value"].message_type is None


def _raw_time_fields(value: Any) -> object:
    """Return the seconds and nanos of a Timestamp or Duration as a dict."""
    return {"seconds": str(value.seconds), "nanos": value.nanos}
