"""Requests and decodes the metadata of topics by name. Brokers log a denial only for such a request."""

from collections.abc import Sequence
from dataclasses import replace

from ktui.adapters.client.connections.gate.denials import Denials
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import error_for_code
from ktui.adapters.client.requests.metadata.decoder import MetadataDecoder, NamedMetadata, run_steps
from ktui.adapters.client.requests.metadata.request import API_KEY, fetch_metadata


async def read_named_metadata(link: Link, names: Sequence[str]) -> NamedMetadata:
    """Return the brokers, and each topic or its error code."""
    denials = Denials(link, API_KEY, "topic", names)
    response = await run_steps(MetadataDecoder().decode_named(await fetch_metadata(link, denials.to_request)))
    denials.record({name: error_for_code(code) for name, code in response.topic_errors.items()})
    remembered = {name: error.code for name, error in denials.remembered.items()}
    return replace(response, topic_errors={**response.topic_errors, **remembered})
