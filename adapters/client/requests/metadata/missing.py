"""Determines whether topics that a full Metadata response omitted were deleted or are hidden by ACLs."""

from collections.abc import Sequence
from dataclasses import field

from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.metadata.decoder import MetadataDecoder, run_steps
from ktui.adapters.client.requests.metadata.request import fetch_metadata
from ktui.frozen import mutable


@mutable
class MissingNames:
    """The topics omitted from a full Metadata response, split into deleted (`gone`) and unauthorized (`hidden`).

    Nothing is known yet about a name that is in neither list.
    """

    gone: list[str] = field(default_factory=list)
    hidden: list[str] = field(default_factory=list)


async def classify_missing_topics(link: Link, names: Sequence[str]) -> MissingNames:
    """Request these topics by name to learn which were deleted and which are hidden by ACLs.

    If the principal may describe no topic, deleted topics also appear as hidden.
    """
    missing = MissingNames()
    raw = await fetch_metadata(link, names)
    for name, code in (await run_steps(MetadataDecoder().decode_named(raw))).topic_errors.items():
        if code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
            missing.gone.append(name)
        elif code == ErrorCode.TOPIC_AUTHORIZATION_FAILED:
            missing.hidden.append(name)
    return missing
