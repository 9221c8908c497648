"""The files that Protobuf schemas import without a reference, because Confluent's registry and serializers
include them.

Kafka Connect uses them for dates, times and decimals. `confluent/meta.proto` is omitted, because it only
defines options, which are not read. The fields of each message are numbered from 1 in the order listed.
"""

from typing import Any, Final

from google.protobuf import (
    any_pb2,
    api_pb2,
    descriptor_pb2,
    duration_pb2,
    empty_pb2,
    field_mask_pb2,
    source_context_pb2,
    struct_pb2,
    timestamp_pb2,
    type_pb2,
    wrappers_pb2,
)

_STANDARD_MODULES: Final = (
    any_pb2, duration_pb2, empty_pb2, field_mask_pb2, struct_pb2, timestamp_pb2, wrappers_pb2, descriptor_pb2,
    source_context_pb2, type_pb2, api_pb2,
)  # fmt: skip
"""The standard Protobuf modules, each listed after its imports."""
_IMPORTED: Final = tuple(module.DESCRIPTOR.name for module in (duration_pb2, timestamp_pb2, wrappers_pb2))

_MESSAGES: Final = {
    "google/type/color": {"Color": "float red, float green, float blue, google.protobuf.FloatValue alpha"},
    "google/type/date": {"Date": "int32 year, int32 month, int32 day"},
    "google/type/datetime": {
        "DateTime": "int32 year, int32 month, int32 day, int32 hours, int32 minutes, int32 seconds, int32 nanos,"
        " google.protobuf.Duration utc_offset of time_offset, TimeZone time_zone of time_offset",
        "TimeZone": "string id, string version",
    },
    "google/type/decimal": {"Decimal": "string value"},
    "google/type/expr": {"Expr": "string expression, string title, string description, string location"},
    "google/type/fraction": {"Fraction": "int64 numerator, int64 denominator"},
    "google/type/interval": {
        "Interval": "google.protobuf.Timestamp start_time, google.protobuf.Timestamp end_time"
    },
    "google/type/latlng": {"LatLng": "double latitude, double longitude"},
    "google/type/localized_text": {"LocalizedText": "string text, string language_code"},
    "google/type/money": {"Money": "string currency_code, int64 units, int32 nanos"},
    "google/type/phone_number": {
        "PhoneNumber": "string e164_number of kind, ShortCode short_code of kind, string extension",
        "PhoneNumber.ShortCode": "string region_code, string number",
    },
    "google/type/postal_address": {
        "PostalAddress": "int32 revision, string region_code, string language_code, string postal_code,"
        " string sorting_code, string administrative_area, string locality, string sublocality,"
        " repeated string address_lines, repeated string recipients, string organization"
    },
    "google/type/quaternion": {"Quaternion": "double x, double y, double z, double w"},
    "google/type/timeofday": {"TimeOfDay": "int32 hours, int32 minutes, int32 seconds, int32 nanos"},
    "confluent/type/decimal": {"Decimal": "bytes value, uint32 precision, int32 scale"},
    "confluent/type/variant": {"Variant": "bytes metadata, bytes value"},
}
_ENUMS: Final = {
    "google/type/calendar_period": (
        "CalendarPeriod", "CALENDAR_PERIOD_UNSPECIFIED DAY WEEK FORTNIGHT MONTH QUARTER HALF YEAR",
    ),
    "google/type/dayofweek": (
        "DayOfWeek", "DAY_OF_WEEK_UNSPECIFIED MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY SUNDAY",
    ),
    "google/type/month": (
        "Month",
        "MONTH_UNSPECIFIED JANUARY FEBRUARY MARCH APRIL MAY JUNE JULY AUGUST SEPTEMBER OCTOBER NOVEMBER DECEMBER",
    ),
}  # fmt: skip
_SCALARS: Final = {
    name.removeprefix("TYPE_").lower(): number
    for name, number in descriptor_pb2.FieldDescriptorProto.Type.items()
}


def _build_file(path: str) -> Any:
    """Build the FileDescriptorProto of a built-in file from the message and enum tables."""
    file = descriptor_pb2.FileDescriptorProto(
        name=f"{path}.proto", package=path.rpartition("/")[0].replace("/", "."), syntax="proto3"
    )
    file.dependency.extend(_IMPORTED)
    for name, fields in _MESSAGES.get(path, {}).items():
        outer, _, inner = name.rpartition(".")
        container = next(
            (message.nested_type for message in file.message_type if message.name == outer), file.message_type
        )
        _add_fields(container.add(name=inner), fields)
    if path in _ENUMS:
        name, values = _ENUMS[path]
        enum = file.enum_type.add(name=name)
        for number, value in enumerate(values.split()):
            enum.value.add(name=value, number=number)
    return file


def _add_fields(message: Any, fields: str) -> None:
    """Add fields to a message descriptor from a comma-separated list of `[repeated] type name [of oneof]`."""
    for number, definition in enumerate(fields.split(", "), 1):
        declared, _, oneof = definition.partition(" of ")
        *repeated, kind, name = declared.split()
        field = message.field.add(name=name, number=number, label=3 if repeated else 1)
        if kind in _SCALARS:
            field.type = _SCALARS[kind]
        else:
            field.type_name = kind
        if oneof:
            if not message.oneof_decl:
                message.oneof_decl.add(name=oneof)
            field.oneof_index = 0


BUILTIN_DESCRIPTORS: Final[dict[str, bytes]] = {
    **{module.DESCRIPTOR.name: module.DESCRIPTOR.serialized_pb for module in _STANDARD_MODULES},
    **{f"{path}.proto": _build_file(path).SerializeToString() for path in (*_MESSAGES, *_ENUMS)},
}
"""The serialized descriptors keyed by import name, each listed after its own imports."""
