"""Functions that ktui no longer has. Point their tests at the live code, and delete this file."""

from __future__ import annotations

from collections.abc import Sequence

from ktui.adapters.client.protocol.primitive_types import decoding
from ktui.adapters.client.requests.fetch_wire import (
    FetchOptions,
    FetchResponse,
    PartitionFetch,
    TopicFetch,
    decode_topics,
    encode_topics,
)
from ktui.adapters.client.requests.topic_settings import TopicSettingsResponse, _settings, _SettingsDecoder


def encode(
    version: int, topic: str, topic_id: bytes | None, asks: Sequence[PartitionFetch], terms: FetchOptions
) -> bytes:
    """Encode the body of a Fetch request for partitions of one topic."""
    return encode_topics(version, [TopicFetch(topic, topic_id, asks)], terms)


def decode(version: int, data: bytes) -> FetchResponse:
    """Decode the envelope of a Fetch response for one topic. Raises ProtocolError."""
    return decode_topics(version, data)[0]


def decode_response(version: int, answer: bytes) -> TopicSettingsResponse:
    """Decode a DescribeConfigs response into topic settings. Raises ProtocolError if it is malformed."""
    with decoding("DescribeConfigs"):
        return TopicSettingsResponse(*_SettingsDecoder(version, answer, _settings).run())
