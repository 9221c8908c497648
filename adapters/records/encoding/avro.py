"""Encoding of JSON to Avro.

Accepts the JSON that `ktui tail` prints, and the union wrappers of Avro's own JSON encoding. That encoding writes bytes
as one character each, so text inside a wrapper is refused if it could mean other bytes.
"""

from base64 import b64encode
from collections.abc import Callable
from copy import copy
from functools import partial
from types import NoneType
from typing import Any, Final, NamedTuple

from ktui.adapters.common.decoded_text import TYPE_FIELD
from ktui.adapters.common.exact_json import ExactFloat
from ktui.adapters.records.decoding.avro import (
    branch_name,
    create_reader,
    is_plain_bytes,
    parse_as_field,
    parse_avro_schema,
    serialize_avro,
    type_name,
)
from ktui.adapters.records.decoding.avro_logical import (
    DEFAULT_KEY,
    FLOAT_LOGICAL_TYPE,
    PRIVATE_PREFIX,
    logical_type,
)
from ktui.adapters.records.decoding.avro_types import underlying_value
from ktui.adapters.records.decoding.registry_client import Schema
from ktui.adapters.records.encoding.avro_patch import AvroPatcher
from ktui.adapters.records.encoding.encoder import Encode, Encoder, Patch, bytes_from_json
from ktui.adapters.records.encoding.errors import SchemaMismatchError, field_path, type_mismatch

_BITS: Final = {"int": 31, "long": 63}
_MAX_FLOAT: Final = 3.4028235677973366e38
_NON_FINITE: Final = ("NaN", "Infinity", "-Infinity")
_MAX_QUOTED: Final = 100
_RECORDS: Final = ("record", "error")
_PREFERRED_BRANCHES: Final[dict[type, tuple[str, ...]]] = {
    NoneType: ("null",), str: ("string", "enum"), int: ("int", "long"), ExactFloat: ("double",),
    list: ("array",), dict: ("record", "map"),
}  # fmt: skip
"""The union branches to try first for each type of JSON value."""


def create_encoder(schema: Schema) -> Encoder:
    """Create an Avro encoder. `schema.message` selects one branch of a top-level union.

    Raises one of `decoding.avro.FAILURES` if the schema is invalid.
    """
    parsed, named = parse_avro_schema(schema)
    branches = parsed if isinstance(parsed, list) else [parsed]
    types = tuple(filter(None, (type_name(branch, named) for branch in branches)))
    is_raw = is_plain_bytes(parsed) and not (isinstance(parsed, dict) and "logicalType" in parsed)

    def make_encode(converter: _AvroConverter) -> Encode:
        def encode(content: object) -> bytes:
            if is_raw:
                return converter.convert_raw_bytes(content)
            if schema.message is None or not isinstance(parsed, list):
                return serialize_avro(parsed, converter.convert(parsed, content, ""))
            branch = next(candidate for candidate in parsed if type_name(candidate, named) == schema.message)
            return serialize_avro(parsed, (schema.message, converter.convert(branch, content, "")))

        return encode

    return Encoder(
        make_encode(_AvroConverter(named)),
        reader=create_reader(schema),
        encode_read=make_encode(_AvroConverter(named, is_strict=True)),
        types=types,
        patch=_create_patch(parsed, named),
    )


def _create_patch(parsed: Any, named: dict[str, Any]) -> Patch:
    converter = _AvroConverter(named, is_strict=True)
    records: dict[object, Any] = {}

    def serialize(node: Any, value: object) -> bytes:
        key = node if isinstance(node, str) else id(node)
        if key not in records:
            records[key] = parse_as_field(node, named)
        return serialize_avro(records[key], {"value": value})

    patcher = AvroPatcher(
        named,
        lambda node, content, path: serialize(node, converter.convert(node, content, path)),
        lambda field, path: serialize(field["type"], converter.convert_default(field, path)),
    )
    return partial(patcher.patch_bytes if is_plain_bytes(parsed) else patcher.patch, parsed)


class _AmbiguousUnionError(SchemaMismatchError):
    """A value matches more than one branch of a union, or has two readings."""


class _Step(NamedTuple):
    """The function that converts the values of one schema node, which is chosen once for each node."""

    convert: _Convert
    node: Any


class _Branch(NamedTuple):
    """A union branch, as a candidate for one type of JSON value."""

    name: str
    step: _Step
    is_record: bool
    is_preferred: bool


class _AvroConverter:
    """A converter that validates JSON and turns it into fastavro's representation, choosing union branches."""

    def __init__(self, named: dict[str, Any], *, is_default: bool = False, is_strict: bool = False) -> None:
        """Create a converter.

        `is_default` is for schema defaults, which use underlying types and ISO-8859-1 for bytes. `is_strict`
        rejects any value that matches several union branches, not only values that match several records.
        """
        self._named = named
        self._is_default = is_default
        self._is_strict = is_strict
        self.wrapper_path: str | None = None
        """The path of the innermost union wrapper around the value that is being converted."""
        # These cache what depends only on the schema, by the identity of its nodes.
        self._steps: dict[object, _Step] = {}
        self._fields: dict[int, dict[str, tuple[Any, _Step]]] = {}
        self._defaults: dict[int, object] = {}
        self._branches: dict[tuple[int, type], list[_Branch]] = {}

    def convert(self, schema: Any, content: object, path: str) -> object:
        """Convert a JSON value according to `schema`. Raises `SchemaMismatchError` if it does not match."""
        convert, node = self._step(schema)
        return convert(self, node, content, path)

    def _step(self, schema: Any) -> _Step:
        key = schema if isinstance(schema, str) else id(schema)
        if key not in self._steps:
            self._steps[key] = self._choose_step(schema)
        return self._steps[key]

    def _choose_step(self, schema: Any) -> _Step:
        if isinstance(schema, list):
            return _Step(_AvroConverter._convert_union, schema)
        node = schema if isinstance(schema, dict) else self._named.get(schema, {"type": schema})
        if "connect.name" in node or logical_type(node) or node["type"] in ("bytes", "fixed"):
            return _Step(_AvroConverter._convert_displayed, node)
        return _Step(_CONVERTERS[node["type"]], node)

    def _convert_displayed(self, node: Any, content: object, path: str) -> object:
        """Convert a value that ktui displays in another form than Avro stores, such as a date or bytes."""
        converted = self._convert_node(node, underlying_value(content, node), path)
        if self.wrapper_path is not None and isinstance(content, str) and isinstance(converted, bytes):
            _require_one_reading(node, content, converted, path, is_nested=path != self.wrapper_path)
        return converted

    def _convert_node(self, node: Any, content: object, path: str) -> object:
        convert_type = _CONVERTERS[node["type"]]
        logical = logical_type(node)
        if logical is None or self._is_default or (type(content) is int and node["type"] in _BITS):
            return convert_type(self, node, content, path)
        try:
            return convert_type(self, node, logical.write(content, node), path)
        except ValueError, TypeError, OverflowError:
            limits = (
                f" with precision {node['precision']} and scale {node.get('scale', 0)},"
                if "precision" in node
                else ""
            )
            raise type_mismatch(
                f"{_describe_type(node)}{limits} such as {logical.example}", path, content
            ) from None

    def _convert_union(self, branches: list[Any], content: object, path: str) -> object:
        """Choose the union branch that matches a value, and return the branch name and the converted value.

        Raises `SchemaMismatchError` if no branch matches or the choice is ambiguous.
        """
        if isinstance(content, dict) and (unwrapped := self._convert_wrapper(branches, content, path)):
            return unwrapped
        errors: list[SchemaMismatchError] = []
        matches: list[tuple[str, object]] = []
        for name, (convert, node), is_record, is_preferred in self._candidates(branches, type(content)):
            if matches and not self._is_strict and not is_record:
                continue
            try:
                matches.append((name, convert(self, node, content, path)))
            except _AmbiguousUnionError:
                raise
            except SchemaMismatchError as error:
                if is_preferred:
                    errors.append(error)
                continue
            if self._is_default or not (self._is_strict or is_record):
                break
        if len(matches) > 1:
            names = [name for name, _ in matches]
            raise _AmbiguousUnionError(
                path,
                f'ambiguous union value, could be {" or ".join(names)}; write {{"{names[0]}": …}} to select the '
                "first",
            )
        if matches:
            return matches[0]
        if len(errors) == 1:  # This error is more specific: it may name a record field.
            raise errors[0]
        raise type_mismatch(" or ".join(map(_describe_type, branches)), path, content)

    def _candidates(self, branches: list[Any], json_type: type) -> list[_Branch]:
        """Return a union's branches in the order in which to try them for a type of JSON value."""
        key = id(branches), json_type
        if key not in self._branches:
            preferred = _PREFERRED_BRANCHES.get(json_type, ())
            candidates = [
                _Branch(branch_name(branch), self._step(branch), kind in _RECORDS, kind in preferred)
                for branch, kind in zip(branches, map(self._plain_type, branches), strict=True)
            ]
            self._branches[key] = sorted(candidates, key=lambda candidate: not candidate.is_preferred)
        return self._branches[key]

    def _convert_wrapper(
        self, branches: list[Any], content: dict[str, object], path: str
    ) -> tuple[str, object] | None:
        """Convert an object that names its branch with a wrapper or with `@type`. Return None for any other."""
        for branch in branches:
            name = branch_name(branch)
            if content.get(TYPE_FIELD) == name and self._plain_type(branch) in _RECORDS:
                return name, self.convert(branch, content, path)
            if content.keys() == {name}:
                inside = copy(self)
                inside.wrapper_path = path
                try:
                    return name, inside.convert(branch, content[name], path)
                except _AmbiguousUnionError:
                    raise
                except SchemaMismatchError:
                    break  # It may be a record with a field of this name.
        return None

    def _plain_type(self, schema: Any) -> str | None:
        """Return the Avro type name of a schema, or None if it has a logical type such as a date."""
        node = schema if isinstance(schema, dict) else self._named.get(schema, {"type": schema})
        return None if "logicalType" in node else str(node["type"])

    def convert_null(self, node: Any, content: object, path: str) -> object:
        if content is not None:
            raise type_mismatch("null", path, content)
        return content

    def convert_boolean(self, node: Any, content: object, path: str) -> object:
        if not isinstance(content, bool):
            raise type_mismatch("boolean", path, content)
        return content

    def convert_integer(self, node: Any, content: object, path: str) -> object:
        """Return the value if it is an integer in the range of the Avro type, or raise `SchemaMismatchError`."""
        bits = _BITS[node["type"]]
        if type(content) is not int or not -(1 << bits) <= content < 1 << bits:
            raise type_mismatch(_describe_type(node), path, content)
        return content

    def convert_float(self, node: Any, content: object, path: str) -> object:
        """Convert a number, or a string such as `NaN`, to a float in the range of the Avro type."""
        if content in _NON_FINITE:
            return float(str(content))
        if isinstance(content, bool) or not isinstance(content, int | float):
            raise type_mismatch(_describe_type(node), path, content)
        if node["type"] == "float" and _MAX_FLOAT < abs(content) < float("inf"):
            raise type_mismatch(_describe_type(node), path, content)
        try:
            return float(content)
        except OverflowError:
            raise type_mismatch(_describe_type(node), path, content) from None

    def convert_string(self, node: Any, content: object, path: str) -> object:
        if not isinstance(content, str):
            raise type_mismatch("string", path, content)
        return content

    def convert_raw_bytes(self, content: object) -> bytes:
        """Convert the value for a schema whose top-level type is `bytes`."""
        data = self.convert_bytes({"type": "bytes"}, content, "")
        assert isinstance(data, bytes)
        return data

    def convert_bytes(self, node: Any, content: object, path: str) -> object:
        """Convert text or a base64 object to bytes, checking the size of a `fixed` type."""
        data = (
            content
            if isinstance(content, bytes)
            else bytes_from_json(content, "latin-1" if self._is_default else "utf-8")
        )
        if data is None:
            raise type_mismatch(f'{_describe_type(node)} as text or {{"base64": "…"}}', path, content)
        if len(data) != node.get("size", len(data)):
            raise SchemaMismatchError(
                path, f"expected {_describe_type(node)} of {node['size']} bytes, got {len(data)}"
            )
        return data

    def convert_enum(self, node: Any, content: object, path: str) -> object:
        """Return the value if it is a symbol of the enum, or raise `SchemaMismatchError`."""
        if content not in node["symbols"]:
            raise type_mismatch(f"one of {', '.join(node['symbols'])}", path, content)
        return content

    def convert_array(self, node: Any, content: object, path: str) -> object:
        if not isinstance(content, list):
            raise type_mismatch("array", path, content)
        convert, items = self._step(node["items"])
        return [convert(self, items, item, f"{path}[{index}]") for index, item in enumerate(content)]

    def convert_map(self, node: Any, content: object, path: str) -> object:
        if not isinstance(content, dict):
            raise type_mismatch("map", path, content)
        return {
            name: self.convert(node["values"], item, field_path(path, name)) for name, item in content.items()
        }

    def convert_record(self, node: Any, content: object, path: str) -> object:
        """Convert a JSON object to an Avro record, rejecting unknown fields and filling in defaults."""
        if not isinstance(content, dict):
            raise type_mismatch(_describe_type(node), path, content)
        fields = self._fields_of(node)
        for name in () if content.keys() <= fields.keys() else content:
            if name not in fields and (name, content[name]) != (TYPE_FIELD, node["name"]):
                raise SchemaMismatchError(field_path(path, name), f"{node['name']} has no such field")
        prefix = field_path(path, "")
        record = {}
        for name, (field, (convert, field_node)) in fields.items():
            if name in content:
                record[name] = convert(self, field_node, content[name], prefix + name)
            else:
                record[name] = self.convert_default(field, prefix + name)
        return record

    def _fields_of(self, node: Any) -> dict[str, tuple[Any, _Step]]:
        if id(node) not in self._fields:
            self._fields[id(node)] = {
                field["name"]: (field, self._step(field["type"])) for field in node["fields"]
            }
        return self._fields[id(node)]

    def convert_default(self, field: Any, path: str) -> object:
        """Return the value of a field that is missing from a record."""
        if DEFAULT_KEY not in field:
            branches = field["type"] if isinstance(field["type"], list) else [field["type"]]
            raise SchemaMismatchError(
                path, f"missing field with no default; expected {' or '.join(map(_describe_type, branches))}"
            )
        if id(field) not in self._defaults:
            converter = _AvroConverter(self._named, is_default=True)
            self._defaults[id(field)] = converter.convert(field["type"], field[DEFAULT_KEY], path)
        return self._defaults[id(field)]


type _Convert = Callable[[_AvroConverter, Any, object, str], object]
_CONVERTERS: Final[dict[str, _Convert]] = {
    "null": _AvroConverter.convert_null,
    "boolean": _AvroConverter.convert_boolean,
    "int": _AvroConverter.convert_integer,
    "long": _AvroConverter.convert_integer,
    "float": _AvroConverter.convert_float,
    "double": _AvroConverter.convert_float,
    "string": _AvroConverter.convert_string,
    "bytes": _AvroConverter.convert_bytes,
    "fixed": _AvroConverter.convert_bytes,
    "enum": _AvroConverter.convert_enum,
    "array": _AvroConverter.convert_array,
    "map": _AvroConverter.convert_map,
    "record": _AvroConverter.convert_record,
    "error": _AvroConverter.convert_record,
}


def _require_one_reading(node: Any, text: str, data: bytes, path: str, *, is_nested: bool) -> None:
    """Raise `_AmbiguousUnionError` if the text means other bytes than `data` in Avro's JSON encoding."""
    standard = bytes_from_json(text, "latin-1")
    if standard is None or standard == data or len(standard) != node.get("size", len(standard)):
        return
    if (logical := logical_type(node)) is None:
        forms = [f'{{"base64": "{b64encode(each).decode()}"}}' for each in (standard, data)]
    else:
        forms = [str(logical.read(each, node)) for each in (standard, data)]
        if is_nested and "." in text and text == forms[1]:
            return  # The wrapper selects a record, and the decimal is exactly as ktui prints it.
    theirs, ours = (form if len(form) <= _MAX_QUOTED else '{"base64": "…"}' for form in forms)
    raise _AmbiguousUnionError(
        path,
        f"ambiguous text inside a union wrapper; write {theirs} if it is in Avro's JSON encoding, or else {ours}",
    )


def _describe_type(schema: Any) -> str:
    """Return the name of an Avro type, with its logical type, for use in an error message."""
    if not isinstance(schema, dict):
        return str(schema)
    logical = schema.get("logicalType")
    return (
        branch_name(schema)
        if logical in (None, FLOAT_LOGICAL_TYPE)
        else f"{branch_name(schema)} ({logical.removeprefix(PRIVATE_PREFIX)})"
    )
