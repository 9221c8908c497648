"""Describes the failures of a read that a damaged log can cause."""

from typing import Final

from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import AdapterError, RequestError

TRUNCATED_SEGMENT_HINT: Final = "if the broker is otherwise healthy, check its log for a truncated segment"
"""A broker closes the connection when a segment file is shorter than the size that it has announced."""


def describe_lookup_failure(error: AdapterError) -> str:
    """Return why a tail's start offset is unknown, and how to avoid a lookup that has met damage."""
    if isinstance(error, RequestError) and error.code == ErrorCode.CORRUPT_MESSAGE:
        return "the broker found a corrupt batch while looking up the start; start at `earliest` with a `time>=` filter"
    return str(error)
