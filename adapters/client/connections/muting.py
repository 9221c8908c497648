"""Tracks how long a broker ignores a connection after a throttled response (KIP-219).

A request that is sent meanwhile waits in the socket. It would time out, and a change would be applied afterwards.
"""

import asyncio
from contextvars import ContextVar
from math import ceil, inf
from typing import Final

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.connection import Connection
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.request_frames import RawRequest
from ktui.adapters.client.protocol.error_codes import ErrorCode, ThrottledError
from ktui.adapters.common.request_errors import MutedError

_THROTTLE_TIME_AT: Final[dict[int, int]] = {ApiKey.OFFSET_DELETE: 2, **dict.fromkeys((
    ApiKey.FETCH, ApiKey.OFFSET_COMMIT, ApiKey.CREATE_TOPICS, ApiKey.DELETE_TOPICS, ApiKey.DELETE_RECORDS,
    ApiKey.INIT_PRODUCER_ID, ApiKey.ADD_PARTITIONS_TO_TXN, ApiKey.END_TXN, ApiKey.CREATE_ACLS, ApiKey.DELETE_ACLS,
    ApiKey.ALTER_REPLICA_LOG_DIRS, ApiKey.CREATE_PARTITIONS, ApiKey.DELETE_GROUPS, ApiKey.ELECT_LEADERS,
    ApiKey.INCREMENTAL_ALTER_CONFIGS, ApiKey.ALTER_PARTITION_REASSIGNMENTS, ApiKey.ALTER_CLIENT_QUOTAS,
    ApiKey.ALTER_USER_SCRAM_CREDENTIALS, ApiKey.UPDATE_FEATURES, ApiKey.UNREGISTER_BROKER,
    ApiKey.ADD_RAFT_VOTER, ApiKey.REMOVE_RAFT_VOTER, ApiKey.ALTER_SHARE_GROUP_OFFSETS,
    ApiKey.DELETE_SHARE_GROUP_OFFSETS,
), 0)}  # fmt: skip
"""The position of `throttle_time_ms` in each response."""
_FIRST_VERSION: Final[dict[int, int]] = {ApiKey.OFFSET_COMMIT: 3}
LONGEST_MUTED_WAIT_S: Final = ContextVar("longest_muted_wait_s", default=inf)
"""A limit for callers that prefer to wait themselves, so that they can show the wait and check again after it."""


def throttle_s(request: RawRequest, response: bytes) -> float:
    """Return the throttle time in the response to a fetch or a change, or 0 if it has none."""
    at = _THROTTLE_TIME_AT.get(request.api_key)
    if at is None or request.version < _FIRST_VERSION.get(request.api_key, 0) or len(response) < at + 4:
        return 0.0
    return int.from_bytes(response[at : at + 4], signed=True) / 1000


async def wait_until_unmuted(connection: Connection, lane: Lane, timeout_s: float) -> None:
    """Wait before a change if the throttle ends within its timeout. Otherwise raise RequestError without sending."""
    left_s = connection.muted_until - asyncio.get_running_loop().time()
    if left_s <= 0:
        return
    if lane is Lane.FETCH:
        raise ThrottledError(left_s)
    if left_s > min(timeout_s, LONGEST_MUTED_WAIT_S.get()):
        code = ErrorCode.THROTTLING_QUOTA_EXCEEDED
        message = (
            "The request was not sent: your controller mutation quota (controller_mutation_rate) or request quota "
            f"is exceeded. Try again in {ceil(left_s)}s."
        )
        raise MutedError(code, message, left_s)
    await asyncio.sleep(left_s)
