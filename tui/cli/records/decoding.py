"""Creates the record decoder for a command."""

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.data_formats import (
    TEXT_FORMATS,
    RecordFormats,
)
from ktui.adapters.dlq.masks import DeadLetterMasks
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.schemas import create_schema_registry


def create_decoder(target: ConnectionConfig, formats: RecordFormats = TEXT_FORMATS) -> Decoder:
    """Create a decoder with the target's Schema Registry, schema files, decoder commands and masks."""
    url = target.schema_registry
    registry = create_schema_registry(url, target.via, target.registry_trust(url), target.schema_files)
    masks = DeadLetterMasks(target.mask_rules)
    return Decoder(registry, masks, formats=formats, commands=target.decoder_commands).for_whole_records()
