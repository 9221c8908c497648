"""Creates the editable draft of a record, using its writer schemas where they are available."""

from functools import partial

from ktui.adapters.common import daemon_thread
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.formats import format_limit
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.registry_client import RegistryClient, RegistryError
from ktui.adapters.records.decoding.writer_schema import detect_writer_schema
from ktui.adapters.records.encoding.topic_encoders import load_matching_encoder
from ktui.adapters.records.record import Record
from ktui.adapters.records.resend.draft import ResendDraft
from ktui.adapters.records.resend.parts import (
    MAX_EDITABLE_BYTES,
    EditablePart,
    read_only_part,
    schema_encoded_part,
    schemaless_part,
)


async def create_resend_draft(
    record: Record, decoder: Decoder, registry: RegistryClient | None
) -> ResendDraft:
    """Create an editable draft from an untruncated record.

    A key or value that cannot be edited carries the reason and can still be sent unchanged.
    """
    assert not record.cut
    await decoder.prepare([record])
    key, value = [await _load_part(record, part, decoder, registry) for part in RecordPart]
    return ResendDraft(
        record, key, value, frozenset(record.headers).difference(decoder.masked_headers(record))
    )


async def _load_part(
    record: Record, part: RecordPart, decoder: Decoder, registry: RegistryClient | None
) -> EditablePart:
    """Return the record's key or value in editable form, or as read-only with the reason."""
    data, has_lines = (record.key, False) if part is RecordPart.KEY else (record.value, True)
    if data is None:
        return schemaless_part(None, has_lines=has_lines)
    if decoder.is_masked(record.topic, part, record.headers):
        return read_only_part(data, "it is masked")
    if len(data) > MAX_EDITABLE_BYTES:
        return read_only_part(data, f"it is larger than {format_limit(MAX_EDITABLE_BYTES)}")
    schema = decoder.writer_schema(record, part)
    reading = decoder.read_part(record, part)
    if schema is None or not reading.is_by_schema:
        is_number = decoder.sampled_form(data, record.topic, part, record.headers) is not None
        if schema is None and (is_number or detect_writer_schema(data, part, record.headers) is None):
            return schemaless_part(data, has_lines=has_lines)
        return read_only_part(
            data, reading.note or "it appears to use a schema, but no Schema Registry is configured"
        )
    load_encoder = partial(load_matching_encoder, registry, schema, data, reading.type_name)
    encoder = await daemon_thread.start(load_encoder, "read a schema")
    try:
        if isinstance(encoder, Exception):
            raise encoder
        return schema_encoded_part(data, reading, encoder, has_lines=has_lines)
    except (RegistryError, ConfigError, ValueError) as error:
        return read_only_part(data, str(error))
