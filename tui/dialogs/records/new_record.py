"""Validation of the produce form's input, and its conversion to a record."""

from collections.abc import Iterator, Mapping
from typing import Final

from ktui.adapters.changes.operations.produce import HEADERS, ProduceProgress
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.records.writing.lines import parse_header
from ktui.adapters.records.writing.new_records import Header, NewRecord
lazy from ktui.adapters.records.encoding.topic_encoders import TopicEncoders

TEXT: Final = "text"
TOMBSTONE: Final = "null (tombstone)"
VALUE_KINDS: Final = (TEXT, TOMBSTONE)

Values = Mapping[str, str]


def build_record(values: Values, encoders: TopicEncoders | None = None) -> NewRecord:
    """Build a record from the form's values, encoding the key and value if encoders are given.

    Raises ConfigError or ValueError if the input is invalid or does not match a schema.
    """
    partition = values["partition"].strip()
    key = values["key"].encode("utf-8", "surrogateescape") or None
    value = None if values["kind"] == TOMBSTONE else values["value"].encode("utf-8", "surrogateescape")
    if encoders is not None:
        key = encoders.encode_key(key)
        value = None if value is None else encoders.encode_value(value)
    headers = tuple(_parse_headers(values["headers"]))
    return NewRecord(value, key, headers, int(partition) if partition else None, number=0)


def check(values: Values, partitions: int | None) -> dict[str, str]:
    """Validate the produce form's values and return an error message per invalid field.

    `partitions` is the topic's partition count, if known.
    """
    errors: dict[str, str] = {}
    try:
        list(_parse_headers(values["headers"]))
    except ConfigError as error:
        errors["headers"] = str(error)
    partition = values["partition"].strip()
    if partition.isdecimal() and partitions is not None and int(partition) >= partitions:
        errors["partition"] = f"the topic has {partitions} partitions, 0 to {partitions - 1}"
    elif partition.startswith("-"):
        errors["partition"] = "partition numbers start at 0"
    if values["kind"] == TOMBSTONE and values["value"].strip():
        errors["value"] = "a tombstone has no value: clear this field or choose text"
    if values["kind"] == TOMBSTONE and not values["key"]:
        errors["key"] = "a tombstone requires a key"
    return errors


def produce_confirmation(topic: str, tally: ProduceProgress) -> str:
    """Return the confirmation message, such as `Written to orders: partition 4, offset 182,712.`"""
    for partition, result in tally.landed.items():
        if result.last is not None:
            return f"Written to {topic}: partition {partition}, offset {result.last:,}."
    return f"Written to {topic}."


def _parse_headers(text: str) -> Iterator[Header]:
    """Parse the text of the headers input into record headers."""
    return map(parse_header, HEADERS.split(text))
