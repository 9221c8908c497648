"""Finds the schemas that a record was written with."""

from collections.abc import Iterator
from typing import Final

from ktui.adapters.common.decoded_text import RecordPart, TextForm
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.schemas import SchemaId
from ktui.adapters.records.record import Record
from ktui.tui.actions.page_stack import Location, ScreenName

_SCHEMA_FORMS: Final = frozenset({TextForm.AVRO, TextForm.PROTOBUF, TextForm.JSON_SCHEMA})


def decoded_schemas(record: Record, decoder: Decoder) -> Iterator[tuple[SchemaId, str]]:
    """Yield the ID of each schema that decoded the record's value or key, together with the record's topic."""
    for part in (RecordPart.VALUE, RecordPart.KEY):
        schema = decoder.registry_schema_id(record, part)
        if schema is not None and decoder.read_part(record, part).form in _SCHEMA_FORMS:
            yield schema, record.topic


def schema_location(record: Record | None, decoder: Decoder) -> Location | None:
    """Return the Schemas screen location for the record's value schema, or else its key schema, or None."""
    if record is None:
        return None
    schemas = (decoder.registry_schema_id(record, part) for part in (RecordPart.VALUE, RecordPart.KEY))
    schema = next((schema for schema in schemas if schema is not None), None)
    return None if schema is None else Location(ScreenName.SCHEMAS, record.topic, str(schema))
