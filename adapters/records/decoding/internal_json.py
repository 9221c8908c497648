"""Rendering of the records of `__consumer_offsets`, `__transaction_state` and MirrorMaker's binary topics as JSON."""

import json
from base64 import b64encode, urlsafe_b64encode
from functools import lru_cache
from typing import Any, Final
from uuid import UUID

from ktui.adapters.cluster.mirror_topics import HEARTBEATS_TOPIC, MirrorLog, parse_mirror_topic
from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC, TRANSACTION_TOPIC
from ktui.adapters.common.decoded_text import DecodedText, RecordPart, TextForm
from ktui.adapters.common.errors import ProtocolError
from ktui.adapters.records.decoding.internal_records import (
    Fields,
    read_embedded,
    read_key,
    read_value,
)
from ktui.adapters.records.decoding.mirror_records import decode_checkpoint, decode_heartbeat, decode_sync
from ktui.adapters.records.record import Record

DECODED_INTERNAL_TOPICS: Final = frozenset({OFFSETS_TOPIC, TRANSACTION_TOPIC})
_STATUS: Final = "transactionStatus"
_STATUSES: Final = (
    "Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "Dead",
    "PrepareEpochFence",
)  # fmt: skip
"""The transaction state names, indexed by their IDs in `TransactionState.java`."""
_OFFSETS: Final = ("upstreamOffset", "downstreamOffset")
_MIRROR_FORMATS: Final = {
    MirrorLog.SYNCS: ("OffsetSync", decode_sync, ("topic", "partition"), _OFFSETS),
    MirrorLog.CHECKPOINTS: (
        "Checkpoint",
        decode_checkpoint,
        ("group", "topic", "partition"),
        (*_OFFSETS, "metadata"),
    ),
    MirrorLog.HEARTBEATS: (
        "Heartbeat",
        decode_heartbeat,
        ("sourceClusterAlias", "targetClusterAlias"),
        ("timestamp",),
    ),
}
"""For each kind of topic, the name of its record type, its decoder, and the fields of its keys and its values."""


def read_internal_record(record: Record, part: RecordPart) -> DecodedText | None:
    """Decode the key or value of an internal Kafka record to JSON.

    Returns None for other topics, and for records that are truncated, malformed or of an unknown type.
    """
    data = record.key if part is RecordPart.KEY else record.value
    if record.key is None or data is None or record.cut:
        return None
    if record.topic not in DECODED_INTERNAL_TOPICS:
        log = _binary_mirror_log(record.topic)
        return None if log is None else _read_mirror_record(log, record.key, record.value or b"", part)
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
    return _as_json(fields, kind.name)


def may_have_internal_records(topic: str) -> bool:
    """Return whether `read_internal_record` applies. An application's topic can have a name like `heartbeats` too."""
    return topic in DECODED_INTERNAL_TOPICS or _binary_mirror_log(topic) is not None


@lru_cache(maxsize=256)
def _binary_mirror_log(topic: str) -> MirrorLog | None:
    internal = parse_mirror_topic(topic)
    log = MirrorLog.HEARTBEATS if topic == HEARTBEATS_TOPIC else internal and internal.log
    return log if log in _MIRROR_FORMATS else None


def _read_mirror_record(log: MirrorLog, key: bytes, value: bytes, part: RecordPart) -> DecodedText | None:
    schema, decode, key_names, value_names = _MIRROR_FORMATS[log]
    if (decoded := decode(key, value)) is None:
        return None
    fields = dict(zip((*key_names, *value_names), decoded, strict=True))
    names = key_names if part is RecordPart.KEY else value_names
    return _as_json({name: fields[name] for name in names}, schema)


def _as_json(fields: Fields, schema: str) -> DecodedText:
    text = json.dumps(fields, ensure_ascii=False, default=_json_default, separators=(",", ":"))
    return DecodedText(text, TextForm.KAFKA, schema=schema)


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
