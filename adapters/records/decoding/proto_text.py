"""Conversion of `.proto` text to a descriptor, for registries that return no other format.

No other module imports the parser. Type names are left unresolved: the descriptor pool looks them up from the
innermost scope outwards, as protoc does. Services, reserved names and custom options are omitted, because
decoding does not need them. The source is the language specification of proto2, proto3 and edition 2023.
"""

from __future__ import annotations

from base64 import b64decode
from collections.abc import Iterator, Sequence
from typing import Any, Final, NoReturn

from google.protobuf import descriptor_pb2, text_encoding
from google.protobuf.message import DecodeError
from proto_schema_parser import ast
from proto_schema_parser.parser import Parser

from ktui.adapters.common.text_files import without_comments

MOST_TEXT: Final = 1 << 20
_SCALARS: Final = {
    name.removeprefix("TYPE_").lower(): number
    for name, number in descriptor_pb2.FieldDescriptorProto.Type.items()
    if name not in ("TYPE_GROUP", "TYPE_MESSAGE", "TYPE_ENUM")
}
_GROUP: Final = descriptor_pb2.FieldDescriptorProto.TYPE_GROUP
_REPEATED: Final = descriptor_pb2.FieldDescriptorProto.LABEL_REPEATED
_MOST_NUMBER: Final = 1 << 29
_FEATURES: Final = "features."


def descriptor_of(text: str) -> Any:
    """Parse `.proto` text into an unnamed FileDescriptorProto. Raises ValueError if the text is invalid."""
    if len(text) > MOST_TEXT:
        raise ValueError("too long to parse")
    try:
        file = Parser(setup_lexer=_refusing, setup_parser=_refusing).parse(
            without_comments(text)
        )  # The parser accepts comments only in some positions.
    except RecursionError as error:
        raise ValueError("nested too deeply") from error
    except Exception as error:
        raise ValueError(f"not a valid .proto file: {str(error).partition(chr(10))[0]}") from error
    return _file(file)


def descriptor_in(serialized: str) -> Any:
    """Decode a base64-encoded FileDescriptorProto. Raises ValueError if it is invalid."""
    try:
        return descriptor_pb2.FileDescriptorProto.FromString(b64decode(serialized))
    except DecodeError:
        raise ValueError("not a .proto file or a Protobuf descriptor") from None


class _Refusing:
    """A parser error listener that raises ValueError. The default listener prints the error and continues."""

    def syntaxError(
        self, _by: object, _at: object, line: int, _column: int, said: str, _error: object
    ) -> NoReturn:
        """Raise ValueError with the line number and the parser's message."""
        raise ValueError(f"line {line}: {said}")

    def reportAmbiguity(self, *_: object) -> None:
        """Ignore the report, because an ambiguity is not an error."""

    reportAttemptingFullContext = reportContextSensitivity = reportAmbiguity


def _refusing(part: Any) -> None:
    """Make a lexer or parser raise on syntax errors."""
    part.removeErrorListeners()
    part.addErrorListener(_Refusing())


def _file(file: ast.File) -> Any:
    """Build a FileDescriptorProto from the syntax tree of a `.proto` file."""
    made = descriptor_pb2.FileDescriptorProto()
    if file.edition:
        made.syntax, made.edition = "editions", descriptor_pb2.Edition.Value(f"EDITION_{file.edition}")
    elif file.syntax:
        made.syntax = file.syntax
    for element in file.file_elements:
        match element:
            case ast.Package():
                made.package = element.name
            case ast.Import():
                made.dependency.append(element.name)
            case ast.Message():
                _message(made.message_type.add(), element, made.syntax)
            case ast.Enum():
                _enum(made.enum_type.add(), element)
            case ast.Extension():
                _extension(made.extension, made.message_type, element, made.syntax)
            case ast.Option():
                _features(made, (element,))
    return made


def _message(made: Any, message: ast.Message | ast.Group, syntax: str) -> None:
    """Populate a message descriptor from a parsed message or group."""
    made.name = message.name
    for element in message.elements:
        match element:
            case ast.Field() | ast.MapField() | ast.Group():
                _field(made.field.add(), made.nested_type, element, syntax)
            case ast.OneOf():
                made.oneof_decl.add().name = element.name
                for part in element.elements:
                    if isinstance(part, ast.Field | ast.Group):
                        field = made.field.add()
                        _field(field, made.nested_type, part, syntax)
                        field.oneof_index = len(made.oneof_decl) - 1
            case ast.Message():
                _message(made.nested_type.add(), element, syntax)
            case ast.Enum():
                _enum(made.enum_type.add(), element)
            case ast.Extension():
                _extension(made.extension, made.nested_type, element, syntax)
            case ast.ExtensionRange():
                for start, end in _ranges(element.ranges):
                    made.extension_range.add(start=start, end=end)
            case ast.Option(name="map_entry"):  # Confluent's Java serializers write maps this way.
                made.options.map_entry = _value(element.value) == "true"
            case ast.Option():
                _features(made, (element,))
    # Message indexes count only the messages declared in the text, so map entries go last.
    maps = {_entry_name(element) for element in message.elements if isinstance(element, ast.MapField)}
    nested = sorted(made.nested_type, key=lambda one: one.name in maps)
    del made.nested_type[:]
    made.nested_type.extend(nested)
    # Each proto3 optional field gets a synthetic oneof, after all declared oneofs.
    for field in made.field:
        if field.proto3_optional:
            field.oneof_index = len(made.oneof_decl)
            made.oneof_decl.add().name = f"_{field.name}"


def _field(made: Any, nested: Any, field: ast.Field | ast.MapField | ast.Group, syntax: str) -> None:
    """Populate a field descriptor, adding a type to `nested` for a map or a group."""
    made.number = field.number
    match field:
        case ast.MapField():
            made.name, made.label = field.name, _REPEATED
            made.type_name = _map_entry(nested.add(), field)
        case ast.Group():
            made.name, made.type, made.type_name = field.name.lower(), _GROUP, field.name
            _label(made, field.cardinality)
            _message(nested.add(), field, syntax)
            return
        case ast.Field():
            made.name = field.name
            _label(made, field.cardinality)
            _type(made, field.type)
            made.proto3_optional = syntax == "proto3" and field.cardinality is ast.FieldCardinality.OPTIONAL
    for option in field.options:
        if option.name == "default":
            made.default_value = _default(made, option.value)
        elif option.name == "json_name":
            made.json_name = _value(option.value)
    _features(made, field.options)


def _label(made: Any, cardinality: ast.FieldCardinality | None) -> None:
    """Set the label of a field descriptor from its cardinality, which defaults to optional."""
    word = cardinality.value if cardinality is not None else "OPTIONAL"
    made.label = descriptor_pb2.FieldDescriptorProto.Label.Value(f"LABEL_{word}")


def _type(made: Any, name: str) -> None:
    """Set the scalar type or the type name of a field descriptor.

    The descriptor pool later determines whether a name refers to a message or an enum.
    """
    if (scalar := _SCALARS.get(name)) is not None:
        made.type = scalar
    else:
        made.type_name = name


def _map_entry(made: Any, field: ast.MapField) -> str:
    """Populate the key-value entry message of a map field and return its name."""
    made.name = _entry_name(field)
    made.options.map_entry = True
    for number, (name, kind) in enumerate((("key", field.key_type), ("value", field.value_type)), 1):
        entry = made.field.add(name=name, number=number)
        _label(entry, None)
        _type(entry, kind)
    return str(made.name)


def _entry_name(field: ast.MapField) -> str:
    """Return the name that protoc gives to the entry message of a map field."""
    return "".join(part[:1].upper() + part[1:] for part in field.name.split("_")) + "Entry"


def _enum(made: Any, enum: ast.Enum) -> None:
    """Populate an enum descriptor from a parsed enum."""
    made.name = enum.name
    for element in enum.elements:
        match element:
            case ast.EnumValue():
                made.value.add(name=element.name, number=element.number)
            case ast.Option() if element.name == "allow_alias":
                made.options.allow_alias = _value(element.value) == "true"
            case ast.Option():
                _features(made, (element,))


def _extension(made: Any, nested: Any, extension: ast.Extension, syntax: str) -> None:
    """Add a field descriptor for each field of an `extend` block."""
    for element in extension.elements:
        if isinstance(element, ast.Field | ast.Group):
            field = made.add(extendee=extension.typeName)
            _field(field, nested, element, syntax)
            field.ClearField("proto3_optional")


def _ranges(texts: Sequence[str]) -> Iterator[tuple[int, int]]:
    """Yield the start and exclusive end of ranges such as `100 to 199`, `7` and `1000 to max`."""
    for text in texts:
        first, _, last = (part.strip() for part in text.partition(" to "))
        end = _MOST_NUMBER if last == "max" else int(last or first, 0) + 1
        yield int(first, 0), end


def _features(made: Any, options: Sequence[ast.Option]) -> None:
    """Copy the edition features, which affect field encoding, from options to a descriptor.

    Third-party features are ignored, because decoding does not need them.
    """
    for option in options:
        if option.name.startswith(_FEATURES):
            name = option.name.removeprefix(_FEATURES)
            known = descriptor_pb2.FeatureSet.DESCRIPTOR.fields_by_name.get(name)
            if known is not None and known.enum_type is not None:
                number = known.enum_type.values_by_name[_value(option.value)].number
                setattr(made.options.features, name, number)


def _default(made: Any, value: object) -> str:
    """Format the default value of a field for its descriptor, unescaping strings."""
    if made.type != descriptor_pb2.FieldDescriptorProto.TYPE_STRING or not isinstance(value, str):
        return _value(value)
    return str(text_encoding.CUnescape(value).decode())


def _value(value: object) -> str:
    """Format an option value as the text that a descriptor stores."""
    if isinstance(value, ast.Identifier):
        return value.name
    return str(value).lower() if isinstance(value, bool) else str(value)
