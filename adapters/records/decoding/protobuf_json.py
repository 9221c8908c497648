"""Conversion of Protobuf messages to JSON, even if some of their values have no JSON form.

Protobuf rejects a whole message for a Timestamp outside the years 1 to 9999, a NaN in a Value, or an Any whose
type is not in the schema. Only such values are written as their raw fields instead. See Protobuf's "ProtoJSON
Format".
"""

from __future__ import annotations

from base64 import b64encode
from collections.abc import Callable
from typing import Any, Final

from google.protobuf import json_format, message, message_factory

_REFUSALS: Final = (json_format.Error, ValueError, TypeError)


class JsonWriter:
    """A converter from Protobuf messages to JSON values, using the types of one descriptor pool."""

    def __init__(self, pool: Any) -> None:
        self._pool = pool
        self._own: dict[str, Callable[[Any], object]] = {
            "google.protobuf.Timestamp": _seconds,
            "google.protobuf.Duration": _seconds,
            "google.protobuf.FieldMask": lambda mask: ",".join(mask.paths),
            "google.protobuf.Struct": lambda struct: self._map(struct.fields),
            "google.protobuf.ListValue": lambda several: [self._slowly(value) for value in several.values],
            "google.protobuf.Value": self._value,
            "google.protobuf.Any": self._any,
        }

    def json_of(self, content: Any) -> Any:
        """Convert a message to a value that `json.dumps` accepts."""
        try:
            return self._quickly(content)
        except _REFUSALS:
            return self._slowly(content)

    def _quickly(self, content: Any) -> Any:
        """Convert a message with Protobuf's own JSON mapping, which raises if any value has no JSON form."""
        return json_format.MessageToDict(
            content,
            # Conditions can also match 0, false and empty values.
            always_print_fields_with_no_presence=True,
            preserving_proto_field_name=True,
            descriptor_pool=self._pool,
        )

    def _slowly(self, content: Any) -> Any:
        """Convert each nested message separately, using fallbacks for values that have no JSON form."""
        own = self._own.get(content.DESCRIPTOR.full_name)
        if own is None:
            return self._by_fields(content)
        try:
            return self._quickly(content)
        except _REFUSALS:
            return own(content)

    def _by_fields(self, content: Any) -> object:
        """Convert the message-typed fields one at a time, and all other fields with the standard mapping."""
        rest = type(content)()
        rest.CopyFrom(content)
        inner: dict[str, Any] = {}
        for field, value in content.ListFields():
            if field.message_type is None or field.is_extension or _has_plain_values(field.message_type):
                continue
            rest.ClearField(field.name)
            if isinstance(value, message.Message):
                inner[field.name] = self._slowly(value)
            elif field.message_type.GetOptions().map_entry:
                inner[field.name] = self._map(value)
            else:
                inner[field.name] = [self._slowly(one) for one in value]
        plain = self._quickly(rest)
        return {**plain, **inner} if inner else plain  # Wrappers such as StringValue do not map to objects.

    def _map(self, content: Any) -> dict[str, Any]:
        """Convert a map with message values to a dict with string keys."""
        return {
            str(key).lower() if isinstance(key, bool) else str(key): self._slowly(value)
            for key, value in content.items()
        }

    def _value(self, value: Any) -> object:
        """Convert a `google.protobuf.Value` that the standard mapping rejects, writing NaN and infinity as strings."""
        kind = value.WhichOneof("kind")
        if kind == "number_value":
            number = value.number_value
            return "NaN" if number != number else "Infinity" if number > 0 else "-Infinity"
        return self._slowly(getattr(value, kind))

    def _any(self, packed: Any) -> object:
        """Convert a `google.protobuf.Any`, keeping its bytes as base64 if the type is unknown or parsing fails."""
        named = {"@type": packed.type_url}
        try:
            descriptor = self._pool.FindMessageTypeByName(packed.type_url.rpartition("/")[2])
            content = message_factory.GetMessageClass(descriptor).FromString(packed.value)
        except (KeyError, message.DecodeError):
            return {**named, "value": b64encode(packed.value).decode()}
        inner = self._slowly(content)
        return {
            **named,
            **(
                inner
                if isinstance(inner, dict) and descriptor.full_name not in self._own
                else {"value": inner}
            ),
        }


def _has_plain_values(kind: Any) -> bool:
    """Return whether a descriptor is the entry type of a map whose values are not messages."""
    return bool(kind.GetOptions().map_entry) and kind.fields_by_name["value"].message_type is None


def _seconds(moment: Any) -> object:
    """Return the seconds and nanos of a Timestamp or Duration as a dict."""
    return {"seconds": str(moment.seconds), "nanos": moment.nanos}
