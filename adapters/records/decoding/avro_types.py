"""What the types of a parsed Avro schema mean for display, masks and searches."""

from base64 import b64encode
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, Final

from ktui.adapters.client.protocol.primitive_types import uvarint_bytes
from ktui.adapters.common.decoded_text import TYPE_FIELD
from ktui.adapters.records.decoding.avro_logical import PRIVATE_PREFIX, Content, LogicalReader, logical_type
from ktui.adapters.records.decoding.connect_types import (
    DECIMAL,
    LOGICAL_NAMES,
    VARIABLE_DECIMAL,
    convert,
    read_logical,
    write_logical,
)
from ktui.adapters.records.key_values import as_number, text_needle

_CONNECT: Final = f"{PRIVATE_PREFIX}connect"
_NAMED: Final = f"{PRIVATE_PREFIX}named"


def schema_nodes(roots: Iterable[Any]) -> Iterator[Any]:
    """Yield the types and all types inside them, without following names."""
    for node in roots:
        yield node
        if isinstance(node, list):
            yield from schema_nodes(node)
        elif isinstance(node, dict):
            yield from schema_nodes(node[key] for key in ("items", "values") if key in node)
            yield from schema_nodes(field["type"] for field in node.get("fields", ()))


def branch_names(nodes: Iterable[Any]) -> frozenset[str]:
    """Return the names of the branches of all unions, with and without their namespaces."""
    names = {_name(branch) for node in nodes if isinstance(node, list) for branch in node}
    return frozenset(names | {name.rpartition(".")[2] for name in names})


def decimal_fields(root: Any, nodes: Iterable[Any]) -> frozenset[str]:
    """Return the names of the fields that can hold a decimal, and an empty name if the whole payload can."""
    types = [node for node in nodes if isinstance(node, dict)]
    decimals = [
        node
        for node in types
        if str(node.get("logicalType")).endswith("decimal") or node.get("connect.name") == VARIABLE_DECIMAL
    ]
    decimals += [node["name"] for node in decimals if "name" in node]
    fields = [
        ("", root),
        *((each["name"], each["type"]) for node in types for each in node.get("fields", ())),
    ]
    return frozenset(
        name
        for name, kind in fields
        if any(branch in decimals for branch in (kind if isinstance(kind, list) else [kind]))
    )


def annotate(parsed: Any, named: dict[str, Any]) -> bool:
    """Give Connect's types, and records that share a nested union, a logical type. Return whether there are any."""
    nodes = list(schema_nodes((parsed, *named.values())))
    ambiguous: set[str] = set()
    for union in (node for node in nodes if isinstance(node, list) and node is not parsed):
        records = [name for name in map(_name, union) if "fields" in named.get(name, ())]
        ambiguous.update(records if len(records) > 1 else ())
    found = [
        node
        for node in nodes
        if isinstance(node, dict) and (_is_connect_type(node) or _name(node) in ambiguous)
    ]
    for node in found:
        node["logicalType"] = _NAMED if _name(node) in ambiguous else _CONNECT
    return bool(found)


def _name(node: Any) -> str:
    return str(node.get("name", node["type"]) if isinstance(node, dict) else node)


def _is_connect_type(node: Content) -> bool:
    """Return whether a node has a Connect type for which the converter writes no Avro logical type."""
    name = node.get("connect.name")
    return name in LOGICAL_NAMES and name != DECIMAL and logical_type(node) is None


def _read_connect(value: Any, node: Content) -> object:
    stored = value
    if isinstance(value, dict) and isinstance(value.get("value"), bytes):
        stored = {**value, "value": b64encode(value["value"]).decode()}
    shown = convert(stored, {"name": node["connect.name"]}, read_logical)
    return value if shown is stored else str(shown)  # Avro's own decimals are strings too.


def underlying_value(value: object, node: Content) -> object:
    """Return the displayed value of a Connect type as JSON of its Avro type, and any other value unchanged."""
    if not _is_connect_type(node) or node["type"] not in ("int", "long", "record") or isinstance(value, dict):
        return value
    stored = convert(value, {"name": node["connect.name"]}, write_logical)
    return {**stored, "value": {"base64": stored["value"]}} if isinstance(stored, dict) else stored


def value_needles(nodes: Sequence[Any], value: str) -> set[bytes]:
    """Return byte strings of which a payload contains one if any of its fields has this value."""
    types = (
        {"type": node} if isinstance(node, str) else node for node in nodes if not isinstance(node, list)
    )
    return {needle for node in types if (needle := _needle(node, value)) is not None}


def _needle(node: Content, value: str) -> bytes | None:
    """Return bytes that the encoding contains: empty if they are unknown, or None if the type has no such value."""
    kind = node["type"]
    number = as_number(value)
    if node.get("logicalType") == f"{PRIVATE_PREFIX}decimal" and (decimal := logical_type(node)):
        try:
            data: Any = decimal.write(value, node)
        except ValueError, OverflowError:
            return b""
        return bytes(data.lstrip(b"\0\xff"))  # Writers differ in how far they extend the sign.
    if node.get("logicalType", _NAMED) != _NAMED or kind == "double":
        return b""
    if kind in ("int", "long"):
        is_long = number is not None and -(1 << 63) <= number < 1 << 63
        return uvarint_bytes((whole := int(number or 0)) << 1 ^ whole >> 63) if is_long else None
    if kind in ("string", "bytes", "fixed"):
        return text_needle(value)
    return b"" if value in ("null", "true", "false", node.get("name"), *node.get("symbols", ())) else None


READERS: Final[dict[str, LogicalReader]] = {
    **{f"{kind}-{_CONNECT}": _read_connect for kind in ("int", "long", "record")},
    **{
        f"{kind}-{_NAMED}": lambda fields, node: {TYPE_FIELD: node["name"], **fields}
        for kind in ("record", "error")
    },
}
"""The readers of the types that `annotate` adds, keyed by the names that fastavro looks up."""
