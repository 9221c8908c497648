"""Conversion of `.proto` text to a descriptor.

No other module imports the parser. Type names are left unresolved: the descriptor pool looks them up from the
innermost scope outwards, as protoc does. Services, reserved names and custom options are omitted, because
decoding does not need them. The source is the language specification of proto2, proto3 and edition 2023.
"""

import re
from base64 import b64decode
from collections.abc import Iterator, Sequence
from typing import Any, Final, NoReturn

from google.protobuf import descriptor_pb2, text_encoding
from google.protobuf.message import DecodeError
from proto_schema_parser import ast
from proto_schema_parser.parser import Parser

from ktui.adapters.common.text_files import strip_comments

MAX_PROTO_LENGTH: Final = 1 << 20
_SCALARS: Final = {
    name.removeprefix("TYPE_").lower(): number
    for name, number in descriptor_pb2.FieldDescriptorProto.Type.items()
    if name not in ("TYPE_GROUP", "TYPE_MESSAGE", "TYPE_ENUM")
}
_GROUP: Final = descriptor_pb2.FieldDescriptorProto.TYPE_GROUP
_REPEATED: Final = descriptor_pb2.FieldDescriptorProto.LABEL_REPEATED
_FIELD_NUMBER_LIMIT: Final = 1 << 29
_MESSAGE_FLAGS: Final = ("map_entry", "message_set_wire_format", "deprecated_legacy_json_field_conflicts")
"""The message options that affect decoding. Confluent's Java serializers write maps with `map_entry`."""
_STRING: Final = re.compile(r""""(?:\\.|[^"\\\n])*+"|'(?:\\.|[^'\\\n])*+'""")
_LITERAL: Final = re.compile(
    rf"(?:{_STRING.pattern})(?P<adjacent>\s*+(?:{_STRING.pattern}))*+"
    r"|(?<![\w.])(?<![eE][-+])(?:(?P<octal>0[0-7]+)|(?P<hex>0[xX][0-9a-fA-F]+))(?![\w.])"
)


def parse_proto(text: str) -> Any:
    """Parse `.proto` text into an unnamed FileDescriptorProto. Raises ValueError if the text is invalid."""
    if len(text) > MAX_PROTO_LENGTH:
        raise ValueError("too long to parse")
    try:
        # The parser accepts comments only in some positions.
        file = Parser(setup_lexer=_install_error_listener, setup_parser=_install_error_listener).parse(
            _LITERAL.sub(_simplify_literal, strip_comments(text))
        )
    except RecursionError as error:
        raise ValueError("nested too deeply") from error
    except Exception as error:
        raise ValueError(f"not a valid .proto file: {str(error).partition(chr(10))[0]}") from error
    try:
        return _build_file(file)
    except (LookupError, TypeError) as error:
        raise ValueError(f"not a valid .proto file: unsupported value {error}") from error


def deserialize_descriptor(serialized: str) -> Any:
    """Decode a base64-encoded FileDescriptorProto. Raises ValueError if it is invalid."""
    try:
        return descriptor_pb2.FileDescriptorProto.FromString(b64decode(serialized))
    except DecodeError:
        raise ValueError("not a .proto file or a Protobuf descriptor") from None


def _simplify_literal(literal: re.Match[str]) -> str:
    """Return an integer in decimal, and adjacent strings as one. The parser misreads the other forms."""
    text = literal[0]
    if literal["octal"] or literal["hex"]:
        return str(int(text, 8 if literal["octal"] else 16))
    if not literal["adjacent"]:
        return text
    joined = b"".join(text_encoding.CUnescape(part[1:-1]) for part in _STRING.findall(text))
    return f'"{text_encoding.CEscape(joined, as_utf8=False)}"' + "\n" * text.count("\n")


class _RaisingErrorListener:
    """A parser error listener that raises ValueError. The default listener prints the error and continues."""

    def syntaxError(
        self, _by: object, _at: object, line: int, _column: int, reason: str, _error: object
    ) -> NoReturn:
        """Raise ValueError with the line number and the parser's message."""
        raise ValueError(f"line {line}: {reason}")

    def reportAmbiguity(self, *_: object) -> None:
        """Ignore the report, because an ambiguity is not an error."""

    reportAttemptingFullContext = reportContextSensitivity = reportAmbiguity


def _install_error_listener(recognizer: Any) -> None:
    """Make a lexer or parser raise on syntax errors."""
    recognizer.removeErrorListeners()
    recognizer.addErrorListener(_RaisingErrorListener())


def _build_file(file: ast.File) -> Any:
    """Build a FileDescriptorProto from the syntax tree of a `.proto` file."""
    descriptor = descriptor_pb2.FileDescriptorProto()
    if file.edition:
        descriptor.edition = descriptor_pb2.Edition.Value(f"EDITION_{file.edition}")
        descriptor.syntax = "editions"
    elif file.syntax:
        descriptor.syntax = file.syntax
    for element in file.file_elements:
        match element:
            case ast.Package():
                descriptor.package = _without_spaces(element.name)
            case ast.Import():
                descriptor.dependency.append(element.name)
            case ast.Message():
                _fill_message(descriptor.message_type.add(), element, descriptor.syntax)
            case ast.Enum():
                _fill_enum(descriptor.enum_type.add(), element)
            case ast.Extension():
                _add_extension_fields(
                    descriptor.extension, descriptor.message_type, element, descriptor.syntax
                )
            case ast.Option():
                _apply_features(descriptor, (element,))
    return descriptor


def _fill_message(descriptor: Any, message: ast.Message | ast.Group, syntax: str) -> None:
    """Populate a message descriptor from a parsed message or group."""
    descriptor.name = message.name
    for element in message.elements:
        match element:
            case ast.Field() | ast.MapField() | ast.Group():
                _fill_field(descriptor.field.add(), descriptor.nested_type, element, syntax)
            case ast.OneOf():
                descriptor.oneof_decl.add().name = element.name
                for part in element.elements:
                    if isinstance(part, ast.Field | ast.Group):
                        field = descriptor.field.add()
                        _fill_field(field, descriptor.nested_type, part, syntax)
                        field.oneof_index = len(descriptor.oneof_decl) - 1
            case ast.Message():
                _fill_message(descriptor.nested_type.add(), element, syntax)
            case ast.Enum():
                _fill_enum(descriptor.enum_type.add(), element)
            case ast.Extension():
                _add_extension_fields(descriptor.extension, descriptor.nested_type, element, syntax)
            case ast.ExtensionRange():
                for start, end in _parse_ranges(element.ranges):
                    descriptor.extension_range.add(start=start, end=end)
            case ast.Option() if element.name in _MESSAGE_FLAGS:
                setattr(descriptor.options, element.name, _format_option_value(element.value) == "true")
            case ast.Option():
                _apply_features(descriptor, (element,))
    # Message indexes count only the messages declared in the text, so map entries go last.
    maps = {_map_entry_name(element) for element in message.elements if isinstance(element, ast.MapField)}
    nested = sorted(descriptor.nested_type, key=lambda nested_type: nested_type.name in maps)
    del descriptor.nested_type[:]
    descriptor.nested_type.extend(nested)
    _add_synthetic_oneofs(descriptor)


def _add_synthetic_oneofs(descriptor: Any) -> None:
    """Give each proto3 optional field a oneof with an unused name, after all declared oneofs."""
    taken = {each.name for each in (*descriptor.field, *descriptor.oneof_decl)}
    for field in descriptor.field:
        if field.proto3_optional:
            name = f"_{field.name}"
            while name in taken:
                name = f"X{name}"
            taken.add(name)
            field.oneof_index = len(descriptor.oneof_decl)
            descriptor.oneof_decl.add(name=name)


def _fill_field(
    descriptor: Any, nested: Any, field: ast.Field | ast.MapField | ast.Group, syntax: str
) -> None:
    """Populate a field descriptor, adding a type to `nested` for a map or a group."""
    descriptor.number = field.number
    match field:
        case ast.MapField():
            descriptor.name = field.name
            descriptor.label = _REPEATED
            descriptor.type_name = _fill_map_entry(nested.add(), field)
        case ast.Group():
            descriptor.name = field.name.lower()
            descriptor.type = _GROUP
            descriptor.type_name = field.name
            _set_label(descriptor, field.cardinality)
            _fill_message(nested.add(), field, syntax)
            return
        case ast.Field():
            descriptor.name = field.name
            _set_label(descriptor, field.cardinality)
            _set_type(descriptor, field.type)
            descriptor.proto3_optional = (
                syntax == "proto3" and field.cardinality is ast.FieldCardinality.OPTIONAL
            )
    for option in field.options:
        if option.name == "default":
            descriptor.default_value = _format_default(descriptor, option.value)
        elif option.name == "json_name":
            descriptor.json_name = _unescape(_format_option_value(option.value))
        elif option.name == "packed":
            descriptor.options.packed = _format_option_value(option.value) == "true"
    _apply_features(descriptor, field.options)


def _set_label(descriptor: Any, cardinality: ast.FieldCardinality | None) -> None:
    """Set the label of a field descriptor from its cardinality, which defaults to optional."""
    word = cardinality.value if cardinality is not None else "OPTIONAL"
    descriptor.label = descriptor_pb2.FieldDescriptorProto.Label.Value(f"LABEL_{word}")


def _set_type(descriptor: Any, name: str) -> None:
    """Set the scalar type or the type name of a field descriptor.

    The descriptor pool later determines whether a name refers to a message or an enum.
    """
    if (scalar := _SCALARS.get(name)) is not None:
        descriptor.type = scalar
    else:
        descriptor.type_name = _without_spaces(name)


def _without_spaces(name: str) -> str:
    """Return a qualified name in one piece. Formatters wrap a long one at a dot."""
    return "".join(name.split())


def _fill_map_entry(descriptor: Any, field: ast.MapField) -> str:
    """Populate the key-value entry message of a map field and return its name."""
    descriptor.name = _map_entry_name(field)
    descriptor.options.map_entry = True
    for number, (name, kind) in enumerate((("key", field.key_type), ("value", field.value_type)), 1):
        entry = descriptor.field.add(name=name, number=number)
        _set_label(entry, None)
        _set_type(entry, kind)
    return str(descriptor.name)


def _map_entry_name(field: ast.MapField) -> str:
    """Return the name that protoc gives to the entry message of a map field."""
    return "".join(part[:1].upper() + part[1:] for part in field.name.split("_")) + "Entry"


def _fill_enum(descriptor: Any, enum: ast.Enum) -> None:
    """Populate an enum descriptor from a parsed enum."""
    descriptor.name = enum.name
    for element in enum.elements:
        match element:
            case ast.EnumValue():
                descriptor.value.add(name=element.name, number=element.number)
            case ast.Option() if element.name == "allow_alias":
                descriptor.options.allow_alias = _format_option_value(element.value) == "true"
            case ast.Option():
                _apply_features(descriptor, (element,))


def _add_extension_fields(descriptor: Any, nested: Any, extension: ast.Extension, syntax: str) -> None:
    """Add a field descriptor for each field of an `extend` block."""
    for element in extension.elements:
        if isinstance(element, ast.Field | ast.Group):
            field = descriptor.add(extendee=_without_spaces(extension.typeName))
            _fill_field(field, nested, element, syntax)
            field.ClearField("proto3_optional")


def _parse_ranges(texts: Sequence[str]) -> Iterator[tuple[int, int]]:
    """Yield the start and exclusive end of ranges such as `100 to 199`, `7` and `1000 to max`."""
    for text in texts:
        first, _, last = (part.strip() for part in text.partition(" to "))
        end = _FIELD_NUMBER_LIMIT if last == "max" else int(last or first, 0) + 1
        yield int(first, 0), end


def _apply_features(descriptor: Any, options: Sequence[ast.Option]) -> None:
    """Copy the edition features, which affect field encoding, from options to a descriptor.

    Third-party features are ignored, because decoding does not need them.
    """
    for name, value in _features(options):
        known = descriptor_pb2.FeatureSet.DESCRIPTOR.fields_by_name.get(name)
        if known is not None and known.enum_type is not None:
            number = known.enum_type.values_by_name[_format_option_value(value)].number
            setattr(descriptor.options.features, name, number)


def _features(options: Sequence[ast.Option]) -> Iterator[tuple[str, object]]:
    """Yield the name and value of each feature, written as `features.name = …` or `features = {name: …}`."""
    for option in options:
        if option.name.startswith("features."):
            yield option.name.removeprefix("features."), option.value
        elif option.name == "features" and isinstance(option.value, ast.MessageLiteral):
            for element in option.value.elements:
                if isinstance(element, ast.MessageLiteralField):
                    yield element.name, element.value


def _format_default(descriptor: Any, value: object) -> str:
    """Format the default value of a field for its descriptor, unescaping strings."""
    if descriptor.type != descriptor_pb2.FieldDescriptorProto.TYPE_STRING or not isinstance(value, str):
        return _format_option_value(value)
    return _unescape(value)


def _unescape(literal: str) -> str:
    return str(text_encoding.CUnescape(literal).decode())


def _format_option_value(value: object) -> str:
    """Format an option value as the text that a descriptor stores."""
    if isinstance(value, ast.Identifier):
        return value.name
    return str(value).lower() if isinstance(value, bool) else str(value)
