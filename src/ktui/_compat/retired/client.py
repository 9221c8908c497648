"""Released definitions from `client`."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import timedelta

from ktui._adapters.client.connections.codec import ApiKey, exchange
from ktui._adapters.client.connections.link import Link
from ktui._adapters.client.protocol.error_codes import ErrorCode, error_for_code, is_retriable
from ktui._adapters.client.protocol.primitive_types import decoding
from ktui._adapters.client.requests.fetch_wire import (
    FetchOptions,
    FetchResponse,
    PartitionFetch,
    TopicFetch,
    decode_topics,
    encode_topics,
)
from ktui._adapters.client.requests.produce import _HIGHEST
from ktui._adapters.client.requests.topic_settings import TopicSettingsResponse, _settings, _SettingsDecoder
from ktui._adapters.common.errors import NotSupportedError


def encode(
    version: int, topic: str, topic_id: bytes | None, asks: Sequence[PartitionFetch], terms: FetchOptions
) -> bytes:
    """Encode the body of a Fetch request for partitions of one topic."""
    return encode_topics(version, [TopicFetch(topic, topic_id, asks)], terms)


def decode(version: int, data: bytes) -> FetchResponse:
    """Decode the envelope of a Fetch response for one topic. Raises ProtocolError."""
    return decode_topics(version, data)[0]


async def is_authorized_for(link: Link, transactional_id: str) -> bool:
    """Return whether the principal may use the transactional ID, without changing anything.

    No request reports permissions on transactional IDs. But Kafka checks the permission first and the timeout
    second, before it touches the ID, so this sends InitProducerId with an invalid timeout. Redpanda accepts that
    timeout and fences the producer, so use `may_write_to` for an ID that belongs to another application.
    """
    request = {"transactional_id": transactional_id, "transaction_timeout": timedelta(0)}
    try:
        code = (await exchange(link, ApiKey.INIT_PRODUCER_ID, request, highest=_HIGHEST)).error_code
    except NotSupportedError:
        return False
    if code == ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED:
        return False
    if code and code != ErrorCode.INVALID_TRANSACTION_TIMEOUT and not is_retriable(code):
        raise error_for_code(code)
    return True


def decode_response(version: int, answer: bytes) -> TopicSettingsResponse:
    """Decode a DescribeConfigs response into topic settings. Raises ProtocolError if it is malformed."""
    with decoding("DescribeConfigs"):
        return TopicSettingsResponse(*_SettingsDecoder(version, answer, _settings).run())
