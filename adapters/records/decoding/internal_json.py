"""Rendering of `__consumer_offsets` and `__transaction_state` records as JSON."""

from __future__ import annotations

import json
from base64 import b64encode, urlsafe_b64encode
from typing import Any, Final
from uuid import UUID

from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC, TRANSACTION_TOPIC
from ktui.adapters.common.decoded_text import DecodedText, RecordPart, TextForm
from ktui.adapters.common.errors import ProtocolError
from ktui.adapters.records.decoding.internal_records import (
    Fields,
    read_embedded,
    read_key,
    read_value,
)
from ktui.adapters.records.record import Record

DECODED_INTERNAL_TOPICS: Final = frozenset({OFFSETS_TOPIC, TRANSACTION_TOPIC})
_STATUS: Final = "transactionStatus"
_STATUSES: Final = (
    "Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "Dead",
    "PrepareEpochFence",
)  # fmt: skip
"""The transaction state names, indexed by their IDs in `TransactionState.java`."""


def read_internal_record(record: Record, part: RecordPart) -> DecodedText | None:
    """Decode the key or value of an internal Kafka record to JSON.

    Returns None for other topics, and for records that are truncated, malformed or of an unknown type.
    """
    data = record.key if part is RecordPart.KEY else record.value
    if record.topic not in DECODED_INTERNAL_TOPICS or record.key is None or data is None or record.cut:
        return None
    try:
        key = read_key(record.topic, record.key)
        if key is None:
            return None
        kind = key.kind
        fields = (
            {**key.fields, "type": kind.name}
            if part is RecordPart.KEY
            else _expand_fields(read_value(kind, data))
        )
    except ProtocolError:
        return None
    return DecodedText(
        json.dumps(fields, ensure_ascii=False, default=_json_default, separators=(",", ":")),
        TextForm.KAFKA,
        schema=kind.name,
    )


def _expand_fields(fields: Fields) -> Fields:
    """Decode the subscriptions and assignments of classic group members, and name the transaction state."""
    if fields.get("protocolType") == "consumer":
        for member in fields["members"]:
            member |= {name: read_embedded(name, member[name]) for name in ("subscription", "assignment")}
    status: int = fields.get(_STATUS, -1)
    return fields | {_STATUS: _STATUSES[status]} if 0 <= status < len(_STATUSES) else fields


def _json_default(value: Any) -> str:
    """Encode a UUID or bytes as base64 for JSON output. UUIDs use Kafka's unpadded URL-safe form."""
    if isinstance(value, UUID):
        return urlsafe_b64encode(value.bytes).rstrip(b"=").decode("ascii")
    return b64encode(value).decode("ascii")
