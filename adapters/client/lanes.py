"""The lane that each kind of request travels on."""

from collections.abc import Mapping
from typing import Final

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.lane import Lane

_READS: Final[Mapping[Lane, tuple[ApiKey, ...]]] = {
    Lane.READ: (
        ApiKey.API_VERSIONS, ApiKey.SASL_HANDSHAKE, ApiKey.METADATA, ApiKey.DESCRIBE_CLUSTER,
        ApiKey.DESCRIBE_TOPIC_PARTITIONS, ApiKey.FIND_COORDINATOR, ApiKey.LIST_OFFSETS, ApiKey.DESCRIBE_PRODUCERS,
    ),
    Lane.BULK: (
        ApiKey.DESCRIBE_CONFIGS, ApiKey.DESCRIBE_ACLS, ApiKey.DESCRIBE_CLIENT_QUOTAS,
        ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS,
    ),
    Lane.LOG_DIRS: (ApiKey.DESCRIBE_LOG_DIRS,),
    Lane.FETCH: (ApiKey.FETCH,),
    Lane.GROUPS: (
        ApiKey.LIST_GROUPS, ApiKey.DESCRIBE_GROUPS, ApiKey.OFFSET_FETCH, ApiKey.CONSUMER_GROUP_DESCRIBE,
        ApiKey.SHARE_GROUP_DESCRIBE, ApiKey.STREAMS_GROUP_DESCRIBE, ApiKey.DESCRIBE_SHARE_GROUP_OFFSETS,
        ApiKey.LIST_TRANSACTIONS, ApiKey.DESCRIBE_TRANSACTIONS,
    ),
    Lane.FORWARD: (ApiKey.DESCRIBE_QUORUM, ApiKey.LIST_PARTITION_REASSIGNMENTS),
}  # fmt: skip
_LANES: Final = {api: lane for lane, apis in _READS.items() for api in apis}


def lane_for(api: ApiKey, *, is_large: bool = False) -> Lane:
    """Return the lane for a request. All but the known reads use a lane that never resends."""
    if api not in _LANES:
        return Lane.PRODUCE if api is ApiKey.PRODUCE else Lane.ADMIN
    return Lane.WHOLE if is_large else _LANES[api]
