"""Topics that a response about all of them left out: gone, or not to be described by this principal."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field

from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_code_list import ErrorCode
from ktui.adapters.client.requests.metadata.decoder import MetadataDecoder, in_steps
from ktui.adapters.client.requests.metadata.request import fetch_metadata


@dataclass(slots=True)
class MissingNames:
    """Names that a response about all topics left out. Of the others nothing is known yet."""

    gone: list[str] = field(default_factory=list)
    hidden: list[str] = field(default_factory=list)


async def missing_names(link: Link, names: Sequence[str]) -> MissingNames:
    """Which they are, by asking for them. Where no topic may be described, those that are gone are hidden as well."""
    found = MissingNames()
    raw = await fetch_metadata(link, names)
    for name, code in (await in_steps(MetadataDecoder().named(raw))).topic_errors.items():
        if code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
            found.gone.append(name)
        elif code == ErrorCode.TOPIC_AUTHORIZATION_FAILED:
            found.hidden.append(name)
    return found
