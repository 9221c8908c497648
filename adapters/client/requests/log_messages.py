"""Field tables for Fetch and FetchSnapshot, limited to what a client outside the KRaft quorum needs.

kio would create sixteen classes before the first request, and copy each response of eight megabytes.
"""

from __future__ import annotations

import struct
from types import SimpleNamespace
from typing import Final

from ktui.adapters.client.protocol.plain_messages import (
    DURATION,
    INT8,
    INT16,
    INT32,
    INT64,
    RECORDS,
    TEXT,
    UINT16,
    UUID,
    WireField,
    WireMessage,
    WireType,
    struct_array,
    struct_of,
)

NO_NODE_ID: Final = -1
"""The replica ID of a client outside the quorum, and the ID of an unknown leader."""
_LAST_WITH_REPLICA: Final = 14
_REPLICA: Final = WireType(
    INT32.read, lambda value, version, _: struct.pack(">i", value) if version <= _LAST_WITH_REPLICA else b""
)
"""The replica ID field. Later versions of Fetch move it to a tagged field, which only quorum members write."""
_LEADER: Final = struct_of(WireField("leader_id", INT32), WireField("leader_epoch", INT32))
_NO_LEADER: Final = SimpleNamespace(leader_id=NO_NODE_ID, leader_epoch=NO_NODE_ID)
_END: Final = struct_of(WireField("epoch", INT32), WireField("end_offset", INT64))
_SNAPSHOT: Final = struct_of(WireField("end_offset", INT64), WireField("epoch", INT32))
_NO_POSITION: Final = SimpleNamespace(epoch=-1, end_offset=-1)
_NODE: Final = WireField("node_id", INT32), WireField("host", TEXT)

FETCH: Final = WireMessage(
    versions=range(13, 19),  # controllers require the topic ID from Kafka 3.1 on
    flexible_from=12,
    request=(
        WireField("cluster_id", TEXT, tag=0),
        WireField("replica_id", _REPLICA, default=NO_NODE_ID),
        WireField("max_wait", DURATION),
        WireField("min_bytes", INT32, default=1),
        WireField("max_bytes", INT32),
        WireField("isolation_level", INT8, default=0),
        WireField("session_id", INT32, default=0),
        WireField("session_epoch", INT32, default=-1),
        WireField(
            "topics",
            struct_array(
                WireField("topic_id", UUID),
                WireField(
                    "partitions",
                    struct_array(
                        WireField("partition", INT32, default=0),
                        WireField("current_leader_epoch", INT32),
                        WireField("fetch_offset", INT64),
                        WireField("last_fetched_epoch", INT32),
                        WireField("log_start_offset", INT64, default=-1),
                        WireField("partition_max_bytes", INT32),
                        WireField("high_watermark", INT64, since=18, tag=1),
                    ),
                ),
            ),
        ),
        WireField("forgotten_topics_data", struct_array(), default=()),
        WireField("rack_id", TEXT, default=""),
    ),
    answer=(
        WireField("throttle_time", DURATION),
        WireField("error_code", INT16),
        WireField("session_id", INT32),
        WireField(
            "topics",
            struct_array(
                WireField("topic_id", UUID),
                WireField(
                    "partitions",
                    struct_array(
                        WireField("partition_index", INT32),
                        WireField("error_code", INT16),
                        WireField("high_watermark", INT64),
                        WireField("last_stable_offset", INT64),
                        WireField("log_start_offset", INT64),
                        WireField("diverging_epoch", _END, tag=0, default=_NO_POSITION),
                        WireField("current_leader", _LEADER, tag=1, default=_NO_LEADER),
                        WireField("snapshot_id", _SNAPSHOT, tag=2, default=_NO_POSITION),
                        WireField(
                            "aborted_transactions",
                            struct_array(WireField("producer_id", INT64), WireField("first_offset", INT64)),
                        ),
                        WireField("preferred_read_replica", INT32),
                        WireField("records", RECORDS),
                    ),
                ),
            ),
        ),
        WireField(
            "node_endpoints",
            struct_array(*_NODE, WireField("port", INT32), WireField("rack", TEXT)),
            since=16,
            tag=0,
            default=(),
        ),
    ),
)

FETCH_SNAPSHOT: Final = WireMessage(
    versions=range(2),
    flexible_from=0,
    request=(
        WireField("cluster_id", TEXT, tag=0),
        WireField("replica_id", INT32, default=NO_NODE_ID),
        WireField("max_bytes", INT32),
        WireField(
            "topics",
            struct_array(
                WireField("name", TEXT),
                WireField(
                    "partitions",
                    struct_array(
                        WireField("partition", INT32, default=0),
                        WireField("current_leader_epoch", INT32),
                        WireField("snapshot_id", _SNAPSHOT),
                        WireField("position", INT64),
                    ),
                ),
            ),
        ),
    ),
    answer=(
        WireField("throttle_time", DURATION),
        WireField("error_code", INT16),
        WireField(
            "topics",
            struct_array(
                WireField("name", TEXT),
                WireField(
                    "partitions",
                    struct_array(
                        WireField("index", INT32),
                        WireField("error_code", INT16),
                        WireField("snapshot_id", _SNAPSHOT),
                        WireField("current_leader", _LEADER, tag=0, default=_NO_LEADER),
                        WireField("size", INT64),
                        WireField("position", INT64),
                        WireField("records", RECORDS),
                    ),
                ),
            ),
        ),
        WireField(
            "node_endpoints", struct_array(*_NODE, WireField("port", UINT16)), since=1, tag=0, default=()
        ),
    ),
)
