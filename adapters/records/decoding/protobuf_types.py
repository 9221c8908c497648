"""Finds the decimals that Connect's ProtobufConverter writes as messages. It does not mark Debezium's times."""

from typing import Any

from ktui.adapters.records.decoding.connect_types import VARIABLE_DECIMAL, ConnectSchema, struct_of


def connect_schema(descriptor: Any) -> ConnectSchema | None:
    """Return where a message has Connect's logical types, or None if it has none."""
    return _translate(descriptor, {})


def _translate(message: Any, known: dict[str, ConnectSchema | None]) -> ConnectSchema | None:
    if message is None:
        return None
    if message.name == "VariableScaleDecimal" and set(message.fields_by_name) == {"scale", "value"}:
        return {"name": VARIABLE_DECIMAL}
    if message.full_name not in known:
        known[message.full_name] = None  # A message can contain itself.
        fields = {field.name: _translate(field.message_type, known) for field in message.fields}
        known[message.full_name] = struct_of(fields)
    return known[message.full_name]
