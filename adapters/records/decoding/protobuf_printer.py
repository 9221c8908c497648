"""Converts Protobuf messages as `json_format.MessageToDict` does, in about half the time.

The library examines a field's descriptor for each value, and this does so once. It leaves every rule that is more than
a cast to the library's printer, which is private. A test compares the two on seeded messages with every kind of field.
"""

from collections.abc import Callable
from functools import cache, lru_cache, partial
from typing import Any

from google.protobuf import json_format

type _Convert = Callable[[Any], Any]


class PlannedPrinter:
    """A converter from the messages of one descriptor pool to JSON values."""

    def __init__(self, pool: Any) -> None:
        self._library = json_format._Printer(  # noqa: SLF001 - no public function converts a single field
            preserving_proto_field_name=True,
            descriptor_pool=pool,
            always_print_fields_with_no_presence=True,  # Conditions can also match 0, false and empty values.
        )
        self._convert_by_library = self._library._MessageToJsonObject  # noqa: SLF001 - as above
        self._message_plan = cache(self._plan_message)
        self._field_plan = cache(self._plan_field)
        self._defaults: _Convert = cache(lambda kind: self._convert_by_library(kind()))

    def converter(self, kind: Any) -> _Convert:
        """Return the conversion for a message class. It raises the library's errors if a value has no JSON form."""
        return self._message_plan(kind.DESCRIPTOR)

    def _plan_message(self, descriptor: Any) -> _Convert:
        is_well_known = descriptor.full_name.startswith("google.protobuf.")
        return self._convert_by_library if is_well_known else self._convert_fields

    def _convert_fields(self, content: Any) -> dict[str, Any]:
        shown = {}
        for field, value in content.ListFields():
            name, convert = self._field_plan(field)
            shown[name] = value if convert is None else convert(value)
        defaults = self._defaults(type(content))
        # The fields that are set come first, and keep their values.
        return shown if shown.keys() >= defaults.keys() else shown | defaults | shown

    def _plan_field(self, field: Any) -> tuple[str, _Convert | None]:
        """Return a field's name, and its conversion unless it needs none."""
        name = f"[{field.full_name}]" if field.is_extension else field.name
        if field.message_type is not None and field.message_type.GetOptions().map_entry:
            entry = self._plan_value(field.message_type.fields_by_name["value"]) or (lambda value: value)
            return name, lambda values: {map_key(key): entry(values[key]) for key in values}
        convert = self._plan_value(field)
        if not field.is_repeated:
            return name, convert
        return name, list if convert is None else lambda values: list(map(convert, values))

    def _plan_value(self, field: Any) -> _Convert | None:
        if field.message_type is not None:
            return self._message_plan(field.message_type)
        if field.cpp_type in (field.CPPTYPE_INT32, field.CPPTYPE_UINT32, field.CPPTYPE_BOOL):
            return None
        if field.cpp_type in (field.CPPTYPE_INT64, field.CPPTYPE_UINT64) or field.type == field.TYPE_STRING:
            return str
        standard = partial(self._library._FieldToJsonObject, field)  # noqa: SLF001 - as above
        return standard if field.enum_type is None else lru_cache(maxsize=256)(standard)


def map_key(key: object) -> str:
    """Return the JSON name of a map's key."""
    return str(key).lower() if isinstance(key, bool) else str(key)
