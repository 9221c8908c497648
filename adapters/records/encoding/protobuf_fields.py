"""Questions about the fields of Protobuf descriptors."""

from functools import lru_cache
from typing import Any


def is_well_known_type(descriptor: Any) -> bool:
    """Return whether a message is a `google.protobuf` type, which has its own JSON mapping."""
    return bool(descriptor.full_name.startswith("google.protobuf."))


def find_field(descriptor: Any, name: str) -> Any:
    """Return the field with this name or JSON name, or None."""
    return _fields_by_any_name(descriptor).get(name)


@lru_cache(maxsize=1024)
def _fields_by_any_name(descriptor: Any) -> dict[str, Any]:
    return {name: field for field in reversed(descriptor.fields) for name in (field.json_name, field.name)}


@lru_cache(maxsize=1024)
def message_fields(descriptor: Any) -> dict[str, Any]:
    """Return the fields that hold messages or maps, by name and by JSON name."""
    return {
        name: field
        for name, field in _fields_by_any_name(descriptor).items()
        if field.message_type is not None
    }


def is_map(field: Any) -> bool:
    return field.message_type is not None and bool(field.message_type.GetOptions().map_entry)
