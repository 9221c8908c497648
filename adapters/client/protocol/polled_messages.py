"""Field tables for the requests that are polled, from Kafka's message definitions and with kio's field names."""

from typing import Final

from ktui.adapters.client.protocol.plain_messages import (
    BOOL,
    DURATION,
    INT8,
    INT16,
    INT32,
    INT64,
    TEXT,
    TIMESTAMP,
    UINT16,
    UUID,
    WireField,
    WireMessage,
    array,
    nullable_array,
    nullable_struct,
    struct_array,
)

_TEXTS: Final = array(TEXT, least_bytes=1)
_IDS: Final = array(INT32, least_bytes=4)
_ERROR: Final = WireField("error_code", INT16)
_THROTTLED: Final = WireField("throttle_time", DURATION)

_LIST_OFFSETS: Final = WireMessage(
    versions=range(1, 12),
    flexible_from=6,
    request=(
        WireField("replica_id", INT32),
        WireField("isolation_level", INT8, 2),
        WireField(
            "topics",
            struct_array(
                WireField("name", TEXT),
                WireField(
                    "partitions",
                    struct_array(
                        WireField("partition_index", INT32),
                        WireField("current_leader_epoch", INT32, 4, default=-1),
                        WireField("timestamp", INT64),
                    ),
                ),
            ),
        ),
        WireField("timeout", DURATION, 10),
    ),
    answer=(
        WireField("throttle_time", DURATION, 2),
        WireField(
            "topics",
            struct_array(
                WireField("name", TEXT),
                WireField(
                    "partitions",
                    struct_array(
                        WireField("partition_index", INT32),
                        _ERROR,
                        WireField("timestamp", INT64),
                        WireField("offset", INT64),
                        WireField("leader_epoch", INT32, 4),
                    ),
                ),
            ),
        ),
    ),
)

_LIST_GROUPS: Final = WireMessage(
    versions=range(6),
    flexible_from=3,
    request=(
        WireField("states_filter", _TEXTS, 4, default=()),
        WireField("types_filter", _TEXTS, 5, default=()),
    ),
)

_API_VERSIONS: Final = WireMessage(
    versions=range(6),
    flexible_from=3,
    request=(
        WireField("client_software_name", TEXT, 3),
        WireField("client_software_version", TEXT, 3),
        WireField("cluster_id", TEXT, 5),
        WireField("node_id", INT32, 5, default=-1),
    ),
    answer=(
        _ERROR,
        WireField(
            "api_keys",
            struct_array(
                WireField("api_key", INT16), WireField("min_version", INT16), WireField("max_version", INT16)
            ),
        ),
        WireField("throttle_time", DURATION, 1),
        WireField(
            "supported_features",
            struct_array(
                WireField("name", TEXT), WireField("min_version", INT16), WireField("max_version", INT16)
            ),
            since=3,
            tag=0,
            default=(),
        ),
        WireField("finalized_features_epoch", INT64, since=3, tag=1, default=-1),
        WireField(
            "finalized_features",
            struct_array(
                WireField("name", TEXT),
                WireField("max_version_level", INT16),
                WireField("min_version_level", INT16),
            ),
            since=3,
            tag=2,
            default=(),
        ),
        WireField("zk_migration_ready", BOOL, since=3, tag=3, default=False),
    ),
)

_NAME_AND_VALUE: Final = (WireField("name", TEXT), WireField("value", TEXT))
_RESOURCE: Final = (WireField("resource_type", INT8), WireField("resource_name", TEXT))
_CONFIGS: Final = struct_array(
    *_NAME_AND_VALUE,
    WireField("read_only", BOOL),
    WireField("config_source", INT8),
    WireField("is_sensitive", BOOL),
    WireField("synonyms", struct_array(*_NAME_AND_VALUE, WireField("source", INT8))),
    WireField("config_type", INT8, 3),
    WireField("documentation", TEXT, 3),
)

_DESCRIBE_CONFIGS: Final = WireMessage(
    versions=range(1, 5),
    flexible_from=4,
    request=(
        WireField("resources", struct_array(*_RESOURCE, WireField("configuration_keys", _TEXTS))),
        WireField("include_synonyms", BOOL, default=False),
        WireField("include_documentation", BOOL, 3, default=False),
    ),
    answer=(
        _THROTTLED,
        WireField(
            "results",
            struct_array(
                _ERROR, WireField("error_message", TEXT), *_RESOURCE, WireField("configs", _CONFIGS)
            ),
        ),
    ),
)

_DESCRIBE_LOG_DIRS: Final = WireMessage(
    versions=range(1, 6),
    flexible_from=2,
    request=(WireField("topics", struct_array(WireField("topic", TEXT), WireField("partitions", _IDS))),),
)

_LIST_REASSIGNMENTS: Final = WireMessage(
    versions=range(1),
    flexible_from=0,
    request=(
        WireField("timeout", DURATION),
        WireField("topics", struct_array(WireField("name", TEXT), WireField("partition_indexes", _IDS))),
    ),
    answer=(
        _THROTTLED,
        _ERROR,
        WireField("error_message", TEXT),
        WireField(
            "topics",
            struct_array(
                WireField("name", TEXT),
                WireField(
                    "partitions",
                    struct_array(
                        WireField("partition_index", INT32),
                        WireField("replicas", _IDS),
                        WireField("adding_replicas", _IDS),
                        WireField("removing_replicas", _IDS),
                    ),
                ),
            ),
        ),
    ),
)

_REPLICA_STATES: Final = struct_array(
    WireField("replica_id", INT32),
    WireField("replica_directory_id", UUID, 2),
    WireField("log_end_offset", INT64),
    WireField("last_fetch_timestamp", INT64, 1),
    WireField("last_caught_up_timestamp", INT64, 1),
)

_DESCRIBE_QUORUM: Final = WireMessage(
    versions=range(3),
    flexible_from=0,
    request=(
        WireField(
            "topics",
            struct_array(
                WireField("topic_name", TEXT),
                WireField("partitions", struct_array(WireField("partition_index", INT32))),
            ),
        ),
    ),
    answer=(
        _ERROR,
        WireField("error_message", TEXT, 2),
        WireField(
            "topics",
            struct_array(
                WireField("topic_name", TEXT),
                WireField(
                    "partitions",
                    struct_array(
                        WireField("partition_index", INT32),
                        _ERROR,
                        WireField("error_message", TEXT, 2),
                        WireField("leader_id", INT32),
                        WireField("leader_epoch", INT32),
                        WireField("high_watermark", INT64),
                        WireField("current_voters", _REPLICA_STATES),
                        WireField("observers", _REPLICA_STATES),
                    ),
                ),
            ),
        ),
        WireField(
            "nodes",
            struct_array(
                WireField("node_id", INT32),
                WireField(
                    "listeners",
                    struct_array(WireField("name", TEXT), WireField("host", TEXT), WireField("port", UINT16)),
                ),
            ),
            since=2,
        ),
    ),
)

_DESCRIBE_CLUSTER: Final = WireMessage(
    versions=range(3),
    flexible_from=0,
    request=(
        WireField("include_cluster_authorized_operations", BOOL),
        WireField("endpoint_type", INT8, 1),
        WireField("include_fenced_brokers", BOOL, 2),
    ),
    answer=(
        _THROTTLED,
        _ERROR,
        WireField("error_message", TEXT),
        WireField("endpoint_type", INT8, 1),
        WireField("cluster_id", TEXT),
        WireField("controller_id", INT32),
        WireField(
            "brokers",
            struct_array(
                WireField("broker_id", INT32),
                WireField("host", TEXT),
                WireField("port", INT32),
                WireField("rack", TEXT),
                WireField("is_fenced", BOOL, 2),
            ),
        ),
        WireField("cluster_authorized_operations", INT32),
    ),
)

# kio rejects the start time of -1, which every producer has before its first transaction.
_DESCRIBE_TRANSACTIONS: Final = WireMessage(
    versions=range(1),
    flexible_from=0,
    request=(WireField("transactional_ids", _TEXTS),),
    answer=(
        _THROTTLED,
        WireField(
            "transaction_states",
            struct_array(
                _ERROR,
                WireField("transactional_id", TEXT),
                WireField("transaction_state", TEXT),
                WireField("transaction_timeout", DURATION),
                WireField("transaction_start_time", TIMESTAMP),
                WireField("producer_id", INT64),
                WireField("producer_epoch", INT16),
                WireField("topics", struct_array(WireField("topic", TEXT), WireField("partitions", _IDS))),
            ),
        ),
    ),
)

_CURSOR: Final = nullable_struct(WireField("topic_name", TEXT), WireField("partition_index", INT32))
_PARTITIONS_WITH_ELR: Final = struct_array(
    _ERROR,
    WireField("partition_index", INT32),
    WireField("leader_id", INT32),
    WireField("leader_epoch", INT32),
    WireField("replica_nodes", _IDS),
    WireField("isr_nodes", _IDS),
    WireField("eligible_leader_replicas", nullable_array(INT32, least_bytes=4)),
    WireField("last_known_elr", nullable_array(INT32, least_bytes=4)),
    WireField("offline_replicas", _IDS),
)

_DESCRIBE_TOPIC_PARTITIONS: Final = WireMessage(
    versions=range(1),
    flexible_from=0,
    request=(
        WireField("topics", struct_array(WireField("name", TEXT))),
        WireField("response_partition_limit", INT32),
        WireField("cursor", _CURSOR),
    ),
    answer=(
        _THROTTLED,
        WireField(
            "topics",
            struct_array(
                _ERROR,
                WireField("name", TEXT),
                WireField("topic_id", UUID),
                WireField("is_internal", BOOL),
                WireField("partitions", _PARTITIONS_WITH_ELR),
                WireField("topic_authorized_operations", INT32),
            ),
        ),
        WireField("next_cursor", _CURSOR),
    ),
)

MESSAGES_BY_API_KEY: Final = {
    2: _LIST_OFFSETS,
    16: _LIST_GROUPS,
    18: _API_VERSIONS,
    32: _DESCRIBE_CONFIGS,
    35: _DESCRIBE_LOG_DIRS,
    46: _LIST_REASSIGNMENTS,
    55: _DESCRIBE_QUORUM,
    60: _DESCRIBE_CLUSTER,
    65: _DESCRIBE_TRANSACTIONS,
    75: _DESCRIBE_TOPIC_PARTITIONS,
}
