"""Checks that the target's registry has the schemas of the records that `produce` or a restore copies."""

import shlex
from collections.abc import Collection
from functools import partial
from itertools import islice
from typing import Final

from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.harm_evidence import Unread
from ktui.adapters.changes.harms import HARMLESS, Findings, Harm, HarmKind, IfUnmeasured, Unmeasured
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import AdapterError, GuardError
from ktui.adapters.records.decoding.registry_client import SchemaId
from ktui.adapters.records.writing.new_records import line_prefix
from ktui.adapters.schemas.copied_ids import CopiedIds, Specimen, fetch_schema
from ktui.adapters.schemas.subjects import SubjectRegistry, call_registry

_MAX_LISTED: Final = 5


def open_registry(target: ConnectionConfig, url: str) -> SubjectRegistry:
    """Create a client with the target's timeout, tunnel and CAs. Raises ConfigError if the URL is invalid."""
    return SubjectRegistry(url, target.timeout_s, target.via, target.registry_trust(url))


async def resolve_copied_schema(ids: CopiedIds, specimen: Specimen) -> Findings:
    """Look up the target's ID for a line's schema. Raises GuardError if the registry lacks that schema.

    If the registry cannot be read, this line and later ones keep their IDs, which the user must confirm.
    """
    source = specimen.source
    start = f"{line_prefix(specimen.line)}The {source.part} was written with schema {source.id}"
    try:
        if await call_registry(partial(ids.resolve if source.fingerprint else ids.keep_id, specimen)):
            return HARMLESS
    except AdapterError as error:
        ids.give_up()
        message = f"{start}, which may be another schema in the target's registry."
        return (_unmeasured(message, ids.url, error),)
    if not source.fingerprint:  # No other ID can be shown to be the same schema.
        message = (
            f"{start}, which the target's registry lacks or has in another format. Consumers would fail on the "
            "record. To convert the records to the topic's latest schema, add --schema-registry."
        )
        return (Harm(HarmKind.WRITE_MALFORMED_RECORDS, message, "schema IDs"),)
    command = f"ktui schema register {ids.topic}-{source.part} FILE --schema-registry {shlex.quote(ids.url)}"
    raise GuardError(
        GuardName.SCHEMA,
        f"{start} of another registry, and the target's registry lacks that schema. Consumers would fail on the "
        f"record or misread it. Save the source's schema in FILE, and run `{command}`. To convert the records to "
        "the topic's latest schema instead, add --schema-registry.",
    )


async def check_restored_ids(
    registry: SubjectRegistry, topic: str, ids: Collection[tuple[RecordPart, SchemaId]], *, has_more: bool
) -> Findings:
    """Check that the registry has each ID of a backup. A backup has no schemas, so they cannot be compared."""

    def find_missing() -> list[SchemaId]:
        missing = (one for part, one in ids if fetch_schema(registry.client, topic, part, one) is None)
        return list(dict.fromkeys(islice(missing, _MAX_LISTED)))

    doubt = "The backup is from another cluster, and the target's registry may lack its schema IDs."
    try:
        missing = await call_registry(find_missing)
    except AdapterError as error:
        return (_unmeasured(doubt, registry.url, error),)
    if not missing:
        return (
            (_unmeasured(doubt, registry.url, f"the backup has over {len(ids):,} IDs"),)
            if has_more
            else HARMLESS
        )
    message = (
        f"The backup is from another cluster, and has schema IDs that {registry.url} lacks, such as "
        f"{', '.join(map(str, missing))}. Consumers of {topic} would fail on those records. Import the schemas with "
        "their IDs, or copy the records with `ktui tail --json` and `ktui produce --json`, which translate the IDs."
    )
    return (Harm(HarmKind.WRITE_MALFORMED_RECORDS, message, "schema IDs"),)


def _unmeasured(message: str, url: str, cause: object) -> Unmeasured:
    unread = Unread(f"the schemas in {url}", "read access to the registry", str(cause))
    return Unmeasured(
        Harm(HarmKind.WRITE_MALFORMED_RECORDS, message, "schema IDs"), unread, IfUnmeasured.CONFIRM
    )
