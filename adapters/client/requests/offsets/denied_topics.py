"""Sends an encoded ListOffsets request without the topics that were recently denied.

ZooKeeper and the metadata log also list the topics that the principal may not describe.
"""

import struct
from collections.abc import Callable, Iterable
from typing import Final

from ktui.adapters.client.connections.gate.denials import Denials
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code
from ktui.adapters.client.requests.offsets import wire
from ktui.adapters.client.requests.offsets.table import decode
from ktui.adapters.common.steps import run_steps

_DENIED: Final = ErrorCode.TOPIC_AUTHORIZATION_FAILED
_DENIED_ROW: Final = struct.pack(">hqq", _DENIED, -1, -1)
"""The error, timestamp and offset of a denied partition. Searching for them saves decoding every response twice."""


async def request_offsets[Entries: Iterable[wire.OffsetsEntry]](
    link: Link,
    version: int,
    entries: Entries,
    encode: Callable[[Entries | list[wire.OffsetsEntry]], bytes],
) -> bytes:
    """Return the undecoded response for all entries. `encode` gets `entries` itself unless some are left out."""
    denials = Denials(link, wire.API_KEY, "topic", [name for name, _ in entries])
    denied = [entry for entry in entries if entry[0] in denials.remembered] if denials.remembered else []
    body = encode([entry for entry in entries if entry[0] not in denials.remembered] if denied else entries)
    data = await link.request(
        wire.API_KEY, version, body, is_flexible=wire.offsets_format(version).is_flexible
    )
    denials.record(dict.fromkeys(await _denied_names(version, data), error_for_code(_DENIED)))
    return wire.offsets_format(version).with_errors(data, denied, _DENIED) if denied else data


async def _denied_names(version: int, data: bytes) -> list[str]:
    if _DENIED_ROW not in data:
        return []
    rows = (await run_steps(decode(version, data))).answer.rows
    return [name for name, first, end in rows.topics if _DENIED in rows.errors[first:end]]
