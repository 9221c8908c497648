"""Functions that ktui no longer has. Point their tests at the live code, and delete this file."""

from __future__ import annotations

from ktui.adapters.common.exact_json import parse_json_last_wins
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.record import Record
from ktui.tui.exports.record_json import Json, _build_document


def record_document(record: Record, decoder: Decoder | None = None) -> Json:
    """Convert a record to a JSON object without loss, using `{"base64": …}` for bytes that are not UTF-8.

    Masked parts are text and are listed in `masked`. If a schema applies, `decoded` holds the decoded JSON and
    type name, or the reason that decoding failed. A missing timestamp is null. A value that the console holds
    only in part is listed in `truncated`.
    """
    document, decoded = _build_document(record, decoder)
    if decoded:
        document["decoded"] = {name: parse_json_last_wins(text) for name, text in decoded.items()}
    return document
