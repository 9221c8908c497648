"""Asks a broker whether it has loaded the partitions of `__consumer_offsets` that would store some groups.

A coordinator rejects every request about a group until it has loaded the group's partition, whether or not the group
exists. The probe is DescribeGroups, because OffsetFetch takes only one group per request before Kafka 3.0.
"""

from collections.abc import Sequence
from enum import Enum, auto
from typing import Final

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.gate.denials import unless_denied
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code
from ktui.adapters.common.errors import AuthorizationError, NotSupportedError

_MAX_VERSION: Final = 5
"""Later versions return an error for a group that does not exist, which would show in the broker's error metrics."""


class Probe(Enum):
    """What a broker's response shows about a group's partition."""

    LOADED = auto()
    LOADING = auto()
    NOT_COORDINATOR = auto()
    FAILED = auto()
    """The broker has returned an unexpected error, which may be gone on the next attempt."""
    INCONCLUSIVE = auto()
    """The probe is denied or not supported, so another attempt would show no more."""


_BY_CODE: Final[dict[int | None, Probe]] = {
    0: Probe.LOADED,
    ErrorCode.GROUP_ID_NOT_FOUND: Probe.LOADED,
    ErrorCode.COORDINATOR_LOAD_IN_PROGRESS: Probe.LOADING,
    ErrorCode.COORDINATOR_NOT_AVAILABLE: Probe.NOT_COORDINATOR,
    ErrorCode.NOT_COORDINATOR: Probe.NOT_COORDINATOR,
}
_REFUSALS: Final = frozenset(
    {
        ErrorCode.GROUP_AUTHORIZATION_FAILED,
        ErrorCode.INVALID_GROUP_ID,
        ErrorCode.INVALID_REQUEST,
        ErrorCode.UNSUPPORTED_VERSION,
    }
)


async def probe_groups(link: Link, names: Sequence[str]) -> dict[str, Probe]:
    """Probe the partitions of these groups with one request. Raises AdapterError if the broker does not respond."""
    try:
        codes = await _request_codes(link, names) if names else {}
    except NotSupportedError:
        codes = {}
    return {name: _interpret(codes.get(name)) for name in names}


def _interpret(code: int | None) -> Probe:
    if code is None or code in _REFUSALS:
        return Probe.INCONCLUSIVE
    return _BY_CODE.get(code, Probe.FAILED)


async def may_probe(link: Link, name: str) -> bool:
    """Return whether a probe for this name is allowed. Try one name first, because brokers log each denied name."""
    try:
        with unless_denied(link, ApiKey.DESCRIBE_GROUPS, "group", name):
            code = (await _request_codes(link, [name])).get(name)
            if code == ErrorCode.GROUP_AUTHORIZATION_FAILED:
                raise error_for_code(code)
    except AuthorizationError, NotSupportedError:
        return False
    return code in _BY_CODE


async def _request_codes(link: Link, names: Sequence[str]) -> dict[str, int]:
    request = {"groups": list(names), "include_authorized_operations": False}
    response = await exchange(link, ApiKey.DESCRIBE_GROUPS, request, highest=_MAX_VERSION)
    return {str(group.group_id): group.error_code for group in response.groups}
