"""The result types for decoding a record's key or value into text."""

from collections.abc import Callable, Hashable, Sequence
from dataclasses import field
from enum import StrEnum
from typing import NamedTuple

from ktui.frozen import frozen


class TextForm(StrEnum):
    """The format in which bytes were decoded to text."""

    NULL = "null"
    TEXT = "text"
    JSON = "json"
    HEX = "hex"
    INT32 = "int32"
    INT64 = "int64"
    FLOAT32 = "float32"
    FLOAT64 = "float64"
    UUID = "uuid"
    AVRO = "avro"
    PROTOBUF = "protobuf"
    JSON_SCHEMA = "json schema"
    KAFKA = "kafka"
    """The format of Kafka's own internal records."""
    CONNECT = "connect json"
    """The payload of Kafka Connect's schema envelope."""
    WINDOWED = "windowed"
    MSGPACK = "msgpack"
    COMMAND = "decoder command"


class RecordPart(StrEnum):
    """A part of a record: its key or its value."""

    KEY = "key"
    VALUE = "value"


@frozen
class DecodedText:
    """A record's key or value, decoded to text. It may contain control characters, so it is not yet safe for a
    terminal.
    """

    text: str
    form: TextForm
    note: str = ""
    """A short reason why decoding fell back to a simpler format, such as an unreachable registry or an unknown
    schema.
    """
    is_masked: bool = False
    """True if masking replaced part or all of the text."""
    schema: str = ""
    """The label of the schema that was used: `schema 7`, or the kind of internal Kafka record."""
    type_name: str = ""
    """The name of the Avro record or Protobuf message within the schema."""
    fingerprint: str = field(default="", compare=False)
    """The fingerprint of the Avro or Protobuf schema. Under another schema, the same bytes may have other types."""
    shows_bytes: bool = True
    """True if the raw bytes may be shown too. Under a field mask, Protobuf bytes may reveal more than the text does.
    """
    compression: str = ""
    """The codec with which the application compressed the data, if any."""
    inner: DecodedText | None = field(default=None, compare=False, repr=False)
    """The key inside a window."""
    reader: SchemaReader | None = field(default=None, compare=False, repr=False)
    underlying: Callable[[], str] | None = field(default=None, compare=False, repr=False)
    """A function that returns the JSON without Connect's logical types and without type names, if that can differ."""
    has_unknown_fields: bool = field(default=False, compare=False, repr=False)
    """True if the bytes have fields that the schema lacks, which the text does not show."""
    is_whole_payload: bool = field(default=False, compare=False, repr=False)
    """True if a schema file has decoded all the bytes, so that their start is no schema ID, whatever it looks like."""
    is_escaped: bool = field(default=False, compare=False, repr=False)
    """True if undecoded bytes are displayed as escaped text instead of in hexadecimal."""

    @property
    def format_name(self) -> str:
        """Return the compression and the form, as in `gzip json`."""
        return "binary" if self.is_escaped else f"{self.compression} {self.form}".lstrip()

    @property
    def is_by_schema(self) -> bool:
        """Return whether the bytes were decoded with a schema, including Kafka's internal ones."""
        return self.form in (TextForm.AVRO, TextForm.PROTOBUF, TextForm.JSON_SCHEMA, TextForm.KAFKA)

    @property
    def short_type(self) -> str:
        """Return the type name without its namespace or package."""
        return self.type_name.rpartition(".")[2]

    @property
    def is_json(self) -> bool:
        return (
            self.form in (TextForm.JSON, TextForm.CONNECT, TextForm.MSGPACK, TextForm.COMMAND)
            or self.is_by_schema
        )


TYPE_FIELD = "@type"
"""The field that names the type of a record, as in the JSON form of a Protobuf Any."""
NULL = DecodedText("", TextForm.NULL)


class DecodedPayloads(NamedTuple):
    """The JSON texts of payloads with one schema."""

    texts: Sequence[str]
    kinds: Sequence[Hashable]
    """Labels that are equal for payloads with the same type name and `has_unknown_fields`."""


@frozen
class SchemaReader:
    """A decoder for payloads of one schema. If the bytes do not match, it raises the underlying library's error."""

    read: Callable[[bytes], str]
    """A function that converts a payload to JSON text."""
    type_of: Callable[[bytes], str] = lambda _: ""
    """A function that returns a payload's type name, or an empty string if the format has no named types."""
    fingerprint: str = ""
    read_underlying: Callable[[bytes], str] | None = None
    """A `read` that applies no Connect logical types and adds no type names, or None if `read` does neither."""
    branch_names: frozenset[str] = frozenset()
    """The names that Avro's JSON encoding would put into paths."""
    needles: Callable[[str], set[bytes]] = lambda _: {b""}
    """A function that returns byte strings of which a payload contains one if a field has the given value."""
    decimal_fields: frozenset[str] = frozenset()
    """The names of the fields whose strings are decimals. An empty name stands for the whole payload."""
    has_unknown_fields: Callable[[bytes], bool] = lambda _: False
    """A function that returns whether a valid payload has fields that the schema lacks."""
    read_many: Callable[[Sequence[bytes]], DecodedPayloads] | None = None
    """A function that converts a batch faster than `read` converts each payload."""

    def __call__(self, payload: bytes) -> str:
        return self.read(payload)

    def read_all(self, payloads: Sequence[bytes]) -> DecodedPayloads:
        """Convert a batch of payloads. Raises the library's error if any does not match."""
        if self.read_many is not None:
            return self.read_many(payloads)
        kinds = zip(map(self.type_of, payloads), map(self.has_unknown_fields, payloads), strict=True)
        return DecodedPayloads(list(map(self.read, payloads)), list(kinds))
