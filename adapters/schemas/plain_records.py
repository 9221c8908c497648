"""Detects a record that is about to be written as plain text, although its topic has a schema."""

import asyncio
from collections.abc import Iterable
from contextlib import suppress
from functools import partial
from typing import Final, NamedTuple

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.schema_file import find_schema_file
from ktui.adapters.common.schema_ids import ID_HEADERS, has_schema_prefix
from ktui.adapters.records.decoding.registry_client import RegistryClient
from ktui.adapters.records.writing.new_records import NewRecord
from ktui.adapters.schemas.subjects import NotInRegistryError, call_registry

_LOOKUP_TIMEOUT_S: Final = 3.0


class TopicSchemas(NamedTuple):
    """The parts of a topic's records that have a subject in the registry."""

    parts: tuple[RecordPart, ...] = ()
    url: str = ""
    """The registry's URL without credentials."""
    failure: str = ""
    """Why a subject could not be looked up, or an empty string."""

    def unencoded(self, record: NewRecord) -> list[RecordPart]:
        """Return the parts that have a subject, but no schema ID in this record."""
        return [
            part
            for part in self.parts
            if (given := record.key if part is RecordPart.KEY else record.value) is not None
            and not has_schema_prefix(given)
            and all(name != ID_HEADERS[part] for name, _ in record.headers)
        ]


async def look_up_schemas(target: ConnectionConfig, topic: str) -> TopicSchemas:
    """Look up the topic's subjects in the target's registry, if it has one. A schema file takes a subject's place."""
    if not (url := target.schema_registry):
        return TopicSchemas()
    found = []
    shown_url = ""
    failure = ""
    try:
        registry = RegistryClient(url, _LOOKUP_TIMEOUT_S, target.via, target.registry_trust(url))
        shown_url = registry.url
        async with asyncio.timeout(_LOOKUP_TIMEOUT_S):
            for part in (RecordPart.VALUE, RecordPart.KEY):
                if find_schema_file(target.schema_files, topic, part) is None:
                    with suppress(NotInRegistryError):
                        await call_registry(partial(registry.newest, f"{topic}-{part}"))
                        found.append(part)
    except (AdapterError, TimeoutError) as error:
        reason = str(error).rstrip(".") or "the registry did not respond"
        failure = f"Could not check whether {topic} has a schema: {reason}."
    return TopicSchemas(tuple(found), shown_url, failure)


def describe_unencoded(topic: str, parts: Iterable[RecordPart]) -> str:
    """Return the warning for a record that lacks the schema of these parts."""
    subjects = " and ".join(f"{topic}-{part}" for part in parts)
    return f"The registry has a schema for {subjects}, so consumers may fail on plain text."
